//go:build install && systemd

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
)

// prepared is step 1 of the installation, without chrony, because the machines have the host's clock.
func prepared(deb, balancers, workers string) []step {
	return []step{
		happens(`boot 10.0.0.{1,2,3,50} ` + balancers + " " + workers),
		happens(`for host in 10.0.0.{1,2,3}; do ssh $host sudo useradd --system --user-group --uid 970 netbank; done`),
		happens(`install-package ` + deb + ` 10.0.0.{1,2,3} ` + workers + ` >/dev/null`),
		happens(`mount-archive 10.0.0.50 10.0.0.{1,2,3}`),
		operatorGets(deb),
	}
}

func operatorGets(deb string) step {
	return happens(`dpkg-deb -x ` + deb + ` /run/package && ln -sfn package/usr/bin /run/programs && PATH=/run/programs:$PATH`)
}

var (
	newBank = slices.Concat(prepared("new.deb", "10.0.0.{11,12}", "10.0.0.{21,22}"), installed[1:], []step{section(installing, "7. Add standby workers")})

	systemdStories = map[string][]step{
		"changes": slices.Concat(newBank, []step{
			scenario("the packaged units run with a drop in"),
			scenario("config check passes beside running nodes"),
			scenario("a typo on the machine fails the restart"),
			scenario("a typo in the folder changes no machine"),
			section(installing, "Change a setting later"),
			scenario("a setting is rolled out under load"),
			scenario("a wrong value stops at the first node"),
			scenario("wrong files are refused under load"),
			scenario("no coordinator is restarted while another is down"),
			scenario("a certificate that was renewed on the machine stays"),
			scenario("installing the package stops no node"),
			scenario("the printed steps bring a new disk in"),
			scenario("removal stops the nodes and keeps their data"),
			scenario("removal finds numbered units and spares other programs"),
		}),
		"faults": slices.Concat(newBank, []step{
			scenario("payments settle soon after the loss of the active balancer"),
			scenario("a balancer that reaches no node gives way"),
			scenario("a node returns after a stray signal"),
			scenario("a start does not wait for a quorum"),
			scenario("a hanging archive holds up no start"),
			scenario("a failing archive holds up no start"),
			scenario("journalctl knows the warnings"),
			scenario("the bank returns after a reboot and a power cut"),
		}),
		"upgrade": slices.Concat(prepared("old.deb", "10.0.0.10", "10.0.0.21"), []step{
			happens(`netbank init --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --balancer 10.0.0.10 --standby 10.0.0.21 --customer-url https://pay.bank.example \
				--time-zone Asia/Shanghai >/dev/null && sh bank/deploy.sh && scenario well && netbank-lab pay bank --enroll`),
			operatorGets("new.deb"),
			happens(`netbank init --upgrade`),
			scenario("the old program gets no new folder"),
			scenario("each machine gets the new program with its folder"),
			scenario("removal stops the nodes and keeps their data"),
			scenario("the packaged units run with a drop in"),
			scenario("a typo on the machine fails the restart"),
			scenario("pays"),
		}),
	}
)

// TestSystemd installs the .deb on machines with a real systemd. Scenarios start it again, inside their lab, to get payers.
func TestSystemd(t *testing.T) {
	if task := os.Getenv("NETBANK_TEST_PAYERS"); task != "" {
		payAround(t, task, os.Getenv("NETBANK_TEST_COMMAND"))
		return
	}
	need(t, "debootstrap", "systemd-nspawn", "lintian", "ssh", "ip", "jq", "openssl")
	source, err := filepath.Abs(root)
	check(t, err)
	lab := filepath.Join(source, "tests/install/testdata/systemd/lab")
	cache, err := os.UserCacheDir()
	check(t, err)
	t.Setenv("XDG_CACHE_HOME", cache) // the shells have other homes
	packages := newShell(t)
	packages.copyTree()
	packages.run(fmt.Sprintf("%q true", lab), fmt.Sprintf("cp %q/bin/netbank_0.7.0.deb old.deb", source),
		"make -C source dist MAINTAINER='The Bank <it@bank.example>' ARCHS="+runtime.GOARCH, "mv source/dist/*.deb new.deb",
		"dpkg --compare-versions $(dpkg-deb -f old.deb Version) lt $(dpkg-deb -f new.deb Version)")

	t.Run("lintian", func(t *testing.T) {
		t.Log(newShell(t).run(fmt.Sprintf("lintian --fail-on error %q/new.deb", packages.home)))
	})
	// One at a time, because they allow no failed request, and measure time.
	for name, story := range systemdStories {
		t.Run(name, func(t *testing.T) {
			r := startReader(newShell(t), lab, "bash")
			r.do(fmt.Sprintf("export tests; ln -s %q/*.deb .", packages.home))
			defer r.saveJournals()
			r.play(story)
		})
	}
}

// saveJournals writes the machines' logs to where showLogs looks.
func (r *reader) saveJournals() {
	if !r.Failed() || r.stuck {
		return
	}
	r.enter(`mkdir machines; for disk in /run/lab/10.*; do
		journalctl -D $disk/root/var/log/journal -u 'netbank*' -u keepalived -n 20 >machines/${disk##*/}.log; done`)
}
