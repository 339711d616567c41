# SPDX-License-Identifier: ISC
"""PowerDNS on PostgreSQL, MariaDB and LMDB, with its default caches."""
import contextlib
import functools
import itertools
import os
import pwd
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest

import guide
import needs
import servers
from daemon_util import wait_for
from servers import find_program, key_text
from sync_rig import RIG_CLASSES

SCHEMA = "/usr/share/pdns-backend-{0}/schema/schema.{0}.sql"
COMMON_SETTINGS = re.sub(r"(launch|gsqlite3-.*|.*cache-ttl)=.*\n", "",
                         servers.PowerDNS.TEMPLATE)


def output_of(*command, script=""):
    done = subprocess.run(command, input=script, capture_output=True, cwd="/",
                          text=True, timeout=60, check=False)
    assert done.returncode == 0, done
    return done.stdout


def powerdns_version():
    """The installed release as (major, minor)."""
    text = output_of(find_program("pdnsutil"), "--version")
    return tuple(map(int, re.search(r"(\d+)\.(\d+)", text).groups()))


def postgresql_program(name):
    """Debian keeps the server's programs out of PATH."""
    return (max(Path("/usr/lib/postgresql").glob(f"*/bin/{name}"), default=None)
            or find_program(name))


class SqlServer(servers.Server):
    """A database server that listens only on a Unix socket.

    Subclasses provide shell() and the methods that SqlPowerDNS calls."""

    def __init__(self):
        super().__init__(tempfile.mkdtemp(prefix="ddns-mux-sql."))
        self.numbers = itertools.count()

    def __exit__(self, *unused):
        super().__exit__()
        shutil.rmtree(self.dir)

    def sql(self, script, database=None):
        return output_of(*self.shell(database), script=script)

    def create_database(self, script):
        """Runs the script in a new database, and returns its name."""
        name = f"pdns{next(self.numbers)}"
        self.sql(f"CREATE DATABASE {name}")
        self.sql(script, name)
        return name

    @contextlib.contextmanager
    def transaction(self, database):
        """Yields a function that starts a statement, and returns a function
        that waits for its first row. The transaction is never the one that a
        deadlock aborts."""
        with subprocess.Popen(self.shell(database), stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True) as shell:
            def start(statement):
                print(f"{statement};", file=shell.stdin, flush=True)
                return shell.stdout.readline
            start(self.BEGIN)
            yield start
            shell.communicate()
        assert shell.returncode == 0

    def wait_blocked(self, count):
        """Waits until that many transactions wait for a lock."""
        wait_for(lambda: int(self.sql(self.COUNT_BLOCKED)) == count,
                 f"not {count} blocked transactions", 60)


class PostgreSQL(SqlServer):
    """PostgreSQL refuses to run as root, so root runs it as "nobody", who
    cannot enter pytest's directories."""

    BACKEND = "pgsql"
    BEGIN = "BEGIN; SET deadlock_timeout = '1h'"
    COUNT_BLOCKED = ("SELECT count(*) FROM pg_stat_activity "
                     "WHERE wait_event_type = 'Lock'")

    def __init__(self):
        super().__init__()
        self.as_owner = []
        if os.geteuid() == 0:
            needs.require(needs.root)
            user = pwd.getpwnam("nobody")
            os.chown(self.dir, user.pw_uid, user.pw_gid)
            self.as_owner = [find_program("setpriv"), "--clear-groups",
                             f"--reuid={user.pw_uid}", f"--regid={user.pw_gid}"]

    def configure(self):
        output_of(*self.as_owner, postgresql_program("initdb"), "--no-sync",
                  "--auth=trust", "--username=pdns", "--no-locale",
                  self.dir / "data")

    def command(self):
        return [*self.as_owner, postgresql_program("postgres"),
                "-D", self.dir / "data", "-k", self.dir, "-p", str(self.port),
                "--listen_addresses=", "--fsync=off", "--shared_buffers=16MB",
                "--deadlock_timeout=50ms"]

    def answers(self):
        return "ready to accept connections" in self.log()

    def client(self, program, database):
        return [postgresql_program(program), f"--host={self.dir}",
                f"--port={self.port}", "--username=pdns",
                f"--dbname={database or 'postgres'}"]

    def shell(self, database):
        return [*self.client("psql", database), "--no-psqlrc", "--quiet",
                "--tuples-only", "--no-align", "--set=ON_ERROR_STOP=1"]

    def drop_database(self, name):
        self.sql(f"DROP DATABASE {name} WITH (FORCE)")

    def dump(self, database):
        return output_of(*self.client("pg_dump", database))

    @contextlib.contextmanager
    def unavailable(self, database):
        """Closes the connections to a database, and refuses new ones."""
        allow = f"ALTER DATABASE {database} ALLOW_CONNECTIONS"
        self.sql(f"{allow} false; SELECT pg_terminate_backend(pid) FROM "
                 f"pg_stat_activity WHERE datname = '{database}'")
        yield
        self.sql(f"{allow} true")

    def powerdns_settings(self, database):
        """Prepared statements are off, as doc/SERVERS.md 1.3 advises."""
        return f"""\
launch=gpgsql
gpgsql-host={self.dir}
gpgsql-port={self.port}
gpgsql-user=pdns
gpgsql-dbname={database}
gpgsql-dnssec=yes
gpgsql-prepared-statements=no
"""


class MariaDB(SqlServer):
    """Has no accounts, and therefore needs no system tables."""

    BACKEND = "mysql"
    USER = pwd.getpwuid(os.geteuid()).pw_name
    # A deadlock aborts the transaction that has changed the fewest rows.
    BEGIN = ("CREATE TEMPORARY TABLE ballast (n INT); BEGIN; "
             "INSERT INTO ballast SELECT seq FROM seq_1_to_1000")
    COUNT_BLOCKED = ("SELECT variable_value "
                     "FROM information_schema.global_status "
                     "WHERE variable_name = 'Innodb_row_lock_current_waits'")

    def configure(self):
        self.dir.joinpath("data").mkdir(exist_ok=True)

    def command(self):
        return [find_program("mariadbd"), "--no-defaults",
                f"--user={self.USER}",
                f"--datadir={self.dir}/data", f"--socket={self.dir}/socket",
                "--skip-networking", "--skip-grant-tables",
                "--innodb-log-file-size=8M",
                "--innodb-flush-log-at-trx-commit=0"]

    def answers(self):
        return subprocess.run(self.shell(None), input=b"", capture_output=True,
                              check=False).returncode == 0

    def client(self, program):
        return [find_program(program), "--no-defaults",
                f"--socket={self.dir}/socket"]

    def shell(self, database):
        return [*self.client("mariadb"), "--skip-column-names", "--unbuffered",
                *([database] if database else [])]

    def drop_database(self, name):
        self.sql(f"DROP DATABASE {name}")

    def dump(self, database):
        return output_of(*self.client("mariadb-dump"), database)

    def unavailable(self, unused_database):
        return self.stopped()

    def powerdns_settings(self, database):
        return f"""\
launch=gmysql
gmysql-socket={self.dir}/socket
gmysql-dbname={database}
gmysql-dnssec=yes
"""


class ProvisionedPowerDNS(servers.PowerDNS):
    """Creates its keys and zones with pdnsutil, as any backend allows."""

    def provision(self):
        for key in self.keys + self.known_keys:
            self.pdnsutil("import-tsig-key", *key_text(key).values())
        names = [key_text(key)["name"] for key in self.keys]
        path = self.dir / "empty.zone"
        for zone in self.zones:
            path.write_text(servers.zone_file(zone))
            self.pdnsutil("load-zone", zone, path)
            for kind in ("TSIG-ALLOW-DNSUPDATE", "TSIG-ALLOW-AXFR"):
                self.pdnsutil("set-meta", zone, kind, *names)

    def write_settings(self, backend_settings):
        self.dir.joinpath("pdns.conf").write_text(
            backend_settings + COMMON_SETTINGS.format(
                dir=self.dir, host=servers.HOST, port=self.port))


class SqlPowerDNS(ProvisionedPowerDNS):
    """Has a database of its own in a running SqlServer. If tuned, it has the
    index and the query of doc/SERVERS.md 1.4."""

    def __init__(self, dbms, *args, is_tuned=False, **kwargs):
        super().__init__(*args, **kwargs)
        self.dbms, self.database = dbms, None
        self.index, self.query = (
            guide.faster_deletions(dbms.BACKEND) if is_tuned else ("", ""))

    def configure(self):
        is_new = self.database is None
        if is_new:
            self.database = self.dbms.create_database(
                Path(SCHEMA.format(self.dbms.BACKEND)).read_text() + self.index)
        self.write_settings(
            self.dbms.powerdns_settings(self.database) + self.query)
        if is_new:
            self.provision()

    def select(self, query):
        return set(self.dbms.sql(query, self.database).splitlines())

    def __exit__(self, *unused):
        super().__exit__()
        self.dbms.drop_database(self.database)

    def backup(self):
        return self.dbms.dump(self.database)

    def restore(self, backup):
        with self.stopped():
            self.dbms.drop_database(self.database)
            self.database = (self.dbms.create_database(backup)
                             if backup else None)


class LmdbPowerDNS(ProvisionedPowerDNS):
    DATA = ("pdns.lmdb*",)

    def configure(self):
        self.write_settings(f"""\
launch=lmdb
lmdb-filename={self.dir}/pdns.lmdb
lmdb-shards=1
lmdb-map-size=64
lmdb-sync-mode=nosync
""")
        if not self.data_files():
            self.provision()


@contextlib.contextmanager
def registered():
    """Adds the backends to the rig's kinds of server. A database server is
    started when a test first needs it."""
    with contextlib.ExitStack() as stack, \
            pytest.MonkeyPatch.context() as patch:
        running = functools.cache(lambda dbms: stack.enter_context(dbms()))
        for dbms in PostgreSQL, MariaDB:
            def make(*args, dbms=dbms, **kwargs):
                return SqlPowerDNS(running(dbms), *args, **kwargs)
            patch.setitem(RIG_CLASSES, dbms.BACKEND, make)
            patch.setitem(RIG_CLASSES, f"tuned-{dbms.BACKEND}",
                          functools.partial(make, is_tuned=True))
        patch.setitem(RIG_CLASSES, "lmdb", LmdbPowerDNS)
        yield
