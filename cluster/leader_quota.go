package cluster

import (
	"cmp"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

// quotaFresh is how long a partner's rate is used before its record is read again.
const quotaFresh = time.Second

// debitQuotas has a token bucket for each partner that has asked for an express payment. Every grant passes the leader, so
// the quota holds for the whole cluster. A new leader begins with full buckets.
type debitQuotas map[journal.PartnerID]*debitQuota

type debitQuota struct {
	perSecond float64
	read      gate.Time
	bucket    tokenBucket
}

// tokenBucket holds one second's worth of tokens, and at least one. The zero value is full.
type tokenBucket struct {
	used   float64
	filled gate.Time
}

func (b *tokenBucket) take(now gate.Time, perSecond float64) bool {
	size := max(perSecond, 1)
	b.used, b.filled = min(max(b.used-(now-b.filled).Seconds()*perSecond, 0), size), now
	if b.used+1 > size {
		return false
	}
	b.used++
	return true
}

// takeQuota counts an express payment against the larger of its partner's quota and the grant of its campaigns.
// If that is used up, it returns when to try again.
func (l *leader) takeQuota(c *call) (wait time.Duration) {
	if c.cmd.GetExpress() == nil {
		return 0
	}
	id := journal.PartnerID(c.partner)
	q := l.quotas[id]
	if q == nil || l.now-q.read >= quotaFresh {
		partner, ok := l.n.reader.partner(id)
		if !ok {
			return 0 // the journal refuses it
		}
		if q == nil {
			q = new(debitQuota)
			l.quotas[id] = q
		}
		q.perSecond, q.read = float64(cmp.Or(partner.DebitsPerSecond, DebitsPerSecondDefault)), l.now
	}
	r := l.n.Capacity()
	if _, granted := r.Allowance(r.Grant(id)); q.bucket.take(l.now, max(q.perSecond, granted)) {
		return 0
	}
	return time.Second
}
