package commands

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"text/tabwriter"

	"netbank/frontend/ops"
)

type partners struct {
	Import   importCommand    `cmd:"" help:"Add or replace partners from a file: CSV, xlsx or JSON."`
	List     partnersList     `cmd:"" help:"List the partners, with their open payments, waiting webhooks and last day."`
	Show     partnersShow     `cmd:"" help:"Show a partner's settings and how it is doing."`
	Lock     partnersLock     `cmd:"" help:"Stop all new payments, debits and refunds of a partner, and cancel its campaigns."`
	Unlock   partnersUnlock   `cmd:"" help:"End a partner's lock."`
	Webhooks partnersWebhooks `cmd:"" help:"List the latest attempts to deliver a partner's webhooks."`
	Resend   partnersResend   `cmd:"" help:"Tell a partner again how a payment or a mandate stands."`
	Resume   partnersResume   `cmd:"" help:"Send webhooks again to addresses that have answered 410."`
}

// Help is what `netbank partners --help` says first.
func (*partners) Help() string {
	return `Examples:
  netbank partners list
  netbank partners show 1
  netbank partners lock 1 --reason "debits that nobody ordered, ticket 4711"
  netbank partners webhooks 1 --failed
  netbank partners resend 1 019ab0c4-5b7e-7c3a-9d2f-0123456789ab --reason "the shop lost it, ticket 4711"

The leader delivers webhooks, and keeps in memory each partner's last 200 accepted attempts and last 200 others. A new leader shows only its own, and a
restart empties the log. Webhooks that wait are in the journal, and survive both.`
}

func partnerPath(id uint32) string { return fmt.Sprintf("/api/v1/partners/%d", id) }

// reading is a command that prints the answer of one call.
type reading struct {
	operator
	JSON bool `name:"json" help:"Print JSON."`
}

// read gets path, decodes the answer, and prints it as JSON or by lines.
func (o *operator) read(t *terminal, asJSON bool, path string, into any, lines func()) error {
	text, err := o.call(http.MethodGet, path, nil)
	if err == nil {
		err = decodeAnswer(text, into)
	}
	if err != nil {
		return err
	}
	return t.print(asJSON, text, lines)
}

type partnersList struct{ reading }

// Run lists the partners.
func (c *partnersList) Run(t *terminal) error {
	var list ops.PartnerList
	return c.read(t, c.JSON, "/api/v1/partners", &list, func() {
		if len(list.Partners) == 0 {
			t.say(`There is no partner. Add some with "netbank partners import".`)
			return
		}
		w := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0)
		fmt.Fprintln(w, "ID\tOPEN\tWEBHOOKS\tCREATED IN 24 H\tSETTLED\tBANK'S SUCCESS\tNAME")
		var unprotected []string
		for i := range list.Partners {
			p := &list.Partners[i]
			if len(p.DebitMax) > 0 && !p.RequireActivation {
				unprotected = append(unprotected, fmt.Sprint(p.ID))
			}
			if p.Lock != nil {
				p.Name += " (locked)"
			} else if len(p.Fingerprints) == 0 {
				p.Name += " (locked out)"
			}
			fmt.Fprintf(w, "%d\t%d\t%s\t%d\t%d\t%s\t%s\n", p.ID, p.OpenPayments, webhookText(&p.Webhooks), p.LastDay.Created, p.LastDay.Settled, successText(&p.LastDay), p.Name)
		}
		_ = w.Flush()
		if len(unprotected) > 0 {
			t.say("Warning: these partners may create mandates without activation: %s. Whoever consents at a link that was passed on is then debited.",
				strings.Join(unprotected, ", "))
			t.say(`Once a partner activates its mandates (docs/mandates.md), import its record with "requireActivation":true.`)
		}
	})
}

func webhookText(w *ops.WebhookState) string {
	switch {
	case w.Disabled:
		return "switched off"
	case w.Suppressed > 0:
		return fmt.Sprintf("%d waiting, %d addresses gone", w.Waiting, w.Suppressed)
	}
	return fmt.Sprintf("%d waiting", w.Waiting)
}

func successText(o *ops.Outcomes) string {
	if o.BankSuccess == nil {
		return "-"
	}
	return fmt.Sprintf("%.1f%%", float64(int(*o.BankSuccess*1000+1e-9))/10) // rounded down, so that 100.0% means all
}

type partnersShow struct {
	reading
	Partner uint32 `arg:"" help:"Number of the partner."`
}

// Run shows the partner.
func (c *partnersShow) Run(t *terminal) error {
	var p ops.PartnerState
	return c.read(t, c.JSON, partnerPath(c.Partner), &p, func() {
		line := func(what, format string, args ...any) { t.say("%-14s %s", what, fmt.Sprintf(format, args...)) }
		list := func(what, none string, all []string) {
			line(what, "%s", cmp.Or(strings.Join(all, "\n"+strings.Repeat(" ", 15)), none))
		}
		rate := func(n uint32) string {
			return cmp.Or(strings.TrimPrefix(strconv.FormatUint(uint64(n), 10), "0"), "default")
		}
		t.say("Partner %d: %s", p.ID, p.Name)
		for _, lock := range p.EachLock() {
			line("locked", "since %s, by %s: %s%s", local(lock.Since), lock.Operator, lock.Reason, numbered("lock", lock.Number))
		}
		line("open payments", "%d of at most %d", p.OpenPayments, p.OpenPaymentsMax)
		if line("webhooks", "%s", webhookText(&p.Webhooks)); !p.Webhooks.Oldest.IsZero() {
			line("", "the oldest since %s", local(p.Webhooks.Oldest))
		}
		if d := &p.LastDay; !d.Since.IsZero() {
			line("last day", "since %s: %d created, %d refusals, the bank's success %s", local(d.Since), d.Created, d.Refusals, successText(d))
			line("", "%d settled, %d technical, %d held up, %d business, %d abandoned", d.Settled, d.Technical, d.HeldUp, d.Business, d.Abandoned)
		}
		line("per second", "creates %s, polls %s, debits and refunds %d", rate(p.CreatesPerSecond), rate(p.PollsPerSecond), p.DebitsPerSecond)
		var debitMax []string
		for _, most := range p.DebitMax {
			debitMax = append(debitMax, most.Currency+" "+most.Amount)
		}
		list("largest debit", "none: it may have no mandates", debitMax)
		if p.RequireActivation {
			line("activation", "required for every mandate")
		} else if len(debitMax) > 0 {
			line("activation", "only if the partner asks for it")
		}
		list("certificates", "none: it is locked out", p.Fingerprints)
		list("redirects to", "none", p.RedirectURIs)
		list("webhooks to", "none", p.NotificationURIs)
		if p.WebhookEvents != "" {
			line("", "for every final state, and for no other")
		}
		if p.WebhookSignatures != "" {
			line("", "signed only with the partner's secret (v1)")
		} else if p.Webhooks.HasSecret {
			line("", "also signed with the partner's secret (v1)")
		}
		if p.Webhooks.Disabled || p.Webhooks.Suppressed > 0 {
			t.say("It has answered 410. Once it wants webhooks again:")
			c.command(t, fmt.Sprintf("netbank partners resume %d --reason REASON", p.ID))
		}
	})
}

type partnersLock struct {
	changeCommand
	Partner uint32 `arg:"" help:"Number of the partner."`
}

// Help is what `netbank partners lock --help` says first.
func (*partnersLock) Help() string {
	return `Examples:
  netbank partners lock 1 --reason "debits that nobody ordered, ticket 4711"
  netbank partners unlock 1 --reason "cleared, ticket 4711"

When the command returns, nothing new of the partner is created or granted at any node. Payments at the core finish, and its mandates are kept. No import ends
the lock.`
}

// Run locks the partner.
func (c *partnersLock) Run(t *terminal) error {
	return c.change(t, partnerPath(c.Partner)+"/lock", ops.ReasonRequest{Reason: c.Reason}, nil)
}

type partnersUnlock struct {
	changeCommand
	Partner uint32  `arg:"" help:"Number of the partner."`
	Lock    *uint64 `help:"Number of the lock to end, from \"netbank partners show\". Default: the only lock, or the newest if it is your only one." placeholder:"NUMBER"`
}

// Run ends the lock.
func (c *partnersUnlock) Run(t *terminal) error {
	return c.change(t, withNumber(partnerPath(c.Partner)+"/unlock", c.Lock), ops.ReasonRequest{Reason: c.Reason}, nil)
}

type partnersWebhooks struct {
	reading
	Partner uint32 `arg:"" help:"Number of the partner."`
	ID      string `help:"Only those of this payment or mandate." placeholder:"NUMBER"`
	Failed  bool   `help:"Leave out those that were accepted."`
}

// Run lists the attempts.
func (c *partnersWebhooks) Run(t *terminal) error {
	var log ops.WebhookLog
	query := url.Values{"id": {c.ID}, "failed": {strconv.FormatBool(c.Failed)}}
	return c.read(t, c.JSON, partnerPath(c.Partner)+"/webhooks?"+query.Encode(), &log, func() {
		w := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0)
		if len(log.Attempts) > 0 {
			fmt.Fprintln(w, "TIME\tPAYMENT OR MANDATE\tSTATUS\tRESULT\tDURATION\tSERVER\tANSWER")
		}
		for i := range log.Attempts {
			a := &log.Attempts[i]
			if a.Answer != 0 {
				a.Error = strconv.Itoa(a.Answer)
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d ms\t%s\t%s\n", local(a.At), a.ID, a.Status, a.Result, a.DurationMs, a.Server, a.Error)
		}
		_ = w.Flush()
		t.say("Attempts: %d. The log has the latest ones of the leader, which was started at %s.", len(log.Attempts), local(log.Since))
	})
}

type partnersResend struct {
	changeCommand
	Partner uint32 `arg:"" help:"Number of the partner."`
	ID      string `arg:"" help:"Number of the payment or mandate."`
}

// Run has the webhook sent again.
func (c *partnersResend) Run(t *terminal) error {
	return c.change(t, partnerPath(c.Partner)+"/webhooks/resend", ops.ResendRequest{ID: c.ID, Reason: c.Reason}, nil)
}

type partnersResume struct {
	changeCommand
	Partner uint32 `arg:"" help:"Number of the partner."`
}

// Run switches the webhooks on again.
func (c *partnersResume) Run(t *terminal) error {
	return c.change(t, partnerPath(c.Partner)+"/webhooks/resume", ops.ResumeRequest{Reason: c.Reason}, nil)
}
