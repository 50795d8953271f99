#!/bin/sh
# Installs this folder and starts {{.Unit}}. Run it on {{.Host}}, as root. It can be repeated.
#   install.sh check      only checks
{{- if .Coordinator}}
#   install.sh restart    also restarts a running node whose files change; first see that the other coordinators are ready
{{- end}}
set -eu
cd "$(dirname "$0")"
home=${DESTDIR:-}{{.Home}}
name={{.Unit}}
unit=${DESTDIR:-}/etc/systemd/system/$name
mode=${1:-start}
{{template "functions"}}

# each_file FUNCTION calls stage or put for the files that belong into $home.
each_file() {
	for file in *; do
		case $file in install.sh | *.service | *~) continue ;; esac
		[ ! -f "$file" ] || "$1" "./$file" "$home/$file"
	done
}

put_for_netbank() {
	put "$1" "$2"
	[ "$(stat -c %u "$2")" != 0 ] || chown -h netbank "$2"
}

case $mode in check | start | restart) ;; *) fail "install.sh got $mode; it takes check, restart or nothing" ;; esac
program=$(command -v {{.Program}}) || fail "{{.Program}} is not installed; install the package first"
{{- if eq .Program "netbank"}}
# An earlier release may accept these files, and yet be unsafe with them.
installed=$("$program" --version | cut -d, -f1)
printf '%s\n' '{{.Release}}' "$installed" | sort -CV ||
	fail "$program is $installed, but {{.Folder}} is for {{.Release}}, so nothing was changed; install that version first (docs/upgrade.md)"
{{- end}}
{{- if .Joins}}
if [ -z "$(ls -A "${DESTDIR:-}{{.DataDir}}" 2>/dev/null)" ]; then
	[ -s join.token ] || fail "the folder has no join.token; make one with: netbank cluster token --role coordinator --out {{.Folder}}/join.token"
elif [ -s join.token ] && ! cmp -s join.token "$home/join.token" && ! recorded join.token "$home/join.token"; then
	fail "{{.DataDir}} is not empty, so nothing was changed; if that node was removed from the cluster, stop $name and move the directory away.
If it is a member, delete {{.Folder}}/join.token."
fi
{{- end}}
# With another key, the node could not read its journal.
if [ -e "$home/kek" ] && ! cmp -s kek "$home/kek" && ! recorded kek "$home/kek"; then
	fail "$home/kek exists and differs, so nothing was changed; to rotate it, follow docs/certificates.md.
If it is of a bank that is not needed any more, move that bank's files and journal away."
fi
each_file stage

# The package's unit gets a drop-in, so that upgrades reach it. Without one, the folder's unit is installed whole.
text=$staged/.unit-text
target=$unit
marker='^{{.Marker}}'
tr -d '\r' <"$name" | sed "s|^ExecStart=[^ ]\+|ExecStart=$program|" >"$text"
case $program in /usr/bin/* | /usr/local/bin/*)
	if [ -e "${program%/bin/*}/lib/systemd/system/$name" ] && grep -q "$marker" "$text"; then
		target=$unit.d/init.conf
		sed "1d; /$marker/,\$d" "$text" >"$staged/.packaged"
		grep -q "$(checksum "$staged/.packaged")" "$text" ||
			fail "{{.Folder}}/$name was changed in the part that is not installed; move that change to its end, and run netbank init --upgrade"
		sed -i -n "/$marker/,\$p" "$text"
	fi
esac
stage "$text" "$target"
hides_package() { [ "$target" != "$unit" ] && [ -e "$unit" ]; }
if hides_package; then
	from_folder "$unit" || fail "$unit hides the package's unit, and was changed here, so nothing was changed.
Add your changes to the end of {{.Folder}}/$name, and move the machine's file away."
	changes="$changes $name"
fi

getent passwd netbank >/dev/null || useradd --system --user-group --home-dir /var/lib/netbank --no-create-home --shell /usr/sbin/nologin netbank
{{- if eq .Program "netbank"}}
state=${DESTDIR:-}/var/lib/netbank
if [ ! -e "$state" ]; then
	install -d -m 0700 "$state"
	chown netbank: "$state"
fi
sed -i "s|$home/|$staged/|g" "$staged/netbank.yaml"
chown -hR netbank "$staged"
flags=$(sed -z 's/\\\n/ /g' "$staged/${target##*/}" | sed -n 's|^ExecStart=.* serve ||p' | tail -n 1 | sed "s|{{.Home}}/|$staged/|g")
if ! said=$(cd / && echo "$flags" | xargs runuser -u netbank -- "$program" config check 2>&1); then
	echo "$said" | sed -E "/^(ok|note) /d; s|$staged/|$home/|g" >&2
	fail "the node could not run with {{.Folder}}, so nothing was changed"
fi
if echo "$said" | grep -q 'data-dir: .* will be created' && systemctl --quiet is-active "$name"; then
	fail "the node would start without its data, so nothing was changed; correct data-dir, or stop the node and move its directory"
fi
# If both copies were edited alike, the node may still run with the earlier settings.
if [ -z "$changes" ] && [ -e "$record" ] && ! recorded netbank.yaml "$home/netbank.yaml"; then
	changes=" netbank.yaml"
fi
{{- end}}
[ "$mode" != check ] || exit 0
{{- if .Coordinator}}

if [ -n "$changes" ] && [ "$mode" != restart ] && systemctl --quiet is-active "$name"; then
	say "$name needs a restart for:$changes"
	[ -n "${machine:-}" ] || say "while the other coordinators are ready, run: sh install.sh restart"
	exit 75
fi
{{- end}}

# The node stops first, so that an interrupted script never leaves it running with old settings beside new files.
if [ -n "$changes" ]; then
	systemctl stop "$name" 2>/dev/null || ! systemctl --quiet is-active "$name" || fail "$name does not stop, so nothing was changed"
fi
each_file put_for_netbank
put "$text" "$target" 0644
! hides_package || mv --backup=numbered "$unit" "$home/$name.old"
systemctl daemon-reload
systemctl --quiet reenable "$name"
if ! systemctl start "$name"; then
	journalctl --no-pager -n 10 -u "$name" >&2 || true
	fail "$name has not started"
fi
say "$name is started"
