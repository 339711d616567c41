# SPDX-License-Identifier: ISC
"""What the Python tests share. tests/README lists the subpackages."""
import pathlib

ROOT = pathlib.Path(__file__).resolve().parents[2]

# The daemons, servers and hosts that are running. A failed test shows the
# label and the report() of each.
LIVE = set()
