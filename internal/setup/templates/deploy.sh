#!/bin/sh
# Copies each machine's folder to it, and starts what belongs there. You need to log in with ssh, as root or as a user of
# sudo without a password; SSH_USER names another user than ssh's default. The script can be repeated.
# With arguments, such as nodes/10.0.0.4 haproxy, it installs only these folders.
set -eu
cd "$(dirname "$0")"
only="$*"
for folder; do [ -f "$folder/install.sh" ] || { echo "$PWD has no $folder/install.sh" >&2; exit 1; }; done

# on HOST FOLDER runs the folder's install.sh as root, in a temporary copy.
on() {
	case " ${only:-$2} " in *" $2 "* | *" $2/ "*) ;; *) return 0 ;; esac
	tar -C "$2" -cf - . | ssh "${SSH_USER:+$SSH_USER@}$1" \
		'dir=$(mktemp -d) && trap "rm -rf $dir" EXIT && cd "$dir" && tar -xf - && $([ "$(id -u)" = 0 ] || echo sudo -n) sh install.sh'
}
{{range .Services}}
on {{.Host}} {{.Folder}}
{{- end}}
{{- range .Balancers}}
on {{.}} haproxy
{{- end}}
{{- range .Standbys}}
on {{.Host}} {{.Folder}}
{{- end}}
