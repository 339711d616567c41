# SPDX-License-Identifier: ISC
"""Real UPDATE clients, configured as in doc/CLIENTS.md 3. ddns-mux forwards to
two PowerDNS servers; tests run with both up and with one down."""
import contextlib
import json
import os
import re
import shutil
import subprocess
import textwrap
from pathlib import Path
from types import SimpleNamespace

import dns.message
import dns.query
import dns.rcode
import dns.tsig
import dns.zone
import pytest

from harness.guides import guide
from harness.guides.hosts import DhcpClient
from harness.host import needs
from harness.host.files import find_program, unconfined, write_secret
from harness.host.namespace import free_port, sh
from harness.mux import muxctl, run
from harness.real import FORWARD, HOST, REVERSE4
from harness.real.bind import Bind
from harness.real.dnsdist import Dnsdist
from harness.real.keys import key_text, random_key
from harness.real.kinds import SIGNERS
from harness.real.messages import send_update
from harness.real.nsupdate import Updater
from harness.real.server import Server
from harness.real.zones import NAME_SERVER
from harness.wait import wait_for

needs_traefik = pytest.mark.skipif(not shutil.which("traefik"),
                                   reason="no Traefik: Debian has none")
needs_dhcpd = pytest.mark.skipif(
    not shutil.which("dhcpd", path="/usr/sbin:/usr/local/sbin"),
    reason="no ISC DHCP: Debian has none after release 13")
KEY, ACME_KEY = random_key("admin."), random_key("acme.")
GUIDE = [block for block in guide.read_blocks("CLIENTS")
         if block.section.startswith("CLIENTS 3.")]
ZONE = FORWARD.rstrip(".")


class Env:
    """ddns-mux on one UDP and TCP port, and its targets."""

    def __init__(self, daemon, port, servers):
        self.daemon, self.port, self.servers = daemon, port, servers

    def adapt(self, text, *changes):
        """Substitutes the test's address, port and secret in the guide's
        text."""
        key = ACME_KEY if "acme." in text else KEY
        for old, new in (*changes, ("SECRET==", key_text(key)["secret"]),
                         ("192.0.2.10:53", f"{HOST}:{self.port}"),
                         ("port = 53", f"port = {self.port}"),
                         ("server 192.0.2.10", f"server {HOST} {self.port}"),
                         ("192.0.2.10", HOST)):
            text = text.replace(old, new)
        return text

    def follow(self, section, directory, *changes, **env):
        """Runs the section's only command, and returns its output."""
        command, = (c for block in GUIDE if block.section == section
                    for c in block.commands)
        script = self.adapt(re.sub("(?m)^ +", "", command.script), *changes)
        done = subprocess.run(
            ["sh", "-c", script], env={**os.environ, **env}, cwd=directory,
            text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            timeout=120, check=False)
        print(done.stdout)
        assert done.returncode == 0, done.stdout
        return done.stdout

    def wait_record(self, name, kind, content):
        """Waits until every running server has the record."""
        def has_record(server):
            return any(row[:3] == (name, kind, content)
                       for row in server.rows())
        for server in self.servers:
            if not server.has_exited():
                wait_for(lambda s=server: has_record(s),
                         f"{server} has the wrong {name} {kind}", 20)


@pytest.fixture(scope="module", name="servers")
def fixture_servers(tmp_path_factory):
    directory = tmp_path_factory.mktemp("clients")
    with contextlib.ExitStack() as exit_stack:
        yield [exit_stack.enter_context(SIGNERS["pdns"](
            directory / name, [random_key(f"mux-{name}.")],
            zones=[FORWARD, REVERSE4, "example.net."]))
            for name in ("pdns-1", "pdns-2")]


@pytest.fixture(name="port")
def fixture_port():
    return free_port()


@pytest.fixture(name="env", params=["both", "one-down"])
def fixture_env(request, servers, start, port):
    acme = ACME_KEY.config(names="_acme-challenge.*", types="TXT")
    daemon = start([s.as_target(s.dir.name) for s in servers], [KEY, acme],
                   listen_udp=f"{HOST}:{port}", listen_tcp=f"{HOST}:{port}",
                   client_deadline_ms=400, workers=2, control_socket=True,
                   require_confirmation="available",
                   sync_zones=list(servers[0].zones))
    daemon.ctl("wait")
    # Stop the first target, which normally receives the queries.
    if request.param == "one-down":
        servers[0].stop()
    yield Env(daemon, port, servers)
    if servers[0].has_exited():
        servers[0].start()


def test_documented_configuration_is_valid(tmp_path):
    """Combines the guide's settings with an unsigned target."""
    part, = (b for b in GUIDE if b.path == "/etc/ddns-mux/ddns-mux.conf")
    for name in ("acme", "admin", "ddns-muxctl", "kea-ddns-key"):
        write_secret(tmp_path / f"{name}.key", muxctl("genkey", name).stdout)
    windows = '{ name = "dc-1"; address = "192.0.2.53"; unsigned = true; }'
    conf = write_secret(tmp_path / "conf",
                        f"{part.text} targets = ({windows});")
    done = run("-nv", "-f", str(conf))
    warning, = done.stderr.splitlines()
    assert done.returncode == 0 and "dc-1 is unsigned" in warning


@pytest.mark.parametrize("option", ["", " -v"], ids=["udp", "tcp"])
def test_nsupdate_discovers_the_zone(env, tmp_path, option):
    """Without a "zone" command, nsupdate queries the name's SOA."""
    write_secret(tmp_path / "admin.key", Bind.KEY.format(**key_text(KEY)))
    name = f"nsupdate{len(option)}.{ZONE}"
    env.follow("CLIENTS 3.2", tmp_path, ("nsupdate", "nsupdate" + option),
               ("test.example.org", name))
    env.wait_record(name, "A", "192.0.2.99")


@needs.namespaces
@pytest.mark.parametrize("port", [53])
def test_nsupdate_discovers_the_server(env, tmp_path):
    """Without a "server" command, nsupdate resolves the SOA's MNAME, which
    points to ddns-mux."""
    updater = Updater("nsupdate")
    assert updater.send(env.port, KEY, [
        f"update add {NAME_SERVER} 300 A {HOST}"], tmp_path,
        zone="example.net.") == "NOERROR"
    (tmp_path / "resolv.conf").write_text(f"nameserver {HOST}\n")
    (tmp_path / "script").write_text(
        f"update add mname.{FORWARD} 300 A 192.0.2.3\nsend\n")
    subprocess.run(
        ["unshare", "-m", "sh", "-euc",
         "mount --bind resolv.conf /etc/resolv.conf; "
         f"{find_program('nsupdate')} -k nsupdate.key script"],
        cwd=tmp_path, timeout=60, check=True)
    env.wait_record(f"mname.{ZONE}", "A", "192.0.2.3")


def test_ddclient_updates_its_address(env, tmp_path):
    write_secret(tmp_path / "admin.key", Bind.KEY.format(**key_text(KEY)))
    text, = (b.text for b in GUIDE if "protocol=nsupdate" in b.text)
    write_secret(tmp_path / "conf", env.adapt(
        text, ("/etc/admin.key", "admin.key"),
        ("server=192.0.2.10", f"server={HOST}:{env.port}")))
    done = subprocess.run(
        [find_program("ddclient"), "-daemon=0", "-force", "-use=ip",
         "-ip=192.0.2.7", "-file=conf", f"-cache={tmp_path}/cache"],
        cwd=tmp_path, capture_output=True, text=True, timeout=60, check=False)
    assert "SUCCESS" in done.stdout + done.stderr, done
    env.wait_record(f"router.{ZONE}", "A", "192.0.2.7")


# DHCP


class Dhcpd(Server):
    """ISC dhcpd with the guide's zones and a pool of one address."""

    CONF = """\
authoritative;
ping-check false;
ddns-domainname "example.org.";
subnet 192.0.2.0 netmask 255.255.255.0 { range 192.0.2.77; }
"""

    def __init__(self, directory, text):
        super().__init__(directory)
        self.text = text

    def configure(self):
        self.dir.joinpath("dhcpd.conf").write_text(self.CONF + self.text)
        self.dir.joinpath("leases").touch()

    def command(self):
        program = unconfined(find_program("dhcpd"), self.dir)
        return [program, "-f", "-d", "-4", "-cf", "dhcpd.conf", "-lf",
                "leases", "--no-pid", "br0"]

    def answers(self):
        return "Server starting service" in self.log()


def take_and_release(env, tmp_path, stack, style):
    """Has dhcpd register a client, which then releases its lease. Returns
    dhcpd."""
    sh("ip link add br0 up type bridge; ip addr add 192.0.2.1/24 dev br0")
    stack.callback(sh, "ip link del br0")
    here = SimpleNamespace(pid=str(os.getpid()))
    laptop = stack.enter_context(DhcpClient(here, "laptop", "192.0.2.77"))
    stack.callback(sh, "ip link del h77")  # the kernel would do it too late
    text = ("key admin { algorithm hmac-sha256; secret SECRET==; }\n"
            "zone example.org. { primary 192.0.2.10; key admin; }\n"
            "zone 2.0.192.in-addr.arpa. { primary 192.0.2.10; key admin; }\n")
    text = f"ddns-update-style {style};\n{text}"
    dhcpd = stack.enter_context(Dhcpd(tmp_path / "dhcpd", env.adapt(text)))
    laptop.lease("laptop")
    env.wait_record(f"laptop.{ZONE}", "A", "192.0.2.77")
    env.wait_record("77.2.0.192.in-addr.arpa", "PTR", f"laptop.{ZONE}")
    # dhcpd removes the PTR record only if it has seen the response.
    wait_for(lambda: "Added reverse map" in dhcpd.log(), "no response", 20)
    laptop.release()
    return dhcpd


@needs.namespaces
@needs_dhcpd
@pytest.mark.parametrize("port", [53])
def test_dhcpd_adds_and_removes_a_lease(env, tmp_path, stack):
    take_and_release(env, tmp_path, stack, "standard")
    wait_for(lambda: not any("laptop" in row[0] + row[2]
                             for s in env.servers for row in s.rows()),
             "a name remains", 20)


@needs.namespaces
@needs_dhcpd
@pytest.mark.parametrize("style", ["standard", "interim"])
def test_leases_only_needs_the_standard_style(start, tmp_path, stack, style):
    server = stack.enter_context(SIGNERS["pdns"](
        tmp_path / "pdns", [random_key("mux.")], zones=[FORWARD, REVERSE4]))
    daemon = start([server.as_target("pdns")], [KEY.config(leases_only=True)],
                   listen_udp=f"{HOST}:53", listen_tcp=f"{HOST}:53")
    dhcpd = take_and_release(Env(daemon, 53, [server]), tmp_path, stack, style)
    wait_for(lambda: "Removed reverse map" in dhcpd.log(), "no removal", 20)
    has_name = any("laptop" in row[0] for row in server.rows())
    assert has_name == (style == "interim")


# Certificates


class Pebble(Server):
    """An ACME CA that validates DNS challenges by querying ddns-mux."""

    def __init__(self, directory, resolver):
        super().__init__(directory)
        self.resolver = resolver

    def configure(self):
        subprocess.run(
            [find_program("openssl"), "req", "-x509", "-newkey", "rsa:2048",
             "-nodes", "-keyout", "key.pem", "-out", "cert.pem", "-subj",
             "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"],
            cwd=self.dir, check=True, capture_output=True)
        self.dir.joinpath("pebble.json").write_text(json.dumps({"pebble": {
            "listenAddress": f"{HOST}:{self.port}",
            "managementListenAddress": "",
            "certificate": "cert.pem", "privateKey": "key.pem",
            "httpPort": free_port(), "tlsPort": free_port()}}))

    def command(self):
        return [find_program("pebble"), "-config", "pebble.json",
                "-dnsserver", self.resolver]

    def environment(self):
        return {**os.environ, "PEBBLE_VA_NOSLEEP": "1",
                "PEBBLE_WFE_NONCEREJECT": "0"}

    def answers(self):
        return "ACME directory available" in self.log()

    @property
    def url(self):
        return f"https://localhost:{self.port}/dir"


@pytest.fixture(name="authority")
def fixture_authority(env, tmp_path, stack):
    return stack.enter_context(
        Pebble(tmp_path / "pebble", f"{HOST}:{env.port}"))


@pytest.mark.large_package
def test_certbot_obtains_a_certificate(env, authority, tmp_path):
    file, = (b for b in GUIDE if b.path == "/etc/rfc2136.ini")
    write_secret(tmp_path / "rfc2136.ini", env.adapt(file.text))
    output = env.follow(
        "CLIENTS 3.4", tmp_path, ("/etc/rfc2136.ini", "rfc2136.ini"),
        ("certonly", "certonly --non-interactive --agree-tos "
         "--register-unsafely-without-email --no-verify-ssl "
         f"--server {authority.url} --config-dir etc --work-dir work "
         "--logs-dir log --dns-rfc2136-propagation-seconds 1 "
         "-d '*.example.org'"))
    assert "Successfully received certificate" in output


@pytest.mark.large_package
def test_lego_obtains_a_certificate(env, authority, tmp_path):
    """The propagation check is off: the zone's NS names do not resolve here."""
    output = env.follow(
        "CLIENTS 3.5", tmp_path,
        ("--accept-tos", f"--accept-tos --server {authority.url} "
         "--path lego --dns.disable-cp"),
        LEGO_CA_CERTIFICATES=str(authority.dir / "cert.pem"))
    assert "Server responded with a certificate" in output


class Traefik(Server):
    """Traefik with one site; counts as ready once it has the certificate."""

    def __init__(self, directory, authority, resolver, variables):
        super().__init__(directory)
        self.authority, self.resolver = authority, resolver
        self.variables = variables

    def configure(self):
        self.dir.joinpath("site.yml").write_text(json.dumps({
            "http": {"routers": {"site": {
                "rule": "Host(`traefik.example.org`)",
                "service": "noop@internal", "tls": {"certResolver": "ca"}}}}}))
        self.dir.joinpath("traefik.yml").write_text(json.dumps({
            "entryPoints": {"https": {"address": f"{HOST}:{self.port}"}},
            "providers": {"file": {"filename": "site.yml"}},
            "certificatesResolvers": {"ca": {"acme": {
                "storage": "acme.json", "caServer": self.authority.url,
                "caCertificates": [str(self.authority.dir / "cert.pem")],
                "dnsChallenge": {
                    "provider": "rfc2136", "resolvers": [self.resolver],
                    "propagation": {"disableChecks": True}}}}}}))

    def command(self):
        return [find_program("traefik"), "--configfile=traefik.yml"]

    def environment(self):
        return {**os.environ, **self.variables}

    def answers(self):
        store = self.dir / "acme.json"
        return store.exists() and "traefik.example.org" in store.read_text()


@needs_traefik
@pytest.mark.large_package
def test_traefik_obtains_a_certificate(env, authority, tmp_path, stack):
    """Traefik uses the same environment variables as lego."""
    lego, = (c.script for b in GUIDE if b.section == "CLIENTS 3.5"
             for c in b.commands)
    stack.enter_context(Traefik(
        tmp_path / "traefik", authority, f"{HOST}:{env.port}",
        dict(re.findall(r"(RFC2136_\w+)=(\S+)", env.adapt(lego)))))


# Zones


def names_of(port):
    """Returns the zone's names, obtained by a signed AXFR."""
    zone = dns.zone.Zone(FORWARD)
    query = dns.message.make_query(FORWARD, "AXFR")
    query.use_tsig(dns.tsig.Key(KEY.name, KEY.secret))
    dns.query.inbound_xfr(HOST, zone, query, port=port, timeout=20)
    return {str(name) for name in zone}


def test_external_dns_and_octodns_requests_work(env, tmp_path):
    assert Updater("nsupdate", "tcp").send(env.port, KEY, [
        f"update add octodns.{FORWARD} 300 A 192.0.2.8"],
        tmp_path) == "NOERROR"
    assert "octodns" in names_of(env.port)


@pytest.mark.parametrize("names, addresses", [(250, 1), (50, 3)])
def test_batch_of_a_zone_tool_needs_the_setting_of_the_guide(rig, names,
                                                             addresses):
    """As octoDNS changes TTLs, and as external-dns changes addresses."""
    limit, = re.findall(r"max_records = (\d+)",
                        guide.path("CLIENTS").read_text())
    daemon, *_ = rig.quick_start("pdns", "pdns", keys=(
        KEY.config(zones=FORWARD, max_records=int(limit)),
        ACME_KEY.config(zones=FORWARD)))
    lines = [line for i in range(names) for j in range(addresses)
             for line in (f"delete service-{i} A 192.0.2.{j}",
                          f"add service-{i} 600 A 192.0.2.{j}")]
    assert send_update(daemon.tcp[1], ACME_KEY, lines) == "REFUSED"
    assert send_update(daemon.tcp[1], KEY, lines) == "NOERROR"
    rig.control.edit(*lines)
    rig.converge(daemon)


@pytest.mark.parametrize("kind", SIGNERS)
def test_large_zone_is_transferred(tmp_path, start, kind):
    """The zone needs several messages."""
    server = SIGNERS[kind](tmp_path / kind, [random_key("mux.")], [FORWARD])
    hosts = {f"h{i}" for i in range(500)}
    with server:
        daemon = start([server.as_target(kind)], [KEY])
        for letter in "abc":
            server.edit(*(f"add {name} 300 TXT {letter * 50}"
                          for name in hosts))
        # BIND's inline signing lags behind the update.
        wait_for(lambda: hosts <= names_of(daemon.tcp[1]),
                 "the zone is incomplete", 20)


# Other clients


@pytest.mark.large_package
def test_dnsdist_health_check_passes(env, tmp_path, stack):
    """The health check is an unsigned query for the zone's A records."""
    text = 'newServer({address="192.0.2.10", checkName="example.org."})\n'
    front = stack.enter_context(Dnsdist(
        tmp_path, env.adapt(text).replace(HOST, f"{HOST}:{env.port}")))
    marked = wait_for(lambda: re.search(
        r"Marking downstream .* as '(\w+)'", front.log()), "no check", 20)
    assert marked[1] == "up"
    response = dns.query.udp(dns.message.make_query(FORWARD, "SOA"), HOST,
                             port=front.port, timeout=20)
    assert response.rcode() == dns.rcode.NOERROR and response.answer


def text_of(word):
    """Returns the block of CLIENTS 3.6 that contains the word."""
    text, = (b.text for b in GUIDE if b.section == "CLIENTS 3.6"
             and word in b.text)
    return text


@pytest.mark.large_package
def test_ansible_manages_a_record(env, tmp_path):
    """The nsupdate module adds a record, finds it unchanged, and deletes it."""
    task = env.adapt(text_of("nsupdate:"),
                     ("{ server", f"{{ port: {env.port}, server"))
    playbook = tmp_path / "playbook.yml"

    def play(task):
        playbook.write_text("- hosts: localhost\n  gather_facts: false\n"
                            "  tasks:\n" + textwrap.indent(task, "    "))
        done = subprocess.run(
            [find_program("ansible-playbook"), playbook], cwd=tmp_path,
            text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env={**os.environ, "ANSIBLE_LOCALHOST_WARNING": "false",
                 "ANSIBLE_HOME": str(tmp_path),
                 "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3"},
            timeout=120, check=False)
        print(done.stdout)
        return re.search(r"changed=(\d) .* failed=(\d)", done.stdout).groups()
    assert play(task) == ("1", "0")
    env.wait_record(f"ansible.{ZONE}", "A", "192.0.2.99")
    assert play(task) == ("0", "0")
    assert play(task.replace("value:", "state: absent, value:")) == ("1", "0")


RECORD = """
terraform {
  required_providers {
    dns = { source = "registry.terraform.io/hashicorp/dns" }
  }
}
resource "dns_a_record_set" "www" {
  zone = "example.org."
  name = "terraform"
  addresses = ["192.0.2.5", "192.0.2.6"]
}
"""


@needs.tofu
@pytest.mark.large_package
def test_terraform_reads_back_its_records(env, tmp_path):
    """Uses OpenTofu with Terraform's DNS provider."""
    (tmp_path / "main.tf").write_text(RECORD + env.adapt(
        text_of('provider "dns"'),
        ("server =", f"port = {env.port}\nserver =")))
    tofu = Path(find_program("tofu"))

    def run_tofu(*command):
        done = subprocess.run(
            [tofu, *command, "-no-color"], cwd=tmp_path, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120,
            check=False)
        print(done.stdout)
        assert done.returncode == 0, done.stdout
    run_tofu("init", f"-plugin-dir={tofu.parent.parent / 'plugins'}")
    run_tofu("apply", "-auto-approve")
    env.wait_record(f"terraform.{ZONE}", "A", "192.0.2.6")
    run_tofu("plan", "-detailed-exitcode")
    run_tofu("destroy", "-auto-approve")
