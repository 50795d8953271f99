package partner

import (
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/edge"
)

// quotas are the limits on one partner's calls to this node.
type quotas struct {
	creates, polls, cancels, reports *bucket
	open                             *retryEstimator
	campaigns, feed, lists           *bucket
	grant                            *grantBucket
	statements                       *bucket
	// For the capacity feed: the times from the creation of payments at this node to their expiry, and to their bookBy.
	lifetimes, bookWithin *recentDurations
}

// set adjusts the quotas to the partner's record. It replaces a bucket only if its rate has changed, so that a partner
// does not get new tokens each time its record is read. The caller must hold the registry's lock.
func (q *quotas) set(record journal.Partner, limits Limits) {
	creates, polls := record.CreatesPerSecond, record.PollsPerSecond
	setDefault(&creates, limits.CreatesPerSecond)
	setDefault(&polls, limits.PollsPerSecond)
	fresh := func(b **bucket, name string, rate uint32) {
		if *b == nil || (*b).rate != rate {
			*b = newBucket(name, rate)
		}
	}
	fresh(&q.creates, "creates", creates)
	fresh(&q.polls, "polls", polls)
	fresh(&q.lists, "lists", listsPerSecond)
	fresh(&q.cancels, "cancels", creates)
	fresh(&q.reports, "reports", ReportsPerSecond)
	fresh(&q.statements, "statements", statementsPerSecondMax)
	fresh(&q.campaigns, "campaigns", CampaignCallsPerSecond)
	fresh(&q.feed, "feed", polls)
	if q.open == nil {
		q.open, q.grant = &retryEstimator{}, &grantBucket{}
	}
}

// bankPolicy is the value of the RateLimit-Policy header when the bank has too many open payments of all partners.
var bankPolicy = `"` + CodeBankFull + `";q=` + strconv.Itoa(journal.DefaultLimits().OpenPayments) + `;qu="payments"`

// Bounds of the Retry-After when a limit on open payments is reached.
const (
	// placesWaitMax is the longest Retry-After when there are too many open payments.
	placesWaitMax = 30 * time.Second
	// estimatorHalfLife is how long the counts of refused and opened payments matter. It is longer than placesWaitMax, so that
	// they still do when a refused caller comes back.
	estimatorHalfLife = 2 * placesWaitMax
)

// retryEstimator estimates how soon another payment can be opened when a limit on open payments is reached, be it a partner's
// or that of all partners together. It counts how many creates are refused for each one that succeeds. Callers are told
// to come back after the time in which as many places become free as creates are refused in a second.
type retryEstimator struct {
	mu              sync.Mutex
	since, last     time.Time // the first refusal of the present series, and the latest
	refused, opened float64   // since then; halved after each estimatorHalfLife
}

// countOpened counts a payment that was opened.
func (p *retryEstimator) countOpened(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refused > 0 && now.Sub(p.last) < estimatorHalfLife {
		p.opened++
	}
}

// wait counts a refusal and returns when the caller should try again.
func (p *retryEstimator) wait(now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.refused == 0 || now.Sub(p.last) >= estimatorHalfLife:
		p.since, p.refused, p.opened = now, 0, 0
	case now.Sub(p.since) >= estimatorHalfLife:
		p.since, p.refused, p.opened = now.Add(-estimatorHalfLife/2), p.refused/2, p.opened/2
	}
	p.last = now
	p.refused++
	return time.Duration(min(p.refused/(p.opened+1), placesWaitMax.Seconds()) * float64(time.Second))
}

// bucket is a token bucket that holds one second's worth of tokens. Its state is the time at which it will be full
// again (the generic cell rate algorithm, ITU-T I.371), so it needs one word, no lock and no timer.
type bucket struct {
	rate   uint32
	cost   int64        // nanoseconds until one token is replaced
	policy string       // the value of the RateLimit-Policy header
	header edge.Headers // the same, ready to be set
	name   string
	full   atomic.Int64 // nanoseconds since the API's start at which the bucket will be full
}

func newBucket(name string, perSecond uint32) *bucket {
	policy := `"` + name + `";q=` + strconv.FormatUint(uint64(perSecond), 10) + `;w=1`
	return &bucket{
		rate: perSecond, cost: max(1, int64(time.Second)/int64(perSecond)), name: name,
		policy: policy, header: edge.NewHeaders(headerRateLimitPolicy, policy),
	}
}

// take takes a token. now is in nanoseconds since the API's start. It returns how many tokens are left or, if there was
// none to take, how long it takes until there is one.
func (b *bucket) take(now int64) (left int64, wait time.Duration) {
	window := b.cost * int64(b.rate)
	for {
		full := b.full.Load()
		next := max(full, now) + b.cost
		if next-now > window {
			return 0, time.Duration(next - now - window)
		}
		if b.full.CompareAndSwap(full, next) {
			return (window - (next - now)) / b.cost, 0
		}
	}
}

// appendRateLimit appends the value of the RateLimit header (draft-ietf-httpapi-ratelimit-headers): the tokens left,
// and the seconds until the quota is whole again.
func (b *bucket) appendRateLimit(dst []byte, left int64, reset int64) []byte {
	dst = append(dst, '"')
	dst = append(dst, b.name...)
	dst = append(dst, `";r=`...)
	dst = strconv.AppendInt(dst, left, 10)
	dst = append(dst, `;t=`...)
	return strconv.AppendInt(dst, reset, 10)
}

// retrySeconds converts a wait to whole seconds for Retry-After: rounded up, and at least 1.
func retrySeconds(wait time.Duration) int64 {
	return max(1, int64((wait+time.Second-1)/time.Second))
}
