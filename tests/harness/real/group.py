# SPDX-License-Identifier: ISC
"""PowerDNS, BIND and Knot with a key for each TSIG algorithm."""
from harness.real import FORWARD
from harness.real.keys import random_key
from harness.real.kinds import BASE_CLASSES
from harness.real.zones import without_metadata
from harness.wait import wait_for

HMACS = ["hmac-md5", "hmac-sha1", "hmac-sha224", "hmac-sha256",
         "hmac-sha384", "hmac-sha512"]


class Group:
    """The three servers. Each has its own key per algorithm, and one known key
    without update permission."""

    def __init__(self, exit_stack, directory):
        self.keys, self.barred, self.servers = {}, {}, {}
        for kind, server in BASE_CLASSES.items():
            self.keys[kind] = {a: random_key(f"mux-{kind}-{a}.", a)
                               for a in HMACS}
            self.barred[kind] = random_key(f"barred-{kind}.")
            self.servers[kind] = exit_stack.enter_context(server(
                directory / kind, self.keys[kind].values(),
                zones=[FORWARD], known_keys=[self.barred[kind]]))

    def target(self, kind, algorithm="hmac-sha256", **settings):
        settings.setdefault("key", self.keys[kind][algorithm])
        return self.servers[kind].as_target(kind, **settings)

    def key(self, kind, fault):
        """A key with this fault. Other faults leave the key right."""
        right = self.keys[kind]["hmac-sha256"]
        return {"name": random_key("unknown."),
                "secret": random_key(right.name),
                "algorithm": random_key(right.name, "hmac-sha384"),
                "policy": self.barred[kind]}.get(fault, right)

    def targets(self):
        return [self.target(kind) for kind in BASE_CLASSES]

    def zones(self):
        return {kind: without_metadata(server.axfr())
                for kind, server in self.servers.items()}

    def zone(self):
        """Waits until all servers have the same zone, and returns it."""
        def same():
            zones = self.zones()
            return (zones["pdns"] == zones["bind"] == zones["knot"]
                    and zones["pdns"])
        return wait_for(same, "the zones differ", 60)
