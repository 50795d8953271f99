#!/bin/sh
# Checks each machine's folder there, and then installs and starts them one after the other. It stops at the first failure, and can be
# repeated. A node whose files change is restarted; a file that was changed on its machine stays.
# With arguments, such as nodes/10.0.0.4 haproxy, it installs only these folders. A balancer's address stands for haproxy on that one alone.
# You need to log in with ssh, as root or as a user of sudo without a password; SSH_USER names another user than ssh's default.
# WAIT_SECONDS is how long a node may take to become ready.
set -eu
cd "$(dirname "$0")"
fail() { echo "$1" >&2; exit 1; }
{{template "checksum"}}

# Each of these calls a function for some machines, with the host, the folder, a node's operator port, and a coordinator's name in HAProxy.
core() {
	{{with .Simulated}}"$1" {{.Host}} {{.Folder}}{{else}}:{{end}}
}
coordinators() {
{{- range .Nodes}}
	"$1" {{.Host}} {{.Folder}} 'https://{{.Operator}}' coordinator{{.Number}}
{{- end}}
}
balancers() {
{{- range .Balancers}}
	"$1" {{.}} haproxy
{{- else}}
	:
{{- end}}
}
workers() {
{{- range .Standbys}}
	"$1" {{.Host}} {{.Folder}} 'https://{{.Operator}}'
{{- else}}
	:
{{- end}}
}
all() { for group in core coordinators balancers workers; do "$group" "$1"; done; }
{{range .OperatorEnv}}
export {{sh .}}
{{- end}}
PATH=$PATH:{{sh .ProgramDir}}
patience=${WAIT_SECONDS:-120}
case $patience in *[!0-9]* | 0?*) fail "WAIT_SECONDS is $patience; write a number such as 600" ;; esac

folder_of() { echo "$2"; }
host_of() { echo "$1"; }
known=$(all folder_of | uniq; balancers host_of)
only=$known
[ $# = 0 ] || only=$(printf '%s\n' "$@" | sed 's|/$||')
for name in $only; do
	echo "$known" | grep -qxF -- "$name" || fail "$name is neither a machine's folder nor a balancer; choose from $(echo "$known" | xargs)"
done
named() { echo "$only" | grep -qxF "$1"; }
chosen() { if [ "$2" = haproxy ]; then named haproxy || named "$1"; else named "$2"; fi; }

ssh_seconds=0 # no limit
# remote HOST COMMAND... keeps the lock from ssh, which may stay in the background.
remote() {
	login=${SSH_USER:+$SSH_USER@}$1
	shift
	timeout --foreground "$ssh_seconds" ssh "$login" "$@" 9<&-
}

# run_install HOST FOLDER [MODE] runs the folder's install.sh as root, in a temporary copy.
run_install() {
	earlier=$(for file in replaced/*/"$2"/*; do [ ! -f "$file" ] || checksum "$file"; done | sort -u | tr '\n' ,)
	tar -C "$2" -chf - . | remote "$1" 'dir=$(mktemp -d) && trap "rm -rf $dir" EXIT && cd "$dir" && tar -xf - &&' \
		'$([ "$(id -u)" = 0 ] || echo sudo -n)' env "machine=$1" "earlier=$earlier" sh install.sh "${3:-}"
}
on() { ! chosen "$1" "$2" || run_install "$@"; }

# await SECONDS COMMAND... repeats a command until it succeeds. If it never does, its last output is shown.
await() {
	end=$(($(date +%s) + $1))
	shift
	until said=$("$@" 2>&1); do
		[ "$(date +%s)" -lt "$end" ] || { echo "$said" >&2; return 1; }
		sleep 0.5
	done
}

ready() { netbank status --operator "$1"; }
refuses_us() {
	said=$(ready "$1" 2>&1) || case $? in 64 | 77) return 0 ;; esac
	return 1
}
stands_by() {
	nodes=$(netbank cluster status --operator "$1") || true
	echo "$nodes"
	echo "$nodes" | grep -qE '^[0-9]+\* +worker +up +(yes|standby) '
}

stopped="deploy.sh has stopped; mend that, and run it again"
check() {
	chosen "$1" "$2" || return 0
	on "$1" "$2" check || fail "$1: the check of $2 has failed, so no machine was changed"
	[ -z "${3:-}" ] || ! refuses_us "$3" || fail "$said
$1: the node does not accept the files in $PWD/operator, so no machine was changed; see docs/certificates.md"
}
deploy() { on "$1" "$2" || fail "$1: $2 has failed, and $stopped"; }

# Coordinators that are down start first, and without waiting, because they may need each other for a quorum.
restarts=
start_coordinator() {
	status=0
	on "$1" "$2" || status=$?
	case $status in
	0) ;;
	75) restarts="$restarts $2" ;;
	*) fail "$1: $2 has failed, and $stopped" ;;
	esac
}
needs_restart() { case "$restarts " in *" $1 "*) ;; *) return 1 ;; esac; }

# Some coordinators of a closed bank, as in a restore, cannot become ready by themselves.
if_ready() { if ready "$3" >/dev/null 2>&1 || refuses_us "$3"; then echo "$1"; fi; }
if_left_out() { chosen "$1" "$2" || echo "$1"; }
expects_quorum() { [ -z "$(coordinators if_left_out)" ] || [ -n "$(coordinators if_ready)" ]; }

# await_node HOST TEST URL
await_node() {
	await "$patience" "$2" "$3" || fail "$1: the node is not ready after $patience s, and $stopped"
	echo "$1: the node is ready"
}

await_coordinator() {
	chosen "$1" "$2" || return 0
	! needs_restart "$2" || return 0
	if expects_quorum; then
		await_node "$1" ready "$3"
	else
		echo "$1: the node is not ready, and neither is any other coordinator"
	fi
}

# routes prints a line for each balancer that runs, and each node that customers reach through it.
routes_of() { run_install "$1" "$2" probe 2>/dev/null | sed "s/^/$1 to /"; }
routes() (
	ssh_seconds=20
	balancers routes_of
)
has_routes() { [ -z "$1" ] || ! echo "$1" | grep -vxF "$(routes)"; }
has_other_route() { routes | grep -qv " $1$"; }

require_other() { [ "$2" = "$restarting" ] || await 10 ready "$3" || fail "$1 is not ready, so $refusal"; }
restart_coordinator() {
	needs_restart "$2" || return 0
	restarting=$2
	refusal="$1 was not restarted, and $stopped.
If the bank can do without $1, stop its node yourself; deploy.sh then starts it with the new files."
	coordinators require_other
	await 10 netbank cluster status || fail "The quorum has no node to spare, so $refusal"
	own_routes=$(routes | grep " $4$") || true
{{- if gt (len .Nodes) 1}}
	[ -z "$own_routes" ] || await 10 has_other_route "$4" || fail "The balancers reach no other node, so $refusal"
{{- end}}
	on "$1" "$2" restart || fail "$1: $2 has failed, and $stopped"
	await_node "$1" ready "$3"
	await 30 has_routes "$own_routes" || fail "$1: these balancers no longer reach the node; check its ports, certificates and proxy-from. $stopped"
}

deploy_worker() {
	chosen "$1" "$2" || return 0
	deploy "$1" "$2"
	await_node "$1" stands_by "$3"
}
{{- with .VirtualIP}}

if_active() { [ -z "$(remote "$1" ip -o address show to {{.}} </dev/null)" ] || echo "$1"; }
deploy_idle() {
	chosen "$1" "$2" || return 0
	if [ -n "$(if_active "$1")" ]; then active="$active $1"; else deploy "$1" "$2"; fi
}
one_active() {
	active=$(balancers if_active | xargs)
	echo "{{.}} is on ${active:-no balancer}"
	[ "$(echo "$active" | wc -w)" -eq 1 ]
}
await_address() {
	[ -z "$(balancers if_left_out)" ] || return 0
	sleep 3 # by then, a balancer that cannot hear the others has taken the address too
	await 10 one_active || fail "Exactly one balancer must have it: allow VRRP between them, and see journalctl -u keepalived. $stopped"
	echo "$said"
}
{{- end}}

command -v netbank >/dev/null || fail "netbank is not installed here; deploy.sh needs it to ask the nodes"
exec 9<.
! command -v flock >/dev/null || flock -n 9 || fail "another deploy.sh is running in $PWD; wait until it has ended"
all check
core deploy
coordinators start_coordinator
coordinators await_coordinator
coordinators restart_coordinator
{{- if .VirtualIP}}
# A mistake shows first at a balancer that has no customers.
active=
balancers deploy_idle
for host in $active; do deploy "$host" haproxy; done
await_address
{{- else}}
balancers deploy
{{- end}}
workers deploy_worker
