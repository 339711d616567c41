# SPDX-License-Identifier: ISC
"""ddns-muxctl genkey: the key file is accepted by ddns-mux and BIND."""
import base64
import os
import re
import stat
import subprocess

import pytest

from harness import wire
from harness.host.files import find_program, write_secret
from harness.mux import muxctl
from harness.scripted import fake

SECRET_SIZES = {"hmac-sha256": 32, "hmac-sha384": 48, "hmac-sha512": 64,
                "hmac-sha224": 28}
LONGEST = ".".join(["x" * 63, "y" * 63, "z" * 63, "w" * 61])


def genkey(*words, status=0, **kwargs):
    """Runs genkey; returns its stdout, or its stderr on failure."""
    done = muxctl("genkey", *words, status=status, **kwargs)
    assert bool(done.stderr) == bool(status) == (not done.stdout)
    return done.stdout or done.stderr


class GeneratedKey:
    """The output of one genkey run, in a file."""

    def __init__(self, directory, *words):
        self.text = genkey(*words)
        self.file = write_secret(directory / f"{words[0][:30]}.key",
                                 self.text)
        self.name, self.algorithm, self.base64 = re.search(
            r'^key "(\S+)" {\n\talgorithm (\S+);\n\tsecret "(\S+)";\n};\n',
            self.text, re.MULTILINE).groups()
        self.key = wire.Key(self.name + ".", base64.b64decode(self.base64),
                            self.algorithm)


def run(*command, **kwargs):
    """Runs a command and asserts that it succeeds."""
    done = subprocess.run(command, capture_output=True, text=True,
                          timeout=30, check=False, **kwargs)
    assert done.returncode == 0, f"{done.args}\n{done.stdout}{done.stderr}"
    return done


@pytest.mark.parametrize("words", [
    ("kea-ddns-key",), ("kea-ddns-key.example.org.", "hmac-sha384"),
    ("a", "hmac-sha224"), (LONGEST, "hmac-sha512"), ("1.2", "HMAC-SHA256"),
    ("true",), ("_x.-y_.z-",), ("key",)], ids=lambda w: "-".join(w)[-30:])
def test_key_file_is_accepted_by_bind(tmp_path, words):
    printed = GeneratedKey(tmp_path, *words)
    assert printed.name == words[0].rstrip(".")
    assert printed.algorithm == (*words, "hmac-sha256")[1].lower()
    assert len(printed.key.secret) == SECRET_SIZES[printed.algorithm]
    assert printed.text.count(printed.base64) == 1
    done = run(find_program("named-checkconf"), "-px", printed.file)
    assert f'key "{printed.name}"' in done.stdout


def test_generated_keys_authenticate_an_update(tmp_path, start):
    """nsupdate and ddns-mux share a key file; the target has a second key."""
    client = GeneratedKey(tmp_path, "kea-ddns-key")
    other = GeneratedKey(tmp_path, "ddns-mux-pdns1", "hmac-sha512")
    with fake.FakeTarget("pdns-1", key=other.key) as target:
        group = {**target.config(), "tsig": {
            "name": other.name, "key_file": str(other.file)}}
        daemon = start([group], [{"name": client.name,
                                  "key_file": str(client.file)}])
        done = run(find_program("nsupdate"), "-k", str(client.file),
                   input="server {} {}\n".format(*daemon.udp) +
                   "zone example.org\n"
                   "update add test.example.org 300 A 192.0.2.99\nsend\n")
        assert done.stderr == ""
        [request] = target.wait()
        assert request.owner == "test"


def test_keys_differ():
    found = [re.search(r'secret "(.*)"', genkey("a"))[1] for _ in range(20)]
    assert len(set(found)) == 20
    raw = b"".join(map(base64.b64decode, found))
    assert len(set(raw)) > 200, "data is not random"


def test_key_name_is_lower_cased():
    """PowerDNS finds keys in lower case only."""
    text = genkey("Kea-DDNS-Key.Example.ORG", "HMAC-sha512")
    assert 'key "kea-ddns-key.example.org" {' in text
    assert not re.search("Kea-|ORG", text)


@pytest.mark.parametrize("name", [
    "", ".", "..", "a..b", ".a", "a b", "a\n", "a\tb", 'a"b', "a'b", "a\\b",
    "a\\032b", "a/b", "a*b", "*/", "a;b", "a{b", "a$b", "a`b", "a#b", "a@b",
    "a:b", "a,b", "a=b", "a%sb", "\xe4", "x" * 64, LONGEST + "w",
    LONGEST + ".w", "x" * 100000])
def test_invalid_name_is_rejected(name):
    text = genkey(name, status=3)
    assert text.startswith("ddns-muxctl: invalid key name ")


def test_option_like_name_is_rejected():
    assert "usage:" in genkey("-a", status=3)
    assert "invalid key name" in genkey("--", "-a", status=3)


@pytest.mark.parametrize("algorithm", [
    "hmac-md5", "hmac-md5.sig-alg.reg.int", "HMAC-MD5", "hmac-sha1",
    "hmac-sha256-128", "hmac-sha512-256", "sha256", "hmac-sha", "", "gss-tsig",
    "hmac-sha256 "])
def test_invalid_algorithm_is_rejected(algorithm):
    text = genkey("a", algorithm, status=3)
    assert text.startswith(f'ddns-muxctl: unsupported algorithm "{algorithm}"')
    assert all(name in text for name in SECRET_SIZES)


def test_needs_no_environment_and_creates_no_file(tmp_path):
    assert 'key "a"' in muxctl("genkey", "a", cwd=tmp_path, env={}).stdout
    assert not list(tmp_path.iterdir())


def test_write_error_is_a_failure():
    """A partly printed key is unusable."""
    with open("/dev/full", "w", encoding="ascii") as full:
        done = muxctl("genkey", "a", status=3, stdout=full)
    assert "standard output: No space left" in done.stderr


def mode_of(file):
    return stat.S_IMODE(os.fstat(file.fileno()).st_mode)


@pytest.mark.parametrize("before, after", [
    (0o644, 0o640), (0o666, 0o640), (0o604, 0o600), (0o602, 0o600),
    (0o660, 0o660), (0o600, 0o600)], ids=oct)
def test_redirected_key_is_hidden_from_other_users(tmp_path, before, after):
    path = tmp_path / "a.key"
    with path.open("w") as file:
        path.chmod(before)
        done = muxctl("genkey", "a", stdout=file)
        assert mode_of(file) == after
    assert path.read_text().count('secret "') == 1
    assert bool(done.stderr) == (before != after)
    assert ("no longer world-readable" in done.stderr) == (before != after)


@pytest.mark.parametrize("create", [os.pipe, os.openpty])
def test_pipe_or_terminal_keeps_its_mode(create):
    ends = create()
    with open(ends[0], "rb") as reader, open(ends[1], "wb") as writer:
        os.fchmod(writer.fileno(), 0o666)
        assert not muxctl("genkey", "a", stdout=writer).stderr
        assert mode_of(writer) == 0o666
        assert any(b"secret " in line for line in reader)
