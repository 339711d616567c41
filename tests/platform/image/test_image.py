# SPDX-License-Identifier: ISC
"""Runs the images that containerfile.py has built, with the configuration and
the mounts of CONTAINERS in ddns-mux(8)."""
import contextlib
import json
import os
import re
import signal
import subprocess
import urllib.request

import containerfile
from harness import ROOT, mux
from harness.host import needs
from harness.host.process import Log, children
from harness.real import HOST
from harness.real.keys import random_key
from harness.real.messages import send_update
from harness.real.powerdns import PowerDNS
from harness.wait import wait_for

pytestmark = needs.condition(
    containerfile.ROOTS.exists(),
    'no images: "sh tests/check.sh image" builds and tests them')

MANUAL = (ROOT / "doc/ddns-mux.8").read_text().split(".Sh CONTAINERS")[1]
CONF, COMMANDS = re.findall(r"(?s)\.Bd -literal.*?\n(.*?)\.Ed", MANUAL)[:2]
COMMANDS = COMMANDS.replace("\\e\n", "")

# Runs in the image's directory, after the mounts.
START = """
mount -t proc none proc
mount --rbind /dev dev
pivot_root . mnt
umount -l /mnt
mount -o remount,bind,ro /
exec "$@"
"""


class RunningImage:
    """Starts an image as the manual's "docker run" for that tag would. sources
    has the directories that stand for its volumes."""

    def __init__(self, stage, tag, sources, hosts):
        self.image = dict(containerfile.stages()[stage])
        root = containerfile.ROOTS / stage
        (root / "etc/hosts").write_text(hosts)
        options = re.search(rf"(?m)docker run (.*) {tag}$", COMMANDS)[1]
        script = f'mount --bind "{root}" "{root}"; cd "{root}"\n'
        for path, mode in re.findall(r"--tmpfs /(\S+):(\S+)", options):
            script += f"mkdir -p {path}; mount -t tmpfs -o {mode} none {path}\n"
        for name, path, mode in re.findall(r"-v (\S+):/([^:\s]+)(:ro)?",
                                           options):
            if not name.startswith("/"):
                owner = (root / path).stat()
                os.chown(sources[name], owner.st_uid, owner.st_gid)
            script += (f"mkdir -p {path}; mount --bind {'-r' if mode else ''} "
                       f'"{sources[name]}" {path}\n')
        uid, gid = self.image["USER"].split(":")
        self.as_user = ["setpriv", "--reuid", uid, "--regid", gid,
                        "--clear-groups", "--bounding-set=-all"]
        self.process = subprocess.Popen(
            ["unshare", "--mount", "--pid", "--fork", "sh", "-ec",
             script + START, "sh", *self.as_user,
             *json.loads(self.image["CMD"])],
            stdin=subprocess.DEVNULL, stderr=subprocess.PIPE)
        self.log = Log(self.process.stderr)

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.stop(signal.SIGKILL)
        print(self.log.tail())

    def run(self, *command):
        pid, = children(self.process.pid)
        subprocess.run(["nsenter", f"--target={pid}", "--mount", "--pid",
                        *self.as_user, *command], check=True,
                       timeout=2 * mux.START_LIMIT)

    def stop(self, signo):
        """Signals the first process, and returns its exit status."""
        if self.process.poll() is None:
            for pid in children(self.process.pid):
                os.kill(pid, signo)
        return self.process.wait(mux.STOP_LIMIT)


def metrics():
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with contextlib.suppress(OSError):
        with opener.open("http://127.0.0.1:9100/metrics") as response:
            return response.read().decode()
    return ""


def test_images_forward_repair_and_serve_metrics(tmp_path):
    sources = {"/srv/ddns-mux": tmp_path / "conf", "metrics": tmp_path / "out",
               "state": tmp_path / "state"}
    for directory in sources.values():
        directory.mkdir()
        directory.chmod(0o755)
    etc = sources["/srv/ddns-mux"]
    keys = {}
    for name, file in re.findall(r'"(\S+)"; key_file = "(\S+)"', CONF):
        keys[name] = random_key(name)
        (etc / file).write_text(keys[name].config()["key"])

    with contextlib.ExitStack() as stack:
        ns1, ns2 = (stack.enter_context(
            PowerDNS(tmp_path / name, [keys[f"mux-{name}."]]))
            for name in ("ns1", "ns2"))
        (etc / "ddns-mux.conf").write_text(
            CONF.replace('"ns1"', f'"ns1:{ns1.port}"')
            .replace('"ns2"', f'"ns2:{ns2.port}"'))
        subprocess.run(re.search("chgrp .*", COMMANDS)[0].replace(
            "/srv/ddns-mux", str(etc)), shell=True, check=True)
        hosts = f"{HOST} ns1 ns2\n"
        daemon = stack.enter_context(
            RunningImage("ddns-mux", "ddns-mux", sources, hosts))
        stack.enter_context(
            RunningImage("metrics", "ddns-mux-metrics", sources, hosts))
        daemon.log.wait("notice: ready", mux.START_LIMIT)
        daemon.run(*json.loads(daemon.image["HEALTHCHECK"].split("CMD")[1]))
        wait = "/usr/local/sbin/ddns-muxctl", "wait", "--timeout", "60"
        daemon.run(*wait)

        with ns2.stopped():
            assert send_update(
                5320, keys["kea."], ["add www 60 A 192.0.2.1"]) == "NOERROR"
        daemon.run(*wait)
        for server in ns1, ns2:
            assert "www.example.org. 60 A 192.0.2.1" in server.axfr()

        wait_for(lambda: "\nddns_mux_build_info{" in metrics(), "no metrics")
        assert "\nnode_textfile_scrape_error 0\n" in metrics()
        assert daemon.stop(signal.SIGTERM) == 0


def test_init_works_in_the_image():
    image = dict(containerfile.stages()["ddns-mux"])
    script = f"""
        mkdir -p etc/ddns-mux
        mount -t tmpfs -o mode=755 none etc/ddns-mux
        mount --rbind /dev dev
        chroot . /usr/local/sbin/ddns-muxctl init --zone example.org a=192.0.2.1
        chroot --userspec={image["USER"]} . /usr/local/sbin/ddns-mux -n"""
    done = subprocess.run(
        ["unshare", "--mount", "sh", "-ec", script],
        cwd=containerfile.ROOTS / "ddns-mux", stdout=subprocess.PIPE, text=True,
        check=True)
    assert all(f":{port}" in done.stdout for port in image["EXPOSE"].split())
