package keys

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/frontend/partner/webhook"
	"netbank/session"
)

// publishedAfter is the age at which every node gives partners the public keys of a root key.
const publishedAfter = 2 * RotateEvery

// Signer signs webhooks with keys derived from the present root keys.
type Signer struct {
	node members
	keys atomic.Pointer[signingKeys]
}

// NewSigner returns a signer that has no keys before the first Refresh.
func NewSigner(node *cluster.Node) *Signer { return &Signer{node: node} }

// members is what a leader knows of the other nodes, as cluster.Node does.
type members interface {
	Membership() *journal.Membership
	Followers() []cluster.Follower
	Now() journal.Millis
}

// signingKeys are the keys of the newest generations.
type signingKeys struct {
	*webhook.KeyRing
	newest      journal.Key
	generations int
}

// Refresh applies the newest keys of the journal, oldest first.
func (s *Signer) Refresh(keys []journal.Key, opener *kek.Key) error {
	if have := s.keys.Load(); have != nil && len(keys) > 0 && have.newest.ID == keys[len(keys)-1].ID {
		return nil
	}
	var generations []webhook.Generation
	for i := len(keys) - 1; i >= 0 && len(generations) < webhook.RootsMax; i-- {
		root, err := opener.Open(session.RootKeyPurpose, keys[i].Sealed)
		if err != nil {
			return fmt.Errorf("bank: root key %d: %w", keys[i].ID, err)
		}
		generations = append(generations, webhook.Generation{Root: root, PerPartner: keys[i].PerPartner})
	}
	ring, err := webhook.NewKeyRing(generations...)
	if err != nil {
		return err
	}
	s.keys.Store(&signingKeys{ring, keys[len(keys)-1], len(generations)})
	return nil
}

// AppendPartnerSignature implements webhook.PartnerSigner.
//
// A worker that is still to be upgraded gives partners the bank-wide keys of all generations, so one of them must sign as
// long as there may be such a worker. That signature verifies only at partners who have asked one.
func (s *Signer) AppendPartnerSignature(dst []byte, partner journal.PartnerID, content []byte) []byte {
	keys := s.keys.Load()
	if !s.mayHaveOldWorker() {
		return keys.For(partner).AppendSignature(dst, content)
	}
	generation := 0
	if age := s.node.Now().Time().Sub(keys.newest.Created.Time()); age < publishedAfter {
		generation = keys.generations - 1
	}
	return keys.WithBankWide(partner, generation).AppendSignature(dst, content)
}

// PartnerPublicKeys implements partner.PartnerKeys.
func (s *Signer) PartnerPublicKeys(partner journal.PartnerID) []string {
	return s.keys.Load().For(partner).PublicKeys()
}

// mayHaveOldWorker reports whether a worker runs a version without keys for each partner, or has not told this leader.
// Coordinators need no such check: the journal has those keys only after all of them were upgraded.
func (s *Signer) mayHaveOldWorker() bool {
	followers := s.node.Followers()
	return slices.ContainsFunc(s.node.Membership().Nodes, func(n journal.Node) bool {
		if !n.Member() || n.Role != journal.RoleWorker {
			return false
		}
		at, ok := findFollower(followers, n.ID)
		return !ok || followers[at].Journal < journal.VersionCores
	})
}

func findFollower(followers []cluster.Follower, node journal.NodeID) (at int, ok bool) {
	return slices.BinarySearchFunc(followers, node, func(f cluster.Follower, id journal.NodeID) int { return cmp.Compare(f.Node, id) })
}

// FoundersWait is how long the first root key of a new cluster waits for a coordinator to connect to the leader.
const FoundersWait = 30 * time.Second

// awaitsFounders reports whether a coordinator of a new cluster has yet to tell the leader which version it runs. Until
// then the journal would take the first root key without keys for each partner.
func awaitsFounders(node members, leader journal.NodeID) bool {
	followers, now := node.Followers(), node.Now().Time()
	return slices.ContainsFunc(node.Membership().Nodes, func(n journal.Node) bool {
		_, follows := findFollower(followers, n.ID)
		return n.Member() && n.Role == journal.RoleCoordinator && n.ID != leader && !follows && now.Sub(n.Joined.Time()) < FoundersWait
	})
}
