# SPDX-License-Identifier: ISC
"""ddns-muxctl genkey --write, on a host of the guides."""


def test_genkey_writes_its_file_like_init_and_only_once(site):
    path, command = "/etc/ddns-mux/new.key", "ddns-muxctl genkey --write New."
    assert site.kea.shell(f"{command} hmac-md5").returncode != 0
    site.kea.run(f"umask 0 && {command} hmac-sha512")
    assert site.kea.run(f"stat -c '%U:%G %a' {path}") == "root:_ddns-mux 640\n"
    text = site.kea.run(f"cat {path}")
    assert "hmac-sha512" in text
    assert "already exists" in site.kea.run(f"! {command} 2>&1")
    assert site.kea.run(f"cat {path}") == text
