# SPDX-License-Identifier: ISC
"""The hosts of the guides as virtual machines, which boot the disk that
tests/platform/stock-debian.sh has made. Their changes last through a reboot,
and are discarded with the host. Their only network is that of the site."""
import functools
import re
import shlex
import subprocess
import tempfile

from harness import LIVE
from harness.guides.guide_site import ADDRESSES, GuideSite, for_kea
from harness.guides.systemd_host import BootedHost
from harness.wait import wait_for

EMULATED_LIMIT_S = 600
TESTER_ADDRESS = "192.0.2.254"  # from which the tests log in
ETC_HOSTS = "127.0.0.1 localhost\n::1 localhost\n" + "".join(
    f"{address} {name}\n" for name, address in ADDRESSES.items())
# Without a rate limit, each denial reaches the console. The options on the last
# line only save time: at random addresses, QEMU translates each program anew.
KERNEL_OPTIONS = """root=/dev/nvme0n1 rootwait rw console=ttyS0 loglevel=6
    sysctl.kernel.printk_ratelimit=0 systemd.show_status=error net.ifnames=0
    norandmaps mitigations=off init_on_alloc=0 cryptomgr.notests""".split()
# By AppArmor, by seccomp if it kills (1326), and by Landlock from Linux 6.15 on
# (1423). The kernel does not log the errors that seccomp returns.
DENIAL = re.compile(r'apparmor="DENIED"|type=(1326|1423) ')
# The clock counts instructions, so that slow emulation causes no timeouts. It
# falls behind, so the host cannot exchange signed messages with others.
INSTRUCTION_CLOCK = ("-icount", "shift=0")


class StockHost(BootedHost):
    """A virtual machine, whose commands run through ssh. It has no namespaces
    of its own: QEMU and ssh run in that of the site's bridge."""

    limit_s = EMULATED_LIMIT_S

    def __init__(self, site, name):
        self.site, self.name, self.address = site, name, ADDRESSES[name]
        self.label, self.directory = name, "/root"
        self.console = site.directory / f"{site.name}.{name}.log"
        self.sockets = site.stack.enter_context(tempfile.TemporaryDirectory())
        self.expected_denials = []  # regular expressions
        self.process, self.boots_seen = None, 0

    def __enter__(self):
        """Starts to boot; wait_for_boot() must follow."""
        site, number = self.site, int(self.address.rpartition(".")[2])
        self.console.write_text("")
        site.ip(f"tuntap add {self.name} mode tap")
        site.ip(f"link set {self.name} master br0 up")
        self.process = subprocess.Popen(site.on_bridge(
            "qemu-system-x86_64", *site.qemu_options, "-m", "2G", "-nodefaults",
            "-display", "none", "-serial", f"file:{self.console}",
            "-drive", f"file={site.directory}/disk,format=raw,if=none,id=disk,"
            "snapshot=on", "-device", "nvme,drive=disk,serial=disk",
            "-nic", f"tap,ifname={self.name},script=no,downscript=no,"
            f"model=virtio-net-pci,mac=02:00:00:00:00:{number:02x}",
            "-kernel", site.directory / "root/vmlinuz",
            "-append", " ".join([
                *KERNEL_OPTIONS, f"systemd.hostname={self.name}",
                f"address={self.address}/24"])), stdin=subprocess.DEVNULL)
        LIVE.add(self)
        return self

    def __exit__(self, *unused):
        LIVE.discard(self)
        self.disconnect()
        self.process.kill()
        self.process.wait()
        unexpected = [line for line in self.denials() if not any(
            re.search(pattern, line) for pattern in self.expected_denials)]
        assert not unexpected, "\n".join([f"on {self.name}:", *unexpected])

    @property
    def pid(self):
        return self.site.network.pid

    @property
    def running(self):
        """The names of the services that are running."""
        return re.findall(r"(\S+)\.service",
                          self.run("ls /sys/fs/cgroup/system.slice"))

    def denials(self):
        """Returns the kernel's lines about them, from all boots."""
        lines = self.console.read_text(errors="replace").splitlines()
        return list(filter(DENIAL.search, lines))

    def ssh(self, *options):
        """All commands share one connection, because a login is slow."""
        files = self.site.directory / "root/root/.ssh"
        return self.site.on_bridge(
            "ssh", "-F", files / "config", "-i", files / "id_ed25519",
            "-S", f"{self.sockets}/ssh", "-oControlMaster=auto",
            "-oControlPersist=yes", "-oBatchMode=yes", "-oConnectTimeout=60",
            *options, f"root@{self.address}")

    def enter(self, *command):
        return [*self.ssh(), shlex.join(command)]

    def disconnect(self):
        subprocess.run(self.ssh("-O", "exit"), capture_output=True, check=False)

    def wait_for_boot(self):
        """Returns when the host has booted anew, and no unit has failed."""
        def has_booted():
            assert self.process.poll() is None, "QEMU has exited"
            return self.boots() > self.boots_seen
        wait_for(has_booted, f"{self.name} does not boot", self.limit_s)
        self.boots_seen = self.boots()
        wait_for(lambda: self.shell("true").returncode == 0,
                 f"no login on {self.name}", self.limit_s)
        self.run("systemctl is-system-running --wait || ! systemctl --failed")
        self.run("aa-enabled && systemctl is-active systemd-resolved")

    def boots(self):
        return self.console.read_bytes().count(b"] Linux version ")

    def reboot(self):
        self.shell("reboot")  # which may lose its connection
        self.disconnect()
        self.wait_for_boot()


class StockSite(GuideSite):
    """A site on which nothing in the commands of the guides is emulated."""

    def __init__(self, stack, directory, name):
        """directory has the disk. name is for the logs of the consoles."""
        super().__init__(stack)
        self.directory, self.name, self.qemu_options = directory, name, ()
        self.ip(f"address add {TESTER_ADDRESS}/24 dev br0")
        # Otherwise the bridge changes its MAC address as hosts are added.
        self.ip("link set br0 address 02:00:00:00:00:fe")

    def on_bridge(self, *command):
        return ["nsenter", "-t", self.network.pid, "-n", *command]

    def ip(self, arguments):
        subprocess.run(self.on_bridge("ip", *arguments.split()), check=True)

    def host(self, name):
        if name not in self.hosts:
            host = self.stack.enter_context(StockHost(self, name))
            host.wait_for_boot()
            host.write("/etc/hosts", ETC_HOSTS)
            self.hosts[name] = host
        return self.hosts[name]

    @functools.cached_property
    def kea_version(self):
        return tuple(map(int, self.kea.run("kea-dhcp4 -v").split(".")[:2]))

    def command(self, command, section):
        host, script = self.host(command.host), command.script
        if command.host == "kea":
            script = for_kea(script, self.kea_version)
        print(f"{command.host}# {script}")
        output = host.run(script)
        if not script.startswith("apt-get install"):  # the guides omit this
            self.check_output(command, output)
        for service in re.findall(r"service (\S+) restart", script):
            host.wait_until_ready(service)
