package partner

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster/capacity"
	"netbank/frontend/edge"
)

// problemGrant is the answer to traffic above a campaign's grant.
var problemGrant = problemQuota.withDetail("the partner sends more than its campaign was granted; nothing was done or charged for this call")

// grantName names a campaign's grant in the RateLimit headers.
const grantName = "grant"

func grantPolicy(g capacity.Grant) string {
	return `"` + grantName + `";q=` + strconv.FormatUint(uint64(g.Rate), 10) + `;w=1`
}

// grantOf returns a partner's grant, whose rate is 0 outside campaigns, and the report that it comes from.
func (a *API) grantOf(p *partner) (g capacity.Grant, r capacity.Report) {
	if a.campaigns != nil {
		r = a.campaigns.Capacity()
	}
	return r.Grant(p.id), r
}

// withinGrant returns a handler that counts a create against the larger of the partner's quota and this node's part of the
// grant of its campaigns, and calls next.
func (a *API) withinGrant(next partnerHandler) partnerHandler {
	return func(ctx *fasthttp.RequestCtx, p *partner) {
		now := a.clock()
		g, r := a.grantOf(p)
		if g.Rate <= p.quotas.creates.rate {
			if a.takeQuota(ctx, p.quotas.creates, now) {
				next(ctx, p)
			}
			return
		}
		allowed, _ := r.Allowance(g)
		left, ok := p.quotas.grant.take(now.Sub(a.started), allowed, r.Rate(p.id).Creates, r.Nodes, p.quotas.creates.rate)
		if !ok {
			a.refuse(ctx, problemGrant, grantPolicy(g), grantName, edge.Spread(time.Second))
			return
		}
		ctx.Response.Header.Set(headerRateLimitPolicy, grantPolicy(g))
		ctx.Response.Header.Set(headerRateLimit, fmt.Sprintf(`"%s";r=%d;t=1`, grantName, left))
		next(ctx, p)
	}
}

// grantBucket is a token bucket for this node's part of a partner's grant. It holds one second's worth of tokens.
type grantBucket struct {
	mu     sync.Mutex
	tokens float64
	filled time.Duration // 0: never
	// offered counts the calls of the last seconds, each at its number modulo the length. The present one is not over.
	offered [capacity.RateSeconds + 1]int
}

// take takes a token, and returns how many are left. allowed and offered are rates of the whole cluster, and quota
// is the least that this node takes.
//
// Each node has an equal part. A node that gets more than its part of the partner's calls has that much of the grant:
// connections stay where they are when workers are added, and traffic within the grant must not be refused for that.
func (b *grantBucket) take(now time.Duration, allowed, offered float64, nodes int, quota uint32) (left int, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now = max(now, b.filled, 1)
	second, slots := int(now/time.Second), len(b.offered)
	for s := max(int(b.filled/time.Second), second-slots) + 1; s <= second; s++ {
		b.offered[s%slots] = 0
	}
	here := -b.offered[second%slots]
	for _, n := range b.offered {
		here += n
	}
	b.offered[second%slots]++
	part := 1 / float64(max(nodes, 1))
	if here > 0 {
		part = max(part, min(float64(here)/capacity.RateSeconds/max(offered, 0.1), 1))
	}
	rate, idle := max(allowed*part, float64(quota)), (now - b.filled).Seconds()
	if b.filled == 0 {
		b.tokens = max(rate, 1)
	}
	b.tokens, b.filled = min(b.tokens+idle*rate, max(rate, 1)), now
	if b.tokens < 1 {
		return 0, false
	}
	b.tokens--
	return int(b.tokens), true
}
