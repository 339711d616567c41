# SPDX-License-Identifier: ISC
"""The server "main" lists a zone, and "branch" lists its child. The longest
match decides where a request goes."""
import pytest

from harness import mux
from harness.host.namespace import free_port
from harness.real import FORWARD, HOST, REVERSE4
from harness.real.kea import ExportedKeaD2
from harness.real.keys import CLIENT_KEY, KEY
from harness.real.kinds import BASE_CLASSES
from harness.real.messages import lookup, send_update, values
from harness.real.zones import STATIC, data

BRANCH = "branch." + FORWARD  # STATIC has its delegation
ZONES = [FORWARD, REVERSE4, BRANCH]
PLAIN = {"require_confirmation": "all", **mux.NO_DEADLINE,
         "control_socket": True}
SYNCED = {**PLAIN, "require_confirmation": "available", "sync_zones": ZONES,
          "sync_edits_from": ["main", "branch"]}
WARNING = "warning: main gets no updates of this zone"


@pytest.fixture(name="launch", params=BASE_CLASSES)
def fixture_launch(request, stack, tmp_path_factory):
    def launch(*zones):
        server = BASE_CLASSES[request.param](tmp_path_factory.mktemp("ns"),
                                             [KEY], zones)
        if FORWARD in zones:
            server.load(STATIC)
        return stack.enter_context(server)
    return launch


def as_targets(main, branch, *more_zones):
    return [main.as_target("main", zones=[FORWARD, REVERSE4, *more_zones]),
            branch.as_target("branch", zones=BRANCH)]


@pytest.mark.parametrize("settings", [PLAIN, SYNCED], ids=["all", "sync"])
def test_leases_of_the_branch_go_to_its_server_alone(launch, start, stack,
                                                     tmp_path, settings):
    main, branch = launch(FORWARD, REVERSE4), launch(BRANCH)
    daemon = start(as_targets(main, branch), [CLIENT_KEY], **settings,
                   listen_udp=f"{HOST}:{free_port()}")
    daemon.ctl("wait")
    kea = stack.enter_context(ExportedKeaD2(tmp_path, CLIENT_KEY, daemon))
    for server, zone, address in ((main, FORWARD, "192.0.2.1"),
                                  (branch, BRANCH, "192.0.2.2")):
        name = "desk." + zone
        assert kea.add(name, name, address).result == "ADD_SUCCEEDED"
        for port, key in (server.port, None), (daemon.tcp[1], CLIENT_KEY):
            assert values(lookup(port, name, "A", key)) == [address]
        daemon.ctl("lookup", name)
    assert "desk.branch" not in str(data(main))
    assert values(lookup(daemon.tcp[1], BRANCH, "DS", CLIENT_KEY))
    assert BRANCH not in daemon.ctl("export", "knot", "main")
    assert "warning" not in daemon.ctl("probe")
    assert "no such target for this zone" in daemon.ctl(
        "sync", BRANCH, "--from", "main", status=3)
    daemon.ctl("wait")
    daemon.ctl("status")


def test_probe_warns_of_a_primary_that_is_left_out(launch, start):
    main, branch = launch(*ZONES), launch(BRANCH)
    daemon = start(as_targets(main, branch), [CLIENT_KEY], **PLAIN)
    for operands in ([], ["main"], ["branch"], ["main", BRANCH],
                     ["branch", BRANCH]):
        assert daemon.ctl("probe", *operands).count(WARNING) == 1
    assert "warning" not in daemon.ctl("probe", "main", FORWARD)

    daemon.rewrite(as_targets(main, branch, BRANCH), [CLIENT_KEY], **PLAIN)
    assert "main: new zones" in daemon.ctl("reload")
    assert "warning" not in daemon.ctl("probe")
    assert send_update(daemon.tcp[1], CLIENT_KEY, ["add desk 60 A 192.0.2.1"],
                       BRANCH) == "NOERROR"
    for server in main, branch:
        assert f"desk.{BRANCH} 60 A 192.0.2.1" in data(server, BRANCH)


def test_parent_gains_the_zone_of_a_removed_server(launch, start):
    main, branch = launch(*ZONES), launch(BRANCH)
    main.deny_keys(BRANCH)
    daemon = start(as_targets(main, branch), [CLIENT_KEY], **PLAIN)
    assert "warning" not in daemon.ctl("probe")
    daemon.rewrite(as_targets(main, branch)[:1], [CLIENT_KEY], **PLAIN)
    assert "main: new zones" in daemon.ctl("reload")
