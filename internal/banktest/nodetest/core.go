package nodetest

import (
	"context"
	"slices"
	"sync"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// Reply answers one call to the core. It must return when the context ends.
type Reply func(context.Context, cluster.Debit) cluster.Answer

// Approve approves at once.
func Approve(context.Context, cluster.Debit) cluster.Answer {
	return cluster.Answer{Word: cluster.Approved, ResponseCode: "00", ApprovalCode: "A1B2C3", Elapsed: time.Millisecond}
}

// Decline declines at once, with a response code of ISO 8583.
func Decline(code string) Reply {
	return Answer(cluster.Answer{Word: cluster.Declined, ResponseCode: code, Elapsed: time.Millisecond})
}

// Answer gives the same answer to every call, at once.
func Answer(a cluster.Answer) Reply {
	return func(context.Context, cluster.Debit) cluster.Answer { return a }
}

// Silent never answers.
func Silent(ctx context.Context, _ cluster.Debit) cluster.Answer {
	<-ctx.Done()
	return cluster.Answer{Word: cluster.InDoubt, Err: ctx.Err()}
}

// Script says how the core answers. It answers no inquiry about a payment and no reversal, so a payment in doubt stays so.
type Script struct {
	Debit   Reply                                                 // also for refunds; nil means Approve
	Balance func(account, currency string) (journal.Money, error) // nil means 100,000 minor units
}

// Core is a cluster.Core and cluster.Refunder that follows a script, at first the zero one. It is safe for concurrent use.
type Core struct {
	mu     sync.Mutex
	script Script
	debits []cluster.Debit
}

// Set replaces the script for the calls that follow.
func (c *Core) Set(s Script) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.script = s
}

// Debits returns the debits and refunds that have arrived, in their order.
func (c *Core) Debits() []cluster.Debit {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.debits)
}

func (c *Core) current() Script {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.script
}

// Debit implements cluster.Core.
func (c *Core) Debit(ctx context.Context, d cluster.Debit, _ time.Time) cluster.Answer {
	c.mu.Lock()
	c.debits = append(c.debits, d)
	c.mu.Unlock()
	if reply := c.current().Debit; reply != nil {
		return reply(ctx, d)
	}
	return Approve(ctx, d)
}

// Inquire implements cluster.Core.
func (c *Core) Inquire(ctx context.Context, d cluster.Debit) cluster.Answer {
	return Silent(ctx, d)
}

// Reverse implements cluster.Core.
func (c *Core) Reverse(ctx context.Context, d cluster.Debit, _ bool) cluster.Answer {
	return Silent(ctx, d)
}

// Balance implements cluster.Core.
func (c *Core) Balance(_ context.Context, account, currency string) (journal.Money, error) {
	if balance := c.current().Balance; balance != nil {
		return balance(account, currency)
	}
	return journal.Money{Minor: 100_000, Currency: currency}, nil
}

// Refunds implements cluster.Refunder.
func (c *Core) Refunds() bool { return true }

// Refund implements cluster.Refunder.
func (c *Core) Refund(ctx context.Context, d cluster.Debit, sendBefore time.Time) cluster.Answer {
	return c.Debit(ctx, d, sendBefore)
}
