package commands

import (
	"errors"
	"net/url"
	"strings"
	"time"

	"netbank/frontend/ops"
)

type why struct {
	operator
	Reference string `arg:"" optional:"" help:"Number of a payment, debit, refund or mandate, or the reference at the foot of the customer's page, in an answer of the partner API or in the log."`
	searchFlags
	JSON bool `name:"json" help:"Print JSON."`
}

// Help is what `netbank why --help` says first.
func (*why) Help() string {
	return `Examples:
  netbank why 019ab0c4-5b7e-7c3a-9d2f-0123456789ab --operator-token-file support.token
  netbank why "6ngrh dqxw9 nc11j"
  netbank why 7KQ2M-X9R4T --json | jq -r .code
  netbank why --order 2026111100042

Explains what happened to a payment or a mandate, when and why, and gives the sentences to tell the customer. It also says why a partner's request was refused, or what was wrong with it. The token of the node's --support-token-file is enough;
give it as --operator-token-file.

Every node knows a payment by its number, and by the reference of 15 characters on its pages, for as long as it or its receipt is kept ("netbank retention
show"). Hyphens, spaces, small letters, O for 0 and I or L for 1 make no difference. A reference of 10 characters is remembered only for a while,
by the node that answered. In a cluster, the leader says which node that is, and how to ask it.

With --order, --rrn or --customer it searches like "netbank payments find", and explains the newest payment that it finds. A customer's payments that wait
in the queue or in the backlog come first.

Exit codes: 0 explained; 1 the node does not know the reference; 75 try again later; 69 the node does not answer; 77 it refused the token or the
certificate; 64 a flag or a file is wrong.`
}

// Run prints the explanation.
func (y *why) Run(t *terminal) error {
	if (y.Reference != "") == y.given() || !y.given() && y.Day+y.Next != "" {
		return usage("give either a number or a reference, or one of --order, --rrn and --customer; --day and --next belong to these")
	}
	if y.given() {
		if err := y.findNewest(t); err != nil {
			return err
		}
	}
	var e ops.Case
	return y.read(t, y.JSON, "/api/v1/support/"+url.PathEscape(y.Reference), &e, func() { t.printWhy(&e) })
}

// findNewest sets the reference to the newest payment that the search finds. What else there is goes to standard error.
func (y *why) findNewest(t *terminal) error {
	found, _, err := y.search(&y.operator)
	if err != nil {
		return err
	}
	notes := &terminal{out: t.err}
	if len(found.Payments) > 1 {
		notes.printMatches(found.Payments)
	}
	if len(found.Payments) != 1 || found.Next != "" || y.Customer != "" {
		notes.printExtent(&found, &y.searchFlags)
	}
	if len(found.Payments) == 0 {
		return errors.New("no payment was found")
	}
	y.Reference = found.Payments[0].ID
	return nil
}

func (t *terminal) printWhy(e *ops.Case) {
	t.say("%s: %s", e.Reference, e.Code)
	when := func(what string, at time.Time) {
		if !at.IsZero() {
			t.say("%-11s %s", what, local(at))
		}
	}
	if e.Meaning != "" {
		t.say("%s", e.Meaning)
	}
	when("answered", e.Shown)
	if e.Payment != "" {
		t.say("%-11s %s, %s to %s, partner %d", "payment", e.Payment, e.Amount, e.Payee, e.Partner)
		t.say("%-11s %s (%s)", "state", e.ShownState(), e.Status)
		if said := e.CoreSaid(); said != "" {
			t.say("%-11s %s", "core said", said)
		}
	} else if e.Partner != 0 {
		t.say("%-11s %d", "partner", e.Partner)
	}
	if len(e.Matches) > 0 {
		t.say("Several have this reference: %s. Ask the customer for payee and amount.", strings.Join(e.Matches, ", "))
		t.printMatches(e.Payments)
	}
	t.printFacts(e.Facts())
	when("created", e.Created)
	when("accepted", e.Accepted)
	when(strings.ToLower(e.GrantedAs()), e.Granted)
	when("changed", e.Changed)
	when("expires", e.Expires)
	if e.Stale {
		t.say(lastKnownState)
	}
	words := func(heading string, all map[string][]string) {
		for _, language := range []string{"en", "zh-CN"} {
			if sentences := all[language]; len(sentences) > 0 {
				t.say("")
				t.say("%s (%s):", heading, language)
				for _, s := range sentences {
					t.say("  %s", s)
				}
			}
		}
	}
	words("The page said", e.Told)
	words("Tell the customer", e.Tell)
}
