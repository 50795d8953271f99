package commands

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/signal"
	"syscall"
	"time"
)

type payments struct {
	operator
	List    paymentsList    `cmd:"" default:"withargs" help:"List them (the default)."`
	Find    paymentsFind    `cmd:"" help:"Find payments by the shop's order number, the core's reference or the customer."`
	Resolve paymentsResolve `cmd:"" help:"End a payment in doubt, once the core's operators have said what became of it."`
}

// Help is what `netbank payments --help` says first.
func (*payments) Help() string {
	return `Examples:
  netbank payments | tee payments.ndjson | wc -l
  netbank payments | jq -r 'select(.state == "in-doubt") | .paymentId'
  netbank payments --kind refund --since 2026-11-11 --until 2026-11-12
  kubectl exec netbank-coordinator-0 -- /netbank payments --all > payments.ndjson

Prints one JSON object per line, oldest first and without account numbers. Its kind is redirect, debit (with mandateId) or refund (with originalId). By
default it lists all payments that have not ended, and those that were created within the last four days. Standard error says how many there are. If the
list has come a long way, compare that with "wc -l". Ask a coordinator; workers have no journal.
Payments that a restore or restart has left in doubt come first; a lost one has neither partner nor mandate.`
}

// recentPayments is how far back the list reaches by default.
const recentPayments = 96 * time.Hour

type paymentsList struct {
	Kind  []string `help:"Only these kinds: redirect, debit, refund." enum:"redirect,debit,refund" placeholder:"KIND"`
	Since string   `help:"List those created from this time on, such as 2026-11-11 or 2026-11-10T23:00+08:00; without an offset, in this machine's time zone." placeholder:"TIME"`
	Until string   `help:"List those created before this time." placeholder:"TIME"`
	All   bool     `help:"List all that are kept, including receipts. With months of them, this takes long."`
}

// query returns the parameters that select the payments.
func (c *paymentsList) query(now time.Time) (url.Values, error) {
	since, err := timeFlag("--since", c.Since)
	if err != nil {
		return nil, err
	}
	until, err := timeFlag("--until", c.Until)
	if err != nil {
		return nil, err
	}
	ranged := c.Since != "" || c.Until != ""
	if c.All && ranged {
		return nil, usage("--all is given together with --since or --until; give either")
	}
	q := paymentsQuery(since, until)
	if !c.All && !ranged {
		q = paymentsQuery(now.Add(-recentPayments), time.Time{})
		q.Set("earlierOpen", "1")
	}
	q.Set("leftInDoubt", "1")
	q["kind"] = c.Kind
	return q, nil
}

// paymentsQuery selects payments by their creation. A zero time sets no limit.
func paymentsQuery(since, until time.Time) url.Values {
	q := url.Values{}
	for name, at := range map[string]time.Time{"since": since, "until": until} {
		if !at.IsZero() {
			q.Set(name, at.UTC().Format(time.RFC3339Nano))
		}
	}
	return q
}

// Run prints the payments as the node sends them.
func (c *paymentsList) Run(t *terminal, p *payments) error {
	query, err := c.query(time.Now())
	if err != nil {
		return err
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	body, err := p.open(ctx, "/api/v1/payments?"+query.Encode(), giveUp)
	if err != nil {
		return err
	}
	defer body.Close()
	lines := &lineCounter{to: t.out}
	if _, err := io.Copy(lines, body); err != nil {
		return fmt.Errorf("the list is not complete: %w; repeat the command", err)
	}
	fmt.Fprintf(t.err, "%d payments\n", lines.n)
	return nil
}

// lineCounter is a writer that counts lines.
type lineCounter struct {
	to io.Writer
	n  int
}

func (c *lineCounter) Write(p []byte) (int, error) {
	c.n += bytes.Count(p, []byte("\n"))
	return c.to.Write(p)
}
