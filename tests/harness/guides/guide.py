# SPDX-License-Identifier: ISC
"""Parses the guides in doc/. Text indented by four spaces is a block; its
first line or the preceding paragraph determines its kind:

host# command   commands, followed by their expected output; a line that is
                indented further belongs to the command above it
"On HOST, /file:", "On HOST and HOST, in /file:"
                a whole file, or a fragment to merge into one
"... logs:"     lines of a log
Anything else is a figure. In output and logs, "..." is a wildcard.
Fenced blocks are ignored.
"""
import pathlib
import re
from typing import NamedTuple

from harness import ROOT

NAMES = ("README", "QUICKSTART", "EVERYDAY", "MAINTENANCE", "HA", "MONITORING",
         "SERVERS", "CLIENTS", "FAQ", "SECURITY", "INSTALL", "ADOPTING",
         "LEASES")
PROMPT = re.compile(r"([a-z][\w-]*)# (.*)")
HEADING = re.compile(r"(?:#+ )?(\d+(?:\.\d+)?)\. \S")
FILE = re.compile(r"\b[Oo]n ([\w-]+)(?: and ([\w-]+))?, (in )?(/\S+):$")
SECRET = re.compile(r"SECRET== with the secret in (\S+\.key)")
BLOCK_KINDS = ("figure", "log", "commands", "whole", "part")
FIGURE, LOG, COMMANDS, WHOLE, PART = BLOCK_KINDS


class Command(NamedTuple):
    host: str
    script: str
    printed: list


class Block(NamedTuple):
    kind: str
    section: str  # "CLIENTS 1.1"
    text: str
    hosts: tuple = ()
    path: str = ""
    secret: str = ""  # the key file whose secret replaces SECRET==
    commands: tuple = ()


def pattern(line):
    """Converts a documented log or output line to a regex."""
    return ".*".join(map(re.escape, line.split("...")))


def commands(lines):
    found = []
    for line in lines:
        if match := PROMPT.fullmatch(line):
            found.append(Command(match[1], match[2], []))
        elif line.startswith("     ") and not found[-1].printed:
            last = found.pop()
            found.append(last._replace(script=f"{last.script}\n{line}"))
        else:
            found[-1].printed.append(line)
    return tuple(found)


def block(section, paragraph, lines):
    text = "\n".join(lines) + "\n"
    intro = " ".join(paragraph).replace("`", "")
    if PROMPT.fullmatch(lines[0]):
        return Block(COMMANDS, section, text, commands=commands(lines))
    if match := FILE.search(intro):
        hosts = tuple(filter(None, match.group(1, 2)))
        secret = SECRET.search(intro)
        return Block(PART if match[3] else WHOLE, section, text, hosts,
                     match[4], secret[1] if secret else "")
    is_log = re.search(r"\blogs\b[^.]*:$", intro)
    return Block(LOG if is_log else FIGURE, section, text)


def renamed(original, **hosts):
    """Returns a block for other hosts; ns1="ns2" replaces ns1 with ns2."""
    def rename(text):
        return re.sub("|".join(hosts), lambda match: hosts[match[0]], text)
    text = rename(original.text)
    return original._replace(
        text=text, hosts=tuple(map(rename, original.hosts)),
        commands=commands(text.splitlines()) if original.commands else ())


def path(name):
    return pathlib.Path(ROOT, name if name == "README" else f"doc/{name}.md")


def split(lines):
    """Splits lines so that commands start a new block."""
    parts = [[]]
    for line in lines:
        if PROMPT.fullmatch(line) and parts[-1] and not parts[-1][-1]:
            if not PROMPT.fullmatch(parts[-1][0]):
                parts.append([])
        parts[-1].append(line)
    for part in parts:
        while not part[-1]:
            part.pop()
    return parts


def read_blocks(name):
    """Returns the blocks of a guide, in order."""
    where, paragraph, lines, found = f"{name} 0", [], [], []
    before = ""
    for line in path(name).read_text().split("\n") + ["end"]:
        if lines or (line.startswith("    ") and not before):
            if line.startswith("    ") or not line:
                lines.append(line[4:])
                continue
            found += [block(where, paragraph, part) for part in split(lines)]
            lines = []
        if match := HEADING.match(line):
            where = f"{name} {match[1]}"
        if line:
            paragraph = [*(paragraph if before else []), line.strip()]
        before = line
    return found


GUIDES = {name: read_blocks(name) for name in NAMES}


def section(name):
    """Returns the blocks of a section, such as "CLIENTS 1.1"."""
    found = [b for b in GUIDES[name.split()[0]] if b.section == name]
    assert found, f"there is no {name}"
    return found


def figure(name, word):
    """Returns the text of the one block of a section that contains word."""
    text, = (b.text for b in section(name) if word in b.text)
    return text


def sections():
    """Returns the names of all sections that contain blocks."""
    return {b.section for blocks in GUIDES.values() for b in blocks}


def diagnostics():
    """Returns {words of a message: explanation} from ddns-mux(8)."""
    manual = (ROOT / "doc/ddns-mux.8").read_text()
    entries = re.findall(r'(?s)\.It Sy "(.*?)"\n(.*?)(?=\n\.It|\n\.El)', manual)
    return {words: " ".join(text.split()) for words, text in entries}


def explained(message):
    """Returns the message, followed by what the manual says about it."""
    return " ".join([message.strip(), *(
        text for words, text in diagnostics().items() if words in message)])
