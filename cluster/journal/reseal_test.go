package journal

import (
	"crypto/sha256"
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

func resealing(secret command.Secret, id uint64, from, to string) *command.Reseal {
	sum := sha256.Sum256([]byte(from))
	return &command.Reseal{Secret: secret, Id: id, Replaces: sum[:], Sealed: []byte(to)}
}

func TestReseal_ReplacesTheSecretThatWasOpenedAndNothingElse(t *testing.T) {
	b := newBank(t, DefaultLimits())
	put := customer(1, "alice")
	put.PasswordSealed, put.TotpSealed, put.PhoneSealed = []byte("password"), []byte("totp"), []byte("phone")
	b.must(Done, put)
	b.must(Done, &command.PutKey{Id: 100, Sealed: []byte("root")})
	b.must(Done, &command.PutAuthority{Id: 7, Fingerprint: make([]byte, 32), Sealed: []byte("authority")})
	before, _ := b.m.CustomerByID(1)
	access, _ := b.m.Access(1)
	for secret, from := range map[command.Secret]string{
		command.Secret_SECRET_PASSWORD: "password", command.Secret_SECRET_TOTP: "totp", command.Secret_SECRET_PHONE: "phone",
		command.Secret_SECRET_ROOT_KEY: "root", command.Secret_SECRET_AUTHORITY: "authority",
	} {
		id := map[command.Secret]uint64{command.Secret_SECRET_ROOT_KEY: 100, command.Secret_SECRET_AUTHORITY: 7}[secret]
		if id == 0 {
			id = 1
		}
		b.must(NotAllowed, resealing(secret, id, "another", "new "+from))
		b.must(NotFound, resealing(secret, 1<<40, from, "new "+from))
		b.must(Done, resealing(secret, id, from, "new "+from))
		b.must(NotAllowed, resealing(secret, id, from, "newer"))
	}
	b.must(BadCommand, resealing(0, 1, "password", "x"))
	b.must(BadCommand, resealing(command.Secret_SECRET_PASSWORD, 1, "new password", ""))
	after, _ := b.m.CustomerByID(1)
	page := b.m.Customers(0, 10)
	if string(after.PasswordSealed) != "new password" || string(after.TOTPSealed) != "new totp" || string(after.PhoneSealed) != "new phone" || string(page[0].PasswordSealed) != "new password" || page[0].ID != 1 {
		t.Errorf("the customer has %q, %q and %q", after.PasswordSealed, after.TOTPSealed, after.PhoneSealed)
	}
	if now, _ := b.m.Access(1); now != access || after.PasswordChanged != before.PasswordChanged || after.Username != before.Username || !slices.Equal(after.Accounts, before.Accounts) {
		t.Errorf("something else has changed: %+v, %+v", now, after)
	}
	keys := b.m.Keys()
	if string(keys[len(keys)-1].Sealed) != "new root" || string(b.m.Membership().Authority(7).Sealed) != "new authority" {
		t.Errorf("the root key is %q, the authority %q", keys[len(keys)-1].Sealed, b.m.Membership().Authority(7).Sealed)
	}
}

func TestWebhookSecret_SurvivesASnapshotAndIsResealed(t *testing.T) {
	b := newBank(t, DefaultLimits())
	put := partner(1)
	put.WebhookSecretSealed, put.DebitsPerSecond = []byte("secret"), 7
	b.must(Done, put)
	b.must(NotAllowed, resealing(command.Secret_SECRET_WEBHOOK, 1, "another", "new"))
	b.must(NotFound, resealing(command.Secret_SECRET_WEBHOOK, 1<<32|1, "secret", "new"))
	b.must(Done, resealing(command.Secret_SECRET_WEBHOOK, 1, "secret", "new"))
	m, _ := restored(t, b.m, b.store, DefaultLimits())
	if p, _ := m.Partner(1); string(p.WebhookSecretSealed) != "new" || p.DebitsPerSecond != 7 || p.WebhooksDisabled {
		t.Errorf("%+v", p)
	}
}

func TestSymmetricWebhooks_NeedTheSecretAndSurviveASnapshot(t *testing.T) {
	b := newBank(t, DefaultLimits())
	put := partner(1)
	put.SymmetricWebhooks = true
	b.must(BadCommand, put)
	put.WebhookSecretSealed = []byte("secret")
	b.must(Done, put)
	m, _ := restored(t, b.m, b.store, DefaultLimits())
	if p, _ := m.Partner(1); !p.SymmetricWebhooks || p.FinalWebhooks {
		t.Errorf("%+v", p)
	}
	b.must(Done, partner(1))
	if p, _ := b.m.Partner(1); p.SymmetricWebhooks {
		t.Error("the setting has outlived the secret")
	}
}
