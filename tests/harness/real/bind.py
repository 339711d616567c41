# SPDX-License-Identifier: ISC
"""BIND 9."""
import subprocess

from harness.host.files import find_program, unconfined, write_secret
from harness.real import ADMIN_HOST, HOST
from harness.real.keys import KEY, key_text
from harness.real.server import DnsServer


class Bind(DnsServer):
    """named with dynamic zones."""

    DATA = ("*.zone*",)
    TEMPLATE = """\
options {{
    directory "{dir}";
    listen-on port {port} {{ {host}; }};
    listen-on-v6 {{ none; }};
    pid-file none;
    session-keyfile none;
    recursion no;
    notify no;
    dnssec-validation no;
    empty-zones-enable no;
    allow-query {{ any; }};
    allow-transfer {{ {host}; }};
}};
controls {{ }};
"""
    KEY = 'key "{name}" {{ algorithm {algorithm}; secret "{secret}"; }};\n'
    ZONE = """\
zone "{zone}" {{
    type primary;
    file "{zone}zone";
    allow-update {{ {keys} }};
}};
"""

    def configure(self):
        self.write_zone_files()
        names = (key_text(key)["name"] for key in self.keys)
        allowed = " ".join(f'key "{name}";' for name in names)
        text = self.TEMPLATE.format(dir=self.dir, host=HOST, port=self.port)
        text += "".join(self.KEY.format(**key_text(key))
                        for key in self.keys + self.known_keys)
        text += "".join(self.ZONE.format(
            zone=zone, keys='key "nobody";' if zone in self.denied else allowed)
            for zone in self.zones)
        self.dir.joinpath("named.conf").write_text(text)

    def command(self):
        program = unconfined(find_program("named"), self.dir)
        return [program, "-g", "-n", "1", "-c", str(self.dir / "named.conf")]


class RndcBind(Bind):
    TEMPLATE = Bind.TEMPLATE.replace(
        "controls {{", f"controls {{{{ inet {ADMIN_HOST} port {{port}} "
        "allow {{ 127.0.0.0/8; }} keys {{ mux; }};")

    def rndc(self, *words):
        key = write_secret(self.dir / "rndc.key",
                           self.KEY.format(**key_text(KEY)))
        subprocess.run([find_program("rndc"), "-s", ADMIN_HOST, "-p",
                        str(self.port), "-k", key, *words], check=True)

    def freeze_zone(self, zone):
        self.rndc("freeze", zone)


class SignedBind(Bind):
    """Signs the zone itself, which is no longer the default in BIND 9.20."""

    ZONE = Bind.ZONE.replace(
        "primary;", "primary; dnssec-policy default; inline-signing no;")


class InlineBind(SignedBind):
    """Serves a signed copy, which follows the updated zone with a delay."""

    ZONE = SignedBind.ZONE.replace(  # as doc/SERVERS.md 2.3 advises
        "inline-signing no;",
        "inline-signing yes; sig-signing-signatures 100000;")

    def command(self):
        return [*super().command(), "-n", "2"]  # responds while it signs


# For replication.py, which replaces PEER with the port of the other server


class BindPrimary(Bind):
    TEMPLATE = Bind.TEMPLATE.replace(
        "notify no;", "notify explicit; also-notify {{ {host} port PEER; }};")


class BindSecondary(Bind):
    TEMPLATE = Bind.TEMPLATE + (
        "primaries peer {{ {host} port PEER; }};\n")
    ZONE = Bind.ZONE.replace(
        "primary;", "secondary; primaries {{ peer; }};").replace(
        "allow-update", "allow-update-forwarding")


class TunedBindPrimary(BindPrimary):
    TEMPLATE = BindPrimary.TEMPLATE.replace(
        "recursion", "notify-delay 0; notify-rate 1000; recursion")


class TunedBindSecondary(BindSecondary):
    TEMPLATE = BindSecondary.TEMPLATE.replace(
        "recursion", "serial-query-rate 1000; recursion")
