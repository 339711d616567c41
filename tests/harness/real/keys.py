# SPDX-License-Identifier: ISC
"""TSIG keys: KEY for the targets, and the others for clients of ddns-mux."""
import base64
import json
import re
import secrets

from harness import ROOT
from harness.wire import Key


def random_key(name, algorithm="hmac-sha256", octets=32):
    return Key(name, secrets.token_bytes(octets), algorithm)


def key_text(key):
    """Returns a key's fields for a server configuration."""
    return {"name": key.name.lower().rstrip("."), "algorithm": key.algorithm,
            "secret": base64.b64encode(key.secret).decode()}


def rights_of_init():
    """Returns the settings that restrict Kea's key in a new configuration. A
    unit test compares this file with the output of "ddns-muxctl init"."""
    text = (ROOT / "tests/unit/muxctl/expected/init").read_text()
    return {name: json.loads(value) for name, value in re.findall(
        r"(types|leases_only) = (.*);", text.partition("},")[0])}


KEY, CLIENT_KEY = random_key("mux."), random_key("client.")
# Several limits are lower for each key once there is a second one.
CLIENT_KEYS = [CLIENT_KEY, random_key("other-client.")]
ACME_KEY, KEA_KEY = random_key("acme."), random_key("kea.")
ACME_NAMES = ["_acme-challenge.*"]
