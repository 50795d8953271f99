package message

import (
	"context"
	"encoding/json"
	"fmt"
)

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
