# SPDX-License-Identifier: ISC
"""ddns-muxctl probe against BIND, Knot and PowerDNS, which respond differently
to the same fault."""
import contextlib
import glob
import json
import os
import re
import types

import pytest

from servers import FORWARD, Bind, Knot, PowerDNS, random_key

SERVERS = {"bind": Bind, "knot": Knot, "pdns": PowerDNS}
CLIENT_KEY = random_key("client.")
LIBRARY = "/usr/lib/*/faketime/libfaketime.so.1"

GOOD = "OK: updates are accepted"
KEY = "unknown key: "
SECRET = "wrong secret: "
ANY_OF_THREE = "unknown key, wrong secret, or clock skew: PowerDNS"
NOT_SERVED = "zone not served"
REFUSED = "updates refused: "
CLOCK = r"clock skew of (\d+) s: the target's clock is {} ours"
# Fault: expected diagnosis for BIND, Knot and PowerDNS.
VERDICTS = {
    "nothing": (GOOD,) * 3,
    "by-tcp": (GOOD,) * 3,
    "name": (KEY, KEY, ANY_OF_THREE),
    "secret": (SECRET, SECRET, ANY_OF_THREE),
    "algorithm": (KEY, KEY, ANY_OF_THREE),
    "clock-ahead": (CLOCK.format("behind"),) * 2 + (ANY_OF_THREE,),
    "clock-behind": (CLOCK.format("ahead of"),) * 2 + (ANY_OF_THREE,),
    "zone": (NOT_SERVED,) * 3,
    "no-zone-below": (NOT_SERVED,) * 3,
    # Knot treats a key that is in none of the zone's ACLs as unknown.
    "policy": (REFUSED, KEY, REFUSED),
}


@pytest.fixture(scope="module", name="group")
def fixture_group(tmp_path_factory):
    directory = tmp_path_factory.mktemp("probe")
    with contextlib.ExitStack() as entered:
        made = {}
        for kind, server in SERVERS.items():
            key, barred = random_key(f"mux-{kind}."), random_key("barred.")
            made[kind] = types.SimpleNamespace(
                key=key, barred=barred, server=entered.enter_context(server(
                    directory / kind, [key], zones=[FORWARD],
                    known_keys=[barred])))
        yield made


def key_of(one, what):
    return {"name": random_key("stranger."),
            "secret": random_key(one.key.name),
            "algorithm": random_key(one.key.name, "hmac-sha512"),
            "policy": one.barred}.get(what, one.key)


def clock(what):
    """Returns Popen arguments that skew the clock of ddns-mux, or None."""
    offset = {"clock-ahead": "+1000s", "clock-behind": "-1000s"}.get(what)
    if offset is None:
        return None
    library, = glob.glob(LIBRARY)  # installed by: sh tests/install.sh test
    return {"env": {**os.environ, "LD_PRELOAD": library, "FAKETIME": offset,
                    "FAKETIME_DONT_FAKE_MONOTONIC": "1"}}


def exchange(group, start, kind, what, status):
    one = group[kind]
    target = one.server.as_target(
        kind, key=key_of(one, what), timeout_ms=1500,
        transport="tcp" if what == "by-tcp" else "auto")
    daemon = start([target], [CLIENT_KEY], control_socket=True,
                   popen=clock(what))
    zone = {"zone": "example.net", "no-zone-below": "sub." + FORWARD}
    return daemon.ctl("probe", kind, zone.get(what, FORWARD), status=status)


@pytest.mark.parametrize("kind", SERVERS)
@pytest.mark.parametrize("what", VERDICTS)
def test_probe_diagnoses_the_server(group, start, kind, what):
    words = VERDICTS[what][list(SERVERS).index(kind)]
    before = group[kind].server.axfr()
    said = exchange(group, start, kind, what, 0 if words == GOOD else 1)
    found = re.match(words, said)
    assert found, said
    if "clock skew of" in said and found.groups():
        assert 995 <= int(found[1]) <= 1005
    assert group[kind].server.axfr() == before


@pytest.mark.parametrize("kind", SERVERS)
def test_probe_distinguishes_timeout_from_unreachable(group, start, kind):
    server = group[kind].server
    server.freeze()
    assert "timeout: " in exchange(group, start, kind, "nothing", 1)
    server.thaw()
    server.stop()
    for what in ("nothing", "by-tcp"):
        assert "unreachable: " in exchange(group, start, kind, what, 1)
    server.start()
    assert GOOD in exchange(group, start, kind, "nothing", 0)


@pytest.mark.parametrize("kind", SERVERS)
@pytest.mark.parametrize("what", ["nothing", "name", "secret"])
def test_status_shows_a_wrong_key_without_clients(group, start, kind, what):
    """Knot checks a key only for a zone that it serves."""
    one = group[kind]
    zones = {"zones": FORWARD} if kind == "knot" else {}
    daemon = start([one.server.as_target(kind, key_of(one, what), **zones)],
                   [CLIENT_KEY], control_socket=True)
    [target] = json.loads(daemon.ctl("--json", status=None))["targets"]
    assert target["state"] == ("up" if what == "nothing" else "refusing")
    assert what == "nothing" or VERDICTS[what][
        list(SERVERS).index(kind)] in target["reason"]


@pytest.mark.parametrize("kind, part, old, new, words", [
    ("bind", "TEMPLATE", "transfer {{ {host}", "transfer {{ none",
     "AXFR refused"),
    ("bind", "ZONE", "allow-update {{ {keys} }}",
     "update-policy {{ grant mux zonesub A; }}", "below _ddns-mux"),
    ("knot", "TEMPLATE", "action: [update, transfer]", "action: update",
     "AXFR refused"),
    ("knot", "TEMPLATE", "action: [update, transfer]",
     "action: [update, transfer]\n    update-type: [A, TXT]",
     "below _ddns-mux"),
    ("pdns", "TEMPLATE", "daemon=no", "disable-axfr=yes", "AXFR refused")],
    ids=["bind-axfr", "bind-stamps", "knot-axfr", "knot-stamps", "pdns-axfr"])
def test_revoked_permission_is_named(stack, start, tmp_path, kind, part, old,
                                     new, words):
    server = stack.enter_context(
        SERVERS[kind](tmp_path, [random_key("mux.")], [FORWARD]))
    daemon = start([server.as_target(kind)], [CLIENT_KEY], control_socket=True,
                   sync_zones=[FORWARD])
    daemon.ctl("wait")
    assert GOOD in daemon.ctl("probe", kind)
    with server.stopped():
        setattr(server, part, getattr(server, part).replace(old, new))
    assert words in json.loads(
        daemon.ctl("--json", "probe", kind, FORWARD, status=1))["result"]
