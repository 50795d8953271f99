#!/bin/sh
# Installs this folder and starts {{.Unit}}. Run it on {{.Host}}, as root. It can be repeated, and replaces no file
# of a node that has a journal.
set -eu
cd "$(dirname "$0")"
files="{{.Files}}"
home=${DESTDIR:-}{{.Home}}
unit=${DESTDIR:-}/etc/systemd/system/{{.Unit}}
fail() { echo "{{.Host}}: $1" >&2; exit 1; }

program=$(command -v {{.Program}}) || fail "{{.Program}} is not installed; install the package first"
text=$(sed "s|^ExecStart=[^ ]*|ExecStart=$program|" {{.Unit}})
{{- if .Joins}}
[ -s join.token ] || fail "the folder has no join.token; make one with: netbank cluster token --role coordinator --out {{.Folder}}/join.token"
# The machine may have the files of the node that has lost its journal here. They are kept, as NAME.~1~.
if ! cmp -s join.token "$home/join.token" && [ -e "$unit" ]; then
	[ -z "$(ls -A "${DESTDIR:-}{{.DataDir}}" 2>/dev/null)" ] ||
		fail "{{.DataDir}} is not empty, so nothing was changed; if that node was removed from the cluster, stop {{.Unit}} and move the directory away"
	systemctl stop {{.Unit}}
	for file in $files; do cmp -s "$file" "$home/$file" || install -D --backup=numbered -m 0600 "$file" "$home/$file"; done
	printf '%s\n' "$text" >"$unit"
fi
{{- end}}
for file in $files; do
{{- if .Worker}}
	[ "$file" != netbank.yaml ] || continue
{{- end}}
	[ ! -e "$home/$file" ] || cmp -s "$file" "$home/$file" || fail "$home/$file exists and differs, so nothing was changed; if it was renewed on this machine, copy it to {{.Folder}}; if it is of a bank that is not needed any more, move its files and its journal away"
done
[ ! -e "$unit" ] || [ "$(cat "$unit")" = "$text" ] || fail "$unit exists and differs, so nothing was changed; move it away"
{{- if .Worker}}
# A worker takes new settings, such as the coordinators' addresses. The old ones are kept, as netbank.yaml.~1~.
if [ -e "$home/netbank.yaml" ] && ! cmp -s netbank.yaml "$home/netbank.yaml"; then
	[ ! -e "$unit" ] || systemctl stop {{.Unit}}
	install --backup=numbered -m 0600 netbank.yaml "$home/netbank.yaml"
fi
{{- end}}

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
