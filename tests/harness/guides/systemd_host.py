# SPDX-License-Identifier: ISC
"""Boots systemd as PID 1 of a container, in which to install ddns-mux.

The root is an overlay of the host's, with the changes in memory. The container
has only the units of the service and of Kea, cannot change kernel settings, and
shares the private network namespace of the tests."""
import contextlib
import json
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import tempfile

from harness import ROOT, mux
from harness.guides.hosts import SERVICES, UMASK, Host
from harness.host.namespace import sh
from harness.host.process import children
from harness.wait import wait_for

CONF = "/etc/ddns-mux/ddns-mux.conf"
BOOTED_PATH = "/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin"
BUILD_LIMIT = 600

# The argument is an empty directory.
BOOT = r"""
mount -t tmpfs none "$1"
cd "$1"
mkdir upper work root
mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work none root
cd root
mount -t proc none proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro none sys
mount -t cgroup2 none sys/fs/cgroup
mount -t tmpfs -o mode=755 none run
mount -t tmpfs -o mode=755 none dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir dev/pts dev/shm
mount -t devpts -o newinstance none dev/pts
ln -s pts/ptmx dev/ptmx
mkdir run/host-root
pivot_root . run/host-root
umount -l /run/host-root

# From here on, only the overlay is reachable.
cd /lib/systemd
rm -rf /etc/systemd /usr/local/lib/systemd system-generators /etc/ddns-mux \
    /var/lib/ddns-mux /var/log/journal /var/www /usr/sbin/policy-rc.d \
    /usr/local/var /usr/local/etc/ddns-mux /usr/local/sbin/ddns-mux* \
    /usr/src/ddns-mux
! id _ddns-mux >/dev/null 2>&1 || userdel _ddns-mux
mv system unused-units
mkdir -p system/sysinit.target.wants /etc/systemd/system
for unit in sysinit.target basic.target multi-user.target \
    network-online.target systemd-journald.service systemd-journald.socket \
    systemd-journald-dev-log.socket timers.target \
    kea-dhcp4-server.service kea-dhcp-ddns-server.service; do
    cp unused-units/$unit system
done
ln -s ../systemd-journald.service system/sysinit.target.wants
# A minimal Debian lacks this link, without which invoke-rc.d does nothing.
ln -sf /lib/systemd/systemd /sbin/init

cd /
exec setpriv --bounding-set \
    -sys_module,-sys_time,-sys_rawio,-syslog,-audit_control,-audit_read \
    env -i container=test /lib/systemd/systemd --unit=multi-user.target
"""

INSTALL = """
cd /run/debian
cp ddns-mux.service /lib/systemd/system
for unit in ddns-mux-repair.service ddns-mux-repair.timer; do
    cp ddns-mux.$unit /lib/systemd/system/$unit
done
cp ddns-mux.tmpfiles /usr/lib/tmpfiles.d/ddns-mux.conf
systemctl daemon-reload
sh ddns-mux.postinst configure ""
# debhelper adds this to postinst.
systemd-tmpfiles --create ddns-mux.conf
"""


class SystemdHost:
    """A running container."""

    def __init__(self, pid):
        self.pid = pid

    def run(self, *command, check=True, timeout=mux.START_LIMIT):
        """Runs a command in the container, as root, and returns its output."""
        done = subprocess.run(
            ["nsenter", "--all", f"--target={self.pid}", *command],
            env=dict(PATH=BOOTED_PATH), text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            timeout=timeout, check=False)
        assert not check or done.returncode == 0, \
            f"{done}\n" + self.run("journalctl", "-n", "30", check=False)
        return done.stdout

    def path(self, name):
        """Returns the path through which the tests reach a container's file."""
        return pathlib.Path(f"/proc/{self.pid}/root{name}")

    def install(self):
        """Installs the programs under test and the files in debian/, as the
        package would. The service is not configured."""
        for program in mux.BINARY, mux.CTL:
            shutil.copy(program, self.path("/usr/sbin"))
        shutil.copytree(ROOT / "debian", self.path("/run/debian"))
        self.run("sh", "-ec", INSTALL)

    def install_from_source(self, script):
        """Runs a script in a copy of the source tree."""
        shutil.copytree(
            ROOT, self.path("/usr/src/ddns-mux"), symlinks=True,
            ignore=lambda directory, names: [
                name for name in names if directory == str(ROOT)
                and name.startswith(("build", ".git", "autom4te"))])
        # The variables only shorten the build.
        self.run("env", "-C", "/usr/src/ddns-mux", "CFLAGS=-O0",
                 "MAKEFLAGS=-j2", "sh", "-ec", f"umask {UMASK}\n{script}",
                 timeout=BUILD_LIMIT)

    def configure(self, targets, **settings):
        """Writes the configuration, with the package's user and paths."""
        self.path(CONF).write_text(mux.config_text(
            targets, user="_ddns-mux", state_dir="/var/lib/ddns-mux",
            control_socket="/run/ddns-mux/control.sock", **settings))

    def systemctl(self, verb, check=True):
        return self.run("systemctl", verb, "ddns-mux", check=check)

    def show(self, name, unit="ddns-mux"):
        """Returns a property of a unit, such as MainPID."""
        return self.run("systemctl", "show", "--value", "-p", name,
                        unit).strip()

    def override(self, unit, text):
        """Adds settings to a unit, as "systemctl edit" does."""
        path = self.path(f"/etc/systemd/system/{unit}.d/override.conf")
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        self.run("systemctl", "daemon-reload")

    def journal(self, priority):
        """Returns the daemon's messages of exactly this priority."""
        text = self.run("journalctl", "-q", "-o", "json", "-t", "ddns-mux",
                        "-p", f"{priority}..{priority}")
        return [json.loads(line)["MESSAGE"] for line in text.splitlines()]

    def wait_journal(self, priority, text):
        """Waits for a message that contains text, and returns it."""
        return wait_for(
            lambda: [line for line in self.journal(priority) if text in line],
            f"no {priority} message contains {text!r}")[0]


@contextlib.contextmanager
def child_cgroup():
    """Creates a cgroup (version 2) below the current one; yields its path."""
    top = sh("findmnt -n -f -t cgroup2 -o TARGET").strip()
    own = sh("sed -n 's/^0:://p' /proc/self/cgroup").strip()
    path = tempfile.mkdtemp(prefix="ddns-mux-e2e.", dir=top + own)
    try:
        os.chmod(path, 0o755)
        yield path
    finally:
        wait_for(lambda: "populated 0" in sh('cat "$1/cgroup.events"', path),
                 "the container does not stop")
        sh('find "$1" -depth -type d -exec rmdir {} +', path)


@contextlib.contextmanager
def boot():
    """Yields a SystemdHost without ddns-mux. Killing its PID 1 ends all of its
    processes."""
    with child_cgroup() as cgroup, tempfile.TemporaryDirectory() as directory, \
            subprocess.Popen(
                ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', cgroup,
                 "unshare", "--pid", "--mount", "--cgroup", "--ipc", "--uts",
                 "--kill-child", "sh", "-euc", BOOT, "sh", directory],
                stdin=subprocess.DEVNULL, start_new_session=True) as process:
        try:
            host = SystemdHost(wait_for(lambda: children(process.pid),
                                        "the container does not start")[0])
            # Until then, commands would run in the host's root.
            wait_for(lambda: sh('cat "/proc/$1/comm"', str(host.pid)) ==
                     "systemd\n", "systemd does not start")
            wait_for(lambda: host.run("systemctl", "is-system-running",
                                      check=False) == "running\n",
                     "systemd does not finish booting")
            yield host
        finally:
            for pid in children(process.pid):
                os.kill(pid, signal.SIGKILL)


class BootedHost(Host):
    """A host of the guides whose commands and services run under systemd."""

    systemd = None

    def boot(self, stack):
        with self.as_origin():
            self.systemd = stack.enter_context(boot())

    def enter(self, *command):
        if self.systemd is None:
            return super().enter(*command)
        return ["nsenter", "--all", f"--target={self.systemd.pid}", "env",
                f"PATH={BOOTED_PATH}", *command]

    def enable(self, *arguments):
        self.run(shlex.join(["systemctl", "enable", *arguments]))

    def stop(self, name):
        self.run(f"service {name} stop")

    def report(self):
        return self.shell("journalctl -n 60").stdout

    def restart(self, name):
        self.run(f"service {name} restart")
        self.wait_until_ready(name)

    def wait_until_ready(self, name):
        """Kea's units do not wait until it listens."""
        self.run(f"systemctl is-active {name}")
        ready = SERVICES[name].ready
        if not ready.startswith("$ "):
            pid = self.run(f"systemctl show --value -p MainPID {name}").strip()
            ready = f"$ journalctl -b _PID={pid} | grep '{ready}'"
        wait_for(lambda: self.shell(ready[2:]).returncode == 0,
                 f"{name} does not start", self.limit_s)
