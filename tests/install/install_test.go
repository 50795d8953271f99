//go:build install

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"netbank/bench/ports"
)

const settled = "the payment is settled (ACSC)"

// trial is the heading in docs/install.md of the commands that lead from nothing to a payment.
const trial = "Try it on one machine"

func guide(t *testing.T) (commands []string) {
	t.Helper()
	for _, e := range under(t, installing, trial) {
		commands = append(commands, e.command)
	}
	if block := strings.Join(commands, "\n"); len(commands) != 6 || strings.ContainsAny(block, ";|") || strings.Contains(block, "&&") {
		t.Fatalf("the guide must need six commands:\n%s", block)
	}
	return commands
}

// version returns the number of the changelog's first entry.
func version(t *testing.T) string {
	return regexp.MustCompile(`(?m)^## (\d\S+)`).FindStringSubmatch(read(t, root, "CHANGELOG.md"))[1]
}

// steps runs `netbank init`, and returns the commands that it prints.
func (s *shell) steps(command string) (all []string) {
	s.Helper()
	for _, found := range regexp.MustCompile(`(?m)^    (\S.*)$`).FindAllStringSubmatch(s.run(command), -1) {
		all = append(all, found[1])
	}
	return all
}

func firstPort(t *testing.T) string { return fmt.Sprint(" --first-port ", ports.ForTest(t, 33).First) }

// takePayments runs the demo, and the guide's commands from `netbank init` on.
func takePayments(t *testing.T, bin string) {
	t.Run("demo", func(t *testing.T) {
		t.Parallel()
		dev := fmt.Sprint("netbank-lab dev --customers 3 --node-port ", ports.ForTest(t, 150).First)
		for _, flag := range []string{"customer-addr", "partner-addr", "operator-addr", "shop-addr", "notify-addr", "core-addr", "core-admin", "control-addr"} {
			dev += " --" + flag + " " + ports.ForTest(t, 1).Addrs[0]
		}
		newShell(t, bin).expect([]string{dev + " &", "netbank-lab pay"}, settled)
	})
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		s, commands := newShell(t, bin), guide(t)[3:]
		printed := s.steps(commands[0] + firstPort(t))
		if len(printed) != 6 || !slices.Equal(printed[:2], commands[1:]) {
			t.Fatalf("init prints %q, want the guide's %q and then how to set the limits and the core's capacity, and to scale out", printed, commands[1:])
		}
		s.expect(append(commands[1:], "netbank-lab core --dir bank/simulated-core/data --audit",
			printed[2], printed[3]+" --yes", printed[4]+" --yes", printed[5]+" --yes", "netbank cluster status"),
			"imported the test partner and the test customer", settled, `"debits": 1,`, "capacity is stated as 800", "done: 1 worker", "of 3 coordinators answer")
	})
}

func TestFromAClone(t *testing.T) {
	t.Parallel()
	need(t, "git", "make")
	s, commands := newShell(t), guide(t)
	s.copyTree()
	commit := s.run("cd source", "git -c init.defaultBranch=main init -q", "git add -Af", "git -c user.name=test -c user.email=test@bank.example commit -qm test", "git rev-parse HEAD")
	s.expect([]string{
		strings.Replace(commands[0], "URL", "file://$HOME/source", 1), commands[1], commands[2],
		"netbank/deploy/package/install netbank/bin /opt/bank ~/staged", "grep ExecStart= staged/opt/bank/lib/systemd/system/*",
		"netbank/deploy/package/reference programs-for-another-machine | cmp - .local/share/doc/netbank/commands.md",
		"rm -rf source netbank", "netbank --version", "netbank-lab version",
	}, "netbank "+version(t)+", commit "+commit[:12]+", go", "netbank-lab "+version(t)+", commit", "ExecStart=/opt/bank/bin/netbank serve")
	takePayments(t, filepath.Join(s.home, ".local/bin"))
}

func TestFromThePackages(t *testing.T) {
	t.Parallel()
	need(t, "make", "dpkg-deb")
	s := newShell(t)
	s.copyTree()
	s.expect([]string{"if make -C source dist MAINTAINER=Bank; then exit 1; fi"}, "maintainer is 'Bank'; set MAINTAINER='Name <address>'")
	s.expect([]string{"make -C source dist MAINTAINER='The Bank <it@bank.example>' ARCHS=" + runtime.GOARCH, "dpkg-deb -f source/dist/*.deb"},
		"Maintainer: The Bank <it@bank.example>")
	s.expect([]string{
		"mv source/dist .", "rm -rf source", "(cd dist && sha256sum -c SHA256SUMS)",
		"dpkg-deb -x dist/*.deb deb", "dpkg-deb -f dist/*.deb", "grep ExecStart= deb/usr/lib/systemd/system/netbank-coordinator.service",
		"mkdir archive", "tar -xf dist/*.tar.gz --strip-components=1 -C archive", "diff -r archive/bin deb/usr/bin", "archive/bin/netbank --version",
	}, ".deb: OK", ".tar.gz: OK", "Version: "+version(t), "Architecture: "+runtime.GOARCH, "ExecStart=/usr/bin/netbank serve", "netbank "+version(t)+", ")
	s.expect([]string{"cmp {archive,deb/usr}/share/doc/netbank/commands.md", "cat archive/share/doc/netbank/{commands.md,README.md,docs/runbook.md}"},
		"# Runbook", "## Run it", "Exit codes:", "--bank-logo=FILE", "## netbank cluster\n", "## netbank cluster rotate-authority\n", "## netbank-lab bench\n", "--kill-leader")
	for _, prefix := range []string{"archive", "deb/usr"} {
		hasLoadScripts(s, filepath.Join(s.home, prefix, "share/doc/netbank/bench"))
	}
	bin := filepath.Join(s.home, "deb/usr/bin")
	for name, test := range map[string]func(*shell){
		"behind HAProxy with TLS": behindHAProxy, "other machines": otherMachines, "a replaced host": replacedHost,
		"completion": func(c *shell) { completion(c, filepath.Join(s.home, "deb/usr/share")) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newShell(t, bin))
		})
	}
}

// hasLoadScripts compares an installation's folder bench with the repository's.
func hasLoadScripts(s *shell, bench string) {
	s.Helper()
	list := func(dir, filter string) string {
		return s.run("(cd " + dir + "/external && find . -type f " + filter + ` \( -perm -u+x -printf '%p runs\n' -o -print \) | sort)`)
	}
	source, err := filepath.Abs(filepath.Join(root, "bench"))
	if err != nil {
		s.Fatal(err)
	}
	got := list(bench, "")
	want := list(source, "! -name '*.go' ! -name '*.pyc' ! -name '*.log'")
	if got != want || !strings.Contains(got, "./wrk.sh runs\n") {
		s.Errorf("%s has\n%s\nwant\n%s", bench, got, want)
	}
	s.expect([]string{"cat " + bench + "/{demo,report}/schema.json", "if " + bench + "/external/own.sh bank open; then exit 1; fi"}, "run own.sh in a clone")
}

func completion(s *shell, share string) {
	for program, command := range map[string]string{"netbank": "cluster", "netbank-lab": "chaos"} {
		for shell, file := range map[string]string{"bash": "bash-completion/completions/%s", "zsh": "zsh/vendor-completions/_%s", "fish": "fish/vendor_completions.d/%s.fish"} {
			if s.run(program+" completion "+shell) != read(s.T, share, fmt.Sprintf(file, program)) {
				s.Errorf("%s prints another script for %s than the package has", program, shell)
			}
		}
		s.expect([]string{"source <(" + program + " completion bash)", "complete -p " + program, "COMP_LINE='" + program + " " + command[:3] + "' " + program}, "-C '"+program+"'", command+"\n")
	}
}

// behindHAProxy also pays in the other ways, and with the mistakes that people make.
func behindHAProxy(s *shell) {
	need(s.T, "haproxy")
	first := ports.ForTest(s.T, 33).First
	steps := s.steps(fmt.Sprintf(`netbank init --dir "the bank" --nodes 3 --bank-name '示例: "Bank" #1' --balancer 127.0.0.1 --customer-url https://localhost:%d --first-port %d`, first+15, first))
	other := fmt.Sprintf("netbank-lab pay --partner-url https://127.0.0.1:%d --partner-cert test/shop.pem --partner-key test/shop-key.pem --redirect-uri https://test-partner.invalid/return --payee-account 17 --partner-ca ", first+14)
	fails := func(command string) string { return "if " + command + "; then exit 1; fi" }
	s.expect([]string{
		"netbank config check --config 'the bank/nodes/localhost-2/netbank.yaml'",
		steps[0], fails("netbank-lab pay 'the bank'"), steps[1], steps[2], steps[5] + " --yes", "cd 'the bank'",
		fails("netbank-lab up ."), fails("netbank-lab pay . --amount 5000"), fails("netbank-lab pay . --amount 1,5"), fails(other + "ca/partners-ca.pem"),
		other + "operator/operators-ca.pem --customer test/customer.ndjson --amount 0.02",
	}, settled, "done: 1 worker", "add --enroll", "is running already", "--totp-max", "not an amount", "name its authority with --partner-ca", ": CNY 0.02")
}

// otherMachines runs deploy.sh with a stand-in for ssh that gives each machine a directory, and with stand-ins for what
// would change this machine. The programs that read the files then judge them.
func otherMachines(s *shell) {
	need(s.T, "haproxy", "promtool", "systemd-analyze")
	check(s.T, os.Mkdir(filepath.Join(s.home, "stubs"), 0o700))
	for name, script := range map[string]string{
		"ssh": `export DESTDIR=$HOME/machines/$1; mkdir -p "$DESTDIR/etc/haproxy"; shift; exec sh -c "$*"`, "sudo": `shift; exec "$@"`,
		"systemctl": `echo "${DESTDIR##*/}: systemctl $*"; [ "$2 $3" != "is-active netbank-coordinator.service" ]`, "useradd": "", "chown": "", "runuser": "",
		// The machines' addresses are nobody's, so nothing may ask them.
		"netbank": `case $1 in init | --version) PATH=${PATH#*:} exec netbank "$@" ;; esac; echo "4* worker up standby -"`,
	} {
		check(s.T, os.WriteFile(filepath.Join(s.home, "stubs", name), []byte("#!/bin/sh\n"+script+"\n"), 0o700))
	}
	const command = "netbank init --hosts 192.0.2.1,192.0.2.2,2001:db8::3 --standby 192.0.2.21 --balancer 192.0.2.10 --customer-url https://pay.bank.example --time-zone Asia/Shanghai"
	deploy := "PATH=~/stubs:$PATH " + s.steps(command)[0]
	s.expect([]string{
		deploy, deploy, command + " --dir second", "if PATH=~/stubs:$PATH sh second/deploy.sh; then exit 1; fi",
		"cmp bank/ca/kek machines/192.0.2.2/etc/netbank/kek", "stat -c '%a %n' machines/192.0.2.2/etc/netbank/kek",
		"systemd-analyze verify machines/192.0.2.1/etc/systemd/system/*", "cat machines/192.0.2.2/etc/systemd/system/*",
		"haproxy -c -f bank/haproxy/haproxy.cfg", "rm -r bank/haproxy", "haproxy -c -f machines/192.0.2.10/etc/haproxy/haproxy.cfg",
		"promtool check config bank/prometheus/prometheus.yml", "cat bank/prometheus/prometheus.yml",
	}, "192.0.2.1: systemctl start netbank-simulated-core.service", "2001:db8::3: systemctl start netbank-coordinator.service",
		"192.0.2.10: systemctl reload-or-restart haproxy", "192.0.2.21: systemctl start netbank-worker.service",
		"exists and differs", "600 machines", "TZ=Asia/Shanghai", "netbank serve --config /etc/netbank/netbank.yaml\n", "['192.0.2.1:9090', '192.0.2.2:9090', '[2001:db8::3]:9090']", "targets: []")

	// A new machine, then the same machine with a new disk, then a fourth.
	s.expect([]string{
		"PATH=~/stubs:$PATH", "cp -r second/haproxy bank", "netbank init --replace 192.0.2.2=192.0.2.4",
		"if sh bank/deploy.sh nodes/192.0.2.4; then exit 1; fi",
		"echo token > bank/nodes/192.0.2.4/join.token", "sh bank/deploy.sh nodes/192.0.2.4 haproxy", "sh bank/deploy.sh nodes/192.0.2.4",
		"cat machines/192.0.2.4/etc/systemd/system/*", "cmp bank/ca/kek machines/192.0.2.4/etc/netbank/kek",
		"netbank init --replace 192.0.2.1", "echo token > bank/nodes/192.0.2.1/join.token", "mkdir -p machines/192.0.2.1/var/lib/netbank/journal/log",
		"if sh bank/deploy.sh nodes/192.0.2.1; then exit 1; fi", "rm -r machines/192.0.2.1/var", "sh bank/deploy.sh nodes/192.0.2.1",
		"cat machines/192.0.2.1/etc/netbank/netbank.yaml", "netbank init --add 192.0.2.5", "haproxy -c -f bank/haproxy/haproxy.cfg",
		"promtool check config bank/prometheus/prometheus.yml",
		"sh bank/deploy.sh workers/192.0.2.21", "grep 192.0.2.5:7000 machines/192.0.2.21/etc/netbank/netbank.yaml",
	}, "has no join.token", "192.0.2.4: systemctl start", "192.0.2.10: systemctl reload-or-restart haproxy", "TZ=Asia/Shanghai", "journal is not empty",
		"192.0.2.1: systemctl stop", "join-token-file: join.token")
}

// replacedHost follows the steps that init prints for a new machine, and then sends customers to that one alone.
func replacedHost(s *shell) {
	need(s.T, "haproxy")
	first := s.steps("netbank init --hosts 127.0.0.1,127.0.0.2,127.0.0.3 --balancer 127.0.0.1" + firstPort(s.T))
	s.expect([]string{
		first[0], first[1], "netbank init --replace 127.0.0.3=127.0.0.4 | sed -n 's/^    //p' > steps", ". bank/operator/env",
		`netbank cluster lead 1 --reason "a test" --yes`, "grep -v -e ' up ' -e status steps | sed '/--reason/s/$/ --yes/' | sh -e", "kill %1", "wait",
		first[0], `timeout 60 sh -c "until netbank cluster status | grep '3 of 3 coordinators answer'; do sleep 0.2; done"`,
		`netbank cluster lead 1 --reason "only the leader can wait for another node" --yes`,
		`netbank node drain 2 --reason "a test" --yes --force --wait 20s`, `netbank node drain 1 --reason "a test" --yes --force --wait 20s`,
		"netbank-lab pay bank", "netbank cluster status",
	}, "127.0.0.4:", settled)
}
