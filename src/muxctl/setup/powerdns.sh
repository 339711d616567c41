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

# Reports a failed check. The other checks still run, but no change follows.
object() {
  printf 'ddns-mux: %s\n' "$*" >&2
  has_objection=true
}

# Ends the script before any change, if no further check is possible.
refuse() { fail "$@" 'Nothing was changed.'; }

# Prints a name as one word, for a command that a message suggests.
quote() {
  printf '%s\n' "$1" | sed "/[^A-Za-z0-9._/-]/{s/'/'\\\\''/g; s/.*/'&'/;}"
}

# Shows the output of a command only if it fails.
quietly() {
  output=$("$@" 2>&1) || { printf '%s\n' "$output" >&2; return 1; }
}

pdnsutil() { command pdnsutil ${PDNS_OPTIONS-} "$@"; }
pdns_control() { command pdns_control ${PDNS_OPTIONS-} "$@"; }

# Settings and metadata

# Reads the settings in the files, and those of the running server. They differ
# if it has command-line arguments, or has not been restarted after an edit.
read_settings() {
  stored=$(pdns_server ${PDNS_OPTIONS-} --config 2>/dev/null) || :
  running=$(pdns_control current-config 2>/dev/null) || running=
  active=${running:-$stored}
}

# value SETTINGS NAME: prints a setting. Defaults are listed as comments.
value() { printf '%s\n' "$1" | sed -n "s/^# //; s/^$2=//p"; }

# is_on SETTINGS NAME: an empty value, as from --dnsupdate, also means yes.
is_on() { value "$1" "$2" | grep -Eqv '^(no|off)$'; }

# metadata ZONE KIND: prints the values, one on each line, without a final dot.
metadata() {
  listing=$(pdnsutil get-meta -- "$1" "$2" 2>/dev/null) ||
      fail "cannot read the metadata of the zone $1"
  printf '%s\n' "$listing" | sed -n "s/^$2 =//p" | tr ',' '\n' |
      sed 's/^ *//; s/\.$//; /^$/d'
}

# is_among WORD WORD...: compares without final dots.
is_among() {
  wanted=${1%.}
  shift
  for word; do
    [ "${word%.}" != "$wanted" ] || return 0
  done
  return 1
}

is_primary() {
  pdnsutil show-zone -- "$1" 2>/dev/null |
      grep -Eiq '^This is a (master|primary) zone'
}

# Checks

with_options='this script with "env PDNS_OPTIONS=--config-dir=DIRECTORY sh"'
if_elsewhere="If PowerDNS runs with --config-dir, run $with_options."

check_database() {
  remedy=$if_elsewhere
  [ "$(id -u)" = 0 ] || remedy='Run this script as root on the name server.'
  quietly pdnsutil list-all-zones ||
      refuse "pdnsutil cannot read the database. $remedy"
  command -v pdns_server >/dev/null ||
      refuse 'cannot find pdns_server. Add its directory to PATH.'
  [ "$(value "$active" config-dir)" -ef "$(value "$stored" config-dir)" ] ||
      refuse "PowerDNS uses other files than pdnsutil. Run $with_options."
  all_zones=$(pdnsutil list-all-zones 2>/dev/null)
}

check_backend() {
  value "$active" launch | grep -qw lmdb || return 0
  case $(pdnsutil --version 2>&1) in
  *'pdnsutil 4.'*)
    object 'with LMDB, PowerDNS 4 keeps the records of a name that it' \
        'reports as deleted. Upgrade to PowerDNS 5, or put the zones into' \
        'an SQL database and remove lmdb from launch.' ;;
  esac
}

check_key() {
  keys=$(pdnsutil list-tsig-keys 2>/dev/null) || refuse 'cannot list the keys.'
  case $(printf '%s\n' "$keys" | sed 's/\. / /g; s/.*/<&>/') in
  *"<${key%.} $algorithm $secret>"*) has_key=true ;;
  *"<${key%.} "*)
    object "a different key is already named $key If nothing uses it," \
        "run \"pdnsutil delete-tsig-key $(quote "$key")\"." ;;
  *) has_key=false ;;
  esac
}

# The first key of a zone locks out the clients that it allows by address.
check_unsigned_clients() {
  is_on "$active" dnsupdate || return 0
  [ -z "$(value "$active" lua-dnsupdate-policy-script)" ] || return 0
  [ -z "$(metadata "$1" TSIG-ALLOW-DNSUPDATE)" ] || return 0
  clients=$(value "$active" allow-dnsupdate-from
      metadata "$1" ALLOW-DNSUPDATE-FROM)
  [ -z "$clients" ] ||
      object "the zone $1 requires no key for updates from" $clients \
      'and our key would lock those clients out. When none of them lacks' \
      'a key (ADOPTING.md 1.1), run' \
      "\"pdnsutil add-meta $(quote "$1") TSIG-ALLOW-DNSUPDATE" \
      "$(quote "$key")\"."
}

# Prints the first zone whose NOTIFY is signed with a key other than ours.
find_signing_zone() {
  for other in $all_zones; do
    signer=$(metadata "$other" TSIG-ALLOW-AXFR | sed -n 1p)
    if ! is_among "$signer" '' "$key" && is_primary "$other"; then
      printf '%s\n' "$other"
      break
    fi
  done
}

# PowerDNS signs NOTIFY with the first key in TSIG-ALLOW-AXFR. The setting that
# prevents this applies to all zones.
check_notify() {
  is_on "$active" primary || is_on "$active" master || return 0
  is_on "$active" send-signed-notify && is_primary "$1" || return 0
  [ -z "$(metadata "$1" TSIG-ALLOW-AXFR)" ] || return 0
  problem="NOTIFY for $1 would be signed with our key, which secondaries lack."
  # The search reads every zone, so it runs only once.
  if [ -z "${signing_zone=$(find_signing_zone)}" ]; then
    object "$problem Set send-signed-notify=no, and restart PowerDNS."
  else
    object "$problem Signing must stay on for $signing_zone. Give the" \
        'secondaries a key, and run' \
        "\"pdnsutil add-meta $(quote "$1") TSIG-ALLOW-AXFR THEIR-KEY\"."
  fi
}

check_zone() {
  if ! quietly pdnsutil get-meta "$1"; then
    object "the zone $1 does not exist here. Unless it is only a parent" \
        "domain, run \"pdnsutil create-zone $(quote "$1") NAME-SERVER\". If" \
        'resolvers already ask this server for it, load a dump instead' \
        '(MAINTENANCE.md 1.3).'
    # Without a response from the server, its directory is unknown.
    [ -n "$running" ] || object "$if_elsewhere"
  elif [ -n "$key" ]; then
    check_unsigned_clients "$1"
    check_notify "$1"
  fi
}

# Permissions that have no effect now would take effect with dnsupdate=yes.
check_leftovers() {
  problem='turning on updates would also activate'
  for name in allow-dnsupdate-from lua-dnsupdate-policy-script; do
    if printf '%s\n' "$stored" "$running" | grep -q "^$name=."; then
      object "$problem $name, for all zones. Remove that setting, and" \
          'restart PowerDNS.'
    fi
  done
  for other in $all_zones; do
    clients=$(metadata "$other" ALLOW-DNSUPDATE-FROM)
    for client in $clients; do
      is_among "$other" "$@" && is_among "$client" $addresses ||
          object "$problem the permission of $client to update $other." \
          "Remove it with \"pdnsutil set-meta $(quote "$other")" \
          'ALLOW-DNSUPDATE-FROM".'
    done
  done
}

# Without an include-dir, the script cannot turn on updates itself.
check_include_dir() {
  [ ! -d "$(value "$stored" include-dir)" ] || return 0
  [ -z "$(value "$stored" allow-dnsupdate-from)" ] &&
      [ "$(value "$stored" dnsupdate)" = yes ] ||
      object 'add the two lines "allow-dnsupdate-from=" and "dnsupdate=yes"' \
      'to the end of pdns.conf, and run this script again. Without the' \
      'first, local users could update all your zones.'
}

check_all() {
  has_objection=false
  check_database
  check_backend
  [ -z "$key" ] || check_key
  for zone; do
    check_zone "$zone"
  done
  if ! is_on "$active" dnsupdate; then
    check_leftovers "$@"
    check_include_dir
  fi
  ! $has_objection || fail 'Nothing was changed.'
}

# Changes

# store NAME VALUE: changes a setting in the files, if it differs.
store() {
  [ "$(value "$stored" "$1")" != "$2" ] || return 0
  directory=$(value "$stored" include-dir)
  (umask 022 && printf '\n%s=%s\n' "$1" "$2" >>"$directory/ddns-mux.conf")
  read_settings
  [ "$(value "$stored" "$1")" = "$2" ] ||
      fail "remove $1 from the other files in $directory, and run this" \
      'script again'
  echo "added \"$1=$2\" to $directory/ddns-mux.conf"
}

# allow ZONE KIND VALUE: adds a value to the zone's metadata, if it is new.
allow() {
  present=$(metadata "$1" "$2")
  ! is_among "$3" $present || return 0
  quietly pdnsutil add-meta "$1" "$2" "$3"
  printf '%s: added %s %s\n' "$1" "$2" "$3"
}

install_key() {
  if $has_key; then
    printf 'the key %s is there already, with the same secret\n' "$key"
  else
    quietly pdnsutil import-tsig-key "$key" "$algorithm" "$secret"
    printf 'imported the key %s\n' "$key"
  fi
}

allow_zones() {
  for zone; do
    # The key comes first: a zone without one accepts unsigned updates.
    if [ -n "$key" ]; then
      allow "$zone" TSIG-ALLOW-DNSUPDATE "$key"
      allow "$zone" TSIG-ALLOW-AXFR "$key"
    fi
    for address in $addresses; do
      allow "$zone" ALLOW-DNSUPDATE-FROM "$address"
      [ -n "$key" ] || allow "$zone" ALLOW-AXFR-FROM "$address"
    done
  done
}

# Names the keys besides ours that may update any of the zones. One of them may
# be a former key of ddns-mux.
list_other_keys() {
  others=$(pdnsutil list-tsig-keys 2>/dev/null | sed 's/\.\{0,1\} .*//' |
      grep -Fvix -e "${key%.}") || return 0
  # A Lua policy replaces the metadata, and can allow any key.
  if [ -z "$(value "$active" lua-dnsupdate-policy-script)" ]; then
    others=$(for zone; do metadata "$zone" TSIG-ALLOW-DNSUPDATE; done |
        grep -Fix -e "$others") || return 0
  fi
  printf 'these other keys may also update the zones: %s\n' \
      "$(printf '%s\n' "$others" | sort -fu | paste -s -d ' ' -)"
  echo 'if nothing uses one of them, run "pdnsutil delete-tsig-key KEY"'
}

restart() {
  service pdns restart || systemctl restart pdns || rcctl restart pdns_server
}

activate() {
  if [ -z "$running" ]; then
    echo 'PowerDNS is not running; enable and start it'
  elif is_on "$running" dnsupdate; then
    quietly pdns_control rediscover # finds zones that are new
  else
    quietly pdns_server ${PDNS_OPTIONS-} --config=check ||
        fail 'correct the files of PowerDNS, and run this script again'
    # With other files, the usual service may be another instance.
    [ -z "${PDNS_OPTIONS-}" ] && quietly restart ||
        fail 'restart PowerDNS to enable updates'
    echo 'restarted PowerDNS'
  fi
}

main() {
  # After "su" without "-", root has the PATH of an ordinary user.
  export PATH="$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin"
  read_settings
  check_all "$@"
  if ! is_on "$active" dnsupdate; then
    # The default would let every local user update the other zones.
    store allow-dnsupdate-from ''
    store dnsupdate yes
  fi
  [ -z "$key" ] || install_key
  allow_zones "$@"
  activate
  list_other_keys "$@"
  ! is_on "$active" disable-axfr ||
      echo 'warning: no zone can be synced while disable-axfr is set' >&2
  echo 'PowerDNS is set up for ddns-mux'
}
