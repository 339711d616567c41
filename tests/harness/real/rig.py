# SPDX-License-Identifier: ISC
"""Real servers with production-like zones behind one or more ddns-mux, and a
control: one more server that gets the same updates directly."""
import contextlib
import json
import re

import dns.query
import dns.tsig
import dns.zonefile
import pytest

from harness import mux
from harness.host.namespace import free_port
from harness.real import CHILD, FORWARD, HOST, REVERSE4
from harness.real.bookkeeping import FLAG_REMOVALS
from harness.real.keys import CLIENT_KEY, CLIENT_KEYS, KEY, random_key
from harness.real.kinds import RIG_CLASSES
from harness.real.link import Link
from harness.real.messages import lookup, send_update
from harness.real.zones import (CHILD_STATIC, STATIC, canonical, data, serial,
                                without_metadata)
from harness.wait import TIMEOUT_S, eventually, wait_for

# doc/QUICKSTART.md, which leaves the timeouts at their defaults.
QUICK_START = {"sync_zones": [FORWARD, REVERSE4], "client_deadline_ms": 400}
each_mode = pytest.mark.parametrize("sync", [False, True],
                                    ids=["plain", "sync"])


class Daemon(mux.Mux):
    """ddns-mux, with a link of its own to each server."""

    def __init__(self, rig, keys=(CLIENT_KEY,), timeout_ms=None, **settings):
        """timeout_ms is that of each target; None leaves the default."""
        self.rig, self.keys, self.links = rig, keys, {}
        self.timeout = {"timeout_ms": timeout_ms} if timeout_ms else {}
        # Updates wait for reads from real servers, which can be slow.
        settings = {"sync_zones": [FORWARD], "control_socket": True,
                    **mux.NO_DEADLINE,
                    "require_confirmation": "available", **settings}
        if not settings["sync_zones"]:
            del settings["sync_zones"]
        super().__init__(self.target_groups(), keys, **settings)

    def target_groups(self):
        for server in self.rig.servers:
            if server not in self.links:
                self.links[server] = self.rig.stack.enter_context(Link(server))
        return [server.as_target(server.name, port=self.links[server].port,
                                 **self.timeout)
                for server in self.rig.servers]

    def reload(self, **changes):
        """Reloads with the rig's current servers."""
        self.settings.update(changes)
        self.rewrite(self.target_groups(), self.keys, **self.settings)
        self.ctl("reload")

    @contextlib.contextmanager
    def without(self, *unreachable, fault="reset"):
        """See Link.cut()."""
        for server in unreachable:
            self.links[server].cut(fault)
        yield
        for server in unreachable:
            self.links[server].is_cut = False

    @contextlib.contextmanager
    def without_hints(self, *unreachable):
        """Like without(), but only a pass can repair what they have missed."""
        with self.without(*unreachable):
            yield
            self.reload()

    @contextlib.contextmanager
    def without_transfers(self, *stalled):
        """Holds back the transfers from these servers, and so any pass."""
        for server in stalled:
            self.links[server].transfer_gate.clear()
        yield
        for server in stalled:
            self.links[server].transfer_gate.set()

    def send(self, *lines, zone=FORWARD, key=CLIENT_KEY):
        """Sends an update to the mux, but not to the control. Returns the
        RCODE. For the lines, see make_update()."""
        return send_update(self.tcp[1], key, lines, zone)

    def update(self, *lines, zone=FORWARD, key=CLIENT_KEY, rcode="NOERROR"):
        """Sends an update to the mux and to the control. Both must return
        rcode."""
        found = (self.send(*lines, zone=zone, key=key),
                 send_update(self.rig.control.port, KEY, lines, zone))
        assert found == (rcode, rcode), f"(mux, control) = {found}: {lines[:5]}"

    def lookup(self, name, rtype):
        return lookup(self.tcp[1], name, rtype, CLIENT_KEY)

    def transfer(self):
        """The owner names of a client's AXFR, as one string."""
        messages = dns.query.xfr(
            HOST, FORWARD, port=self.tcp[1], lifetime=TIMEOUT_S,
            keyring=dns.tsig.Key(CLIENT_KEY.name, CLIENT_KEY.secret))
        return " ".join(str(rrset.name) for message in messages
                        for rrset in message.answer)

    def wait(self):
        """Runs "ddns-muxctl wait", which must find all targets in sync."""
        self.ctl("wait", "--timeout", "55")

    def request_pass(self):
        """Starts a pass with a "ddns-muxctl wait" that must fail, because the
        zones cannot converge. The pass may still be running afterwards."""
        self.ctl("wait", "--timeout", "1", status=1)

    def verify(self):
        """Runs "ddns-muxctl verify" until a new pass has ended, whatever its
        result."""
        links = self.links.values()
        # The current pass and the new one each transfer a zone at most twice.
        limits = [link.transfers + 4 * len(self.settings["sync_zones"])
                  for link in links]

        def has_ended():
            self.ctl("verify")
            return any(link.transfers > limit
                       for link, limit in zip(links, limits))
        eventually(has_ended, True)
        # Those requests make a slow transfer yield to other zones. Wait for its
        # retry; the status shows it only if the zone has no earlier result.
        eventually(lambda: "its transfer is slow" in self.ctl(
            "status", "--json", status=None, is_settled=False), False)

    def status(self, server):
        report = json.loads(self.ctl("status", "--json", status=None))
        return next(row for row in report["zones"]
                    if row["target"] == server.name and
                    row["zone"].rstrip(".") + "." == FORWARD)

    def wait_state(self, server, state):
        eventually(lambda: self.status(server)["state"], state)

    def wait_reason(self, server, text):
        def observe():
            reason = str(self.status(server)["reason"])
            return text if text in reason else reason
        eventually(observe, text)

    def wait_problem(self, server, text):
        """Waits until the log and a failing "status" give this reason."""
        self.wait_log(f"target {server.name}: .*{text}")
        self.wait_reason(server, text)
        self.ctl("status", status=1)

    def sync_from(self, server, options=("--yes",), status=0):
        """Runs "ddns-muxctl sync", and returns its output."""
        return self.ctl("sync", FORWARD, "--from", server.name, *options,
                        status=status)

    def removed(self, server):
        """The records logged as removed, parsed as a zone file."""
        parts = re.findall(f"target {server.name}: (removed|continued): (.*)",
                           "\n".join(self.log.lines))
        text = "".join("\n" * (kind == "removed") + part
                       for kind, part in parts)
        return {canonical(rrset, rdata) for line in text.splitlines()
                for rrset in dns.zonefile.read_rrsets(line, rdclass=None)
                for rdata in rrset}


def target(server, **settings):
    """Returns a target group that has no name, and so is named by address."""
    return {"address": f"{HOST}:{server.port}",
            "tsig": server.keys[0].config(), **settings}


class Rig:
    """The targets, in the list servers, and the control."""

    def __init__(self, stack, directory):
        self.stack, self.directory = stack, directory
        self.servers, self.control = [], None
        self.zones = FORWARD, CHILD, REVERSE4  # of the servers that are added

    def launch(self, kind, name, records):
        server = RIG_CLASSES[kind](self.directory / name, [KEY], self.zones)
        server.name = name
        if records:
            server.load(records)
            server.load(CHILD_STATIC, CHILD)
        return self.stack.enter_context(server)

    def add(self, kind, records=STATIC):
        """A new target. The control starts with the records of the first."""
        self.control = self.control or self.launch("bind", "control", records)
        self.servers.append(
            self.launch(kind, f"{kind}-{len(self.servers) + 1}", records))
        return self.servers[-1]

    def add_pair(self, server_class):
        """Two targets with different keys and an empty zone. The control is of
        the same class, and accepts the very messages that the mux gets."""
        self.control, *self.servers = (
            self.stack.enter_context(
                server_class(self.directory / key.name, [key], [FORWARD]))
            for key in (CLIENT_KEY, random_key("one."), random_key("two.")))
        return self.servers

    @property
    def all_servers(self):
        return [self.control, *self.servers]

    def daemon(self, **settings):
        return self.stack.enter_context(Daemon(self, **settings))

    def restart(self, daemon, **changes):
        """Returns a new ddns-mux with the settings of one that has ended."""
        return self.daemon(
            **{**daemon.settings, "control_socket": True, **changes})

    def default_daemon(self, sync=False, groups=None, keys=CLIENT_KEYS,
                       **settings):
        """A plain Mux, with the default limits and timeouts, and without links.
        Like a server, it has one port for UDP and TCP."""
        if sync:
            settings["sync_zones"] = [FORWARD]
        listen = f"{HOST}:{free_port()}"
        daemon = self.stack.enter_context(mux.Mux(
            groups or [target(server) for server in self.servers], keys,
            listen_udp=listen, listen_tcp=listen, control_socket=True,
            **settings))
        daemon.ctl("wait")
        return daemon

    def ports(self, daemon):
        """Where to send the same input: to the control, and to the mux."""
        return self.control.port, daemon.tcp[1]

    def start(self, *kinds, records=STATIC, **settings):
        """Returns a ddns-mux, and its targets, which are in sync."""
        for kind in kinds:
            self.add(kind, records)
        daemon = self.daemon(**settings)
        daemon.wait()
        return daemon, *self.servers

    def quick_start(self, *kinds, records=STATIC, **settings):
        """start() with the settings of the quick start, and so with the first
        server as the source of edits."""
        for kind in kinds:
            self.add(kind, records)
        return self.start(**{**QUICK_START, **settings},
                          sync_edits_from=self.servers[0].name)

    def edit(self, source, *lines, zone=FORWARD):
        """Edits source by hand, and the control too, because the edit is
        expected to reach all targets."""
        for server in source, self.control:
            server.edit(*lines, zone=zone)

    def converge(self, *daemons, zone=FORWARD):
        """Like wait_and_compare(), but the targets must get the control's data
        before any command is run."""
        expected = data(self.control, zone)
        # One target may have to wait until a pass has repaired another.
        eventually(lambda: {(server.name, line) for server in self.servers
                            for line in data(server, zone) ^ expected}, set())
        self.wait_and_compare(*daemons, zone=zone)

    def wait_and_compare(self, *daemons, zone=FORWARD):
        """Runs "ddns-muxctl wait", and then asserts that all targets have the
        control's data."""
        for daemon in daemons:
            daemon.wait()
        expected = data(self.control, zone)
        for server in self.servers:
            found = data(server, zone)
            assert found == expected, (
                f"{server.name} is missing {sorted(expected - found)[:20]} "
                f"and has {sorted(found - expected)[:20]}")

    def assert_like_control(self, daemon):
        """The targets have the control's data at once, and were never down."""
        def has_no_key_error():
            status = json.loads(daemon.ctl("status", "--json", status=None))
            return all(key["state"] == "OK" for key in status["keys"])

        for server in self.servers:
            assert without_metadata(server.axfr()) == self.control.axfr()
        daemon.ctl("wait")
        # The update that clears an error may be reported 0.1 s later.
        wait_for(has_no_key_error, "the status shows an error of a key")
        daemon.ctl("status")
        assert not daemon.log.find(r"target .*\bdown\b")

    def assert_writes_end(self, *daemons):
        """The muxes may change the zone for some turns, and then no more."""
        def compare_in_turn(turns):
            for daemon in daemons * turns:
                daemon.verify()
        compare_in_turn(FLAG_REMOVALS + 1)
        with self.unchanged(serial):
            compare_in_turn(2)

    @contextlib.contextmanager
    def unchanged(self, observe=data):
        before = list(map(observe, self.servers))
        yield
        for server, old in zip(self.servers, before):
            new = observe(server)
            assert new == old, (
                server.name, new ^ old if isinstance(old, set) else (old, new))
