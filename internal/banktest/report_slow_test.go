//go:build slow

package banktest

import (
	"testing"
	"time"

	"netbank/cluster/journal"
)

func TestReport_ShowsTheWaitsOfASale(t *testing.T) {
	runReportedSale(t, 240, 2, func(s *reportedSale) {
		s.come(8, 30*time.Second)
		s.wantWaits(15 * time.Second)
		r := s.report()
		if s.turnedAway == 0 || refusedAs(r, journal.RefusedBusy) != s.turnedAway || r.Refusals.Count != s.turnedAway {
			t.Errorf("%d were turned away beside a healthy core, and the report has %+v", s.turnedAway, r.Refusals)
		}
	})
}

func TestReport_CountsThoseTurnedAwayInAnOutageAsUnavailable(t *testing.T) {
	f := func(stop func(*reportedSale)) {
		t.Helper()
		runReportedSale(t, 300, 2, func(s *reportedSale) {
			s.come(8, 20*time.Second)
			stop(s)
			s.come(2, 10*time.Second) // the bank takes a moment to notice a silent core
			before := s.report()
			s.mu.Lock()
			s.turnedAway = 0
			s.mu.Unlock()
			s.come(2, 60*time.Second)
			after := s.report()
			s.mu.Lock()
			turnedAway := s.turnedAway
			s.mu.Unlock()
			grown := func(r journal.Refusal) uint64 { return refusedAs(after, r) - refusedAs(before, r) }
			if turnedAway == 0 || grown(journal.RefusedUnavailable) < turnedAway || grown(journal.RefusedBusy) != 0 {
				t.Errorf("%d were turned away, and the refusals went from\n%+v to\n%+v", turnedAway, before.Refusals, after.Refusals)
			}
			s.stopped.Store(true)
			s.customers.Wait()
		})
	}
	f(func(s *reportedSale) { s.Core.Kill() })
	f(func(s *reportedSale) { s.Faults(`{"freeze":true}`) })
}
