package keys

import (
	"context"
	"crypto/rand"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
	"netbank/cluster/phrase"
	"netbank/frontend/partner/webhook"
	"netbank/internal/banktest/nodetest"
	"netbank/session"
)

// After somebody has left who may have copied the key-encryption key, what is written from then on must be safe from it, and
// no customer may notice.
func TestTheKeyEncryptionKeyIsReplacedWhileTheBankIsOpen(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "kek")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(kek.Generate(path))
	key, err := kek.Load(path)
	must(err)
	logger := slog.New(slog.DiscardHandler)
	node := nodetest.Open(t).Node
	rotation := NewRotation(key, path, node, nil, logger)
	must(EnsureRoot(node, key))
	if !node.Keys()[0].PerPartner {
		t.Error("a new bank begins with a bank-wide key for webhooks")
	}
	const customers = cluster.CustomersPage + 5
	for id := journal.CustomerID(1); id <= customers; id++ {
		body := make([]byte, 16)
		rand.Read(body)
		put := &command.PutCustomer{
			Id: uint64(id), Username: "customer" + string(rune('a'+id%26)) + strings.Repeat("x", int(id/26)), Name: "A", Locale: "en",
			PasswordSealed: key.Seal(session.PasswordPurpose(id), []byte("hash")), PhoneSealed: key.Seal(session.PhonePurpose(id), []byte("+86")),
		}
		result, err := node.Submit(&journal.Command{Id: body, Body: &command.Command_PutCustomer{PutCustomer: put}}, time.Now().Add(time.Minute))
		must(err)
		if result.Verdict != journal.Done {
			t.Fatal(result.Verdict)
		}
	}
	shop := &command.PutPartner{Id: 7, Name: "Shop", WebhookSecretSealed: key.Seal(webhook.SecretPurpose(7), []byte("secret"))}
	_, err = node.Submit(&journal.Command{Body: &command.Command_PutPartner{PutPartner: shop}}, time.Now().Add(time.Minute))
	must(err)
	next, err := kek.Add(path)
	must(err)
	must(key.Reload(path))
	sealedUnder := func(want string) {
		t.Helper()
		if got, err := rotation.SealedUnder(t.Context()); err != nil || strings.Join(got, ",") != want {
			t.Errorf("the secrets are said to be under %v, want %s: %v", got, want, err)
		}
	}
	sealedUnder(key.Seals())
	var said *phrase.Phrase
	whole := false
	for steps := 0; !whole; steps++ {
		if steps == 10 {
			t.Fatalf("after ten steps it says: %s", said)
		}
		said, whole, err = rotation.rekeyOnce(t.Context(), next)
		must(err)
		rotation.Follow()
	}
	if !strings.Contains(said.Text, next) || key.Seals() != next {
		t.Errorf("%s seals, and operators read: %s", key.Seals(), said)
	}
	sealedUnder(next) // as at a new leader, which has made no pass yet
	ended, end := context.WithCancel(t.Context())
	end()
	if _, whole, err := rotation.rekeyOnce(ended, next); whole || err == nil {
		t.Error("a pass that was cut short says that the old key is not needed any more")
	}
	text, err := os.ReadFile(path)
	must(err)
	_, newest, _ := strings.Cut(string(text), "\n")
	must(os.WriteFile(path, []byte(newest), 0o600))
	only, err := kek.Load(path)
	must(err)
	partner, _ := node.Partner(7)
	if secret, err := only.Open(webhook.SecretPurpose(7), partner.WebhookSecretSealed); string(secret) != "secret" {
		t.Errorf("the partner's secret does not open with the new key alone: %v", err)
	}
	for id := journal.CustomerID(1); id <= customers; id++ {
		c, _, _ := node.CustomerByID(id)
		if secret, err := only.Open(session.PasswordPurpose(id), c.PasswordSealed); string(secret) != "hash" {
			t.Fatalf("the password of customer %d does not open with the new key alone: %v", id, err)
		}
		if secret, err := only.Open(session.PhonePurpose(id), c.PhoneSealed); string(secret) != "+86" {
			t.Fatalf("the number of customer %d does not open with the new key alone: %v", id, err)
		}
	}
	if keys := node.Keys(); len(keys) != 2 {
		t.Errorf("there are %d root keys; whoever had the old key-encryption key knows the one that seals cookies, consents and codes", len(keys))
	}
	if keys := node.Keys(); !keys[0].Kept || keys[1].Kept {
		t.Error("the first root key is not the one that is kept for passkeys")
	}
	for _, k := range node.Keys() {
		if _, err := only.Open(session.RootKeyPurpose, k.Sealed); err != nil {
			t.Errorf("root key %d: %v", k.ID, err)
		}
	}
}
