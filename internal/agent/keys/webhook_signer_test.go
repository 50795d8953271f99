package keys

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/frontend/partner/webhook"
	"netbank/session"
)

// leaderView is what node 1 knows of node 2.
type leaderView struct {
	role    journal.Role
	version uint32 // that node 2 has told; 0: it is not connected
	now     time.Duration
}

func (v *leaderView) Now() journal.Millis { return journal.Millis(v.now.Milliseconds()) }

func (v *leaderView) Membership() *journal.Membership {
	return &journal.Membership{Nodes: []journal.Node{{ID: 1, Role: journal.RoleCoordinator}, {ID: 2, Role: v.role}, {ID: 3, Role: v.role, Removed: 1}}}
}

func (v *leaderView) Followers() []cluster.Follower {
	if v.version == 0 {
		return nil
	}
	return []cluster.Follower{{Node: 2, Up: true, Journal: v.version}}
}

// upgraded is a bank with a root key for each day, which was upgraded on the second.
type upgraded struct {
	t    *testing.T
	view leaderView
}

func rootOf(day int) []byte { return bytes.Repeat([]byte{byte(day)}, session.RootKeySize) }

// node returns the signer of a node that knows the root keys up to a day.
func (u *upgraded) node(day int) *Signer {
	key, err := kek.New(make([]byte, kek.Size))
	if err != nil {
		u.t.Fatal(err)
	}
	s := &Signer{node: &u.view}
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

// oldKeys returns what a node with the program from before the upgrade gives to all partners.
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
	u := &upgraded{t, leaderView{role: journal.RoleWorker, version: journal.VersionCores}}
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
	for _, worker := range []uint32{journal.VersionCores, journal.VersionDiffers, 0} {
		for day := 3; day <= 6; day++ {
			f := func(since time.Duration, leaderDay, askedDay int) {
				t.Helper()
				u := &upgraded{t, leaderView{journal.RoleWorker, worker, time.Duration(day)*session.RotateEvery + since}}
				leader, asked := u.node(leaderDay), u.node(askedDay)
				if !u.verifies(leader, asked.PartnerPublicKeys(1)) {
					t.Errorf("worker of version %d, day %d: the keys of an upgraded node do not fit", worker, day)
				}
				if worker != journal.VersionCores && !u.verifies(leader, u.oldKeys(askedDay)) {
					t.Errorf("worker of version %d, day %d: its keys do not fit", worker, day)
				}
				if day > 4 && u.verifies(leader, asked.PartnerPublicKeys(2)) {
					t.Errorf("worker of version %d, day %d: another partner's keys fit", worker, day)
				}
			}
			f(time.Hour, day, day)
			f(time.Second, day, day)
			f(RotateEvery, day, day-1)
			f(RotateEvery, day-1, day)
		}
	}
}

func TestTheFirstRootKeyWaitsForTheFoundersButNotForever(t *testing.T) {
	f := func(view leaderView, want bool) {
		t.Helper()
		if got := awaitsFounders(&view, 1); got != want {
			t.Errorf("%+v: waits is %v", view, got)
		}
	}
	f(leaderView{role: journal.RoleCoordinator}, true)
	f(leaderView{role: journal.RoleCoordinator, version: journal.VersionCores}, false)
	f(leaderView{role: journal.RoleCoordinator, now: FoundersWait}, false)
	f(leaderView{role: journal.RoleWorker}, false)
}
