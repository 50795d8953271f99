package message

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// ErrNotTaken means that the gateway has refused a message, or has not accepted it within TryFor.
var ErrNotTaken = errors.New("message: the gateway has not accepted the message")

// Offer tries once to send a message that nobody is waiting for. It never delays a one-time code: it takes no place in the
// queue, holds back while messages of Send wait for a sender or for a busy gateway, or the gateway counts as down, and its
// failures do not make the gateway count as down. At most OffersMax goroutines may call it at once.
func (g *Gateway) Offer(ctx context.Context, m Message) Answer {
	body, err := json.Marshal(m)
	switch {
	case err != nil || len(m.Text) > TextMax:
		return Answer{Why: fmt.Sprintf("a text of %d bytes; at most %d", len(m.Text), TextMax)}
	case len(g.queue) > 0 || g.Ready() != nil || g.now().UnixMilli() < g.codeDue.Load():
		return Answer{Again: true, Busy: true, Why: "one-time codes come first"}
	}
	a := g.try(ctx, body, m.ID)
	if g.onOffer != nil && !a.throttled && ctx.Err() == nil {
		g.onOffer(m.ID, m.To, !a.Taken)
	}
	if telling := a.Taken || a.unreachable; telling && ctx.Err() == nil {
		g.onCall(!a.Taken)
	}
	return a
}

// Notify offers a message until the gateway has accepted it, or for TryFor. At most NoticeSenders goroutines may call it
// at once.
func (g *Gateway) Notify(ctx context.Context, m Message) error {
	until := g.now().Add(TryFor)
	for pause := TryAgainMin; ; pause = min(2*pause, TryAgainMax) {
		a := g.Offer(ctx, m)
		wait := max(a.Wait, pause)
		switch {
		case a.Taken:
			return nil
		case !a.Again:
			return fmt.Errorf("%w: %s", ErrNotTaken, a.Why)
		case g.now().Add(wait).After(until):
			return fmt.Errorf("%w within %v: %s", ErrNotTaken, TryFor, a.Why)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(wait):
		}
	}
}
