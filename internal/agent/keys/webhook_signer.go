package keys

import (
	"fmt"
	"sync/atomic"

	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/frontend/partner/webhook"
	"netbank/session"
)

// Signer signs webhooks with keys derived from the present root keys. It has none before the first Refresh.
type Signer struct {
	keys atomic.Pointer[signingKeys]
}

// signingKeys are the keys of the newest generations.
type signingKeys struct {
	*webhook.KeyRing
	newest uint32 // the ID of a root key
}

// Refresh applies the newest keys of the journal, oldest first.
func (s *Signer) Refresh(keys []journal.Key, opener *kek.Key) error {
	if have := s.keys.Load(); have != nil && len(keys) > 0 && have.newest == keys[len(keys)-1].ID {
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
	s.keys.Store(&signingKeys{ring, keys[len(keys)-1].ID})
	return nil
}

// AppendPartnerSignature implements webhook.PartnerSigner.
func (s *Signer) AppendPartnerSignature(dst []byte, partner journal.PartnerID, content []byte) []byte {
	return s.keys.Load().For(partner).AppendSignature(dst, content)
}

// PartnerPublicKeys implements partner.PartnerKeys.
func (s *Signer) PartnerPublicKeys(partner journal.PartnerID) []string {
	return s.keys.Load().For(partner).PublicKeys()
}
