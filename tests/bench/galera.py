# SPDX-License-Identifier: ISC
"""PowerDNS on MariaDB: alone, with a secondary, or in a Galera cluster. Each
commit is flushed."""
import os
import shutil

from harness.host.files import find_program
from harness.host.namespace import free_port
from harness.real import HOST
from harness.real.powerdns import PowerDNS, SqlPowerDNS
from harness.real.server import Server
from harness.real.sql import MariaDB, output_of
from harness.wait import eventually

PROVIDER = "/usr/lib/galera/libgalera_smm.so"
CLUSTER = "bench"


class DurableMariaDB(MariaDB):
    def command(self):
        return [*super().command(), "--innodb-flush-log-at-trx-commit=1"]


class MariaPowerDNS(SqlPowerDNS):
    """Its database server may be dead when it exits."""

    settings = ""

    def write_settings(self, backend_settings):
        super().write_settings(backend_settings + self.settings)

    def __exit__(self, *unused):
        PowerDNS.__exit__(self)


def replicate(primary, secondary):
    """Makes two running servers a primary and its secondary."""
    primary.settings = (
        f"primary=yes\nonly-notify=\nalso-notify={HOST}:{secondary.port}\n")
    secondary.settings = "secondary=yes\n"
    with secondary.stopped(), primary.stopped():
        for zone in primary.zones:
            primary.pdnsutil("set-kind", zone, "primary")
            primary.pdnsutil("set-meta", zone, "NOTIFY-DNSUPDATE", "1")
            secondary.pdnsutil("set-kind", zone, "secondary")
            secondary.pdnsutil("change-secondary-zone-primary", zone,
                               f"{HOST}:{primary.port}")
    primary.edit("add replicated 60 TXT yes")
    eventually(secondary.axfr, primary.axfr())


class GaleraNode(DurableMariaDB):
    """Starts a cluster, or joins that of the first node, with rsync."""

    if os.geteuid() == 0:
        USER = "nobody"  # as whom root's rsync daemon writes

    def __init__(self, first=None):
        super().__init__()
        self.address = f"{HOST}:{free_port()}"
        self.peer = first.address if first else ""

    def configure(self):
        shutil.chown(self.dir, self.USER)
        output_of(find_program("mariadb-install-db"), "--no-defaults",
                  f"--user={self.USER}", f"--datadir={self.dir}/data")

    def command(self):
        return [*super().command(), "--wsrep-on", "--binlog-format=ROW",
                "--innodb-autoinc-lock-mode=2",
                f"--wsrep-sst-receive-address={HOST}:{self.port}",
                f"--wsrep-provider={PROVIDER}",
                f"--wsrep-cluster-name={CLUSTER}",
                f"--wsrep-cluster-address=gcomm://{self.peer}",
                f"--wsrep-node-address={self.address}",
                "--wsrep-provider-options="
                f"gmcast.listen_addr=tcp://{self.address};"
                f"ist.recv_addr={HOST}:{free_port()}"]

    def answers(self):
        return super().answers() and "Synchronized with group" in self.log()


class Arbitrator(Server):
    def __init__(self, directory, first):
        super().__init__(directory)
        self.peer = first.address

    def command(self):
        return [find_program("garbd"), "--group", CLUSTER,
                "--address", f"gcomm://{self.peer}", "--options",
                f"gmcast.listen_addr=tcp://{HOST}:{self.port}"]

    def answers(self):
        return "-> SYNCED" in self.log()


def start_cluster(stack, directory, key, prepare):
    """Starts two nodes and an arbitrator. Returns the PowerDNS of each node,
    and the arbitrator. prepare(node) is applied before a node starts."""
    enter = stack.enter_context
    first_node = enter(prepare(GaleraNode()))
    second_node = enter(prepare(GaleraNode(first_node)))
    arbitrator = enter(Arbitrator(directory / "garbd", first_node))
    first = enter(MariaPowerDNS(first_node, directory / "t0", [key]))
    second_node.sql("SET wsrep_sync_wait = 1; "
                    f"SELECT count(*) FROM {first.database}.records")
    second = MariaPowerDNS(second_node, directory / "t1", [key])
    second.database = first.database
    stack.callback(second.stop)
    return [first, second.start()], arbitrator
