# SPDX-License-Identifier: ISC
"""Makes the end-to-end harness available to the failure injection tests."""
import pathlib
import sys

sys.path[:0] = [str(pathlib.Path(__file__).parents[1] / "e2e/harness")]

import namespace  # noqa: E402
from control import fixture_shim  # noqa: E402,F401

namespace.private_network()
