//go:build !race

package orders

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"netbank/frontend/ops"
)

// callHotline has support search by the user name alone, and reports whether a payment waited meanwhile.
func (s *sequence) callHotline(string) (waited bool) {
	said, ok := s.command(support, "payments", "find", "--customer", s.username(), "--json")
	if !ok {
		return false
	}
	var found ops.Found
	s.must(json.Unmarshal([]byte(said), &found))
	for _, p := range s.standing() {
		if !p.isDue() || time.Until(p.bookBy) < tolerance {
			continue
		}
		waited = true
		mayBeCharged := func(m ops.Match) bool { return m.ID == p.id && m.Uncertain }
		if !slices.ContainsFunc(found.Payments, mayBeCharged) {
			s.report(&violation{ruleHotline, "list", fmt.Sprintf("CNY %s waits to be booked, but the list is %+v", p.key.amount(), found.Payments)})
		}
	}
	return waited
}
