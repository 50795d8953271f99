#!/bin/sh
# Checks this folder, installs it, and reloads HAProxy, which keeps its connections. Run it on a balancer, as root.
# With the argument "check", it changes nothing. With "probe", it only lists the nodes that can be reached through the running HAProxy.
set -eu
cd "$(dirname "$0")"
home=${DESTDIR:-}/etc/haproxy
[ -d "$home" ] || { echo "${machine:-$(uname -n)}: there is no $home; run apt install haproxy" >&2; exit 1; }
{{template "functions"}}
for program in haproxy openssl perl{{if .VirtualIP}} keepalived{{end}}; do
	command -v $program >/dev/null || fail "$program is missing; run apt install $program"
done

# new has the folder's files, adapted to this machine. Its name servers are written out, so that HAProxy also starts without resolv.conf.
new=$(mktemp -d -p "$staged")
cp ./*.http ./*.pem "$new"
[ ! -e standby.state ] || cp standby.state "$new"
mark='# from resolv.conf'
servers=$(grep -s '^nameserver[^%]*$' "${DESTDIR:-}/etc/resolv.conf" | awk -v mark="$mark" '{ printf "\\n\\tnameserver dns%d %s:53 %s", NR, $2, mark }')
sed "s|^\tcrt-base .*|\tcrt-base $home|; /^\tnameserver .*$mark/d; s|.*$mark.*|\t$mark$servers|" haproxy.cfg >"$new/haproxy.cfg"
cat >"$new/show.pl" <<'END'
# show.pl SOCKET TOPIC [PATTERN] prints what HAProxy's runtime API shows. It fails if HAProxy is dead or hangs, or if no line matches.
use Socket;
$SIG{ALRM} = sub { exit 1 };
alarm 2;
socket(my $api, AF_UNIX, SOCK_STREAM, 0);
connect($api, pack_sockaddr_un($ARGV[0])) or exit 1;
syswrite $api, "show $ARGV[1]\n";
my @answer = grep(/^.*$ARGV[2]/, <$api>) or exit 1;
print @answer;
END
# A haproxy.cfg that is not netbank's, such as the package's example, is replaced.
if [ -e "$home/haproxy.cfg" ] && ! grep -q NETBANK_ "$home/haproxy.cfg"; then earlier="$earlier $(checksum "$home/haproxy.cfg")"; fi
[ "${1:-}" = probe ] || for file in "$new"/*; do stage "$file" "$home/${file##*/}"; done

# After a reload, HAProxy still has the variables that the earlier file has set. These lines put them as a start would.
defaults=${DESTDIR:-}/etc/default/haproxy
! grep -s '^NETBANK_' "$defaults" >&2 || say "these lines of /etc/default/haproxy win over haproxy.cfg; delete those that are out of date" >&2
{
	echo global
	grep -o 'NETBANK_\w*' "$staged/haproxy.cfg" | sort -u | sed 's/^/unsetenv /'
	{
		systemctl show --property=Environment --value haproxy 2>/dev/null | xargs -n1
		[ ! -e "$defaults" ] || cat "$defaults"
	} | tr -d "\"'\r" | sed -n "s/^ *\(NETBANK_\w*\)=\(..*\)/setenv \1 '\2'/p"
} >"$new/.variables"
variable() {
	cat "$new/.variables" "$staged/haproxy.cfg" | tr -d "\"'\r" | awk -v name="$1" '$1 ~ /^(pre)?setenv$/ && $2 == name && !found++ { print $3 }'
}
socket=$(variable NETBANK_SOCKET)
socket=${DESTDIR:-}${socket:-/run/haproxy/admin.sock}
show() { perl "$new/show.pl" "$socket" "$@"; }

# reached lists the servers that answer customers, and whose port for partners is open. HAProxy's checks ask only the operator port.
# Of "show stat", column 18 is the state, 41 counts the answers with 2xx, and 74 is the address (management guide, "CSV format").
reached() {
	show stat customers, >"$new/.counts" || return 0
	entrance=$(variable NETBANK_CUSTOMERS | sed 's/^[*]\?:/127.0.0.1:/')
	for _ in $(awk -F, '$1 == "customers" && $18 ~ /^UP/ { print NR }' "$new/.counts"); do
		printf 'GET /readyz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' | timeout 2 openssl s_client -quiet -connect "$entrance" >/dev/null 2>&1 || true
	done
	show stat | awk -F, '
		NR == FNR { before[$1, $2] = $41; next }
		$1 == "customers" && $41 > before[$1, $2] { answered[$2] = 1 }
		$1 == "partners" && $74 { partners[$2] = $74 }
		END { for (server in answered) if (server in partners) print server, partners[server] }' "$new/.counts" - |
		perl -MIO::Socket::IP -lane 'print $F[0] if IO::Socket::IP->new(PeerAddr => $F[1], Timeout => 1)'
}
if [ "${1:-}" = probe ]; then
	reached
	exit
fi

case $changes in *pay.pem*)
	openssl x509 -in pay.pem -noout -checkend 0 >/dev/null || fail "pay.pem has expired, or is no certificate; renew it"
	openssl x509 -in pay.pem -noout -{{if .URLHasIP}}checkip{{else}}checkhost{{end}} {{.URL.Hostname}} | grep -q 'does match' ||
		fail "pay.pem is not for {{.URL.Hostname}}; if the bank has another name now, correct test/bank.json and run netbank init --upgrade"
esac

sed "s|$home|$staged|" "$staged/haproxy.cfg" >"$staged/staged.cfg"
said=$(haproxy -c -f "$new/.variables" -f "$staged/staged.cfg" 2>&1) || fail "HAProxy refuses haproxy.cfg, and nothing was changed: $said"
for name in $(echo "$said" | sed -n "s/.*could not resolve address '\([^']*\)'.*/\1/p" | sort -u); do
	# The sixth column is 2 for a server that is up (management guide, "show servers state").
	! show 'servers state' | awk '$6 == 2' | grep -qF " $name " || fail "$name serves but does not resolve, so a reload would lose it; mend the name first"
done
{{- if .VirtualIP}}

interface=
peers=
for address in{{range .Balancers}} {{.}}{{end}}; do
	found=$(ip -o address show to "$address" | awk '{ print $2; exit }')
	[ -n "$found" ] || { peers="$peers $address"; continue; }
	interface=$found
	own=$address
done
[ -n "$interface" ] || fail "this machine has none of the balancers' addresses:$peers"
ip {{if .IPv6}}-6 {{end}}route show match {{.VirtualIP}} dev "$interface" | grep -qvw via || fail "{{.VirtualIP}} is not in the network of $own, so the balancers cannot share it"
cat >"$new/.keepalived" <<END
global_defs {
	enable_script_security
	script_user root
	vrrp_version 3
	vrrp_garp_master_refresh 10 # for a router that has missed the move
}

# The weights rank a balancer: it reaches ready nodes (100), only unready ones (80), none (60), or its HAProxy does not answer (50 or less).
# The best has the address. A script without a weight would take it away even from the only one.
vrrp_script haproxy {
	script "$(command -v perl) $home/show.pl $socket info"
	weight -50
	interval 1
	timeout 1
	fall 2
	rise 1
}

vrrp_script nodes {
	script "$(command -v perl) $home/show.pl $socket stat ^(unready_)?customers,BACKEND,.*,UP,"
	weight -20
	interval 1
	timeout 1
	fall 3
	rise 1
}

vrrp_script ready {
	script "$(command -v perl) $home/show.pl $socket stat ^customers,BACKEND,.*,UP,"
	weight -20
	interval 1
	timeout 1
	fall 3
	rise 1
}

vrrp_instance netbank {
	interface $interface
	# Only the peers are heard, so other banks on this network can have the same number.
	virtual_router_id 110
	check_unicast_src
	unicast_src_ip $own
	unicast_peer {
$(printf '\t\t%s\n' $peers)
	}
	advert_int 0.5
	# Each move breaks the connections, so all have one priority: a balancer that returns leaves the address where it is.
	state BACKUP
	priority 100
	virtual_ipaddress {
		{{.VirtualIP}}
	}
	track_script {
		haproxy
		nodes
		ready
	}
}
END
keepalived=${DESTDIR:-}/etc/keepalived/keepalived.conf
if [ -e "$keepalived" ] && ! grep -q '^vrrp_instance netbank' "$keepalived"; then
	fail "$keepalived is not netbank's, so nothing was changed; move it away, and add its sections to the new one afterwards"
fi
stage "$new/.keepalived" "$keepalived"
keepalived -t -f "$staged/keepalived.conf" || fail "keepalived refuses keepalived.conf, and nothing was changed"
{{- end}}
[ "${1:-}" != check ] || exit 0

# Standby workers are meant to begin down, and a bank without host names needs no name server.
echo "$said" | grep WARNING | grep -v -e 'DOWN, changed from server-state' -e 'has no nameservers' || true
served=$(reached)
cp -a "$home/." "$new/.before"
for file in "$new"/*; do [ "$file" = "$new/haproxy.cfg" ] || put "$file" "$home/${file##*/}"; done

# reload waits for a new process, because systemctl also succeeds if HAProxy goes on with the old one.
reload() {
	old=$(show info | grep '^Pid:')
	systemctl reload-or-restart haproxy || return 1
	[ -z "${DESTDIR:-}" ] || return 0
	deadline=$(($(date +%s) + 30))
	until show info | grep '^Pid:' | grep -qvxF "$old"; do
		[ "$(date +%s)" -lt $deadline ] || return 1
		sleep 0.2
	done
}

# run_with FILE reloads HAProxy with that file behind the variables, and leaves the installed one as it is.
run_with() (
	[ ! -e "$home/haproxy.cfg" ] || mv "$home/haproxy.cfg" "$new/.earlier"
	trap 'mv "$new/.earlier" "$home/haproxy.cfg" 2>/dev/null || rm "$home/haproxy.cfg"' EXIT
	trap 'exit 1' HUP INT PIPE TERM
	umask 077
	cat "$new/.variables" "$1" >"$home/haproxy.cfg" && reload
)

still_serves() {
	[ -n "$served" ] || return 0
	for _ in 1 2 3; do
		sleep 1 # a server counts as up until its first check
		[ -z "$(reached)" ] || return 0
	done
	return 1
}

undo() {
	rm -f "$record" # there may have been none before
	cp -a --remove-destination "$new/.before/." "$home"
	[ -z "$served" ] || run_with "$new/.before/haproxy.cfg" || say "HAProxy has not taken the earlier files either; restart it" >&2
	fail "$1, so the earlier files are back; journalctl -u haproxy may say why"
}

run_with "$staged/haproxy.cfg" || undo "no new HAProxy answers at $socket"
still_serves || undo "with the new ports, addresses or certificates HAProxy reaches no node"
put "$new/haproxy.cfg" "$home/haproxy.cfg"
systemctl --quiet enable haproxy
{{- if .VirtualIP}}
put "$new/.keepalived" "$keepalived"
systemctl --quiet enable keepalived
systemctl reload-or-restart keepalived
{{- end}}
say "HAProxy serves{{if .VirtualIP}}, and keepalived runs for {{.VirtualIP}}{{end}}"
