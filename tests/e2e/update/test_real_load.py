# SPDX-License-Identifier: ISC
"""Large and concurrent updates of real servers, with the default limits."""
import contextlib
import subprocess
from pathlib import Path

import dns.message
import pytest

from harness.host import needs
from harness.host.files import find_program
from harness.real import FORWARD, HOST
from harness.real.bind import Bind
from harness.real.keys import CLIENT_KEY, key_text
from harness.real.knot import Knot
from harness.real.messages import SLOW_MS, add, hosts, query, rcode_of, send
from harness.real.powerdns import PowerDNS
from harness.real.rig import each_mode, target
from harness.real.server import frozen
from harness.real.zones import data
from harness.wire.client import Tcp


class LargePowerDNS(PowerDNS):
    def add_zone(self, db, zone):
        super().add_zone(db, zone)
        db.executemany(
            "INSERT INTO records (domain_id, name, type, content, ttl, auth)"
            " VALUES (1, ?, 'A', '192.0.2.2', 300, 1)",
            [(f"{host}.{zone[:-1]}",) for host in hosts(10000)])


@each_mode
@pytest.mark.slow
def test_fifty_hosts_are_added_to_a_large_powerdns_zone(rig, sync):
    rig.add_pair(LargePowerDNS)
    daemon = rig.default_daemon(
        sync, [target(s, timeout_ms=SLOW_MS) for s in rig.servers])
    message = add()
    for host in hosts(50):
        message.replace(host, 300, "A", "192.0.2.3")
    for port in rig.ports(daemon):
        assert send(port, message) == "NOERROR"
    rig.assert_like_control(daemon)


@each_mode
@pytest.mark.parametrize("kind", [PowerDNS, Bind, Knot])
def test_one_update_changes_three_hundred_ttls(rig, kind, sync):
    """As octoDNS sends it: 600 records. One host is new, because Knot 3.5
    ignores an update that changes only TTLs."""
    rig.add_pair(kind)
    daemon = rig.default_daemon(
        sync, [target(s, timeout_ms=SLOW_MS) for s in rig.servers])
    message = add("new")
    for host in hosts(300):
        message.replace(host, 600, "A", "192.0.2.1")
    for port in rig.ports(daemon):
        assert send(port, add(*hosts(300))) == "NOERROR"
        assert send(port, message) == "NOERROR"
    rig.assert_like_control(daemon)


@pytest.mark.parametrize("workers", [1, 2])
def test_largest_update_is_applied(rig, workers):
    rig.add_pair(Knot)
    daemon = rig.default_daemon(workers=workers)
    for port in rig.ports(daemon):
        assert send(port, add(*hosts(3000))) == "NOERROR"
    rig.assert_like_control(daemon)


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
def test_parallel_opentofu_run_succeeds(rig, tmp_path, parallelism, sync):
    rig.add_pair(PowerDNS)
    daemon = rig.default_daemon(sync)
    tofu = Path(find_program("tofu"))
    for port in rig.ports(daemon):
        directory = tmp_path / str(port)
        directory.mkdir()
        (directory / "main.tf").write_text(
            TOFU.format(host=HOST, port=port, **key_text(CLIENT_KEY)))
        for command in (
                ["init", f"-plugin-dir={tofu.parent.parent / 'plugins'}"],
                ["apply", "-auto-approve", f"-parallelism={parallelism}"]):
            subprocess.run([tofu, *command, "-no-color"], cwd=directory,
                           stdout=subprocess.DEVNULL, timeout=120, check=True)
    assert len(data(rig.control)) == 101
    rig.assert_like_control(daemon)


@pytest.mark.parametrize("connections, depth", [(100, 1), (100, 4), (30, 16)])
@pytest.mark.parametrize("what", ["update", "query", "unsigned-query"])
def test_burst_of_connections_is_served(rig, what, connections, depth):
    """All connections are open before the first one sends, and all send before
    a server responds."""
    make = {"update": add, "query": lambda _: query(),
            "unsigned-query": lambda _: dns.message.make_query(FORWARD, "SOA")}
    rig.add_pair(Knot)
    daemon = rig.default_daemon()
    messages = [make[what](h).to_wire() for h in hosts(connections * depth)]
    for port in rig.ports(daemon):
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(Tcp((HOST, port)))
                       for _ in range(connections)] * depth
            with frozen(rig.all_servers):
                for client, message in zip(clients, messages):
                    client.send(message)
            assert {rcode_of(c.receive()) for c in clients} == {"NOERROR"}
    rig.assert_like_control(daemon)


def test_one_connection_serves_many_messages(rig):
    rig.add_pair(Knot)
    daemon = rig.default_daemon()
    messages = [add(host).to_wire() for host in hosts(1100)]
    for port in rig.ports(daemon):
        with Tcp((HOST, port)) as client:
            assert set(map(rcode_of, client.pipeline(messages))) == {"NOERROR"}
    rig.assert_like_control(daemon)
