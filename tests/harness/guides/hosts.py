# SPDX-License-Identifier: ISC
"""Temporary hosts built from Linux namespaces. Each has an address on a shared
bridge, an empty /run, and overlays on /etc, /root, /var and parts of
/usr/local, which are discarded with the host."""
import contextlib
import ctypes
import pathlib
import re
import signal
import subprocess
from typing import NamedTuple

from harness import LIVE, ROOT, mux
from harness.host import needs
from harness.host.process import Log
from harness.wait import wait_for

PATH = ":".join([str(pathlib.Path(mux.BINARY).resolve().parent),
                 "/usr/sbin", "/usr/bin", "/sbin", "/bin", "/usr/local/bin"])
ENVIRONMENT = {"PATH": PATH, "LC_ALL": "C", "HOME": "/root"}
LIMIT = 60
UMASK = "077"  # no guide may rely on a more generous one
LIBC = ctypes.CDLL(None)

HOST_SCRIPT = """
mount --make-rprivate /
mount -t tmpfs none /mnt
for d in etc root usr/local/bin usr/local/share var; do
    mkdir -p "/mnt/$d" "/mnt/$d.work"
    mount -t overlay none -o \
        "lowerdir=/$d,upperdir=/mnt/$d,workdir=/mnt/$d.work" "/$d"
done
mount -t tmpfs none /run
mount -t proc none /proc # dhcpcd writes /proc/sys/net, which may be read-only
ip link set lo up
echo
exec cat
"""
NETWORK_SCRIPT = """
ip link add br0 type bridge
ip link set br0 up
echo
exec cat
"""
JOIN = """
ip link add "h$1" type veth peer name eth0 netns "$2"
ip link set "h$1" master br0 up
"""


class Service(NamedTuple):
    """A service, started as by its package but in the foreground."""

    command: str
    ready: str  # log text, or a "$ command" that succeeds when ready
    user: str = ""
    before: str = ""  # what its unit or init script prepares
    environment: dict = {}


KEA = dict(user="_kea", environment={"KEA_LOCKFILE_DIR": "/run/lock/kea"},
           before="install -d -o _kea -m 750 /run/kea /run/lock/kea "
                  "/var/lib/kea")
HAS_BIND_LOADED = "rndc status && ! rndc status | grep 'reconfig in progress'"
SERVICES = {
    "dhcpcd": Service("dhcpcd -4 --nobackground -f /root/dhcpcd.conf eth0",
                      "adding route to"),
    "ddns-mux": Service("ddns-mux -dv", "notice: ready"),
    "kea-dhcp-ddns-server": Service(
        "kea-dhcp-ddns -c /etc/kea/kea-dhcp-ddns.conf",
        "$ grep -q :CF09 /proc/net/udp", **KEA),  # 53001
    "kea-dhcp4-server": Service(
        "kea-dhcp4 -c /etc/kea/kea-dhcp4.conf", "DHCP4_STARTED", **KEA),
    "kea-dhcp6-server": Service(
        "kea-dhcp6 -c /etc/kea/kea-dhcp6.conf", "DHCP6_STARTED", **KEA),
    "keepalived": Service("keepalived --dont-fork --log-console",
                          "Startup complete"),
    "knot": Service("knotd", "$ knotc status", "knot",
                    "install -d -o knot -g knot /run/knot"),
    "named": Service("named -f -u bind", "$ " + HAS_BIND_LOADED,
                     before="install -d -o bind -g bind /run/named"),
    "pdns": Service(
        "pdns_server --guardian=no --daemon=no --disable-syslog "
        "--log-timestamp=no --write-pid=no", "$ pdns_control rping", "pdns",
        "install -d -o pdns -g pdns /run/pdns"),
    "prometheus": Service(
        "prometheus --config.file=/etc/prometheus/prometheus.yml "
        "--storage.tsdb.path=/run/prometheus", "Server is ready",
        before="install -d -o prometheus /run/prometheus", user="prometheus"),
    "prometheus-node-exporter": Service(
        "prometheus-node-exporter", "Listening on", "prometheus"),
    "unbound": Service("unbound -d -p", "start of service"),
}
AS_USER = ("setpriv --reuid={0} --regid={0} --init-groups "
           "--inh-caps=+net_bind_service,+net_raw "
           "--ambient-caps=+net_bind_service,+net_raw ")


def join_network(namespace):
    """Moves this thread into the network namespace of an open file."""
    assert LIBC.setns(namespace.fileno(), 0) == 0


class Namespace:
    """A process that keeps namespaces alive until its input ends."""

    def __init__(self, kinds, script):
        needs.require(needs.namespaces)
        self.process = subprocess.Popen(
            ["unshare", *kinds, "sh", "-euc", script],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def __enter__(self):
        assert self.process.stdout.readline() == b"\n", "no namespaces"
        return self

    def __exit__(self, *unused):
        self.process.stdin.close()
        self.process.stdout.close()
        self.process.wait(LIMIT)

    @property
    def pid(self):
        return str(self.process.pid)


class Network(Namespace):
    def __init__(self):
        super().__init__(["-n"], NETWORK_SCRIPT)


class Host(Namespace):
    """A host that runs commands in a root shell."""

    limit_s = LIMIT  # for one command

    def __init__(self, network, name, address):
        super().__init__(["-m", "-n", "-u"], HOST_SCRIPT)
        self.network, self.name, self.address = network, name, address
        self.label, self.directory = name, "/root"
        self.running = {}
        self.started = set()  # the services that have ever run
        self.arguments = {}  # for each service, more command-line arguments

    def __enter__(self):
        super().__enter__()
        subprocess.run(["nsenter", "-t", self.network.pid, "-n", "sh", "-euc",
                        JOIN, "sh", self.address.rpartition(".")[2], self.pid],
                       check=True)
        self.run(f"ip addr add {self.address}/24 dev eth0; "
                 "ip link set eth0 up")
        LIVE.add(self)  # a failing test shows its logs
        return self

    def __exit__(self, *unused):
        LIVE.discard(self)
        for name in list(self.running):
            self.stop(name)
        super().__exit__()

    def enter(self, *command):
        return ["nsenter", "-t", self.pid, "-m", "-n", "-u", "--", *command]

    @contextlib.contextmanager
    def as_origin(self):
        """Puts this thread, and those that it starts, on the host's network."""
        with (open("/proc/thread-self/ns/net", "rb") as previous,
              open(f"/proc/{self.pid}/ns/net", "rb") as own):
            join_network(own)
            try:
                yield
            finally:
                join_network(previous)

    def shell(self, script):
        """Runs a script; returns the CompletedProcess, even on failure."""
        done = subprocess.run(
            self.enter("sh", "-c",
                       f"umask {UMASK}; cd {self.directory}\n{script}"),
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, timeout=self.limit_s,
            check=False, cwd="/", env=ENVIRONMENT)
        # That command returns before BIND has loaded the new zones.
        if "rndc reconfig" in script:
            wait_for(lambda: self.shell(HAS_BIND_LOADED).returncode == 0,
                     f"named still loads zones on {self.name}", LIMIT)
        return done

    def run(self, script):
        done = self.shell(script)
        assert done.returncode == 0, f"{self.name}# {script}\n{done.stdout}"
        return done.stdout

    def write(self, path, text, umask="022"):
        """Writes a file. An existing file keeps its mode."""
        subprocess.run(
            self.enter("sh", "-c", f'umask {umask}; cat >"$0"', path),
            input=text, text=True, check=True, cwd="/")

    # Services

    def start(self, name, **environment):
        service = SERVICES[name]
        prefix = AS_USER.format(service.user) if service.user else ""
        if service.before:
            self.run(service.before)
        more = [f"{k}={v}" for k, v in {**service.environment,
                                        **environment}.items()]
        process = subprocess.Popen(
            self.enter(*prefix.split(), "env", *more,
                       *service.command.split(), *self.arguments.get(name, ())),
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, cwd="/", start_new_session=True,
            env=ENVIRONMENT)
        process.log = Log(process.stdout)
        self.running[name] = process
        self.started.add(name)

        def is_ready():
            assert not process.log.is_at_end, process.log.tail()
            return self.shell(service.ready[2:]).returncode == 0
        if service.ready.startswith("$ "):
            wait_for(is_ready, f"{name} has not started on {self.name}", LIMIT)
        else:
            process.log.wait(re.escape(service.ready), LIMIT)

    def stop(self, name):
        """Like service(8), accepts a service that is stopped already."""
        process = self.running.pop(name, None)
        if process is None:
            return
        process.terminate()
        try:
            process.wait(LIMIT)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        process.log.thread.join(LIMIT)

    def restart(self, name, **environment):
        self.stop(name)
        self.start(name, **environment)

    def enable(self, *arguments):
        """Emulates "systemctl enable". This host has no timers and does not
        boot, so it only checks that each unit exists, and obeys --now."""
        for unit in set(arguments) - {"--now"}:
            if unit not in SERVICES:
                assert (ROOT / f"debian/ddns-mux.{unit}").exists()
            elif "--now" in arguments and unit not in self.running:
                self.start(unit)

    def log(self, name):
        return self.running[name].log

    def report(self):
        return "\n".join(self.log(name).tail(30) for name in self.running)


class DhcpClient(Host):
    """A host that gets its address with dhcpcd."""

    SETTINGS = "nodelay\nnoarp\nnoipv4ll\ntimeout 0\nscript /bin/true\n"

    def __enter__(self):
        super().__enter__()
        self.run("ip addr flush dev eth0")
        return self

    def lease(self, name):
        """Obtains a lease, or confirms the previous one, with a host name."""
        self.name = name
        self.write("/root/dhcpcd.conf", f"{self.SETTINGS}hostname {name}\n")
        self.restart("dhcpcd")
        self.address = self.log("dhcpcd").find(r"leased (\S+)")[1]

    def release(self):
        """Repeats the signal: dhcpcd 9.4 can miss one just after a lease."""
        process = self.running["dhcpcd"]

        def has_exited():
            process.send_signal(signal.SIGALRM)  # as "dhcpcd --release" does
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(5)
            return process.returncode is not None
        wait_for(has_exited, "dhcpcd has not released the lease", LIMIT)
        self.stop("dhcpcd")
