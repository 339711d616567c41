# SPDX-License-Identifier: ISC
"""Runs ddns-mux as a traditional daemon, with a PID file."""
import os
import signal

from harness import mux
from harness.host.files import write_secret
from harness.host.namespace import free_port
from harness.host.process import children, is_running
from harness.wait import wait_for


class Detached:
    """A ddns-mux in the background, on a port chosen in advance."""

    def __init__(self, directory, target, **settings):
        self.server = "127.0.0.1", free_port()
        self.pid_file = directory / "ddns-mux.pid"
        text = mux.config_text(
            [target], listen_udp="{}:{}".format(*self.server),
            listen_tcp="{}:{}".format(*self.server), workers=2, **settings)
        self.file = write_secret(directory / "ddns-mux.conf", text)

    def start(self):
        return mux.run("-f", str(self.file), "-p", str(self.pid_file))

    def __enter__(self):
        done = self.start()
        assert done.returncode == 0, done.stderr
        self.pid = int(self.pid_file.read_text())
        return self

    def __exit__(self, *exc):
        if is_running(self.pid):
            os.kill(self.pid, signal.SIGTERM)
        try:
            wait_for(lambda: not is_running(self.pid), "did not stop")
        except AssertionError:
            for pid in [*children(self.pid), self.pid]:
                os.kill(pid, signal.SIGKILL)
            raise
