//go:build slow

package journal

import (
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

// Clicks, sign-ins, sign-outs and grants in any order, against a model that remembers everything.
func TestBoundConsent_QueuedPaymentIsGrantedUnlessSignedOutOrItsCodeIsUsed(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		b := newBank(t, DefaultLimits())
		var waiting []*command.Authorise
		newest, endedUpTo, used := uint64(1), uint64(0), map[int64]bool{}
		for i := range 40 {
			switch act := rapid.IntRange(0, 5).Draw(r, "act"); {
			case act <= 1:
				b.must(Done, &command.Unlock{Customer: 1})
				c := b.consent(b.create(i), rapid.Int64Range(100, 116).Draw(r, "step"))
				c.SessionEpoch = newest
				waiting = append(waiting, b.queue(c))
			case act == 2:
				newest = b.signInAgain()
			case act == 3:
				ended := rapid.Uint64Range(1, newest).Draw(r, "session")
				b.do(&command.EndSession{Customer: 1, SessionEpoch: ended})
				endedUpTo = max(endedUpTo, ended)
			case len(waiting) > 0:
				c, want := waiting[0], Done
				if waiting = waiting[1:]; c.SessionEpoch <= endedUpTo {
					want = NoSession
				} else if used[c.FactorStep] {
					want = FactorUsed
				}
				if early, got := b.m.ClickVerdict(c), b.do(c).Verdict; got != want || early != want {
					r.Fatalf("%v: the verdict is %v, and %v during the wait; want %v", c, got, early, want)
				}
				used[c.FactorStep] = used[c.FactorStep] || want == Done
			}
		}
	})
}
