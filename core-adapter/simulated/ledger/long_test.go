//go:build !race

package ledger

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"
)

func TestReplay_GivesTheSameBook(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		p := newPureLedger(t, Account{Number: number(t, "1"), Currency: cny, Balance: 1000}, Account{Number: number(t, "3"), Currency: eur, Balance: 500})
		for range rapid.IntRange(0, 60).Draw(r, "operations") {
			p.do(drawOp(r, t))
		}
		again := p.replayed()
		p.book.sums.Duplicates, p.book.sums.Mismatched = 0, 0 // counted since the start
		if !reflect.DeepEqual(again, p.book) {
			r.Fatalf("replaying %d records gives a different book", p.book.records)
		}
	})
}

func TestAtMostOneDebit_RefundsInWhateverOrderConserveMoney(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		p := newPureLedger(t, Account{Number: number(t, "1"), Currency: cny, Balance: 250})
		for range rapid.IntRange(1, 60).Draw(r, "operations") {
			n := rapid.IntRange(1, 15).Draw(r, "reference")
			op := debitOf(t, n, 100)
			if n > 3 {
				op = refundOf(t, n, 1+n%3, int64(n*5))
			}
			if rapid.IntRange(0, 3).Draw(r, "reverse") == 0 {
				op = reversalOf(op)
			}
			p.do(op)
			entries, standing, total := make([]Entry, 15), map[Reference]int64{}, int64(0)
			for _, e := range entries[:p.book.Entries(0, entries)] {
				switch e.Status {
				case StatusDebited:
					standing[e.Reference] += e.Minor
				case StatusRefunded:
					standing[e.Original] -= e.Minor
				}
			}
			for ref, minor := range standing {
				if total += minor; minor < 0 {
					r.Fatalf("%s is refunded by %d too much", ref.RRN[:], -minor)
				}
			}
			if sum := p.book.Balances()[cny]; sum.Total != 0 || sum.Customers != 250-total {
				r.Fatalf("%+v, but %d stands debited", sum, total)
			}
		}
		p.book.sums.Duplicates = 0 // counted since the start
		if !reflect.DeepEqual(p.replayed(), p.book) {
			r.Fatal("the replay gives a different book")
		}
	})
}
