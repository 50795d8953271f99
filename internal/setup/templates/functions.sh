{{define "checksum" -}}
# checksum FILE leaves out what depends on the machine.
checksum() { sed '/^[[:blank:]]crt-base /d; /# from resolv.conf/d; s/^ExecStart=[^ ]*//' "$1" | sha256sum | cut -c1-16; }
{{- end}}

{{/* The script sets $home first. deploy.sh sets $machine and $earlier. */}}
{{define "functions" -}}
PATH=$PATH:/usr/sbin:/sbin
say() { echo "${machine:-$(uname -n)}: $1"; }
fail() { say "$1" >&2; exit 1; }
{{template "checksum"}}

# The checksums of what this script has installed, and of the folder's earlier versions, tell where a file was changed.
record=$home/.installed
earlier=${earlier:-}
changes=

# staged is $home as it will be. It is next to it, so that relative paths lead to the same files.
umask 022
mkdir -p "$home"
staged=$(mktemp -d "$home.XXXXXX")
trap 'rm -rf "$staged"' EXIT
trap 'exit 1' HUP INT PIPE TERM
cp -a "$home/." "$staged"

# recorded FILE TARGET reports whether FILE is what was last installed as TARGET.
recorded() { grep -qsxF "$(checksum "$1") $2" "$record"; }

# from_folder TARGET reports whether the machine's file is one that the folder has had.
from_folder() { case $earlier in *"$(checksum "$1")"*) ;; *) recorded "$1" "$1" ;; esac; }

# replaces FILE TARGET reports whether the folder's FILE must be installed. It ends the script if both were changed.
replaces() {
	[ -e "$2" ] || return 0
	! cmp -s "$1" "$2" || return 1
	! recorded "$2" "$2" || return 0
	! recorded "$1" "$2" || return 1
	! from_folder "$2" || return 0
	fail "$2 exists and differs from the folder's, and may have been changed here, so nothing was changed.
To keep it, copy it into the folder, and deploy that before you edit it. To install the folder's, move it away."
}

# stage FILE TARGET puts the version that will be in force into $staged, and lists in $changes what will be installed.
stage() {
	if replaces "$1" "$2"; then
		changes="$changes ${2##*/}"
		install -m 0600 "$1" "$staged/${2##*/}"
	else
		cp -p --remove-destination "$2" "$staged/${2##*/}"
	fi
}

# put FILE TARGET [MODE] installs a file that was staged. The one that it replaces is kept, as NAME.~1~.
put() {
	if replaces "$1" "$2"; then
		install -D --backup=numbered -m "${3:-0600}" "$1" "$2"
	elif ! cmp -s "$1" "$2"; then
		say "$2 was changed on this machine, and stays; copy it into the folder"
	fi
	(
		umask 077
		touch "$record"
		target=$2 awk 'substr($0, 18) != ENVIRON["target"]' "$record" >"$record.new"
		echo "$(checksum "$1") $2" >>"$record.new"
		mv "$record.new" "$record"
	)
}
{{- end}}
