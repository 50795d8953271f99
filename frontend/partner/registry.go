package partner

import (
	"cmp"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/partner/callback"
)

// partner is a partner's record, prepared for requests. It is not modified, but replaced when the record is read again.
type partner struct {
	id            journal.PartnerID
	redirects     callback.Registered
	notifications callback.Registered
	quotas        quotas
	openPolicy    string // RateLimit-Policy of the limit on open payments
	debitsPolicy  string // RateLimit-Policy of debits and refunds
	debitQuota    uint32 // debits and refunds a second
	debitMax      []journal.Money
	locked        bool      // for advice only: the journal decides about requests
	read          time.Time // when the record was read
}

// registry finds the partner that a certificate belongs to, without copying the partner's record for every request. It
// keeps registered certificates only, so the journal's limits on partners and fingerprints bound its size.
type registry struct {
	bank   Bank
	limits Limits
	shared callback.Registered // Config.RedirectURIs
	logger *slog.Logger

	mu       sync.Mutex
	partners map[[32]byte]*partner
	quotas   map[journal.PartnerID]*quotas // kept when a record is replaced, and shared by a partner's certificates
}

func newRegistry(bank Bank, limits Limits, shared callback.Registered, logger *slog.Logger) *registry {
	return &registry{bank: bank, limits: limits, shared: shared, logger: logger, partners: map[[32]byte]*partner{}, quotas: map[journal.PartnerID]*quotas{}}
}

// find returns the caller's partner, as it was registered at most PartnerFresh ago. It returns nil if the certificate
// is not registered.
func (r *registry) find(c *caller, now time.Time) *partner {
	if c.known != nil && now.Sub(c.known.read) < r.limits.PartnerFresh {
		return c.known
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.partners[c.fingerprint]
	if known == nil || now.Sub(known.read) >= r.limits.PartnerFresh {
		known = r.readLocked(c.fingerprint, known, now)
	}
	c.known = known
	return known
}

func (r *registry) readLocked(fingerprint [32]byte, before *partner, now time.Time) *partner {
	record, ok := r.bank.PartnerByFingerprint(fingerprint)
	if !ok {
		delete(r.partners, fingerprint)
		return nil
	}
	q := r.quotas[record.ID]
	if q == nil {
		q = &quotas{lifetimes: new(recentDurations), bookWithin: new(recentDurations)}
		r.quotas[record.ID] = q
	}
	q.set(record, r.limits)
	openMax := record.OpenPaymentsMax
	setDefault(&openMax, uint32(journal.DefaultLimits().PartnerOpen))
	debitQuota := cmp.Or(record.DebitsPerSecond, cluster.DebitsPerSecondDefault)
	p := &partner{
		id: record.ID, quotas: *q, read: now, debitQuota: debitQuota, locked: record.LockedOut(),
		openPolicy:   `"open-payments";q=` + strconv.FormatUint(uint64(openMax), 10) + `;qu="payments"`,
		debitsPolicy: `"debits";q=` + strconv.FormatUint(uint64(debitQuota), 10) + `;w=1`,
		debitMax:     record.DebitMax,
	}
	var errs [2]error
	p.redirects, errs[0] = callback.ParseAll(record.RedirectURIs)
	p.redirects = append(p.redirects, r.shared...)
	p.notifications, errs[1] = callback.ParseAll(record.NotificationURIs)
	for _, err := range errs {
		if err != nil && before == nil {
			r.logger.Warn("partner: a registered address cannot be used; register it anew", "partner", record.ID, "error", err)
		}
	}
	r.partners[fingerprint] = p
	return p
}
