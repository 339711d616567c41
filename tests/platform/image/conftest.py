# SPDX-License-Identifier: ISC
"""Makes the end-to-end harness available to the test of the images."""
import pathlib
import sys

sys.path[:0] = [str(pathlib.Path(__file__).parents[2] / "e2e/harness")]

import namespace  # noqa: E402

namespace.private_network()
