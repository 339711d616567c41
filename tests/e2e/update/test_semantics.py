# SPDX-License-Identifier: ISC
"""Update semantics, checked on the contents of two in-memory RFC 2136 servers
behind ddns-mux."""
import base64
import shutil
import subprocess
import types

import pytest

import kea_updates
import wire
from client import Udp
from expect import BARE, SIGNED, check
from memserver import MemServer, make_key
from mux import Mux
from wire import (FORMERR, GOLDEN_KEY, NOERROR, NXDOMAIN, NXRRSET, YXDOMAIN,
                  message, rr, sign)

KEYS = [wire.Key("mem-1.example.", b"1" * 32),
        wire.Key("mem-2.example.", b"2" * 64, "hmac-sha512")]


@pytest.fixture(name="env")
def fixture_env(stack):
    servers, groups = [], []
    for number, key in enumerate(KEYS, 1):
        secret = base64.b64encode(key.secret).decode()
        server = stack.enter_context(MemServer(
            ("127.0.0.1", 0), [kea_updates.FORWARD, kea_updates.REVERSE],
            make_key(f"{key.name}:{key.algorithm}:{secret}"), out=None))
        servers.append(server)
        groups.append(dict(name=f"mem-{number}", tsig=key.config(),
                           timeout_ms=60000,
                           address="{}:{}".format(*server.address)))
    keys = [GOLDEN_KEY.config(types=["default", "ANY", "NS"])]
    daemon = stack.enter_context(Mux(groups, keys))
    client = stack.enter_context(daemon.udp_client())
    return types.SimpleNamespace(mux=daemon, servers=servers, client=client)


def send(env, kind, code):
    request = kea_updates.request(kind)
    check(env.client.exchange(request), request, SIGNED(code))


def records(env):
    """Checks that both servers agree; returns their records except SOA and
    NS."""
    first, second = (s.content() for s in env.servers)
    assert first == second
    return [line for line in first if " SOA " not in line
            and " NS " not in line]


def owners(env):
    return {line.split()[0] for line in records(env)}


def test_d2_adds_and_removes_records(env):
    """The messages of kea-dhcp-ddns, forward and reverse."""
    send(env, "add", NOERROR)
    send(env, "reverse-replace", NOERROR)
    assert owners(env) == {kea_updates.HOST + ".", kea_updates.POINTER + "."}
    assert len(records(env)) == 4
    send(env, "remove-2", NXRRSET)  # an address remains
    send(env, "remove-1", NOERROR)
    send(env, "remove-2", NOERROR)
    send(env, "reverse-remove", NOERROR)
    assert records(env) == []
    send(env, "remove-1", NXRRSET)


def test_d2_replaces_only_its_own_records(env):
    send(env, "replace", NXDOMAIN)
    send(env, "add", NOERROR)
    send(env, "add", YXDOMAIN)
    send(env, "replace", NOERROR)
    assert len(records(env)) == 2
    for kind in ("simple-remove", "simple-add", "simple-add"):
        send(env, kind, NOERROR)
    assert len(records(env)) == 2


def test_targets_that_disagree_converge(env):
    """One server has lost the name. Add restores it there, and the client gets
    the other server's YXDOMAIN."""
    send(env, "simple-add", NOERROR)
    alone = env.servers[1].zones
    zone = next(z for name, z in alone.items()
                if str(name) == kea_updates.FORWARD + ".")
    zone.nodes = {n: t for n, t in zone.nodes.items() if n == zone.origin}
    send(env, "add", YXDOMAIN)
    assert len({tuple(line for line in s.content() if " SOA " not in line)
                for s in env.servers}) == 1


def test_unusual_records_are_preserved(env):
    """Unknown types, binary labels and compressed names arrive unchanged."""
    owner = b"\x04\x00.\xffX\xc0\x0c"
    request = sign(message(updates=[
        rr(owner, 65280, rdata=b"\1\2\xc0\x0c"),
        rr("p." + wire.ZONE, wire.PTR, rdata=b"\1q\xc0\x0c")]))
    check(env.client.exchange(request), request, SIGNED())
    lines = records(env)
    assert any(r"TYPE65280 \# 4 0102c00c" in line for line in lines)
    assert any("PTR q.example.test." in line for line in lines)


DIRECT = wire.Key("direct.example.", b"d" * 32)
T = "t." + wire.ZONE
ONE, TWO = (wire.address(T, last) for last in (1, 2))
MINUS_ONE = rr(T, wire.A, wire.NONE, 0, bytes([192, 0, 2, 1]))
MINUS_SET, MINUS_NAME = rr(T, wire.A, wire.ANY, 0), rr(T, 255, wire.ANY, 0)
EXISTS = rr(T, 255, wire.ANY, 0)
CNAME = rr(T, 5, rdata=b"\1c\xc0\x0c")
OPAQUE = [rr(T, 65280, rdata=bytes([n]) * n) for n in range(4)]
GLUE = wire.address("glue." + wire.ZONE)
# Unusual or order-dependent updates: (records, other arguments of message()).
UNUSUAL = [
    ([ONE, MINUS_ONE], {}), ([MINUS_ONE, ONE], {}), ([ONE, MINUS_SET], {}),
    ([MINUS_SET, TWO], {}), ([ONE, MINUS_NAME, TWO], {}),
    ([TWO, TWO, ONE, MINUS_ONE, TWO], {}), ([MINUS_NAME, CNAME], {}),
    ([ONE, CNAME], {}), ([CNAME, MINUS_NAME, ONE], {}),
    ([ONE], {"prereqs": [EXISTS]}), ([MINUS_NAME], {"prereqs": [EXISTS]}),
    ([ONE], {"prereqs": [EXISTS]}), ([], {}), ([], {"prereqs": [EXISTS]}),
    (OPAQUE, {}), (OPAQUE[::-1] + [MINUS_NAME] + OPAQUE[:2], {}),
    ([ONE], {"flags": 0x2df5}), ([TWO], {"additional": [GLUE, wire.opt()]}),
    ([wire.address("T.EXAMPLE.test", 9, ttl=0)], {}),
    ([rr(b"\1T\xc0\x0c", wire.A, ttl=2 ** 31 - 1, rdata=bytes(4))], {}),
    ([rr(b"\3\0.\xff\xc0\x0c", 65535, rdata=b"\xc0\x0c")], {}),
    ([rr(b"\1p\xc0\x0c", wire.PTR, rdata=b"\1q\xc0\x1e")], {}),
    ([rr("m." + wire.ZONE, 15, rdata=b"\0\1\1q\xc0\x0c")], {}),
    ([rr(wire.ZONE, 255, wire.ANY, 0), rr(wire.ZONE, wire.NS, wire.ANY, 0)],
     {}),
]


def test_result_matches_a_direct_update(env, stack):
    """Each update has the same effect and RCODE as on a server that receives it
    directly. A malformed message changes nothing."""
    secret = base64.b64encode(DIRECT.secret).decode()
    server = stack.enter_context(MemServer(
        ("127.0.0.1", 0), [kea_updates.FORWARD, kea_updates.REVERSE],
        make_key(f"{DIRECT.name}:{DIRECT.algorithm}:{secret}"), out=None))
    direct = stack.enter_context(Udp(server.address))
    tcp = stack.enter_context(env.mux.tcp_client())
    seen = set()
    for updates, more in UNUSUAL:
        body = message(updates=updates, **more)
        rcode = direct.exchange(sign(body, DIRECT))[3] & 15
        for client in (env.client, tcp):
            bad = sign(message(updates=updates, **more)) + ONE
            check(client.exchange(bad), bad, BARE(FORMERR, opt=(
                "additional" in more)))
        request = sign(body)
        response = env.client.exchange(request)
        assert response[3] & 15 == rcode, f"{updates} {more}"
        assert rcode != NOERROR or server.content() == (
            env.servers[0].content())
        assert records(env) == [line for line in server.content()
                                if " SOA " not in line and " NS " not in line]
        seen.add(tuple(server.content()))
    assert len(seen) > 10, "too few changes"


def script(server, host):
    return "\n".join([
        f"server {server[0]} {server[1]}", f"zone {wire.ZONE}.",
        f"prereq nxdomain {host}.", f"update add {host}. 60 IN A 192.0.2.1",
        f"update add {host}. 60 IN TXT \"two words\"", "send", ""])


@pytest.mark.parametrize("program", ["nsupdate", "knsupdate"])
@pytest.mark.parametrize("tcp", [False, True])
def test_real_clients_get_the_right_rcodes(env, program, tcp):
    if not shutil.which(program):
        pytest.skip(f"no {program}")
    secret = base64.b64encode(GOLDEN_KEY.secret).decode()
    server = env.mux.tcp if tcp else env.mux.udp
    host = f"{program}.{wire.ZONE}"
    command = [program, *(["-v"] if tcp else []), "-y",
               f"hmac-sha256:{GOLDEN_KEY.name}:{secret}"]
    for expected in (NOERROR, YXDOMAIN):
        done = subprocess.run(command, input=script(server, host), text=True,
                              capture_output=True, timeout=60, check=False)
        assert (done.returncode == 0) == (expected == NOERROR), done.stderr
    assert "YXDOMAIN" in done.stderr + done.stdout
    assert len(records(env)) == 2
