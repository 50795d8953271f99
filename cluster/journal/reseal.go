package journal

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"

	"netbank/cluster/journal/command"
)

// reseal replaces a sealed secret by the same one, sealed under another key-encryption key, provided that it is still the
// one that was opened. Nothing else changes: sessions and attempts stay as they are.
func (m *Machine) reseal(c *command.Reseal, out *Result) {
	if n := len(c.Sealed); n == 0 || n > m.limits.SealedBytes || len(c.Replaces) != sha256.Size || c.Id == 0 {
		out.Verdict = BadCommand
		return
	}
	// replaced returns the new secret if the old one is as expected.
	replaced := func(old []byte) []byte {
		if sum := sha256.Sum256(old); len(old) == 0 || [sha256.Size]byte(c.Replaces) != sum {
			out.Verdict = NotAllowed
			return old
		}
		return slices.Clone(c.Sealed)
	}
	switch c.Secret {
	case command.Secret_SECRET_PASSWORD, command.Secret_SECRET_TOTP, command.Secret_SECRET_PHONE:
		if _, ok := m.access.index[CustomerID(c.Id)]; !ok {
			out.Verdict = NotFound
			return
		}
		record, ok := m.stored(CustomerID(c.Id))
		if !ok || m.resealFormer(customerHistoryKey(record.ID), c) {
			return
		}
		secret := record.credentials()[c.Secret-command.Secret_SECRET_PASSWORD].sealed
		if *secret = replaced(*secret); out.Verdict == Done {
			m.putRecord(&record)
		}
	case command.Secret_SECRET_ROOT_KEY:
		at := slices.IndexFunc(m.keys, func(k Key) bool { return uint64(k.ID) == c.Id })
		if at < 0 {
			out.Verdict = NotFound
			return
		}
		if sealed := replaced(m.keys[at].Sealed); out.Verdict == Done {
			m.keys = slices.Clone(m.keys) // a Live may hold the old ones
			m.keys[at].Sealed = sealed
			m.dropRecoveries()
		}
	case command.Secret_SECRET_AUTHORITY:
		if c.Id > math.MaxUint32 || m.members.Authority(uint32(c.Id)) == nil {
			out.Verdict = NotFound
			return
		}
		if sealed := replaced(m.members.Authority(uint32(c.Id)).Sealed); out.Verdict == Done {
			m.editMembership().Authority(uint32(c.Id)).Sealed = sealed
		}
	case command.Secret_SECRET_WEBHOOK:
		switch p := m.partnerIndex[PartnerID(c.Id)]; {
		case m.version < VersionSignIn:
			out.Verdict = BadCommand
		case p == nil || c.Id > math.MaxUint32:
			out.Verdict = NotFound
		case !m.resealFormer(partnerHistoryKey(p.ID), c):
			p.WebhookSecretSealed = replaced(p.WebhookSecretSealed)
		}
	default:
		out.Verdict = BadCommand
	}
}

// Customers returns up to most customers with ids above after, in the order of the ids, without their passkeys.
func (m *Machine) Customers(after CustomerID, most int) (page []Customer) {
	if after == math.MaxUint64 {
		return nil
	}
	whole := true
	err := m.store.Scan(appendCustomerKey(nil, after+1), []byte{keyCustomer + 1}, func(key, value []byte) bool {
		if len(page) == most {
			return false
		}
		var c Customer
		if c, whole = readCustomer(value); !whole || len(key) != 1+8 {
			whole = false
			return false
		}
		c.ID = CustomerID(binary.BigEndian.Uint64(key[1:]))
		if c.Username != "" { // not removed
			page = append(page, c)
		}
		return true
	})
	if err == nil && !whole {
		err = errCustomer
	}
	if err != nil {
		m.fail(err)
		return nil
	}
	return page
}
