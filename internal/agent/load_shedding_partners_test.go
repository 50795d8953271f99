package agent

import (
	"math"
	"testing"

	"netbank/cluster/journal"
)

func TestShedding_TakesTheSameTotalFromTheLargestPartnersFirst(t *testing.T) {
	f := func(part float64, offered []int, kept ...float64) {
		t.Helper()
		var s partnerShedder
		for partner, creates := range offered {
			for range creates {
				s.sheds(journal.PartnerID(partner))
			}
		}
		s.divide(part)
		s.divide(part) // a pause between two batches changes nothing
		for partner, want := range kept {
			if got := float64(offered[partner]) * (1 - s.part[journal.PartnerID(partner)]); math.Abs(got-want) > 1e-6 {
				t.Errorf("%v of %v is refused: partner %d keeps %v, want %v", part, offered, partner, got, want)
			}
		}
	}
	f(0, []int{990, 10}, 990, 10)
	f(0.9, []int{990, 10}, 90, 10)
	f(0.5, []int{600, 390, 10}, 245, 245, 10)
	f(0.9, []int{1000}, 100)
}
