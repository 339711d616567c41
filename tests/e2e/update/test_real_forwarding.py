# SPDX-License-Identifier: ISC
"""The plain fan-out to real servers, compared with a control."""
import re
import subprocess

import dns.query
import pytest

from harness.host import needs
from harness.host.files import find_program
from harness.real import FORWARD, HOST
from harness.real.bind import Bind
from harness.real.keys import CLIENT_KEYS, random_key
from harness.real.knot import Knot
from harness.real.messages import add, hosts, query, send
from harness.real.powerdns import PowerDNS
from harness.real.rig import each_mode, target
from harness.wait import TIMEOUT_S


def test_all_fails_if_a_target_rejects_the_key(rig, start):
    one, two = rig.add_pair(PowerDNS)
    daemon = start([target(one), target(two, tsig=random_key("two.").config())],
                   CLIENT_KEYS)
    for host in hosts(3):
        assert send(daemon.tcp[1], add(host)) == "SERVFAIL"


@needs.ptrace
def test_each_target_has_a_thread_that_does_its_io(rig, tmp_path):
    rig.add_pair(PowerDNS)
    daemon = rig.default_daemon()
    worker, = daemon.workers()
    with subprocess.Popen(
            [find_program("strace"), "-f", "-yy", "-e", "%net,read,write",
             "-o", tmp_path / "trace", "-p", str(worker)],
            stderr=subprocess.PIPE, text=True) as strace:
        try:
            assert "attached" in strace.stderr.readline()
            for host in hosts(100):
                assert send(daemon.tcp[1], add(host)) == "NOERROR"
        finally:
            strace.terminate()
    threads = {str(worker)}
    for server in rig.servers:
        calls = re.findall(rf"(?m)^(\d+) .*->{HOST}:{server.port}\]",
                           (tmp_path / "trace").read_text())
        assert len(calls) >= 200 and len(set(calls)) == 1
        threads.add(calls[0])
    assert len(threads) == 3


@each_mode
@pytest.mark.parametrize("kind", [PowerDNS, Bind, Knot])
def test_updates_work_over_udp(rig, kind, sync):
    """UDP first; TCP for a large update and after a truncated response."""
    rig.add_pair(kind)
    daemon = rig.default_daemon(
        sync, [target(s, transport="udp") for s in rig.servers],
        stats_file=str(rig.control.dir / "metrics"))
    for port in rig.ports(daemon):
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
    rig.assert_like_control(daemon)
    daemon.stop()
    metrics = (rig.control.dir / "metrics").read_text()
    udp, tcp = ([int(n) for n in re.findall(
        rf'target_requests_total{{.*"{by}"}} (\d+)', metrics)]
        for by in ("udp", "tcp"))
    assert min(udp) > 20 > max(tcp) > 0
