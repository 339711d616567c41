# SPDX-License-Identifier: ISC
"""TSIG keys: KEY for the targets, and the others for clients of ddns-mux."""
import base64
import secrets

from harness.wire import Key


def random_key(name, algorithm="hmac-sha256", octets=32):
    return Key(name, secrets.token_bytes(octets), algorithm)


def key_text(key):
    """Returns a key's fields for a server configuration."""
    return {"name": key.name.lower().rstrip("."), "algorithm": key.algorithm,
            "secret": base64.b64encode(key.secret).decode()}


KEY, CLIENT_KEY = random_key("mux."), random_key("client.")
# Several limits are lower for each key once there is a second one.
CLIENT_KEYS = [CLIENT_KEY, random_key("other-client.")]
ACME_KEY, KEA_KEY = random_key("acme."), random_key("kea.")
ACME_NAMES = ["_acme-challenge.*"]
