package commands

import (
	"fmt"
	"net/http"
	"net/url"
	"text/tabwriter"

	"netbank/frontend/ops"
)

// searchFlags select payments by what a shop, the core or a customer knows of them.
type searchFlags struct {
	Order    string `help:"The shop's order number (endToEndIdentification)." xor:"search" placeholder:"NUMBER"`
	RRN      string `name:"rrn" help:"The core's reference: field 37 of the request or of the answer." xor:"search" placeholder:"RRN"`
	Customer string `help:"User name of the customer, or 'id N'. Finds what the customer has confirmed, also if it still waits, and debits and refunds that went to the core." xor:"search" placeholder:"USER"`
	Day      string `help:"Search only this day, in the bank's time zone." placeholder:"YYYY-MM-DD"`
	Next     string `help:"Go on where the same search has ended." placeholder:"POSITION"`
}

func (s *searchFlags) given() bool { return s.Order != "" || s.RRN != "" || s.Customer != "" }

// search returns the answer, also as the node has sent it.
func (s *searchFlags) search(o *operator) (found ops.Found, text []byte, err error) {
	query := url.Values{}
	for name, value := range map[string]string{"order": s.Order, "rrn": s.RRN, "customer": s.Customer, "day": s.Day, "next": s.Next} {
		if value != "" {
			query.Set(name, value)
		}
	}
	if text, err = o.call(http.MethodGet, "/api/v1/support?"+query.Encode(), nil); err == nil {
		err = decodeAnswer(text, &found)
	}
	return found, text, err
}

type paymentsFind struct {
	searchFlags
	JSON bool `name:"json" help:"Print JSON."`
}

// Help is what `netbank payments find --help` says first.
func (*paymentsFind) Help() string {
	return `Examples:
  netbank payments find --order 2026111100042 --day 2026-11-11
  netbank payments find --rrn 000000004F2K
  netbank payments find --customer wang

Lists the payments newest first, without account numbers, and says how far it has looked. Order numbers have no index: one search reads about half a
million payments, so give the day if you know it. The support token is enough. "netbank why NUMBER" explains a payment.`
}

// Run lists the payments.
func (c *paymentsFind) Run(t *terminal, p *payments) error {
	if !c.given() {
		return usage("give one of --order, --rrn and --customer")
	}
	found, text, err := c.search(&p.operator)
	if err != nil {
		return err
	}
	return t.print(c.JSON, text, func() {
		t.printMatches(found.Payments)
		t.printExtent(&found, &c.searchFlags)
	})
}

func (t *terminal) printMatches(all []ops.Match) {
	if len(all) == 0 {
		t.say("No payment was found.")
		return
	}
	w := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "PAYMENT\tCREATED\tKIND\tSTATE\tAMOUNT\tRRN\tORDER\tPAYEE")
	for i := range all {
		m := &all[i]
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", m.ID, local(m.Created), m.Kind, m.ShownState(), m.Amount, m.RRN, m.Order, m.Payee)
	}
	_ = w.Flush()
}

// printExtent says how far a search has looked, and what it cannot find.
func (t *terminal) printExtent(found *ops.Found, s *searchFlags) {
	switch {
	case found.Next != "":
		t.say("Searched back to %s only. For older payments, repeat the command with --next %s", local(found.Reached), found.Next)
	case found.Day != "":
		t.say("Searched back to the beginning of %s.", found.Day)
	default:
		t.say("Searched back to the oldest payment that is kept.")
	}
	if s.Customer != "" {
		t.say("A payment is listed only once the customer has confirmed it. One for which the customer is still in line may yet be confirmed and charged.")
		t.say("Find that, or one that has ended without reaching the core, by its reference or order number.")
	}
	if found.Stale {
		t.say(lastKnownState)
		t.say("Confirmations that wait and the newest payments may be missing, so do not tell the customer that nothing is charged.")
	}
}
