# SPDX-License-Identifier: ISC
"""The synced zone of soak.py: two Knot servers, one of which is wiped
periodically, and a thread that keeps changing a fixed set of names."""
import contextlib
import itertools
import tempfile
import threading
import time

import dns.exception

import servers

ZONE = servers.FORWARD
NAMES, UPDATE_S, WIPE_EVERY = 200, 0.1, 100  # WIPE_EVERY counts updates


class SyncedZone:
    def __init__(self, stack):
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        self.servers = [stack.enter_context(servers.Knot(
            f"{directory}/{i}", [servers.random_key("mux.")], [ZONE]))
            for i in range(2)]
        self.acknowledged = self.wipes = self._resume_at = 0
        self._stopping, self._thread = threading.Event(), None

    def groups(self, **settings):
        return [server.as_target(f"knot-{i}", zones=[ZONE], **settings)
                for i, server in enumerate(self.servers)]

    def start(self, port, key):
        self._thread = threading.Thread(target=self._run, daemon=True,
                                        args=(port, key))
        self._thread.start()

    def pause(self, seconds):
        self._resume_at = time.monotonic() + seconds

    def stop(self):
        self._stopping.set()
        self._thread.join()

    def _run(self, port, key):
        for i in itertools.count(1):
            if self._stopping.wait(UPDATE_S):
                return
            if time.monotonic() < self._resume_at:
                continue
            if i % WIPE_EVERY == 0:
                self.servers[1].wipe()
                self.wipes += 1
            name = f"h{i % NAMES}"
            lines = f"delete {name}", f"add {name} 60 TXT {i}"
            with contextlib.suppress(OSError, EOFError, dns.exception.Timeout):
                rcode = servers.send_update(port, key, lines)
                self.acknowledged += rcode == "NOERROR"

    def differences(self):
        first, second = (server.axfr() for server in self.servers)
        return sum("_ddns-mux." not in line for line in first ^ second)
