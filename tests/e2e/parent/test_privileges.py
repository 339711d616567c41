# SPDX-License-Identifier: ISC
"""The user and the core dumps of the processes. For the sandbox, see
../system/test_sandbox.py."""
import os
import pathlib
import pwd
import re
import resource
import signal
import subprocess
import sys

from harness.host import needs
from harness.host.process import is_running, proc_status
from harness.wait import TIMEOUT_S, wait_for
from harness.wire.expect import assert_responds


@needs.root
def test_privileges_are_dropped(start, targets):
    """Checks the real, effective, saved and file-system IDs and the
    supplementary groups of every process."""
    daemon = start(targets("one"), user="nobody", workers=2,
                   popen=dict(extra_groups=[0, 1]))
    nobody = pwd.getpwnam("nobody")
    for pid in [daemon.pid, *daemon.workers()]:
        who = proc_status(pid)
        assert who["Uid"] == [str(nobody.pw_uid)] * 4
        assert who["Gid"] == [str(nobody.pw_gid)] * 4
        assert set(who["Groups"]) <= {str(nobody.pw_gid)}
        assert int(who["CapEff"][0], 16) == 0
    assert_responds(daemon.udp)
    worker = daemon.workers()[0]
    os.kill(worker, signal.SIGKILL)  # a restart must not need root
    wait_for(lambda: len(set(daemon.workers()) - {worker}) == 2, "no worker")
    assert_responds(daemon.udp)


def test_core_dumps_are_disabled(start, targets):
    daemon = start(targets("one"))
    for pid in [daemon.pid, *daemon.workers()]:
        limits = pathlib.Path(f"/proc/{pid}/limits").read_text()
        core = re.search(r"Max core file size\s+(\S+)\s+(\S+)", limits)
        assert core.groups() == ("0", "0")


def no_limit():
    resource.setrlimit(resource.RLIMIT_CORE, (resource.RLIM_INFINITY,) * 2)


def test_abort_leaves_no_core(start, targets, tmp_path):
    """Core dumps stay disabled even if the inherited limit allows them."""
    os.chmod(tmp_path, 0o777)
    kwargs = dict(cwd=tmp_path, preexec_fn=no_limit)
    subprocess.run([sys.executable, "-Ic", "import os; os.abort()"],
                   check=False, **kwargs)
    left = set(os.listdir(tmp_path))  # Python's core file, if any
    daemon = start(targets("one"), popen=kwargs)
    worker, = daemon.workers()
    os.kill(worker, signal.SIGABRT)
    daemon.wait_log(f"pid {worker}, was killed by signal 6")
    new, = wait_for(daemon.workers, "no new worker")
    daemon.process.send_signal(signal.SIGABRT)
    assert daemon.process.wait(TIMEOUT_S) == -signal.SIGABRT
    wait_for(lambda: not is_running(new), "still running")
    assert set(os.listdir(tmp_path)) == left
