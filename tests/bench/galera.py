# SPDX-License-Identifier: ISC
"""PowerDNS on MariaDB, alone or in a Galera cluster. Each commit is flushed."""
import os
import shutil

from harness.host.files import find_program
from harness.host.namespace import free_port
from harness.real import HOST
from harness.real.powerdns import SqlPowerDNS
from harness.real.server import Server
from harness.real.sql import MariaDB, output_of

PROVIDER = "/usr/lib/galera/libgalera_smm.so"
CLUSTER = "bench"


class DurableMariaDB(MariaDB):
    def command(self):
        return [*super().command(), "--innodb-flush-log-at-trx-commit=1"]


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
    """Starts two nodes and an arbitrator. Returns the PowerDNS of each node.
    prepare(node) is applied to each node before it starts."""
    enter = stack.enter_context
    first_node = enter(prepare(GaleraNode()))
    second_node = enter(prepare(GaleraNode(first_node)))
    enter(Arbitrator(directory / "garbd", first_node))
    first = enter(SqlPowerDNS(first_node, directory / "t0", [key]))
    second_node.sql("SET wsrep_sync_wait = 1; "
                    f"SELECT count(*) FROM {first.database}.records")
    second = SqlPowerDNS(second_node, directory / "t1", [key])
    second.database = first.database
    stack.callback(second.stop)
    return [first, second.start()]
