# SPDX-License-Identifier: ISC
"""Two clients that share real servers, and must not affect each other."""
from servers import random_key

ACME_KEY, KEA_KEY = random_key("acme."), random_key("kea.")
ACME_NAMES = ["_acme-challenge.*"]

FOREIGN = "example.com."  # the zone of another client
