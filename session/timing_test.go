//go:build strict

package session

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"netbank/cluster/journal"
)

// deviation returns the statistic of Mann and Whitney (1947), in units of its standard deviation: how much shorter the
// times of one group are than those of the other. It makes no assumption about their distribution, and times that the
// machine has delayed weigh no more than others.
func deviation(a, b []time.Duration) float64 {
	type one struct {
		at    time.Duration
		first bool
	}
	var all []one
	for _, at := range a {
		all = append(all, one{at, true})
	}
	for _, at := range b {
		all = append(all, one{at, false})
	}
	slices.SortFunc(all, func(x, y one) int { return int(x.at - y.at) })
	sum := 0.0 // sum of the first group's ranks; equal times share theirs
	for from := 0; from < len(all); {
		to := from
		for to < len(all) && all[to].at == all[from].at {
			to++
		}
		for _, x := range all[from:to] {
			if x.first {
				sum += float64(from+to+1) / 2
			}
		}
		from = to
	}
	n, m := float64(len(a)), float64(len(b))
	return (sum - n*(n+m+1)/2) / math.Sqrt(n*m*(n+m+1)/12)
}

// prefetched answers at once with a record that was read before. The node's store takes some microseconds longer for a name
// that exists, which this package cannot even out.
type prefetched struct {
	*bank
	customer journal.Customer
}

func (p prefetched) Customer(username string) (journal.Customer, bool, error) {
	return p.customer, username == p.customer.Username, nil
}

// signInTimes measures wrong sign-ins with a customer's name and with names that nobody has. The two alternate in
// random order, so that anything that slows the machine affects both.
func signInTimes(t *testing.T, pairs int) (known, unknown []time.Duration) {
	b := newBank(t)
	// The hashes are cheap, because a hash of 20 ms would hide any difference.
	s := newStore(t, b, dropped{})
	b.answer["attempt"] = journal.Done // so would the disk
	customer, _, _ := b.Customer("anna")
	s.directory = prefetched{b, customer}
	order := rand.New(rand.NewPCG(1, 0))
	for range pairs {
		s.byName = newFailuresByName(10)
		names := []string{"anna", "nobody"}
		if order.IntN(2) == 0 {
			slices.Reverse(names)
		}
		for _, name := range names {
			began := time.Now()
			if _, err := s.SignIn(nowhere, name, "wrong password", soon()); err == nil {
				t.Fatal("a wrong password was accepted")
			}
			took := time.Since(began)
			if name == "anna" {
				known = append(known, took)
			} else {
				unknown = append(unknown, took)
			}
		}
	}
	return known, unknown
}

// The test fails if three measurements in a row agree on which group is slower, each with a chance of one in a
// thousand.
func TestSignInTakesAsLongForAnUnknownNameAsForACustomer(t *testing.T) {
	const pairs, surely = 1500, 3.3
	var seen []float64
	for range 3 {
		known, unknown := signInTimes(t, pairs)
		z := deviation(known, unknown)
		seen = append(seen, z)
		slices.Sort(known)
		slices.Sort(unknown)
		t.Logf("z %.1f; medians %v and %v", z, known[pairs/2], unknown[pairs/2])
		if math.Abs(z) < surely || z*seen[0] < 0 {
			return
		}
	}
	t.Errorf("the response time reveals who is a customer: %.1f standard deviations", seen)
}

// The statistic must detect a difference of a twentieth of the time, and must not report one if there is none.
func TestEqualityTestSeesADifference(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	draw := func(n int, more float64) (all []time.Duration) {
		for range n {
			all = append(all, time.Duration((100+10*rng.ExpFloat64()+more)*float64(time.Microsecond)))
		}
		return all
	}
	if z := deviation(draw(1500, 0), draw(1500, 0)); math.Abs(z) > 3.3 {
		t.Errorf("equal distributions differ by %.1f", z)
	}
	if z := deviation(draw(1500, 5), draw(1500, 0)); z < 3.3 {
		t.Errorf("a difference of five microseconds gives only %.1f", z)
	}
}
