package keys

import (
	"context"
	"maps"
	"slices"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
	"netbank/cluster/peer"
	"netbank/frontend/partner/webhook"
	"netbank/session"
)

// secretHolder is a journal: that of a running node, or a replayed one.
type secretHolder interface {
	Keys() []journal.Key
	Membership() *journal.Membership
	Partners() []journal.Partner
	Customers(after journal.CustomerID) ([]journal.Customer, error)
	View(f func(*journal.Machine)) error
}

type replayedJournal struct{ *journal.Machine }

func (j replayedJournal) Customers(after journal.CustomerID) ([]journal.Customer, error) {
	return j.Machine.Customers(after, cluster.CustomersPage), nil
}

func (j replayedJournal) View(f func(*journal.Machine)) error {
	f(j.Machine)
	return nil
}

// purposeOf returns what a secret is sealed for, or "" if it is not sealed.
func purposeOf(secret command.Secret, id uint64) string {
	switch secret {
	case command.Secret_SECRET_ROOT_KEY:
		return session.RootKeyPurpose
	case command.Secret_SECRET_AUTHORITY:
		return peer.AuthorityPurpose
	case command.Secret_SECRET_WEBHOOK:
		return webhook.SecretPurpose(journal.PartnerID(id))
	case command.Secret_SECRET_PASSWORD:
		return session.PasswordPurpose(journal.CustomerID(id))
	case command.Secret_SECRET_TOTP:
		return session.TOTPPurpose(journal.CustomerID(id))
	case command.Secret_SECRET_PHONE:
		return session.PhonePurpose(journal.CustomerID(id))
	}
	return ""
}

// eachSecret passes every secret in a journal to f.
func eachSecret(ctx context.Context, j secretHolder, f func(secret command.Secret, id uint64, purpose string, sealed []byte)) error {
	visit := func(secret command.Secret, id uint64, sealed []byte) {
		if purpose := purposeOf(secret, id); purpose != "" && len(sealed) > 0 {
			f(secret, id, purpose, sealed)
		}
	}
	visitFormer := func(id uint64, read func(*journal.Machine) *journal.ImportBase) {
		base := new(journal.ImportBase)
		_ = j.View(func(m *journal.Machine) { base = read(m) }) // without a journal, Customers fails too
		for _, former := range base.History.GetFormer() {
			visit(former.Secret, id, former.Value)
		}
	}
	for _, k := range j.Keys() {
		visit(command.Secret_SECRET_ROOT_KEY, uint64(k.ID), k.Sealed)
	}
	for _, authority := range j.Membership().Authorities {
		visit(command.Secret_SECRET_AUTHORITY, uint64(authority.ID), authority.Sealed)
	}
	for _, p := range j.Partners() {
		visit(command.Secret_SECRET_WEBHOOK, uint64(p.ID), p.WebhookSecretSealed)
		visitFormer(uint64(p.ID), func(m *journal.Machine) *journal.ImportBase { return m.PartnerBase(p.ID) })
	}
	page, err := j.Customers(0)
	for len(page) > 0 && err == nil {
		for i := range page {
			c := &page[i]
			visit(command.Secret_SECRET_PASSWORD, uint64(c.ID), c.PasswordSealed)
			visit(command.Secret_SECRET_TOTP, uint64(c.ID), c.TOTPSealed)
			visit(command.Secret_SECRET_PHONE, uint64(c.ID), c.PhoneSealed)
			visitFormer(uint64(c.ID), func(m *journal.Machine) *journal.ImportBase { return m.CustomerBase(c.ID) })
		}
		if err = ctx.Err(); err == nil {
			page, err = j.Customers(page[len(page)-1].ID)
		}
	}
	return err
}

// Sealing says which key-encryption keys the secrets in a journal need.
type Sealing struct {
	Keys     []string // in order
	Unopened int      // secrets under none of the keys that were tried
}

// SealingOf tries the keys on every secret of a replayed journal.
func SealingOf(ctx context.Context, m *journal.Machine, key *kek.Key) (Sealing, error) {
	return sealingOf(ctx, replayedJournal{m}, key)
}

func sealingOf(ctx context.Context, j secretHolder, key *kek.Key) (Sealing, error) {
	under := make(map[string]int)
	err := eachSecret(ctx, j, func(_ command.Secret, _ uint64, purpose string, sealed []byte) {
		under[key.SealedUnder(purpose, sealed)]++
	})
	unopened := under[""]
	delete(under, "")
	return Sealing{slices.Sorted(maps.Keys(under)), unopened}, err
}
