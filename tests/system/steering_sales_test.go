//go:build !race && slow

package system

import (
	"testing"
	"time"
)

func TestSteering_NobodyIsTurnedAwayAndTheThroughputIsKept(t *testing.T) {
	f := func(name string, s twofoldSale) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			compareSales(t, s)
		})
	}
	const short = time.Minute
	f("pages", twofoldSale{lasts: time.Minute, lifetime: short})
	f("very short lifetimes", twofoldSale{lasts: time.Minute, lifetime: 30 * time.Second})
	f("a longest wait", twofoldSale{lasts: 2 * time.Minute, waitMax: time.Minute, mandateEvery: 7})
	// A few may be turned away in the first seconds, before the line knows what debits take.
	f("too many debits", twofoldSale{lasts: 3 * time.Minute, lifetime: short, mandateEvery: 2, debitsOverflow: true})
	f("bookBy", twofoldSale{lasts: 3 * time.Minute, lifetime: short, bookWithin: 6 * time.Minute})
	f("bookBy and mandates", twofoldSale{lasts: 90 * time.Second, lifetime: short, bookWithin: 2 * time.Minute, mandateEvery: 7})
}
