//go:build system

package system

import "testing"

// Invariants AtMostOneDebit and NothingAcknowledgedIsLost, with a host that loses one answer in a hundred. The first
// preset recovers by inquiry, the second by reversal.
func TestHost_LoadWithLostAnswersAndCrashes(t *testing.T) {
	t.Parallel()
	payments, customers := crashLoad(t)
	cases := hostCases{t: t}
	defer cases.wait()
	for _, preset := range []string{"netbank", "iso1987-bcd"} {
		cases.run(preset, hostSetup{preset: preset, behaviour: `{"loseAnswerShare":0.01,"latencyMillis":15}`, customers: customers}, func(r *hostRig) {
			r.payThroughCrashes(payments, crashingCore{
				kill:     func() { r.noComplaints(); r.host.Kill() },
				start:    r.host.Start,
				endOfDay: func() []byte { return r.host.Get("/end-of-day") },
			})
		})
	}
}
