#!/bin/sh
# Copies renewed certificates to the machines, and reloads HAProxy. No node restarts. It logs in as deploy.sh does, and can be
# repeated. It replaces only files that came from this folder.
set -u
cd "$(dirname "$0")" || exit 1
failed=
{{template "checksum"}}

# on HOST runs the commands on its standard input as root.
on() { {{if .Local}}sh -c{{else}}ssh "${SSH_USER:+$SSH_USER@}$1"{{end}} '$([ "$(id -u)" = 0 ] || echo sudo -n) sh -eu'; }

# renew HOST FOLDER [COMMAND] installs the folder's certificates of which the machine has an earlier version.
renew() {
	{
		grep '^home=' "$2/install.sh"
		echo 'cd "$home"; status=0'
		for file in{{range .IssuedFiles}} {{.}}{{end}}; do
			earlier=$(sha256sum replaced/*/"$2/$file" 2>/dev/null) || continue
			cat <<-END
				case "$earlier $(sha256sum <"$2/$file")" in
				*"\$(sha256sum <$file | cut -c1-64)"*)
					cp -p $file $file.new; echo "$(base64 <"$2/$file")" | base64 -d >$file.new; mv $file.new $file
					(umask 077; echo "$(checksum "$2/$file") \$home/$file" >>.installed) ;;
				*) echo "$1: \$home/$file was changed on the machine, and stays; copy it to $2, and renew again" >&2; status=1 ;;
				esac
			END
		done
		echo "${3:-:}; exit \$status"
	} | on "$1" && echo "$1: $2 is renewed" || failed="$failed $1"
}
{{range .Nodes}}
renew {{.Host}} {{.Folder}}
{{- end}}
{{- range .Standbys}}
renew {{.Host}} {{.Folder}}
{{- end}}
{{- if not .Local}}{{range .Balancers}}
renew {{.}} haproxy 'if haproxy -c -f haproxy.cfg 2>&1 | grep "resolve address.*disabling" >&2; then
	echo "a reload would lose that node; mend its name, or run deploy.sh haproxy if it is down anyway" >&2; exit 1
fi; systemctl reload haproxy'
{{- end}}{{end}}
[ -z "$failed" ] || { echo "not renewed:$failed; repair that, and run this script again" >&2; exit 1; }
