# SPDX-License-Identifier: ISC
"""Forwarding to real servers, with default limits and timeouts.

What works against one server has to work through ddns-mux.  The control is
the same input, sent straight to a further server of the same kind."""
import base64
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

import dns.message
import dns.query
import dns.rcode
import dns.rdata
import dns.tsig
import dns.update
import pytest

import mux
import needs
from client import TIMEOUT_S, Tcp, Udp
from daemon_util import wait_for
from mux import muxctl
from namespace import free_port
from servers import (FORWARD, HOST, Bind, Knot, PowerDNS, find_program,
                     key_text, random_key, unconfined, without_metadata,
                     zone_file)
from wire import Key

KEY = random_key("client.")
# Several limits are lower for each key once there is a second one.
KEYS = [KEY, random_key("other-client.")]
# For updates that cost PowerDNS a second or two of CPU time, which can take far
# longer than the default timeout on a loaded host.
SLOW_MS = 60000

each_mode = pytest.mark.parametrize("sync", [False, True],
                                    ids=["plain", "sync"])


def signed(message, key=KEY):
    message.use_tsig(dns.tsig.Key(key.name, key.secret, key.algorithm))
    return message


def add(*hosts, zone=FORWARD, key=KEY):
    message = signed(dns.update.Update(zone), key)
    for host in hosts:
        message.add(host, 300, "A", "192.0.2.1")
    return message


def query(name=FORWARD, kind="SOA", key=KEY):
    return signed(dns.message.make_query(name, kind), key)


def exchange(port, message, by="tcp"):
    return getattr(dns.query, by)(message, HOST, SLOW_MS / 1000, port)


def send(port, message, by="tcp"):
    return dns.rcode.to_text(exchange(port, message, by).rcode())


def rcode(response):
    return dns.rcode.to_text(response[3] & 15)


def hosts(count, prefix="h"):
    return [f"{prefix}{i}" for i in range(count)]


def records(server):
    return without_metadata(server.axfr())


def target(server, **settings):
    return {"address": f"{HOST}:{server.port}",
            "tsig": server.keys[0].config(), **settings}


class Site:
    """Two targets, the control, and ddns-mux once start() was called."""

    def __init__(self, stack, directory, kind):
        self.stack, self.daemon, self.port = stack, None, free_port()
        self.control, *self.targets = self.servers = [
            stack.enter_context(kind(directory / key.name, [key], [FORWARD]))
            for key in (KEY, random_key("one."), random_key("two."))]
        self.ports = (self.control.port, self.port)

    def start(self, sync=False, groups=None, keys=KEYS, **settings):
        if sync:
            settings["sync_zones"] = [FORWARD]
        self.daemon = self.stack.enter_context(mux.Mux(
            groups or [target(server) for server in self.targets], keys,
            listen_udp=f"{HOST}:{self.port}", listen_tcp=f"{HOST}:{self.port}",
            control_socket=True, **settings))
        self.daemon.ctl("wait")
        return self

    def assert_like_control(self):
        """Checks that the targets match the control and were never marked
        down."""
        for server in self.targets:
            assert records(server) == records(self.control)
        self.daemon.ctl("wait")
        wait_for(self.has_no_key_error, "the status shows an error of a key")
        self.daemon.ctl("status")
        assert not self.daemon.log.find(r"target .*\bdown\b")

    def has_no_key_error(self):
        """The update that clears an error may be reported 0.1 s later."""
        status = json.loads(self.daemon.ctl("status", "--json", status=None))
        return all(key["state"] == "OK" for key in status["keys"])


@pytest.fixture(name="site_of")
def fixture_site_of(stack, tmp_path):
    return lambda kind: Site(stack, tmp_path, kind)


@contextlib.contextmanager
def frozen(servers):
    for server in servers:
        server.freeze()
    try:
        for server in servers:
            os.waitid(os.P_PID, server.process.pid, os.WSTOPPED)
        yield
    finally:
        for server in servers:
            server.thaw()


# Confirmation and timeouts


def test_all_fails_if_a_target_rejects_the_key(site_of, start):
    one, two = site_of(PowerDNS).targets
    daemon = start([target(one), target(two, tsig=random_key("two.").config())],
                   KEYS)
    for host in hosts(3):
        assert send(daemon.tcp[1], add(host)) == "SERVFAIL"


@pytest.mark.parametrize("client_of", [Udp, Tcp])
@pytest.mark.parametrize("confirm, slow",
                         [("all", 1), ("all", 2), ("available", 2)])
def test_synced_zone_returns_a_result_that_takes_a_second(site_of, confirm,
                                                          slow, client_of):
    site = site_of(PowerDNS).start(sync=True, require_confirmation=confirm)
    clients = [site.stack.enter_context(client_of((HOST, port)))
               for port in site.ports]
    with frozen(site.servers[:1 + slow]):
        for client in clients:
            client.send(add("host").to_wire())
        assert clients[1].receive(1) is None
    assert [rcode(client.receive()) for client in clients] == ["NOERROR"] * 2
    if confirm == "available":
        # After client_deadline_ms, the response awaits only one target.
        one, two = site.targets
        wait_for(lambda: records(one) == records(two),
                 "the other target does not get the update")
    site.assert_like_control()


def test_target_times_out_after_five_seconds(site_of):
    site = site_of(PowerDNS).start()
    with frozen(site.targets[:1]):
        started = time.monotonic()
        assert send(site.port, add("host")) == "SERVFAIL"
        assert 4.9 < time.monotonic() - started < 9


def test_slow_update_survives_a_reload(site_of):
    site = site_of(PowerDNS).start()
    with site.daemon.tcp_client() as client:
        with frozen(site.targets):
            assert client.exchange_now(add("host").to_wire()) is None
            site.daemon.process.send_signal(signal.SIGHUP)
            assert client.receive(2) is None
        assert rcode(client.receive()) == "NOERROR"


@needs.ptrace
def test_each_target_has_a_thread_that_does_its_io(site_of, tmp_path):
    site = site_of(PowerDNS).start()
    worker, = site.daemon.workers()
    with subprocess.Popen(
            [find_program("strace"), "-f", "-yy", "-e", "%net,read,write",
             "-o", tmp_path / "trace", "-p", str(worker)],
            stderr=subprocess.PIPE, text=True) as strace:
        try:
            assert "attached" in strace.stderr.readline()
            for host in hosts(100):
                assert send(site.port, add(host)) == "NOERROR"
        finally:
            strace.terminate()
    threads = {str(worker)}
    for server in site.targets:
        calls = re.findall(rf"(?m)^(\d+) .*->{HOST}:{server.port}\]",
                           (tmp_path / "trace").read_text())
        assert len(calls) >= 200 and len(set(calls)) == 1
        threads.add(calls[0])
    assert len(threads) == 3


@each_mode
@pytest.mark.parametrize("kind", [PowerDNS, Bind, Knot])
def test_updates_work_over_udp(site_of, kind, sync):
    """UDP first; TCP for a large update and after a truncated response."""
    site = site_of(kind)
    site.start(sync, [target(s, transport="udp") for s in site.targets],
               stats_file=str(site.control.dir / "metrics"))
    for port in site.ports:
        for host in hosts(20):
            assert send(port, add(host), "udp") == "NOERROR"
        taken, large = add("h0"), add()
        taken.absent("h0")
        assert send(port, taken, "udp") == "YXDOMAIN"
        for i in range(10):
            large.add("large", 300, "TXT", str(i) * 200)
        assert send(port, large) == "NOERROR"
        response, used_tcp = dns.query.udp_with_fallback(
            query(f"large.{FORWARD}", "TXT"), HOST, TIMEOUT_S, port)
        assert used_tcp and len(response.answer[0]) == 10
    site.assert_like_control()
    site.daemon.stop()
    metrics = (site.control.dir / "metrics").read_text()
    udp, tcp = ([int(n) for n in re.findall(
        rf'target_requests_total{{.*"{by}"}} (\d+)', metrics)]
        for by in ("udp", "tcp"))
    assert min(udp) > 20 > max(tcp) > 0


# Configuration


@needs.ptrace  # to find the daemon, which has no PID file
def test_original_configuration_is_accepted_as_an_operand(site_of, stack):
    """Five settings, no option, and a user who may write nowhere."""
    site = site_of(PowerDNS)
    directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    directory.chmod(0o755)
    file = mux.write_secret(directory / "mux.conf", mux.settings_text({
        "listen_udp": f"{HOST}:{site.port}",
        "listen_tcp": f"{HOST}:{site.port}",
        "require_confirmation": "all", "incoming_tsig": KEY.config(),
        "targets": [target(server) for server in site.targets]}))
    shutil.chown(file, "nobody")
    program = shutil.copy(mux.BINARY, directory)
    subprocess.run([program, file], user="nobody", check=True,
                   timeout=TIMEOUT_S)
    try:
        for by in ("udp", "tcp"):
            for port in site.ports:
                assert send(port, add(by), by) == "NOERROR"
    finally:
        for link in Path("/proc").glob("[0-9]*/exe"):
            with contextlib.suppress(OSError):
                if os.readlink(link) == program:
                    os.kill(int(link.parent.name), signal.SIGTERM)
    for server in site.targets:
        assert records(server) == records(site.control)


@pytest.mark.parametrize("kind", [PowerDNS, Bind, Knot])
def test_zones_of_a_target_may_name_a_parent_domain(site_of, kind):
    site = site_of(kind)
    site.start(groups=[target(s, zones=["org"]) for s in site.targets])
    for port in site.ports:
        with Tcp((HOST, port)) as client:
            message = add("host", zone="org.").to_wire()
            assert rcode(client.exchange(message)) == "NOTAUTH"
        assert send(port, add("host")) == "NOERROR"  # ends "failing"
    site.assert_like_control()


def test_commands_accept_an_address_as_a_name(site_of):
    site = site_of(PowerDNS)
    names = [f"{HOST}:{site.targets[0].port}",
             f"[::ffff:{HOST}]:{site.targets[1].port}"]
    daemon = site.start(True, [target(server, address=name) for server, name
                               in zip(site.targets, names)]).daemon
    status = json.loads(daemon.ctl("status", "--json"))
    assert [t["name"] for t in status["targets"]] == names
    for name in names:
        daemon.ctl("probe", name, FORWARD)
        for command in ("disable", "enable", "wait"):
            daemon.ctl(command, name)
    for words in (["sync", FORWARD, "--from", names[1], "--yes"],
                  ["compare", FORWARD, *names]):
        muxctl("-f", daemon.file, *words, timeout=TIMEOUT_S)


class BindWithViews(Bind):
    """A view for each key; the last one also accepts unsigned queries."""

    def configure(self):
        text = self.TEMPLATE.format(dir=self.dir, host=HOST, port=self.port)
        for key in self.keys:
            (self.dir / key.name).write_text(zone_file(FORWARD))
            match = "any" if key is self.keys[-1] else f"key {key.name}"
            text += self.KEY.format(**key_text(key)) + f"""
                view {key.name} {{ match-clients {{ {match}; }};
                    zone {FORWARD} {{ type primary; file "{key.name}";
                        allow-update {{ key {key.name}; }}; }}; }};\n"""
        (self.dir / "named.conf").write_text(text)


@each_mode
def test_keys_select_views_at_one_address(stack, start, tmp_path, sync):
    keys = [random_key("internal."), random_key("external.")]
    server = stack.enter_context(BindWithViews(tmp_path, keys, [FORWARD]))
    daemon = start([target(server, name=key.name, tsig=key.config())
                    for key in keys], KEYS, control_socket=True,
                   sync_zones=[FORWARD] * sync)
    daemon.ctl("wait")
    assert send(daemon.tcp[1], add("both")) == "NOERROR"
    assert send(server.port, add("direct", key=keys[0])) == "NOERROR"
    for host, second in (("both", "NOERROR"), ("direct", "NXDOMAIN")):
        assert [send(server.port, query(f"{host}.{FORWARD}", "A", key))
                for key in keys] == ["NOERROR", second]


@pytest.mark.parametrize("syntax", ["bind", "dhcpd", "keymgr"])
def test_named_key_is_read_from_a_file_of_several(stack, start, tmp_path,
                                                  syntax):
    """The files are written by the servers' own tools. That of ISC dhcpd is
    BIND's without the semicolon after each key."""
    def output(program, *args):
        return subprocess.check_output(
            [unconfined(find_program(program), tmp_path), *args], text=True)
    names = ("front.", "back.")
    text = "".join(
        output("keymgr", "-t", name, "hmac-sha384") if syntax == "keymgr"
        else output("tsig-keygen", "-a", "hmac-sha384", name) for name in names)
    front, back = (
        Key(name, base64.b64decode(secret), "hmac-sha384") for name, secret
        in zip(names, re.findall(r'secret:? "?([^"\n]+)', text)))
    if syntax == "dhcpd":
        text = text.replace("};", "}")
    file = str(mux.write_secret(tmp_path / "keys", text))
    server = stack.enter_context(Knot(tmp_path / "knot", [back]))
    daemon = start([target(server, tsig={"name": back.name, "key_file": file})],
                   [{"name": front.name, "key_file": file}])
    assert send(daemon.tcp[1], add("host", key=front)) == "NOERROR"


# Large and concurrent requests


class LargePowerDNS(PowerDNS):
    def add_zone(self, db, zone):
        super().add_zone(db, zone)
        db.executemany(
            "INSERT INTO records (domain_id, name, type, content, ttl, auth)"
            " VALUES (1, ?, 'A', '192.0.2.2', 300, 1)",
            [(f"{host}.{zone[:-1]}",) for host in hosts(10000)])


@each_mode
@pytest.mark.slow
def test_fifty_hosts_are_added_to_a_large_powerdns_zone(site_of, sync):
    site = site_of(LargePowerDNS)
    site.start(sync, [target(s, timeout_ms=SLOW_MS) for s in site.targets])
    message = add()
    for host in hosts(50):
        message.replace(host, 300, "A", "192.0.2.3")
    for port in site.ports:
        assert send(port, message) == "NOERROR"
    site.assert_like_control()


@each_mode
@pytest.mark.parametrize("kind", [PowerDNS, Bind, Knot])
def test_one_update_changes_three_hundred_ttls(site_of, kind, sync):
    """As octoDNS sends it: 600 records. One host is new, because Knot 3.5
    ignores an update that changes only TTLs."""
    site = site_of(kind)
    site.start(sync, [target(s, timeout_ms=SLOW_MS) for s in site.targets])
    message = add("new")
    for host in hosts(300):
        message.replace(host, 600, "A", "192.0.2.1")
    for port in site.ports:
        assert send(port, add(*hosts(300))) == "NOERROR"
        assert send(port, message) == "NOERROR"
    site.assert_like_control()


@pytest.mark.parametrize("workers", [1, 2])
def test_largest_update_is_applied(site_of, workers):
    site = site_of(Knot).start(workers=workers)
    for port in site.ports:
        assert send(port, add(*hosts(3000))) == "NOERROR"
    site.assert_like_control()


TOFU = """
terraform {{
  required_providers {{
    dns = {{ source = "registry.terraform.io/hashicorp/dns" }}
  }}
}}
provider "dns" {{
  update {{
    server = "{host}"
    port = {port}
    transport = "tcp"
    timeout = "30s"
    key_name = "{name}."
    key_algorithm = "{algorithm}"
    key_secret = "{secret}"
  }}
}}
resource "dns_a_record_set" "host" {{
  count = 100
  zone = "example.org."
  name = "h${{count.index}}"
  addresses = ["192.0.2.1"]
}}
"""


@needs.tofu
@pytest.mark.parametrize("parallelism, sync",
                         [(10, False), (20, False), (20, True)])
@pytest.mark.large_package
def test_parallel_opentofu_run_succeeds(site_of, tmp_path, parallelism, sync):
    site = site_of(PowerDNS).start(sync)
    tofu = Path(find_program("tofu"))
    for port in site.ports:
        directory = tmp_path / str(port)
        directory.mkdir()
        (directory / "main.tf").write_text(
            TOFU.format(host=HOST, port=port, **key_text(KEY)))
        for command in (
                ["init", f"-plugin-dir={tofu.parent.parent / 'plugins'}"],
                ["apply", "-auto-approve", f"-parallelism={parallelism}"]):
            subprocess.run([tofu, *command, "-no-color"], cwd=directory,
                           stdout=subprocess.DEVNULL, timeout=120, check=True)
    assert len(records(site.control)) == 101
    site.assert_like_control()


@pytest.mark.parametrize("connections, depth", [(100, 1), (100, 4), (30, 16)])
@pytest.mark.parametrize("what", ["update", "query", "unsigned-query"])
def test_burst_of_connections_is_served(site_of, what, connections, depth):
    """All connections are open before the first one sends, and all send before
    a server responds."""
    make = {"update": add, "query": lambda _: query(),
            "unsigned-query": lambda _: dns.message.make_query(FORWARD, "SOA")}
    site = site_of(Knot).start()
    messages = [make[what](h).to_wire() for h in hosts(connections * depth)]
    for port in site.ports:
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(Tcp((HOST, port)))
                       for _ in range(connections)] * depth
            with frozen(site.servers):
                for client, message in zip(clients, messages):
                    client.send(message)
            assert {rcode(c.receive()) for c in clients} == {"NOERROR"}
    site.assert_like_control()


def test_one_connection_serves_many_messages(site_of):
    site = site_of(Knot).start()
    messages = [add(host).to_wire() for host in hosts(1100)]
    for port in site.ports:
        with Tcp((HOST, port)) as client:
            assert set(map(rcode, client.pipeline(messages))) == {"NOERROR"}
    site.assert_like_control()


def test_signed_udp_queries_are_not_rate_limited(site_of):
    site = site_of(Knot).start()
    messages = [query().to_wire() for _ in range(500)]
    for port in site.ports:
        with Udp((HOST, port)) as client:
            for message in messages:
                assert client.exchange(message)[6:8] == b"\0\1"  # ANCOUNT


def test_queries_wait_for_busy_targets(site_of):
    site = site_of(PowerDNS).start()
    for port in site.ports:
        with Tcp((HOST, port)) as client:
            with frozen(site.servers):
                for _ in range(4):
                    client.send(query().to_wire())
                    assert client.receive(0.5) is None
            assert {rcode(client.receive()) for _ in range(4)} == {"NOERROR"}
    site.assert_like_control()


def test_ten_concurrent_transfers_succeed(site_of):
    site = site_of(Knot).start()
    for port in site.ports:
        clients = [site.stack.enter_context(Tcp((HOST, port)))
                   for _ in range(10)]
        for client in clients:
            client.send(query(kind="AXFR").to_wire())
        for client in clients:
            assert rcode(client.receive()) == "NOERROR"
            client.close()


# Client errors


@pytest.mark.parametrize("kind", [Bind, Knot])
def test_update_of_a_removed_zone_leaves_targets_up(site_of, kind):
    site, old = site_of(kind), "old.example."

    def serve(*zones):
        for server in site.servers:
            with server.stopped():
                server.zones = zones
    serve(FORWARD, old)
    site.start()
    assert send(site.port, add("host", zone=old)) == "NOERROR"
    serve(FORWARD)
    for port in site.ports:
        with Tcp((HOST, port)) as client:
            wait_for(lambda: rcode(client.exchange(
                add("host", zone=old).to_wire())) == "NOTAUTH", "no NOTAUTH")
    site.daemon.ctl("wait")
    site.daemon.ctl("status")


def malformed_update():
    """A CSYNC record without RDATA, a type that ddns-mux does not parse."""
    message = add()
    message.add("csync", 300, dns.rdata.GenericRdata(1, 62, b""))
    return message


@pytest.mark.parametrize("transport", ["auto", "udp"])
@pytest.mark.parametrize("kind", [Bind, Knot])
def test_malformed_record_gets_formerr(site_of, kind, transport):
    """These servers do not sign that response."""
    site = site_of(kind)
    site.start(groups=[target(s, transport=transport) for s in site.targets],
               keys=[key.config(types=["default", "CSYNC"]) for key in KEYS])
    for port in site.ports:
        with Udp((HOST, port)) as client:
            response = client.exchange(malformed_update().to_wire())
            assert response and rcode(response) == "FORMERR"
        assert send(port, add("host")) == "NOERROR"  # ends "failing"
    site.daemon.wait_log("returned FORMERR")
    site.assert_like_control()


def invalid_updates():
    for record in (("mail", 300, "MX", "10 nowhere"),
                   ("bad_name", 300, "A", "192.0.2.1"),
                   ("host", 300, "CNAME", "elsewhere"),
                   ("private", 300, "TYPE65280", r"\# 1 00"),
                   ("host.example.com.", 300, "A", "192.0.2.1")):
        message = add()
        message.add(*record)
        yield message
    message = add()
    for i in range(101):  # one more than BIND allows
        message.add("many", 300, "A", f"192.0.2.{i}")
    yield message
    yield add("host", zone=f"sub.{FORWARD}")


@each_mode
@pytest.mark.parametrize("kind", [PowerDNS, Bind, Knot])
def test_rejected_update_does_not_affect_the_next(site_of, kind, sync):
    site = site_of(kind).start(sync)
    for i, message in enumerate(invalid_updates()):
        results = []
        for port in site.ports:
            assert send(port, add("host", f"h{i}")) == "NOERROR"
            with Tcp((HOST, port)) as client:
                results.append(rcode(client.exchange(message.to_wire())))
        assert results[0] == results[1], message
    site.assert_like_control()


@pytest.mark.parametrize("transport", ["auto", "udp"])
@pytest.mark.parametrize("kind", [PowerDNS, Bind, Knot])
def test_requests_for_unknown_zones_change_no_health(site_of, kind, transport):
    site = site_of(kind)
    site.start(groups=[target(s, transport=transport) for s in site.targets])
    for port in site.ports:
        with Udp((HOST, port)) as client:
            for message, want in ((query("example.com."), "REFUSED"),
                                  (add("h", zone="example.com."), "NOTAUTH")):
                assert rcode(client.exchange(message.to_wire(), 4)) == want
        assert send(port, add("host"), "udp") == "NOERROR"
    site.assert_like_control()


def add_if_soa_is_unchanged(port, host):
    message = add(host)
    message.present(FORWARD, exchange(port, query()).answer[0][0])
    return send(port, message)


@each_mode
def test_soa_prerequisite_is_refused_with_several_targets(site_of, sync):
    site = site_of(Knot).start(sync)
    for host in hosts(3):  # with equal serials, then with different ones
        assert add_if_soa_is_unchanged(site.control.port, host) == "NOERROR"
        assert add_if_soa_is_unchanged(site.port, f"x{host}") == "REFUSED"
        message = add(host)
        message.present(FORWARD, "SOA")
        assert send(site.port, message) == "NOERROR"
        site.targets[0].edit("add bump 60 A 192.0.2.1")
        site.targets[0].edit("delete bump")
    site.daemon.wait_log("warning: client .*SOA prerequisite")
    site.assert_like_control()


def test_soa_prerequisite_works_with_one_target(site_of):
    site = site_of(Knot)
    site.start(groups=[target(site.targets[0])])
    for port in site.ports:
        assert add_if_soa_is_unchanged(port, "host") == "NOERROR"
