package webhook

import (
	"slices"
	"strconv"
	"sync"

	"netbank/cluster/journal"
)

// PartnerSigner signs each partner's messages so that they verify at no other partner.
type PartnerSigner interface {
	// AppendPartnerSignature appends the value of the webhook-signature header for the signed content.
	AppendPartnerSignature(dst []byte, partner journal.PartnerID, content []byte) []byte
}

// Generation is one generation of the root key.
type Generation struct {
	Root       []byte
	PerPartner bool // each partner gets a key of its own from it; otherwise all get the one of NewKey
}

// KeyRing has the keys of all partners. It derives a partner's keys when they are first asked for, and keeps those of as
// many partners as a journal can have. It is safe for concurrent use.
type KeyRing struct {
	generations []Generation
	bankWide    *Key
	partnersMax int

	mu       sync.Mutex
	partners map[journal.PartnerID]*Key
}

// NewKeyRing returns the ring of 1 to RootsMax generations, newest first. It keeps their roots.
func NewKeyRing(generations ...Generation) (*KeyRing, error) {
	var roots [][]byte
	for _, g := range generations {
		roots = append(roots, g.Root)
	}
	key, err := NewKey(roots...)
	if err != nil {
		return nil, err
	}
	return &KeyRing{
		generations: slices.Clone(generations), bankWide: key, partnersMax: journal.DefaultLimits().Partners, partners: make(map[journal.PartnerID]*Key),
	}, nil
}

// For returns a partner's keys, one of each generation.
func (r *KeyRing) For(partner journal.PartnerID) *Key {
	r.mu.Lock()
	defer r.mu.Unlock()
	if key := r.partners[partner]; key != nil {
		return key
	}
	key := &Key{private: slices.Clone(r.bankWide.private)}
	for i, g := range r.generations {
		if !g.PerPartner {
			continue
		}
		var err error
		if key.private[i], err = deriveKey(g.Root, keyPurpose+" partner "+strconv.FormatUint(uint64(partner), 10)); err != nil {
			panic(err) // it depends on the root alone, which NewKey has taken
		}
	}
	if len(r.partners) >= r.partnersMax {
		clear(r.partners)
	}
	r.partners[partner] = key
	return key
}
