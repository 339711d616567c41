# SPDX-License-Identifier: ISC
"""Dumps zones, and adds, replaces or restores a name server on any host of a
GuideSite, as in doc/MAINTENANCE.md 1.2 and 1.3."""
from harness.guides import guide
from harness.guides.guide_site import ADDRESSES

SET_UP_SECTIONS = {"pdns": "SERVERS 1.1", "bind": "SERVERS 2.1",
                   "knot": "SERVERS 3.1"}


def one_more_target(old, part):
    """Appends to the file's last list, which other settings may follow."""
    before, end, after = old.rpartition(" );\n")
    assert end
    return before + ",\n" + part.rstrip() + end + after


def moved(block, example, name):
    """Returns a block for the host `name`, in place of the guide's example.
    The examples bind and knot are also the names of users and directories."""
    changes = {form.format(example): form.format(name) for form in (
        "{}#", "root@{}", "ddns-mux-{}", '"{}"', "probe {}", "powerdns {}",
        "bind {}", "knot {}")}
    changes[ADDRESSES[example]] = ADDRESSES[name]
    return guide.renamed(block, **changes)._replace(hosts=tuple(
        name if host == example else host for host in block.hosts))


class ServerSteps:
    """The blocks for the host `name`, which runs "pdns", "bind" or "knot". In
    the order of the steps, they are key, entry, the list set_up, create, copy,
    load, reload and publish. Only PowerDNS has create_zones, for a site without
    records."""

    def __init__(self, name, program="pdns"):
        self.name = name
        example = "pdns-3" if program == "pdns" else program
        (key, entry, database, files, copy, *loads, reload,
         self.publish) = guide.section("MAINTENANCE 1.3")
        self.key, self.entry, self.copy, self.reload = (
            moved(block, "pdns-3", name)
            for block in (key, entry, copy, reload))
        if program == "knot":
            files = guide.renamed(files, bind="knot", named="knot")
        self.create = moved(database if program == "pdns" else files, example,
                            name)
        self.load = moved(dict(zip(SET_UP_SECTIONS, loads))[program], example,
                          name)
        self.set_up = [moved(block, example, name)
                       for block in guide.section(SET_UP_SECTIONS[program])]
        if program == "pdns":
            self.create_zones = self.set_up.pop()

    def dump(self, working="pdns-1"):
        """Returns the blocks of step 4 that get the dumps of a server."""
        block, = guide.section("MAINTENANCE 1.2")
        return [guide.renamed(block, **{"zone >": f"zone {working} >"}),
                self.copy]


def install_powerdns(site, name):
    """Follows all of SERVERS 1.1 on that host, which then has empty zones."""
    steps = ServerSteps(name)
    for block in *steps.set_up, steps.create_zones:
        site.do(block)


def add_server(site, name, program, working=None):
    """Takes the steps up to the reload. The server starts with empty zones, or
    with dumps of the server `working`."""
    steps = ServerSteps(name, program)
    zones = [*steps.dump(working), steps.load] if working else [steps.create]
    site.host(name)  # boots it, since a real ssh would not
    for block in steps.key, steps.entry, *steps.set_up, *zones, steps.reload:
        site.do(block, one_more_target)
