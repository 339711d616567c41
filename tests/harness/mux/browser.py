# SPDX-License-Identifier: ISC
"""Loads the status page in Chromium."""
import os
import pathlib
import subprocess


def browse(path, *options):
    """Returns the document as the browser has it after loading."""
    return subprocess.run(
        ["chromium-headless-shell", "--no-sandbox", "--disable-gpu",
         f"--user-data-dir={path.parent}/user", *options, "--dump-dom",
         f"file://{path}"],
        capture_output=True, text=True, timeout=120, check=True).stdout


def picture_path(directory, name):
    """Returns where to save a screenshot. To keep it, set DDNS_MUX_PICTURES to
    another directory."""
    return pathlib.Path(os.environ.get("DDNS_MUX_PICTURES", directory), name)
