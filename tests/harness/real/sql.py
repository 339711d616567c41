# SPDX-License-Identifier: ISC
"""PostgreSQL and MariaDB, as databases for PowerDNS."""
import contextlib
import itertools
import os
import pwd
import shutil
import subprocess
import tempfile
from pathlib import Path

from harness.host import needs
from harness.host.files import find_program
from harness.real.server import Server
from harness.wait import wait_for


def output_of(*command, script=""):
    done = subprocess.run(command, input=script, capture_output=True, cwd="/",
                          text=True, timeout=60, check=False)
    assert done.returncode == 0, done
    return done.stdout


def postgresql_program(name):
    """Debian keeps the server's programs out of PATH."""
    return (max(Path("/usr/lib/postgresql").glob(f"*/bin/{name}"), default=None)
            or find_program(name))


class SqlServer(Server):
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
