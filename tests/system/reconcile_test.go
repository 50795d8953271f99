package system

import (
	"encoding/json"
	"fmt"

	"netbank/bench/flow"
	"netbank/frontend/ops"
)

// paysFor has a customer pay CNY 12.34, and wants what the page then says.
func (r *rig) paysFor(order int, want flow.Told) (flow.Created, *flow.Customer) {
	r.T.Helper()
	payer := r.people.take(r.T.Context())
	return r.Pay(payer, fmt.Sprint("order-", order), want), payer
}

func (r *rig) openDisagreements() (said []string) {
	r.T.Helper()
	var all ops.Disagreements
	must(r.T, json.Unmarshal([]byte(r.Operate(0, []string{"disagreements", "--json"})), &all))
	for _, d := range all.Disagreements {
		said = append(said, d.Reference+" "+d.Said)
	}
	return said
}
