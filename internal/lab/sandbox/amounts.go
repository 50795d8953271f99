package sandbox

import (
	"context"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/frontend/partner"
	"netbank/frontend/partner/callback"
	"netbank/internal/agent/config"
)

// The special amounts, in fen.
const (
	declined        = 501
	slow            = 502
	refused         = 503
	doubtedSettled  = 504
	doubtedReversed = 505
	lateSettled     = 506
	lateDeclined    = 507
)

const (
	// slowFor is longer than a debit may take without webhooks, and shorter than the core timeout.
	slowFor = 4 * time.Second
	// doubtFor is how long inquiries find a payment still running, so that a partner who polls sees the doubt.
	doubtFor = 4 * time.Second
	// acceptedFor is well beyond the two seconds for which the customer's page waits for the receipt.
	acceptedFor = 10 * time.Second
	// transmissionLayout is the form of journal.WireIdentity.Transmission.
	transmissionLayout = "0102150405"
)

// fen returns an amount in CNY, and 0 for other currencies.
func fen(m journal.Money) int64 {
	if m.Currency != "CNY" {
		return 0
	}
	return m.Minor
}

// Configure makes a node treat the special amounts as documented, and lead customers back to any port of this machine.
func Configure(lab *config.Lab) {
	lab.Core = func(c cluster.Core) cluster.Core { return core{c} }
	lab.Withhold = withhold
	lab.Partner = func(c *partner.Config, node *cluster.Node) {
		c.Bank, c.Mandates = bank{node}, bank{node}
		for _, host := range []string{"localhost", "127.0.0.1", "[::1]"} {
			for _, scheme := range []string{"http", "https"} {
				c.RedirectURIs = append(c.RedirectURIs, callback.Address{Scheme: scheme, Host: host, Path: "/"})
			}
		}
	}
}

// withhold keeps two amounts in the backlog, where they can be cancelled and stopped like any other accepted payment.
func withhold(p *journal.Payment) bool {
	amount := fen(p.Amount)
	late := amount == lateSettled || amount == lateDeclined
	return late && journal.MillisOf(time.Now().Add(-acceptedFor)) < p.Acceptance.At
}

// bank refuses one amount as an overloaded node would.
type bank struct{ *cluster.Node }

func (b bank) Submit(cmd *journal.Command, deadline time.Time) (journal.Result, error) {
	if p := cmd.GetCreatePayment(); fen(journal.Money{Minor: p.GetAmountMinor(), Currency: p.GetCurrency()}) == refused {
		return journal.Result{}, cluster.ErrOverloaded
	}
	return b.Node.Submit(cmd, deadline)
}

func (b bank) Express(x cluster.ExpressRequest) (cluster.ExpressResult, error) {
	if fen(x.Amount) == refused {
		return cluster.ExpressResult{Refusal: &cluster.Refusal{Reason: gate.QueueFull}}, nil
	}
	return b.Node.Express(x)
}

// core stands between a node and its connector. So it works with every core, and the connector's guard, which stops all
// debits after a few doubtful answers, sees none of them. The node's own resolver ends the doubts.
type core struct{ cluster.Core }

func (c core) Debit(ctx context.Context, d cluster.Debit, sendBefore time.Time) cluster.Answer {
	return book(ctx, d, sendBefore, c.Core.Debit)
}

func (c core) Refunds() bool {
	r, ok := c.Core.(cluster.Refunder)
	return ok && r.Refunds()
}

func (c core) Refund(ctx context.Context, d cluster.Debit, sendBefore time.Time) cluster.Answer {
	return book(ctx, d, sendBefore, c.Core.(cluster.Refunder).Refund)
}

// book sends a debit or refund, unless its amount is one that must move no money.
func book(ctx context.Context, d cluster.Debit, before time.Time, send func(context.Context, cluster.Debit, time.Time) cluster.Answer) cluster.Answer {
	doubt := cluster.Answer{Word: cluster.InDoubt, ResponseCode: "96"} // system malfunction
	amount := fen(d.Amount)
	switch amount {
	case declined, lateDeclined:
		return cluster.Answer{Word: cluster.Declined, ResponseCode: "51"} // not sufficient funds
	case doubtedReversed:
		return doubt
	}
	a := send(ctx, d, before)
	switch {
	case amount == doubtedSettled && a.Word == cluster.Approved:
		return doubt
	case amount == slow:
		select {
		case <-time.After(slowFor):
		case <-ctx.Done():
		}
	}
	return a
}

func (c core) Inquire(ctx context.Context, d cluster.Debit) cluster.Answer {
	if fen(d.Amount) == doubtedSettled {
		// The reference has the second of the grant, so any leader knows the payment's age. It has no year to subtract with.
		for ago := -time.Second; ago < doubtFor; ago += time.Second {
			if time.Now().Add(-ago).UTC().Format(transmissionLayout) == d.Wire.Transmission {
				return cluster.Answer{Word: cluster.Running, ResponseCode: "09"}
			}
		}
	}
	return c.Core.Inquire(ctx, d)
}
