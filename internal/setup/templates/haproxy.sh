#!/bin/sh
# Installs this folder and reloads or restarts HAProxy. Run it on HAProxy's machine, as root. Files that differ are kept, as NAME.~1~.
set -eu
cd "$(dirname "$0")"
home=${DESTDIR:-}/etc/haproxy
[ -d "$home" ] || { echo "there is no $home; install HAProxy first" >&2; exit 1; }
config=$(mktemp -p "$home")
trap 'rm -f "$config"' EXIT
sed "s|^\tcrt-base .*|\tcrt-base $home|" haproxy.cfg >"$config"
put() { cmp -s "$1" "$home/$2" || install --backup=numbered -m 0600 "$1" "$home/$2"; }
for file in *.http *.pem; do put "$file" "$file"; done
[ ! -e standby.state ] || put standby.state standby.state
if grep -s '^NETBANK_' "${DESTDIR:-}/etc/default/haproxy"; then
	echo "these lines of /etc/default/haproxy win over haproxy.cfg; delete those that are out of date, and restart HAProxy" >&2
fi
said=$(PATH=$PATH:/usr/sbin haproxy -c -f "$config" 2>&1) || { echo "$said" >&2; exit 1; }
# Standby workers are meant to begin down.
echo "$said" | grep -v -e 'DOWN, changed from server-state' -e '^\[NOTICE\]' -e '^Warnings were found' || true
# A reload keeps the connections, but also the old values of the variables.
action=reload-or-restart
[ "$(grep setenv "$config")" = "$(grep -s setenv "$home/haproxy.cfg")" ] || action=restart
put "$config" haproxy.cfg
systemctl enable haproxy
systemctl $action haproxy
