package session

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
)

func TestRotation_OldCookiesOpenUntilTheKeyGoesAndNewOnesAreSealedWithTheNew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		old := signedIn(t, s)
		b.rotate(2)
		if err := s.Refresh(); err != nil {
			t.Fatal(err)
		}
		if early := signedIn(t, s); sealedWith(t, early.Cookie) != 1 {
			t.Fatal("a key is used before the other nodes can know it")
		}
		time.Sleep(SealDelay)
		again := signedIn(t, s)
		if sealedWith(t, old.Cookie) != 1 || sealedWith(t, again.Cookie) != 2 {
			t.Fatal("the newest key is not used")
		}
		c := again.Session.state()
		underOld := withKey(t, s, 1, &c)
		opened(t, s, underOld)
		opened(t, s, again.Cookie)

		for id := uint32(3); b.Keys()[0].ID == 1; id++ { // until the journal drops the oldest
			b.rotate(id)
		}
		if err := s.Refresh(); err != nil {
			t.Fatal(err)
		}
		refused(t, s, underOld, ErrNoSession)
		opened(t, s, again.Cookie)
	})
}

// Whoever has copied a root key can forge cookies and consents, and knows the codes that are sent for them. That must end soon
// after the key was replaced.
func TestRotation_AReplacedKeyOpensOnlyForAsLongAsWhatItHasSealedIsValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		b.Skip(10 * RotateEvery)
		in := signedIn(t, s)
		copied := &KeyRing{}
		copied.generations.Store(new(slices.Clone(*s.generations.Load())))
		b.rotate(2)
		if err := s.Refresh(); err != nil {
			t.Fatal(err)
		}
		replaced := s.clock()
		opened(t, s, in.Cookie)
		for _, k := range []kind{consentKind, cookieKind, passKind, deviceKind} {
			opens := func() bool {
				token, err := copied.seal(&k, []byte("forged"), new(scratch), s.clock())
				if err != nil {
					t.Fatal(err)
				}
				_, err = s.KeyRing.open(&k, []byte(token), new(scratch), s.clock())
				return err == nil
			}
			b.Skip(replaced.Add(SealDelay + SealedLateMax + k.lifetime).Sub(s.clock()))
			if !opens() {
				t.Errorf("%s: what may still be valid is refused", k.purpose)
			}
			time.Sleep(time.Millisecond)
			if opens() {
				t.Errorf("%s: the replaced key opens longer than anything that it has sealed", k.purpose)
			}
		}
		refused(t, s, in.Cookie, ErrExpired)
	})
}

func TestRotation_AMissingNewKeyEndsNoSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		b.Skip(30 * RotateEvery)
		opened(t, s, signedIn(t, s).Cookie)
		if !s.CheckLink(payment, []byte(s.LinkMAC(payment))) {
			t.Fatal("a link was refused")
		}
	})
}

func TestRotation_ACookieUnderAKeyThatOnlyAnotherNodeKnowsIsOpened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		behind := newStore(t, b, dropped{})
		b.rotate(2)
		time.Sleep(SealDelay)
		ahead := newStore(t, b, dropped{})
		in := signedIn(t, ahead)
		opened(t, behind, in.Cookie)
	})
}

// Nodes look for new keys once a minute. In the minute after the daily rotation, whoever came from a shop could be told that
// there was no such payment.
func TestRotation_ALinkUnderAKeyThatOnlyAnotherNodeKnowsIsAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		behind := newStore(t, b, dropped{})
		b.rotate(2)
		time.Sleep(SealDelay)
		if !behind.CheckLink(payment, []byte(newStore(t, b, dropped{}).LinkMAC(payment))) {
			t.Error("the link is refused")
		}
	})
}

func TestUnknownKeysAreLookedUpOncePerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		looks := 0
		ring, err := NewKeyRing(func() []journal.Key { looks++; return b.Keys() }, b.kek, time.Now)
		if err != nil {
			t.Fatal(err)
		}
		looks = 0
		forged := encoding.EncodeToString(append([]byte{tokenVersion, 0, 0, 0, 99}, make([]byte, tokenOverhead-tokenHeader+cookieContent)...))
		for range 100 {
			if _, err := ring.openCookie([]byte(forged), time.Now()); !errors.Is(err, ErrNoSession) {
				t.Fatal(err)
			}
		}
		if looks != 1 {
			t.Fatalf("100 forged tokens at the same moment caused %d look-ups", looks)
		}
		time.Sleep(refreshEvery)
		_, _ = ring.openCookie([]byte(forged), time.Now())
		if looks != 2 {
			t.Fatalf("%d look-ups after a second", looks)
		}
	})
}

func TestRotation_UnderLoadLosesNoSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, nil)
		in := signedIn(t, s)
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() {
				for range 200 {
					session, err := s.Open([]byte(in.Cookie))
					if err != nil {
						t.Errorf("Open = %v", err)
						return
					}
					if !s.CheckLink(payment, []byte(s.LinkMAC(payment))) || !session.CheckCSRF([]byte(session.CSRFToken())) {
						t.Error("a link or a form was refused")
					}
				}
			})
		}
		for id := range uint32(20) {
			b.rotate(id + 2)
			if err := s.Refresh(); err != nil {
				t.Error(err)
			}
		}
		all.Wait()
	})
}

func TestRefreshUsesValidKeysAndNamesInvalidOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		b.putKey(3, []byte("damaged"))
		b.putKey(4, b.kek.Seal(RootKeyPurpose, []byte("short")))
		err := s.Refresh()
		if err == nil || !strings.Contains(err.Error(), "root key 3") || !strings.Contains(err.Error(), "root key 4 has 5 bytes") {
			t.Fatalf("Refresh = %v", err)
		}
		opened(t, s, signedIn(t, s).Cookie)
	})
}

func TestRingIsBounded(t *testing.T) {
	under := newKEK(t, 9)
	var keys []journal.Key // more than a journal keeps
	for id := range uint32(KeysMax + 10) {
		keys = append(keys, journal.Key{ID: id + 1, Sealed: sealedRootKey(under, id+1), Created: journal.MillisOf(time.Now())})
	}
	ring, err := NewKeyRing(func() []journal.Key { return keys }, under, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	if n := len(*ring.generations.Load()); n != KeysMax {
		t.Fatalf("%d keys in the ring, want %d", n, KeysMax)
	}
}

func TestWithoutAKeyNothingIsSealedAndNoAttemptIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bankWithoutKey(t)
		session := signedIn(t, newStore(t, newBank(t), dropped{})).Session
		s := newStore(t, b, dropped{})
		attempts := b.count("attempt")
		if _, err := s.SignIn(nowhere, "anna", secret, soon()); !errors.Is(err, ErrNoKey) || b.count("attempt") != attempts {
			t.Fatalf("SignIn = %v", err)
		}
		if _, err := s.PreparePassword(session, secret, chosen, soon()); !errors.Is(err, ErrNoKey) || b.count("attempt") != attempts {
			t.Fatalf("PreparePassword = %v", err)
		}
		if _, err := s.SealConsent(session, Consent{Amount: journal.Money{Currency: "CNY"}}); !errors.Is(err, ErrNoKey) {
			t.Fatalf("SealConsent = %v", err)
		}
		session.Seen = session.Seen.Add(time.Minute)
		if s.LinkMAC(journal.PaymentID{}) != "" || s.RememberDevice(session, nil) != "" || s.Renew(session) != "" {
			t.Fatal("something was sealed without a key")
		}
	})
}

func TestRotationIsDueOnceADayAndAtTheBeginning(t *testing.T) {
	day := journal.Millis(RotateEvery.Milliseconds())
	f := func(want bool, now journal.Millis, keys ...journal.Key) {
		t.Helper()
		if got := RotationDue(keys, now); got != want {
			t.Fatalf("RotationDue(%v, %d) = %v", keys, now, got)
		}
	}
	f(true, 0)
	f(false, 1000, journal.Key{ID: 1, Created: 1000})
	f(false, 999+day, journal.Key{ID: 1, Created: 1000})
	f(true, 1000+day, journal.Key{ID: 1, Created: 1000})
	f(false, 1000+day, journal.Key{ID: 2, Created: 1000 + day}, journal.Key{ID: 1, Created: 1000})
	if NextKeyID(nil) != 1 || NextKeyID([]journal.Key{{ID: 4}, {ID: 2}}) != 5 {
		t.Fatal("NextKeyID")
	}
}

func TestSubKeysOfPurposesDiffer(t *testing.T) {
	seen := map[string]string{}
	for _, purpose := range []string{purposeCookie, purposeDevice, purposeConsent, purposeLink} {
		block, err := subKey(make([]byte, RootKeySize), purpose)
		if err != nil {
			t.Fatal(err)
		}
		var out [16]byte
		block.Encrypt(out[:], out[:])
		if other, ok := seen[string(out[:])]; ok {
			t.Fatalf("%s and %s have the same key", purpose, other)
		}
		seen[string(out[:])] = purpose
	}
}

// sealedWith returns the id of the key that sealed a token.
func sealedWith(t *testing.T, token string) int {
	t.Helper()
	raw, err := encoding.DecodeString(token)
	if err != nil {
		t.Fatal(err)
	}
	return int(raw[4])
}

// withKey seals a cookie with the key that has this id.
func withKey(t *testing.T, s *Store, id uint32, c *state) string {
	t.Helper()
	ring := &KeyRing{}
	all := *s.generations.Load()
	ring.generations.Store(&[]*generation{all[find(all, id)]})
	cookie, err := ring.sealCookie(c, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return cookie
}
