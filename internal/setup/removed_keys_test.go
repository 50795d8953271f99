package setup

import (
	"strings"
	"testing"
)

const (
	coordinatorFile = "nodes/10.0.0.2/" + NodeFile
	// allOn has the keys as init has written them.
	allOn = `# Over HTTPS, every cookie has the prefix __Host- or __Secure-.
prefix-cookies: true
confirm-freeze: true
fair-line: true
# After a restore, take no new payment before the bank is reconciled: it may have been paid already.
hold-payments: true
# A seat is one call to the core at a time. The ceiling on seats follows from the core's latency and from
# the capacity that you state with ` + "`netbank policy set`" + `.
core-seats-auto: true
`
)

// upgrades adds text to a node's file, and expects --upgrade to leave want of it, also when it is repeated.
func (b *bankFolder) upgrades(name, text, want string, printed ...string) {
	b.Helper()
	rest := string(b.files[name])
	b.save(name, rest+text)
	for range 2 {
		b.run("--upgrade")
		if got := string(b.files[name]); got != rest+want {
			b.Errorf("%q has become %q, want %q", text, strings.TrimPrefix(got, rest), want)
		}
		b.has("printed", printed...)
		printed = []string{"!Note"}
	}
	b.save(name, rest)
	b.files[name] = []byte(rest)
}

func TestUpgradeRemovesKeysWithTheirComments_AndKeepsAllElse(t *testing.T) {
	b := newBankFolder(t, threeHosts+" --standby=10.0.0.21")
	b.upgrades(coordinatorFile, "", "", "!Note")
	b.upgrades("workers/10.0.0.21/"+NodeFile, allOn, "", "Removed hold-payments, confirm-freeze, prefix-cookies, fair-line, core-seats-auto from workers/")
	b.upgrades(coordinatorFile, strings.ReplaceAll(allOn, "true\n", "Yes # ours\r\n"), "", "Removed", "!did not have", "!Added")
	const above, below = "# Each cluster needs its own range.\n# reference-range: 0\n", "# Ticket 4711.\n\n\ncore-timeout: 8s\n"
	b.upgrades(coordinatorFile, above+allOn+below, above+below)
}

func TestUpgradeKeepsTheCeilingOnSeats(t *testing.T) {
	b := newBankFolder(t, threeHosts)
	fixed := strings.Replace(allOn, "core-seats-auto: true", "core-seats-auto: false", 1)
	b.upgrades(coordinatorFile, fixed, fixedSeats, "Added core-seats: 64", "!did not have")
	b.upgrades(coordinatorFile, "hold-payments: true\n", fixedSeats, "Added core-seats: 64")
	b.upgrades(coordinatorFile, fixed+"core-seats: 200\n", "core-seats: 200\n", "!Added")
	b.upgrades(coordinatorFile, allOn+"core-seats: 200\n", "core-seats: 200\n", "!Added")
}

func TestUpgradeNamesWhatWasOff(t *testing.T) {
	b := newBankFolder(t, threeHosts)
	b.upgrades(coordinatorFile, "hold-payments: true\nfair-line: off\nconfirm-freeze: true\ncore-seats-auto: true\n", "", "did not have prefix-cookies, fair-line on")
}

func TestUpgradeRefusesAKeyThatItCannotRemoveAlone(t *testing.T) {
	b := newBankFolder(t, threeHosts)
	b.save(coordinatorFile, string(b.files[coordinatorFile])+"fair-line:\n  true\n")
	b.refusesUpgrade("must lose fair-line")
}
