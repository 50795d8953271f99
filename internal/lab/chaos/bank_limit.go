package chaos

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// bankDebitsMax is the bank's limit on a customer's debits of a day. It stops those under a generous mandate.
	bankDebitsMax = 220_00
	generousLimit = 1_000_000_00
	bankLimit     = "bank-mandate-day-limit" // the reason for that
)

// debtorNow names a customer and the day on which a debit that is requested now counts. Around midnight that is not certain,
// and it returns "".
func debtorNow(username string) string {
	now := time.Now()
	if username == "" || now.Add(-time.Hour).Day() != now.Add(time.Hour).Day() {
		return ""
	}
	return username + " on " + now.Format(time.DateOnly)
}

// overBankLimit finds the customers whose settled debits of a day exceed the bank's limit, under all their mandates together.
func overBankLimit(all []Operation) (found []Violation) {
	paid := make(map[string]bool)
	for _, o := range all {
		paid[o.Key] = paid[o.Key] || o.Status == settled
	}
	debits, sums := make(map[string][]Operation), make(map[string]int64)
	for _, o := range all {
		if o.Kind == Debit && o.Debtor != "" && paid[o.Key] {
			paid[o.Key] = false // repeats count once
			debits[o.Debtor], sums[o.Debtor] = append(debits[o.Debtor], o), sums[o.Debtor]+o.Minor
		}
	}
	for _, who := range slices.Sorted(maps.Keys(sums)) {
		if sums[who] > bankDebitsMax {
			what := fmt.Sprintf("the debits of %s are %d, above the bank's limit of %d", who, sums[who], bankDebitsMax)
			found = append(found, Violation{Parent: debits[who][0].Parent, What: what, Operations: debits[who]})
		}
	}
	return found
}
