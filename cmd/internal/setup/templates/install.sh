#!/bin/sh
# Installs this folder and starts {{.Unit}}. Run it on {{.Host}}, as root. It can be repeated, and replaces no file.
set -eu
cd "$(dirname "$0")"
files="{{.Files}}"
home=${DESTDIR:-}{{.Home}}
unit=${DESTDIR:-}/etc/systemd/system/{{.Unit}}
fail() { echo "{{.Host}}: $1" >&2; exit 1; }

program=$(command -v {{.Program}}) || fail "{{.Program}} is not installed; install the package first"
text=$(sed "s|^ExecStart=[^ ]*|ExecStart=$program|" {{.Unit}})
for file in $files; do
	[ ! -e "$home/$file" ] || cmp -s "$file" "$home/$file" || fail "$home/$file exists and differs, so nothing was changed; if that bank is not needed any more, move its files and its journal away"
done
[ ! -e "$unit" ] || [ "$(cat "$unit")" = "$text" ] || fail "$unit exists and differs, so nothing was changed; move it away"

getent passwd netbank >/dev/null || useradd --system --user-group --home-dir /var/lib/netbank --no-create-home --shell /usr/sbin/nologin netbank
umask 022
mkdir -p "$home" "$(dirname "$unit")"
for file in $files; do
	[ -e "$home/$file" ] || install -m 0600 "$file" "$home/$file"
	chown netbank: "$home/$file"
done
printf '%s\n' "$text" >"$unit"
systemctl daemon-reload
systemctl enable --now {{.Unit}}
echo "{{.Host}}: {{.Unit}} is started"
