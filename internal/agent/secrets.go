package agent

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
}

type replayedJournal struct{ *journal.Machine }

func (j replayedJournal) Customers(after journal.CustomerID) ([]journal.Customer, error) {
	return j.Machine.Customers(after, cluster.CustomersPage), nil
}

// eachSecret passes every secret in a journal to f.
func eachSecret(ctx context.Context, j secretHolder, f func(secret command.Secret, id uint64, purpose string, sealed []byte)) error {
	visit := func(secret command.Secret, id uint64, purpose string, sealed []byte) {
		if len(sealed) > 0 {
			f(secret, id, purpose, sealed)
		}
	}
	for _, k := range j.Keys() {
		visit(command.Secret_SECRET_ROOT_KEY, uint64(k.ID), session.RootKeyPurpose, k.Sealed)
	}
	for _, authority := range j.Membership().Authorities {
		visit(command.Secret_SECRET_AUTHORITY, uint64(authority.ID), peer.AuthorityPurpose, authority.Sealed)
	}
	for _, p := range j.Partners() {
		visit(command.Secret_SECRET_WEBHOOK, uint64(p.ID), webhook.SecretPurpose(p.ID), p.WebhookSecretSealed)
	}
	page, err := j.Customers(0)
	for len(page) > 0 && err == nil {
		for i := range page {
			c := &page[i]
			visit(command.Secret_SECRET_PASSWORD, uint64(c.ID), session.PasswordPurpose(c.ID), c.PasswordSealed)
			visit(command.Secret_SECRET_TOTP, uint64(c.ID), session.TOTPPurpose(c.ID), c.TOTPSealed)
			visit(command.Secret_SECRET_PHONE, uint64(c.ID), session.PhonePurpose(c.ID), c.PhoneSealed)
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

// sealedUnder asks the secrets themselves, so that the answer does not depend on how long this node has led.
func (a *Agent) sealedUnder(ctx context.Context) ([]string, error) {
	if ids := a.key.IDs(); len(ids) == 1 {
		return ids, nil
	}
	sealing, err := sealingOf(ctx, a.node, a.key)
	return sealing.Keys, err
}
