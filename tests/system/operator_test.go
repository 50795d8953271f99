//go:build !race

package system

import (
	"strings"
	"testing"

	"netbank/internal/banktest"
	"netbank/internal/exit"
)

// exitNotNow is EX_TEMPFAIL: the node is not ready, or another one leads.
const exitNotNow = 75

// What an operator's script sees: the exit codes of docs/runbook.md.
func TestStatusExitsWithWhatTheNodeIs(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		r := newRig(t, 2, "fixed:0ms")
		status := func(code int, word string, args ...string) {
			t.Helper()
			args = append([]string{"status", "--operator", r.Demo.Operator.URL, "--operator-token-file", r.Demo.Path(r.Demo.Operator.TokenFile)}, args...)
			if out, got := t.Netbank(args...); got != code || !strings.Contains(out, word) {
				t.Errorf("exit code %d, want %d and %q:\n%s", got, code, word, out)
			}
		}
		status(0, "[+] core")
		r.Core.Stop(t)
		r.Await("a bank that says that its core is away", r.lacksCore, r.Node)
		status(0, "Payments are not getting through") // but customers may come: its pages lead them back to the shop
		status(0, "[-] core")
		status(77, "token", "--operator-token-file", r.Demo.Path("kek"))
		r.Node.Stop(t)
		status(69, "does not answer")
		status(exit.CodeUsage, "https", "--operator", "http://192.0.2.1:9090")
	})
}
