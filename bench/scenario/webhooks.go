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
	// backlogWait limits the wait for the bank's count of undelivered webhooks, and drainWait that for the next delivery.
	backlogWait = time.Second
	backlogPoll = 50 * time.Millisecond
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

// notices returns how many messages the customers have received.
func (b *bench) notices() int64 {
	if b.phones == nil {
		return 0
	}
	return b.phones.Received()
}

// catchUp waits until no webhook is left and, in a scenario with phones, the customers have received a number of messages in all.
// It reports false if the bank sends nothing for drainWait.
func (b *bench) catchUp(ctx context.Context, notices int64) bool {
	for sent, at := int64(-1), time.Now(); time.Since(at) < drainWait && pause(ctx, backlogPoll) == nil; {
		if now := b.notices() + b.webhooks.Received(); now != sent {
			sent, at = now, time.Now()
		}
		if b.phones == nil || b.notices() >= notices {
			if s, err := b.auditor.Standing(ctx); err == nil && s.Outbox == 0 {
				return true
			}
		}
	}
	return false
}

// sustainedHeadline gives the rate of a phase together with the time that the bank needed to catch up.
func (b *bench) sustainedHeadline(phase, name string) {
	if p := b.result.Phase(phase); p != nil && p.SustainedPerSecond > 0 {
		b.headline(report.Headline{
			Name: name + ", sustained", Value: p.SustainedPerSecond, Unit: "payments/s", Against: "the same hello world server", Baseline: p.Baseline.PerSecond,
			Text: "All payments of the phase, divided by the time until the last of their notices and webhooks had arrived.",
		})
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
