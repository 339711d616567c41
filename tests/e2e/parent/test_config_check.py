# SPDX-License-Identifier: ISC
"""ddns-mux -n, and the errors of a configuration file."""
import base64
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import pytest

from harness import mux, wire
from harness.host import needs
from harness.host.files import write_secret
from harness.mux import run


def test_check_summarises_the_configuration(conf_file):
    done = run("-n", "-f", conf_file())
    assert (done.returncode, done.stderr) == (0, "")
    assert re.fullmatch(r"OK: 1 target, 1 client key, listening on "
                        r"127\.0\.0\.1:\d+/udp, \S+/tcp\n", done.stdout)


@pytest.mark.parametrize("timeout_ms, advised", [
    (1000, None), (5000, None), (5001, "2500"), (60000, "30000")])
def test_check_warns_of_a_timeout_that_is_raised_alone(conf_file, timeout_ms,
                                                       advised):
    targets = [dict(address=f"127.0.0.{number}:9", timeout_ms=value,
                    tsig=wire.Key("t.example.", b"t" * 32).config())
               for number, value in enumerate([1000, timeout_ms], start=1)]

    def advice(deadline_ms):
        done = run("-n", "-f",
                   conf_file(targets, client_deadline_ms=deadline_ms))
        assert done.returncode == 0
        return re.findall(r"set client_deadline_ms = (\d+)", done.stderr)
    assert advice(400) == ([advised] if advised else [])
    if advised:
        assert advice(int(advised) - 1) == [advised]
        assert not advice(int(advised))


@needs.root
def test_check_reads_as_the_service_user(conf_file, stack):
    """A reload reads the files as that user, too."""
    directory = stack.enter_context(tempfile.TemporaryDirectory())
    os.chmod(directory, 0o755)
    done = run("-n", "-f", shutil.copy(conf_file(user="nobody"), directory))
    assert done.returncode == 1 and not done.stdout
    assert "user nobody cannot read the configuration" in done.stderr


@needs.namespaces
@pytest.mark.parametrize("owner", ["root", "daemon"])
def test_check_takes_a_file_in_a_private_directory_as_a_copy(tmp_path, owner):
    """As for the parameter "validate" of Ansible."""
    if "configuration: /etc/" not in run("-h").stdout:
        pytest.skip("not configured with --sysconfdir=/etc")
    etc, private = tmp_path / "etc", tmp_path / "private"
    installed = etc / "ddns-mux"
    for directory, mode in (etc, 0o755), (installed, 0o755), (private, 0o700):
        directory.mkdir()
        directory.chmod(mode)
    shutil.chown(private, owner)
    for name in "passwd", "group":
        shutil.copy(f"/etc/{name}", etc)
    tsig = wire.Key("t.example.", b"t" * 32).config()
    key = write_secret(installed / "t.key", tsig.pop("key"))
    included = write_secret(installed / "more.conf", "rate_limit = 9;\n")
    for path in key, included:
        shutil.chown(path, "nobody")
    text = '@include "more.conf"\n' + mux.config_text(
        [dict(address="127.0.0.1:9", tsig={**tsig, "key_file": "t.key"})],
        user="nobody")
    copy = write_secret(private / "source", text)

    def validate(path=copy):
        return subprocess.run(
            ["unshare", "--mount", "sh", "-ec",
             'mount --bind "$0" /etc; exec "$@"', etc, mux.BINARY, "-n", "-f",
             path], capture_output=True, text=True, timeout=mux.START_LIMIT,
            check=False)
    done = validate()
    assert done.returncode == 0 and done.stdout.startswith("OK: "), done
    assert "checked as a copy" in done.stderr

    copy.write_text('colour = "red";\n' + text)
    done = validate()
    assert done.returncode == 1 and f"{copy}:1: " in done.stderr

    # An include next to the copy must not select the user for the check.
    (private / "user.conf").write_text('user = "nobody";\n')
    (installed / "user.conf").write_text('user = "no-such-user";\n')
    (installed / "user.conf").chmod(0o644)
    copy.write_text(
        text.replace("more.conf", "user.conf").replace('user = "nobody";', ""))
    done = validate()
    assert done.returncode == 1 and 'change "user"' in done.stderr

    # The user must still be able to read the files that the copy names.
    copy.write_text(text)
    shutil.chown(key, "root")
    done = validate()
    assert done.returncode == 1
    assert re.search('key_file "t.key".*Permission denied', done.stderr)

    # The installed file is never a copy.
    write_secret(installed / "ddns-mux.conf", text)
    installed.chmod(0o700)
    done = validate("/etc/ddns-mux/ddns-mux.conf")
    assert done.returncode == 1
    assert "user nobody cannot read the configuration" in done.stderr


def test_printed_configuration_is_valid_and_masks_secrets(conf_file, tmp_path):
    printed = run("-nv", "-f", conf_file())
    assert printed.returncode == 0
    for secret in (wire.GOLDEN_KEY.secret, b"t" * 32):
        assert base64.b64encode(secret).decode() not in printed.stdout
    again = write_secret(tmp_path / "again.conf", printed.stdout)
    second = run("-nv", "-f", str(again))
    assert second.returncode == 0
    assert second.stdout == printed.stdout


def test_errors_name_file_and_line(conf_file):
    """All errors are reported in one run, and nothing is started."""
    path = conf_file(client_deadline_ms="soon", colour="red")
    lines = pathlib.Path(path).read_text().splitlines()
    done = run("-d", "-f", path)
    assert done.returncode == 1
    for word in ("client_deadline_ms", "colour"):
        number = 1 + next(i for i, l in enumerate(lines)
                          if l.startswith(word))
        assert f"{path}:{number}: " in done.stderr
    assert "listening" not in done.stderr


def test_missing_configuration_is_an_error(tmp_path):
    done = run("-d", "-f", str(tmp_path / "none.conf"))
    assert done.returncode == 1 and "none.conf" in done.stderr


def test_world_readable_secret_file_is_an_error(conf_file):
    path = conf_file()
    os.chmod(path, 0o644)
    done = run("-n", "-f", path)
    assert done.returncode == 1 and f"{path}:" in done.stderr
