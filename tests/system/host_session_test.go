//go:build system

package system

import (
	"os"
	"strings"
	"testing"

	"netbank/tests/programs"
)

// The host ends its sessions in each way, and keeps the connections. No operator acts.
func TestHost_TheBankSignsOnAgain(t *testing.T) {
	t.Parallel()
	cases := hostCases{t: t}
	defer cases.wait()
	for _, preset := range []string{"netbank", "iso1993-ascii"} {
		cases.run(preset, hostSetup{preset: preset, acquirer: "01020000", behaviour: `{"advices":true}`}, func(r *hostRig) {
			r.isPaid(r.pay())
			if log, _ := os.ReadFile(r.Node.Output); !strings.Contains(string(log), "is passed over") {
				r.T.Error("the advice is not in the log")
			}

			waiting := r.checkout(price)
			r.behave(`{"refuseSignOn":true}`)
			r.host.Post("/sign-off")
			r.statusSays("the core refused the sign-on")
			waiting.confirm()
			r.behave(`{}`)
			r.isPaid(r.confirm(waiting))
			if s := r.host.Status(); s.Debits != 2 || s.Reversals != 0 {
				r.T.Errorf("after the sign-off: %+v", s)
			}

			var before programs.HostStatus
			r.Await("an approved echo", func() bool { before = r.host.Status(); return before.Echoes > 0 && before.Connections == 4 }, r.Node)
			r.host.Post("/forget-sessions")
			r.Await("new sessions", func() bool { return r.host.Status().SignOns >= before.SignOns+before.Connections }, r.Node)
			r.isPaid(r.pay())
			r.audit()
		})
	}
}
