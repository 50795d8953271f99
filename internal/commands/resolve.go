package commands

import (
	"fmt"
	"net/url"
	"strings"

	"netbank/frontend/ops"
)

func (t *terminal) printWarnings(c *ops.Change) {
	for _, line := range c.Effect {
		if strings.HasPrefix(line, ops.Warning) {
			fmt.Fprintln(t.err, line)
		}
	}
}

type paymentsResolve struct {
	changeFlags
	Payment    string `arg:"" help:"The payment's ID."`
	Paid       bool   `help:"The core has debited the payment, and the debit stands."`
	NotCharged bool   `help:"The core has not debited the payment, or has reversed the debit."`
	Approval   bool   `help:"Wait until a second operator approves."`
	Mandate    string `help:"Of a debit that a restore has lost: its mandate." placeholder:"ID"`
	Customer   string `help:"Of another payment whose payer a restore has lost: the customer. Can also be given after it is settled." placeholder:"USERNAME"`
	Account    string `help:"The account that the core has debited, if that customer has several in the currency." placeholder:"NUMBER"`
}

// Help is what `netbank payments resolve --help` says first.
func (*paymentsResolve) Help() string {
	return `Examples:
  netbank payments resolve 019ab0c4-5b7e-7c3a-9d2f-0123456789ab --paid --reason "booked at the core, ticket 4711" --dry-run
  netbank payments resolve 019ab0c4-5b7e-7c3a-9d2f-0123456789ab --not-charged --reason "unknown at the core, ticket 4712" --approval

Ends a payment that is in doubt or being reversed. This cannot be undone: partner and customer are told the outcome. No money is moved, but a reversal
that is under way may still reach the core. If the core says otherwise later, "netbank disagreements" lists it. Any coordinator can be asked.

"netbank hold show" lists what a restore, or a restart with a backlog, has left in doubt. Such a payment can be refunded once its payer is known.
After any hold, "unbooked" in the place of an ID ends all of them that were open and that no reconciled file has booked. Reconcile first.

With --approval, and always if the node requires approval, nothing happens until another operator runs "netbank approvals approve" within an hour.`
}

// Run ends the payment, or proposes that.
func (c *paymentsResolve) Run(t *terminal, p *payments) error {
	if c.Paid == c.NotCharged {
		return usage("give either --paid or --not-charged, as the core's records say")
	}
	body := ops.ResolveRequest{Outcome: ops.OutcomeNotCharged, Reason: c.Reason, Approval: c.Approval, Mandate: c.Mandate, Customer: c.Customer, Account: c.Account}
	if c.Paid {
		body.Outcome = ops.OutcomePaid
	}
	node := changeCommand{operator: p.operator, changeFlags: c.changeFlags}
	return node.change(t, "/api/v1/payments/"+url.PathEscape(strings.TrimSpace(c.Payment))+"/resolve", body, func(done *ops.Change) error {
		// A reversal may have been decided while the operator read the question.
		if !c.Yes {
			t.printWarnings(done)
		}
		return nil
	})
}
