package commands

import (
	"fmt"
	"net/url"
	"strings"
	"text/tabwriter"
	"time"

	"netbank/frontend/ops"
)

type mandatesCommand struct {
	List   mandatesList   `cmd:"" help:"List a customer's mandates that are in force or await activation."`
	Show   mandatesShow   `cmd:"" help:"Show a mandate's terms, what is left of its limits, and who has ended it."`
	Revoke mandatesRevoke `cmd:"" help:"End a mandate at once, for good."`
	Import mandatesImport `cmd:"" help:"Put agreements that customers have signed elsewhere into force, from a file: CSV, xlsx or JSON."`
}

// Help is what `netbank mandates --help` says first.
func (*mandatesCommand) Help() string {
	return `Examples:
  netbank mandates list wang
  netbank mandates show 019ab0c4-5b7e-7c3a-9d2f-0123456789ab
  netbank mandates revoke 019ab0c4-5b7e-7c3a-9d2f-0123456789ab --reason "the customer called, ticket 4711"
  netbank mandates import agreements.csv --dry-run

With a mandate, a customer lets a partner debit one account, within limits, without signing in. Any node can be asked, and logs the look-up. To stop
all debits of a customer for a while and keep the mandates, use "netbank customers block".`
}

const lastKnownState = "This is the last known state: there is no leader at the moment to confirm it."

type mandatesList struct {
	operator
	customerArg
	JSON bool `name:"json" help:"Print JSON."`
}

// Run lists the mandates.
func (c *mandatesList) Run(t *terminal) error {
	var v ops.Mandates
	return c.read(t, c.JSON, c.path("/mandates"), &v, func() {
		if len(v.Mandates) == 0 {
			t.say("The customer has no mandate in force.")
		} else {
			t.printMandates(v.Mandates)
		}
		if v.Stale {
			t.say(lastKnownState)
		}
	})
}

func (t *terminal) printMandates(all []ops.Mandate) {
	table := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "MANDATE\tPARTNER\tEACH DEBIT\tLEFT\tVALID TO\tLAST USED\tPAYEE")
	for _, m := range all {
		used := "never"
		if m.LastUsed != 0 {
			used = local(time.UnixMilli(m.LastUsed))
		}
		if m.Activation && m.Activated == 0 {
			used = "awaits activation"
		}
		fmt.Fprintf(table, "%s\t%d\t%s\t%s\t%s\t%s\t%s\n", m.ID, m.Partner, m.Amount(m.DebitMaxMinor), m.Amount(m.Left()), m.ValidTo, used, m.Payee)
	}
	_ = table.Flush()
}

func mandatePath(id string) string {
	return "/api/v1/mandates/" + url.PathEscape(strings.TrimSpace(id))
}

type mandatesShow struct {
	reading
	ID string `arg:"" help:"The mandate's ID."`
}

// Run prints the mandate.
func (c *mandatesShow) Run(t *terminal) error {
	var m ops.Mandate
	return c.read(t, c.JSON, mandatePath(c.ID), &m, func() {
		t.printFacts(m.Facts())
		if m.Stale {
			t.say(lastKnownState)
		}
	})
}

func (t *terminal) printFacts(all []ops.Fact) {
	for _, f := range all {
		t.say("%-11s %s", strings.ToLower(f.What), f.Value)
	}
}

type mandatesRevoke struct {
	changeCommand
	ID string `arg:"" help:"The mandate's ID."`
}

// Help is what `netbank mandates revoke --help` says first.
func (*mandatesRevoke) Help() string {
	return `Examples:
  netbank mandates revoke 019ab0c4-5b7e-7c3a-9d2f-0123456789ab --reason "the customer called, ticket 4711" --dry-run
  netbank mandates revoke 019ab0c4-5b7e-7c3a-9d2f-0123456789ab --reason "the customer called, ticket 4711" --yes

When the command returns, no further debit is granted; those that are already with the core go on. The partner gets a webhook. Only the customer can
give a new mandate. The audit log records operator and reason.`
}

// Run revokes the mandate.
func (c *mandatesRevoke) Run(t *terminal) error {
	return c.change(t, mandatePath(c.ID)+"/revoke", ops.RevokeRequest{Reason: c.Reason}, nil)
}
