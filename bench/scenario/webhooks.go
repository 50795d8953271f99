package scenario

import (
	"context"
	"fmt"
	"time"

	"netbank/bench/people"
	"netbank/bench/report"
)

const (
	// webhookDelay is how long the partner takes to answer a webhook, by default.
	webhookDelay = 20 * time.Millisecond
	// WebhookDelayMax is less than the bank waits for an answer.
	WebhookDelayMax = 15 * time.Second
	// backlogWait limits the wait for the bank's count of undelivered webhooks, and drainWait that for their delivery.
	backlogWait = time.Second
	drainWait   = 10 * time.Second
)

// receiveWebhooks listens at the address of the current bank's partner. Mandates need it even with NoWebhooks.
func (b *bench) receiveWebhooks() error {
	receiver, err := people.NewDelayedWebhooks(b.target.Demo.Partner.NotificationURI, b.WebhookDelay)
	if err == nil {
		b.webhooks = receiver
	}
	return err
}

func (b *bench) closeWebhooks() {
	if b.webhooks != nil {
		b.webhooks.Close()
		b.webhooks = nil
	}
}

// notify returns the notification address of redirect payments.
func (b *bench) notify() string {
	if b.NoWebhooks {
		return ""
	}
	return b.target.Demo.Partner.NotificationURI
}

// webhooksBetween describes the webhooks of a phase that has just ended, or returns nil if there were none.
func (b *bench) webhooksBetween(before, now usage) *report.Webhooks {
	received := now.webhooks - before.webhooks
	if received == 0 {
		return nil
	}
	w := &report.Webhooks{Received: received, PerSecond: float64(received) / now.at.Sub(before.at).Seconds()}
	ctx, cancel := context.WithTimeout(context.Background(), backlogWait)
	defer cancel()
	if s, err := b.auditor.Standing(ctx); err == nil {
		w.Backlog = new(int64(s.Outbox))
	}
	return w
}

// awaitWebhooks lets the bank deliver its backlog, which would take processor time from a baseline.
func (b *bench) awaitWebhooks(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, drainWait)
	defer cancel()
	for {
		if s, err := b.auditor.Standing(ctx); err != nil || s.Outbox == 0 {
			return
		}
		time.Sleep(webhookDelay)
	}
}

// webhookHeadline compares the webhooks of a phase of confirmations with those that they cause.
func (b *bench) webhookHeadline(phase string) {
	p := b.result.Phase(phase)
	if p == nil || p.Webhooks == nil {
		return
	}
	against, each := "two for each confirmation", 2.
	if b.RecommendedWebhooks {
		against, each = "one for each confirmation", 1
	}
	b.headline(report.Headline{
		Name: "webhooks delivered", Value: p.Webhooks.PerSecond, Unit: "webhooks/s", Against: against, Baseline: each * p.PerSecond,
		Text: fmt.Sprintf("During the confirmations, to one partner that takes %v for each answer; %s.", b.WebhookDelay, p.Webhooks.Left()),
	})
}
