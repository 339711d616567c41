# SPDX-License-Identifier: ISC
"""The command line of ddns-muxctl: errors, help and completion."""
import pathlib
import re
import subprocess

from harness import ROOT, mux
from harness.mux import muxctl
from harness.mux.control_client import ctl_json


def test_errors_are_json_too(controlled):
    daemon, *_ = controlled()
    assert "no such" in ctl_json(daemon, "wait", "x", status=3)["error"]
    daemon.stop()
    for words in ["status"], ["ping"], ["wait"]:
        assert "is running" in ctl_json(daemon, *words, status=3)["error"]


def test_invalid_commands_are_rejected(controlled):
    daemon, *_ = controlled()
    for words in (["frobnicate"], ["status", "x"], ["disable"],
                  ["disable", "one", "two"], ["--prometheus", "status"],
                  ["--json", "reload"]):
        assert "usage: " in daemon.ctl(*words, status=3)
    assert "no such target" in daemon.ctl("disable", "three", status=3)


def test_invalid_option_prints_usage():
    for words in (["-x"], ["-V", "status"], ["status", "a b"],
                  ["status", ""], ["genkey"],
                  ["genkey", "a", "hmac-sha256", "b"], ["genkey", "-a"],
                  ["-s", "/x", "genkey", "a"], ["--json", "genkey", "a"],
                  ["--yes", "status"], ["--dry-run", "compare"],
                  ["sync", "zone"], ["sync", "--from", "a", "--name", "b"],
                  ["sync", "--from", "a", "--dry-run", "--json"],
                  ["sync", "zone", "--from", "a", "--yes", "--dry-run"],
                  ["sync", "zone", "--from", "a", "--json"],
                  ["compare", "--from", "a"]):
        done = muxctl(*words, status=3)
        assert re.match(r"\S*ddns-muxctl: .+\nusage: ddns-muxctl", done.stderr)
        assert len(done.stderr.splitlines()) <= 3


def test_typing_error_leads_to_one_screen_of_help():
    done = muxctl("stauts", status=None)
    assert len(done.stderr.splitlines()) == 3
    advice = re.search(r'"ddns-muxctl (.*)"', done.stderr)[1]
    text = muxctl(advice).stdout
    assert text == muxctl("--help").stdout
    assert re.fullmatch(r"usage: .*\n(\w.*:\n(  .*\n)+){3}.*COMMAND.*\n", text)
    assert len(text.splitlines()) <= 25


def test_each_command_has_help_and_accepts_a_file(tmp_path):
    def run(*words):
        return muxctl(*words, status=None)
    for command in re.findall(r"(?m)^  (\S+)", run("help").stdout):
        text = run("help", command).stdout
        assert text == run(command, "--help").stdout
        usage = text.partition("\n\n")[0]
        assert set(re.findall(r"[ \[](-[\w-]+)", usage)) == set(
            re.findall(r"(?m)^  (-\S+)", text))
        example = re.search(r"Example:\n  ddns-muxctl (.*)", text)[1].split()
        assert example[0] == command
        assert "usage" not in run("-f", tmp_path / "a/b/c", *example).stderr


def test_bash_completes_commands_and_targets(controlled):
    daemon, *_ = controlled(sync_zones=["a.test"])
    file = ROOT / "conf/packaging/ddns-muxctl.bash"
    directory = str(pathlib.Path(mux.CTL).parent)

    def complete(*words):
        script = (f"PATH={directory}:$PATH; . {file}; COMP_WORDS=(ddns-muxctl "
                  + " ".join(f"'{w}'" for w in words)
                  + f"); COMP_CWORD={len(words)}; _ddns_muxctl; "
                  "printf '%s\\n' \"${COMPREPLY[@]}\"")
        done = subprocess.run(["bash", "-c", script], capture_output=True,
                              text=True, check=True)
        return done.stdout.split()
    assert complete("st") == ["status", "stats"]
    assert complete("he") == ["help"]
    assert set(complete("help", "")) == set(re.findall(
        r"(?m)^  (\S+)", daemon.ctl("help")))
    assert complete("genkey", "name", "hmac-sha5") == ["hmac-sha512"]
    assert complete("log-level", "") == ["error", "warning", "notice",
                                         "info", "debug"]
    at = ("-s", str(daemon.socket))
    assert complete(*at, "disable", "") == ["one", "two"]
    assert complete(*at, "export", "k") == ["knot", "kea"]
    assert complete(*at, "export", "bind", "") == ["one", "two"]
    assert complete(*at, "disable", "t") == ["two"]
    assert complete(*at, "stats", "--p") == ["--prometheus"]
    assert complete("record", "") == ["add", "replace", "delete"]
    assert complete(*at, "dump", "") == ["a.test."]
    assert complete(*at, "dump", "a.test.", "") == ["one", "two"]
    assert complete(*at, "sync", "") == ["a.test.", "--from"]
    assert complete(*at, "sync", "a.test.", "--f") == ["--from"]
    assert complete(*at, "sync", "a.test.", "--from", "") == ["one", "two"]
