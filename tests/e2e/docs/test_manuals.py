# SPDX-License-Identifier: ISC
"""The manual pages: groff and mandoc render the same text, each synopsis
matches the usage message, and the settings match the parser and the example
file.

The parser's settings are obtained from ddns-mux -nv, which prints each one with
its default. Its error messages reveal types, ranges and keywords."""
import collections
import dataclasses
import functools
import pathlib
import re
import subprocess

import pytest

from harness import ROOT, mux
from harness.guides import guide
from harness.host.files import find_program, write_secret
from harness.mux import muxctl

# The manuals and the example, with the user and the paths of this build.
GENERATED = pathlib.Path(mux.BINARY).parent / "gen"
MANUALS = ["ddns-mux.8", "ddns-mux.conf.5", "ddns-muxctl.8"]
SECRET = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
each_manual = pytest.mark.parametrize("manual", MANUALS)


def run(*command):
    return subprocess.run(command, capture_output=True, text=True,
                          timeout=30, check=False)


# Rendering


@functools.cache
def rendered(manual):
    """Returns the manual as unwrapped text, without header and footer."""
    done = run(find_program("mandoc"), "-Tutf8", "-Owidth=1000",
               str(GENERATED / manual))
    assert done.returncode == 0, done
    return body(re.sub(".\b", "", done.stdout))


def body(text):
    return "\n".join(text.strip("\n").splitlines()[1:-1])


def section(manual, title):
    """Returns the non-empty lines of a section of the rendered manual."""
    found = re.search(rf"^{title}\n((?: .*\n|\n)*)", rendered(manual) + "\n",
                      re.MULTILINE)
    return [line for line in found[1].splitlines() if line]


@pytest.mark.full  # a newer groff must not fail the core
@each_manual
def test_groff_prints_no_warnings(manual):
    """Uses the default line length."""
    done = run(find_program("groff"), "-mandoc", "-Tutf8", "-ww",
               str(GENERATED / manual))
    assert (done.returncode, done.stderr) == (0, "")


# Command lines


def daemon_usage():
    return [run(mux.BINARY, "-?").stderr.partition("usage: ")[2]]


def muxctl_usage():
    commands = re.findall(r"(?m)^  (\S+)", muxctl("help").stdout)
    return [re.match(r"(?s)usage: (.*?)\n\n", muxctl("help", c).stdout)[1]
            for c in commands] + ["ddns-muxctl help [command] | -V"]


@pytest.mark.parametrize("usage, manual", [
    (daemon_usage, "ddns-mux.8"), (muxctl_usage, "ddns-muxctl.8")],
    ids=["ddns-mux", "ddns-muxctl"])
def test_synopsis_matches_usage(usage, manual):
    synopsis = [line.strip() for line in section(manual, "SYNOPSIS")]
    assert sorted(synopsis) == sorted(" ".join(u.split()) for u in usage())
    described = set(re.findall(r"^ {5}(-*[\w-]+)", rendered(manual),
                               re.MULTILINE))
    for option in re.findall(r"(?<![\w-])-(-?[\w-]+)", " ".join(synopsis)):
        options = [option] if option[0] == "-" else option
        assert {f"-{o}" for o in options} <= described


# Messages


MESSAGE_MAX = 120  # characters of a format string
# Two semicolons, or a choice of three actions after one
CHAINED = re.compile(r"\w.*; [a-z].*(; [a-z]|, or .*, or )")


def messages():
    """Yields the string literals in src/ that are one line of prose."""
    literal = r'"((?:\\.|[^"\\\n])*)"'
    token = rf"(?s)/\*.*?\*/|'\\?.'|((?:{literal}[\s\\]*)+)"
    for path in (ROOT / "src").rglob("*.[ch]"):
        for adjacent, _ in re.findall(token, path.read_text()):
            text = "".join(re.findall(literal, adjacent)).removesuffix(r"\n")
            if r"\n" not in text:
                yield text.replace("\\", "")


def test_messages_are_short_and_not_chained():
    found = list(messages())
    assert any("permissions are too open" in text for text in found)
    assert [text for text in found
            if len(text) > MESSAGE_MAX or CHAINED.search(text)] == []


def test_diagnostics_exist_and_are_in_order():
    programs = b"".join(pathlib.Path(path).read_bytes()
                        for path in (mux.BINARY, mux.CTL))
    entries = list(guide.diagnostics())
    assert [words for words in entries if words.encode() not in programs] == []
    assert entries and entries == sorted(entries, key=str.lower)


# Settings


@dataclasses.dataclass
class Setting:
    type: str = None  # in the parser's wording
    range: tuple = None  # minimum and maximum of an integer
    most: str = None  # maximum length of a list
    words: frozenset = frozenset()
    is_required: bool = False
    default: str = None

    def of(self, **more):
        return dataclasses.replace(self, **more)


TITLES = {"the configuration": "top", "this group of incoming_tsig": "client",
          "this target": "target", "this tsig group": "tsig"}
INSIDE = {"incoming_tsig": "client", "targets": "target", "tsig": "tsig"}
LISTS = ["listen_udp", "listen_tcp", "incoming_tsig", "targets"]


def by_group(text):
    """Parses text in the layout of -nv into {(group, setting): value}. The
    value of a group is its opening bracket."""
    found, groups = {}, ["top"]
    for line in text.splitlines():
        setting = re.fullmatch(r"\t*(\w+) = (.*?);?(?: #.*)?", line)
        if setting:
            found[groups[-1], setting[1]] = setting[2]
        if setting and setting[1] in INSIDE:
            groups.append(INSIDE[setting[1]])
        elif line.strip() in (");", "};"):
            groups.pop()
    return found


class ParserRun:
    """One run of ddns-mux -nv on values {(group, setting): text}."""

    def __init__(self, directory, values):
        self.by_line, self.lines = {}, []
        self.add("top", values)
        path = write_secret(directory / "asked.conf",
                            "\n".join(self.lines) + "\n")
        done = run(mux.BINARY, "-nv", "-f", str(path))
        self.printed = by_group(done.stdout)
        self.diagnostics = re.findall(r"^.*?(?::(\d+))?: (.*)$", done.stderr,
                                      re.MULTILINE)
        self.is_valid = done.returncode == 0 and not done.stderr

    def add(self, group, values):
        for (inside, name), text in values.items():
            if inside != group:
                continue
            self.lines.append(f"{name} = {text}")
            self.by_line[str(len(self.lines))] = (group, name)
            if text == "{":
                self.add(INSIDE[name], values)
                self.lines.append("}")
            self.lines.append(";")

    def matching(self, pattern):
        """Returns {(group, setting): match} for the matching diagnostics."""
        return {self.by_line[line]: found for line, text in self.diagnostics
                if line and (found := re.search(pattern, text))}


GROUPS = {("top", "incoming_tsig"): "{", ("top", "targets"): "{",
          ("target", "tsig"): "{"}


def minimal_config(key, value, listen):
    """Returns a minimal valid configuration."""
    return GROUPS | {
        ("top", listen): '"127.0.0.1:5320"',
        ("client", "name"): '"a"', ("client", key): f'"{value}"',
        ("target", "address"): '"192.0.2.1"',
        ("tsig", "name"): '"b"', ("tsig", key): f'"{value}"'}


@pytest.fixture(scope="module", name="parser")
def fixture_parser(tmp_path_factory):
    """Returns {(group, setting): Setting} for all settings of the parser."""
    directory = tmp_path_factory.mktemp("asked")
    write_secret(directory / "a.key", SECRET)
    found = defaults(directory)
    same = functools.partial(dict.fromkeys, found)

    def diagnose(values, pattern):
        for at, match in ParserRun(directory, values).matching(pattern).items():
            yield at, found[at], match
    wrong_type = '"(.*)" must be (.*)'
    for values in (same("{ }") | GROUPS,
                   same("{ }") | {("top", "incoming_tsig"): "true",
                                  ("top", "targets"): "true"},
                   same("{ }") | GROUPS | {("target", "tsig"): "true"}):
        for at, setting, match in diagnose(values, wrong_type):
            found[at] = setting.of(type=match[2])
    for at, setting, match in diagnose(same("4294967295L") | GROUPS,
                                       r"must be (\d+) to (\d+), not"):
        found[at] = setting.of(range=match.groups())
    for at, setting, match in diagnose(same('"?"') | GROUPS,
                                       r'must be (".*), not "\?"'):
        found[at] = setting.of(words=frozenset(
            re.findall('"(.*?)"', match[1])))
    many = {("top", name): "(" + ", ".join(["{ }"] * 100) + ")"
            for name in LISTS}
    for at, setting, match in diagnose(same("1") | many, r"more than (\d+)$"):
        found[at] = setting.of(most=match[1])
    missing = re.compile(r'"(\w+)" is missing in (.*)')
    for values in ({}, {("top", "incoming_tsig"): "{",
                        ("top", "targets"): "{"}, GROUPS):
        for _, text in ParserRun(directory, values).diagnostics:
            if match := missing.fullmatch(text):
                at = TITLES[match[2]], match[1]
                found[at] = found[at].of(is_required=True)
    return found


def defaults(directory):
    """Returns the settings with their defaults. Needs two runs, because -nv
    prints only one of key and key_file."""
    found = collections.defaultdict(Setting)
    for values in (minimal_config("key", SECRET, "listen_udp"),
                   minimal_config("key_file", "a.key", "listen_tcp")):
        result = ParserRun(directory, values)
        assert result.is_valid, result.diagnostics
        for at, value in result.printed.items():
            given = at in values
            found[at] = found[at] if given else Setting(default=value)
    return dict(found)


# Settings as documented

HEADS = {"General settings": ["top"], "Capacity": ["top"],
         "Limits for unauthenticated clients": ["top"],
         "Key settings": ["client", "tsig"],
         "Client key settings": ["client"],
         "Target settings": ["target"]}
FIRST = re.compile(
    r"(?P<type>(?:One of|The word) .*?|true or false|[A-Z][a-z]+)"
    r"(?P<number>, or a number of (?:targets|records))?"
    r"(?:(?:,| from) (?P<min>\d+) to (?P<max>\d+))?(?:, at most (?P<most>\d+))?"
    r"(?:(?:, default|; the default is) (?P<default>.+)"
    r"|, (?P<required>required)"
    r"|; this or \w+ is required)")
TYPES = {"String": "a string", "Strings": "a string or a list of strings",
         "Group": "a group", "Groups": "a group or a list of groups",
         "true or false": "true or false",
         **dict.fromkeys(["Number", "Milliseconds", "Seconds", "Octets",
                          "Bits"], "an integer")}
UNITS = {"_ms": "Milliseconds", "_s": "Seconds", "_bits": "Bits",
         "_size": "Octets"}


def unit_of(name):
    if name.endswith("_cache_size"):  # a number of entries
        return None
    return next((unit for end, unit in UNITS.items() if name.endswith(end)),
                None)


@dataclasses.dataclass
class Item:
    groups: list
    name: str
    text: list
    example: list

    def setting(self):
        first = re.match(r"(.*?)\.(?:  |$)", self.text[0])
        match = first and FIRST.fullmatch(first[1])
        assert match, f"{self.name}: {self.text[0]}"
        kind, default = match["type"], match["default"]
        if kind in UNITS.values() or unit_of(self.name):
            assert kind == unit_of(self.name), self.name
        one_of = re.findall('"(.*?)"', kind)
        documented = TYPES["String" if one_of else kind]
        if default == "the address":
            default = '"192.0.2.1"'  # as in minimal_config()
        if kind == "Strings" and default:
            default = "[ ]" if default == "none" else f"[ {default} ]"
        return Setting(
            type=documented + " or an integer" * bool(match["number"]),
            range=(match["min"], match["max"]) if match["min"] else None,
            most=match["most"], words=frozenset(one_of), default=default,
            is_required=bool(match["required"]))


@pytest.fixture(scope="module", name="items")
def read_items():
    """Returns the settings of ddns-mux.conf(5) in document order."""
    found, groups = [], []
    for line in section("ddns-mux.conf.5", "DESCRIPTION"):
        if re.match(r" {3}\S", line):
            groups = HEADS[line.strip()]
        elif tag := re.fullmatch(r" {5}(\w+)(?: {2,}(\S.*))?", line):
            found.append(Item(groups, tag[1], [tag[2]] if tag[2] else [], []))
        elif re.match(r" {13}\S", line):
            found[-1].text.append(line.strip())
        elif re.match(r" {19}", line):
            found[-1].example.append(line.strip())
    return found


def test_documented_settings_match_the_parser(parser, items):
    """Compares names, types, ranges, keywords, required flags and defaults."""
    documented = {(group, item.name): item.setting()
                  for item in items for group in item.groups}
    assert len(documented) == sum(len(item.groups) for item in items), \
        "duplicate"
    assert sorted(documented) == sorted(parser)
    for at, setting in parser.items():
        assert documented[at] == setting, at


def test_parser_reports_every_setting_type(parser):
    """Checks that the parser fixture has extracted complete information."""
    assert len(parser) > 40
    assert {s.type for s in parser.values()} == {
        *TYPES.values(), "a string or an integer"}
    for at, s in parser.items():
        assert ("integer" in s.type) == bool(s.range), at
        has_default = s.default is not None
        assert has_default != (
            s.is_required or at[1] in ("key", "key_file", "tsig")), at
    assert sum(bool(s.words) for s in parser.values()) == 8
    assert {at[1] for at, s in parser.items() if s.most} == {
        "listen_udp", "listen_tcp", "targets"}


def test_all_algorithms_are_documented(tmp_path, items):
    values = minimal_config("key", SECRET, "listen_udp")
    values["client", "algorithm"] = '"?"'
    [[_, text]] = ParserRun(tmp_path, values).diagnostics
    [item] = [item for item in items if item.name == "algorithm"]
    known = text.partition("expected one of ")[2].split(", ")
    assert set(known) == set(re.findall(r"hmac-[\w-]+\w", item.text[0]))


def test_manual_examples_are_valid(tmp_path, items, parser):
    """Each example is accepted and differs from the default."""
    for name in "pdns1", "ddns-mux-pdns-1", "ddns-mux-pdns-2", "kea-ddns-key":
        write_secret(tmp_path / f"{name}.key", SECRET)
    for item in items:
        assert item.example[0].startswith(f"{item.name} = "), item.name
    top = "\n".join(line for item in items if item.groups == ["top"]
                    for line in item.example)
    assert_accepted(tmp_path, top, parser)
    for left_out in (("key", "unsigned", "static_only"),
                     ("key_file", "tsig", "leases_only")):
        groups = {group: "\n".join(
            line for item in items if group in item.groups
            and item.name not in left_out for line in item.example)
            for group in ("client", "target")}
        assert_accepted(
            tmp_path, 'listen_udp = "127.0.0.1:5320";\n'
            f"incoming_tsig = {{ {groups['client']} }};\n"
            f"targets = {{ {groups['target']} }};\n", parser)
    plain, sync = re.findall(r"(?m)(?:^ {6,}.*\n)+", "\n".join(
        section("ddns-mux.conf.5", "EXAMPLES")) + "\n")
    assert_accepted(tmp_path, plain, parser)
    assert_accepted(tmp_path, plain + sync, parser)


def assert_accepted(directory, text, parser):
    path = write_secret(directory / "example.conf", text)
    done = run(mux.BINARY, "-nv", "-f", str(path))
    assert done.returncode == 0, done.stderr + text
    given = re.findall(r"^ *(\w+) = ", text, re.MULTILINE)
    unusual = {name for (group, name), value in by_group(done.stdout).items()
               if group == "tsig" or value != parser[group, name].default}
    assert set(given) <= unusual


# The example file


def test_example_file_lists_all_settings_and_defaults(tmp_path, parser):
    """Each commented-out setting shows its default."""
    file = GENERATED / "ddns-mux.conf.example"
    original = re.sub(r'"ZXhhbXBsZSBv[^"]+"', '"c2VjcmV0IG5vdCBzaG93bg=="',
                      file.read_text(encoding="ascii"))
    whole = re.sub(r"^(\t*)#(\w+ = .*;)$", r"\1\2", original,
                   flags=re.MULTILINE)
    assert set(parser) - set(by_group(whole)) == {("tsig", "key_file")}
    both = []
    for text in (original, re.sub(r"\n\t*key_file = .*", "", whole)):
        path = write_secret(tmp_path / "example.conf", text)
        both.append(run(mux.BINARY, "-nv", "-f", str(path)))
        assert (both[-1].returncode, both[-1].stderr) == (0, "")
    assert both[0].stdout == both[1].stdout
