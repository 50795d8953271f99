package certs

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"netbank/cluster/expiry"
	"netbank/cluster/journal"
)

const (
	// callersMax bounds the certificates of one port's callers that a node remembers.
	callersMax = 1 << 14
	// replacedAfter is how long a certificate must be out of use to count as replaced. Two balancers have the same name, and
	// only one of them may have got the new certificate.
	replacedAfter = time.Minute
	// replacedAgainAfter is the same for one that has come back. A partner's nightly job may have a certificate of its own.
	replacedAgainAfter = 48 * time.Hour
)

// callers remembers the certificates that clients have shown at one port. The journal has only fingerprints, and only those of partners.
type callers struct {
	lock sync.Mutex
	seen map[[sha256.Size]byte]expiry.Item

	replaced map[[sha256.Size]byte]bool // those that have once counted as replaced; only review uses it
}

// watch makes the configurations that read returns note every verified certificate.
func (c *callers) watch(kind expiry.Kind, read func() (*tls.Config, error)) func() (*tls.Config, error) {
	c.seen, c.replaced = map[[sha256.Size]byte]expiry.Item{}, map[[sha256.Size]byte]bool{}
	return func() (*tls.Config, error) {
		config, err := read()
		if err == nil {
			config.VerifyConnection = func(s tls.ConnectionState) error { c.note(kind, &s); return nil }
		}
		return config, err
	}
}

func (c *callers) note(kind expiry.Kind, s *tls.ConnectionState) {
	if len(s.VerifiedChains) == 0 {
		return
	}
	chain := s.VerifiedChains[0]
	item := expiry.Item{Kind: kind, Name: commonName(chain[0]), Expires: chain[0].NotAfter, LastSeen: time.Now().UTC()}
	for _, link := range chain[:len(chain)-1] { // the root is listed by itself
		if link.NotAfter.Before(item.Expires) {
			item.Expires = link.NotAfter
		}
	}
	fingerprint := sha256.Sum256(chain[0].Raw)
	c.lock.Lock()
	defer c.lock.Unlock()
	if _, known := c.seen[fingerprint]; known || len(c.seen) < callersMax {
		c.seen[fingerprint] = item
	}
}

// review forgets the certificates that are replaced or long expired, and returns those that end soon. It adds the successors of
// certificates in others, the list of the other nodes: a caller may never return to the node that saw its old certificate.
func (c *callers) review(others []expiry.Item, partnerOf func([sha256.Size]byte) (journal.Partner, bool)) (report []expiry.Item) {
	c.lock.Lock()
	seen := maps.Clone(c.seen)
	c.lock.Unlock()
	byName := map[string][]expiry.Item{}
	for fingerprint, item := range seen {
		if item.Kind == expiry.Partner {
			item.Name = "" // unless it is registered
			if p, ok := partnerOf(fingerprint); ok {
				item.Name = fmt.Sprint(p.ID)
			}
		}
		seen[fingerprint], byName[item.Name] = item, append(byName[item.Name], item)
	}
	for fingerprint, item := range seen {
		cameBack := c.replaced[fingerprint] && time.Since(item.LastSeen) < replacedAgainAfter
		successor := func(next expiry.Item) bool { return !cameBack && replaces(next, item) }
		predecessor := func(old expiry.Item) bool { return endsSoon(old.Expires) && replaces(item, old) }
		switch {
		case longExpired(item.Expires), item.Name != "" && slices.ContainsFunc(byName[item.Name], successor), slices.ContainsFunc(others, successor):
			c.lock.Lock()
			delete(c.seen, fingerprint)
			c.lock.Unlock()
			if len(c.replaced) == callersMax {
				clear(c.replaced)
			}
			c.replaced[fingerprint] = true
		case item.Name != "" && (endsSoon(item.Expires) || slices.ContainsFunc(others, predecessor)):
			report = append(report, item)
		}
	}
	return report
}

// replaces reports whether a caller has gone over from one certificate to another that lasts longer.
func replaces(next, old expiry.Item) bool {
	sameCaller := next.Kind == old.Kind && next.Name == old.Name
	return sameCaller && next.Expires.After(old.Expires) && next.LastSeen.After(old.LastSeen) && time.Since(old.LastSeen) > replacedAfter
}
