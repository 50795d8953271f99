//go:build slow

package journal

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"netbank/cluster/journal/command"
)

func TestSearchPeriod_ContainsThePaymentOfEveryRRNAndEndsSoonAfterItsGrant(t *testing.T) {
	b, random := newBank(t, DefaultLimits()), rand.New(rand.NewPCG(5, 6))
	var waiting, granted []PaymentID
	for n := 1; n <= 1000; n++ {
		b.now += Millis(random.Int64N(int64(20 * second)))
		if n%300 == 0 {
			b.now += 5 * day
			waiting = nil
			b.must(Done, &command.BumpEpoch{})
		}
		c := b.creation(n)
		c.ExpiresMs = int64(b.now + day)
		b.must(Done, c)
		if waiting = append(waiting, PaymentID(c.PaymentId)); len(waiting) > 5 { // they are granted in another order
			i := random.IntN(len(waiting))
			consent := b.consent(waiting[i], int64(n))
			consent.SessionEpoch = b.session()
			b.must(Done, consent)
			granted, waiting = append(granted, b.settled(waiting[i])), slices.Delete(waiting, i, i+1)
		}
	}
	for _, id := range granted {
		p := b.state(id, StateSettled)
		q, err := ByRRN(strings.ToLower(p.Wire.RRN))
		from, to := b.m.SearchPeriod(q)
		if ids, _, _ := b.m.SearchFinished(nil, q, from, to, 1000); err != nil || !slices.Equal(ids, []PaymentID{id}) || to > p.Granted+10*minute {
			t.Fatalf("%s, granted at %d: %v between %d and %d, %v", p.Wire.RRN, p.Granted, ids, from, to, err)
		}
	}
	q, _ := ByRRN("ZZ0000000001")
	if from, to := b.m.SearchPeriod(q); from < to {
		t.Error("a reference that was never assigned is searched for")
	}
	for _, text := range []string{"", "000000000000", "00000000001", "+00000000001", "00_000000001", "0000000000é"} {
		if _, err := ByRRN(text); err == nil {
			t.Errorf("%q is taken for a reference", text)
		}
	}
}
