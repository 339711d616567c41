# SPDX-License-Identifier: ISC
"""Runs README's configuration for plain fan-out. Only its addresses are
changed, so that the test needs no privileges."""
import base64
import re
import subprocess

import pytest

import guide
import mux
from namespace import free_port
from servers import (FORWARD, HOST, PowerDNS, send_update, transfer,
                     zone_at_start)
from sync_rig import eventually
from wire import Key

pytestmark = pytest.mark.core


def generate_key(directory, name):
    text = subprocess.check_output([mux.CTL, "genkey", name], text=True)
    mux.write_secret(directory / f"{name}.key", text)
    secret = re.search('secret "(.*)"', text)[1]
    return Key(f"{name}.", base64.b64decode(secret))


@pytest.mark.parametrize("strategy, rcode_in_outage", [
    ("all", "SERVFAIL"), ("any", "NOERROR")])
def test_readme_configuration_forwards(stack, tmp_path, strategy,
                                       rcode_in_outage):
    text, = (block.text for block in guide.section("README 0")
             if "incoming_tsig" in block.text)
    daemon, port = mux.Mux([], options=()), free_port()
    client_key = generate_key(daemon.directory, "kea")
    first, second = (stack.enter_context(
        PowerDNS(tmp_path / name, [generate_key(daemon.directory, name)]))
        for name in ("pdns-1", "pdns-2"))
    for old, new in (("127.0.0.1:5320", f"{HOST}:{port}"),
                     ("192.0.2.1:53", f"{HOST}:{first.port}"),
                     ("192.0.2.2:53", f"{HOST}:{second.port}"),
                     ('"all"', f'"{strategy}"')):
        assert old in text
        text = text.replace(old, new)
    daemon.file.write_text(text)
    stack.enter_context(daemon)

    record = f"laptop.{FORWARD} 60 A 192.0.2.100"
    assert send_update(port, client_key, [f"add {record}"]) == "NOERROR"
    eventually(lambda: [transfer(server.port, FORWARD)
                        for server in (first, second)],
               2 * [zone_at_start(FORWARD) | {record}])
    second.stop()
    assert send_update(port, client_key, ["delete laptop"]) == rcode_in_outage
