# SPDX-License-Identifier: ISC
"""Runs a script that uses the harness without pytest:

    python3 -I tests/harness/launch.py SCRIPT [argument ...]

Scripts may run as root, so -I keeps the current directory and PYTHONPATH out of
the module search path. This adds the script's directory and tests/."""
import pathlib
import runpy
import sys

del sys.argv[0]
HARNESS = pathlib.Path(__file__).resolve().parent
SCRIPT = pathlib.Path(sys.argv[0]).resolve()
sys.path[:0] = [str(SCRIPT.parent), str(HARNESS.parent)]
runpy.run_path(str(SCRIPT), run_name="__main__")
