# SPDX-License-Identifier: ISC
# The functions of the script that "ddns-muxctl export powerdns" prints. They
# use the pdnsutil commands of version 4, which version 5 still accepts.
#
# The build embeds what follows the first empty line. export_format_powerdns()
# precedes it with "set -efu" and the variables key, algorithm, secret and
# addresses, and then calls main with the zones.
# shellcheck shell=sh disable=SC2154

fail() {
  printf 'ddns-mux: %s\n' "$*" >&2
  exit 1
}

# Shows the output of a command only if it fails.
quietly() {
  output=$("$@" 2>&1) || { printf '%s\n' "$output" >&2; return 1; }
}

# allow ZONE KIND VALUE: adds a value to the zone's metadata, if it is new.
allow() {
  present=$(pdnsutil get-meta "$1" "$2" 2>/dev/null | sed -n "s/^$2 =//p")
  case $present, in *" $3,"* | *" ${3%.},"*) return 0 ;; esac
  quietly pdnsutil add-meta "$1" "$2" "$3"
  printf '%s: added %s %s\n' "$1" "$2" "$3"
}

import_key() {
  case $(pdnsutil list-tsig-keys 2>/dev/null | sed 's/\. / /g; s/.*/<&>/') in
  *"<${key%.} $algorithm $secret>"*) return 0 ;;
  esac
  # With PostgreSQL, an import does not replace a key of the same name.
  pdnsutil delete-tsig-key "$key" >/dev/null 2>&1 || :
  quietly pdnsutil import-tsig-key "$key" "$algorithm" "$secret"
  printf 'imported the key %s\n' "$key"
}

# Prints the settings in PowerDNS's files that differ from their defaults.
settings() { pdns_server --config=diff 2>/dev/null; }

has_updates() { grep '^dnsupdate=' | grep -Eqv '=(no|off)$'; }

enable_updates() {
  directory=$(settings | sed -n 's/^include-dir=//p')
  [ -d "$directory" ] ||
      fail 'set dnsupdate=yes in pdns.conf, and run this script again'
  lines=dnsupdate=yes
  # The default would let every local user update the other zones.
  settings | grep -q '^allow-dnsupdate-from=' ||
      lines="$lines allow-dnsupdate-from="
  (umask 022 && printf '%s\n' '' $lines >>"$directory/ddns-mux.conf")
  settings | has_updates ||
      fail "remove dnsupdate=no from $directory, and run this script again"
  echo "set dnsupdate=yes in $directory/ddns-mux.conf"
}

activate() {
  if ! running=$(pdns_control current-config 2>/dev/null); then
    echo 'PowerDNS is not running; start it'
  elif printf '%s\n' "$running" | has_updates; then
    quietly pdns_control rediscover # finds zones that are new
  else
    service pdns restart || systemctl restart pdns ||
        fail 'restart PowerDNS to enable updates'
    echo 'restarted PowerDNS'
  fi
}

# PowerDNS signs NOTIFY with a key from TSIG-ALLOW-AXFR.
warn_of_notify() {
  pdnsutil show-zone "$1" 2>/dev/null |
      grep -Eiq '^This is a (master|primary) zone' || return 0
  ! settings | grep -Eq '^send-signed-notify=(no|off)$' || return 0
  printf 'warning: %s: %s %s\n' "$1" \
      'NOTIFY may now be signed with this key, which secondaries' \
      'reject; if it has any, set send-signed-notify=no' >&2
}

main() {
  command -v pdnsutil >/dev/null ||
      fail 'pdnsutil not found; run this script as root on the name server'
  for zone; do
    quietly pdnsutil get-meta "$zone" ||
        fail "the zone $zone does not exist here, or cannot be read;" \
      'create it with "pdnsutil create-zone". Nothing was changed.'
  done
  [ -z "$key" ] || import_key
  for zone; do
    # The key comes first: a zone without one accepts unsigned updates.
    if [ -n "$key" ]; then
      allow "$zone" TSIG-ALLOW-DNSUPDATE "$key"
      allow "$zone" TSIG-ALLOW-AXFR "$key"
      warn_of_notify "$zone"
    fi
    for address in $addresses; do
      allow "$zone" ALLOW-DNSUPDATE-FROM "$address"
      [ -n "$key" ] || allow "$zone" ALLOW-AXFR-FROM "$address"
    done
  done
  settings | has_updates || enable_updates
  activate
  echo 'PowerDNS is set up for ddns-mux'
}
