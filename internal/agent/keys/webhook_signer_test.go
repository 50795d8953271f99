package keys

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/frontend/partner/webhook"
	"netbank/session"
)

// upgraded is a bank with a root key for each day. Those of the first two days are bank-wide, as in the data of 0.1.0.
type upgraded struct{ t *testing.T }

func rootOf(day int) []byte { return bytes.Repeat([]byte{byte(day)}, session.RootKeySize) }

// node returns the signer of a node that knows the root keys up to a day.
func (u *upgraded) node(day int) *Signer {
	key, err := kek.New(make([]byte, kek.Size))
	if err != nil {
		u.t.Fatal(err)
	}
	s := new(Signer)
	var keys []journal.Key
	for d := 1; d <= day; d++ {
		created := journal.Millis(int64(d) * session.RotateEvery.Milliseconds())
		keys = append(keys, journal.Key{ID: uint32(d), Sealed: key.Seal(session.RootKeyPurpose, rootOf(d)), Created: created, PerPartner: d > 2})
		if err := s.Refresh(keys, key); err != nil {
			u.t.Fatal(err)
		}
	}
	return s
}

// oldKeys returns the bank-wide keys.
func (u *upgraded) oldKeys(day int) []string {
	key, err := webhook.NewKey(rootOf(day), rootOf(day-1))
	if err != nil {
		u.t.Fatal(err)
	}
	return key.PublicKeys()
}

// verifies reports whether the leader's message to partner 1 verifies with these keys, as the partners' guide describes it.
func (u *upgraded) verifies(leader *Signer, keys []string) bool {
	content := []byte("id.1793613600.{}")
	signatures := strings.Fields(string(leader.AppendPartnerSignature(nil, 1, content)))
	if len(signatures) > 2 {
		u.t.Errorf("%d signatures; openapi.yaml promises at most two", len(signatures))
	}
	decode := func(text, prefix string) []byte {
		raw, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(text, prefix))
		if err != nil {
			u.t.Fatal(err)
		}
		return raw
	}
	return slices.ContainsFunc(keys, func(key string) bool {
		return slices.ContainsFunc(signatures, func(s string) bool { return ed25519.Verify(decode(key, "whpk_"), content, decode(s, "v1a,")) })
	})
}

func TestWebhooks_VerifyAtNoOtherPartnerAfterTwoRotations(t *testing.T) {
	u := &upgraded{t}
	for day := 2; day <= 5; day++ {
		leader, bankWide := u.node(day), day < 4
		if got := u.verifies(leader, leader.PartnerPublicKeys(2)); got != bankWide {
			t.Errorf("day %d: verifies at another partner: %v", day, got)
		}
		if got := u.verifies(leader, u.oldKeys(day)); got != bankWide {
			t.Errorf("day %d: verifies with the bank-wide keys: %v", day, got)
		}
	}
}

// Nodes look for new keys once a minute, so the one that is asked may be a generation behind the leader, or ahead.
func TestWebhooks_VerifyWithTheKeysOfEveryNode(t *testing.T) {
	u := &upgraded{t}
	for day := 3; day <= 6; day++ {
		f := func(leaderDay, askedDay int) {
			t.Helper()
			leader, asked := u.node(leaderDay), u.node(askedDay)
			if !u.verifies(leader, asked.PartnerPublicKeys(1)) {
				t.Errorf("day %d: the partner's keys do not fit", day)
			}
			if day > 4 && u.verifies(leader, asked.PartnerPublicKeys(2)) {
				t.Errorf("day %d: another partner's keys fit", day)
			}
		}
		f(day, day)
		f(day, day-1)
		f(day-1, day)
	}
}
