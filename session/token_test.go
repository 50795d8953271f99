package session

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
)

// tokens holds one valid token of each kind, and what opens it.
type tokens struct {
	bank                          *bank
	store                         *Store
	session                       *Session
	cookie, device, consent, link string
}

var payment = journal.PaymentID{0x01, 0x9a, 0xb0, 0xc4, 0x5b, 0x7e, 0x7c, 0x3a, 0x9d, 0x2f, 1, 2, 3, 4, 5, 6}

var seen = Consent{
	Payment:         payment,
	Amount:          journal.Money{Minor: 12_345, Currency: "CNY"},
	CreditorAccount: "6222029999999999",
	CreditorName:    "示例商店 Example Shop",
	DebtorAccount:   "6222020000000001",
}

func newTokens(t testing.TB) tokens {
	t.Helper()
	b := newBank(t)
	s := newStore(t, b, dropped{})
	in := signedIn(t, s)
	consent, err := s.SealConsent(in.Session, seen)
	if err != nil {
		t.Fatal(err)
	}
	return tokens{b, s, in.Session, in.Cookie, s.RememberDevice(in.Session, nil), consent, s.LinkMAC(payment)}
}

func (k *tokens) opensCookie(b []byte) bool { _, err := k.store.Open(b); return err == nil }
func (k *tokens) opensDevice(b []byte) bool { return k.store.KnowsDevice(k.session, b) }

func (k *tokens) opensConsent(b []byte) bool {
	_, err := k.store.OpenConsent(k.session, b)
	return err == nil
}
func (k *tokens) opensLink(b []byte) bool { return k.store.CheckLink(payment, b) }

// all calls f for each kind of token.
func (k *tokens) all(f func(kind, token string, opens func([]byte) bool)) {
	f("cookie", k.cookie, k.opensCookie)
	f("device", k.device, k.opensDevice)
	f("consent", k.consent, k.opensConsent)
	f("link", k.link, k.opensLink)
}

func TestTamperingWithAnyCharacterOfATokenIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTokens(t)
		k.all(func(kind, token string, opens func([]byte) bool) {
			if !opens([]byte(token)) {
				t.Fatalf("%s: a genuine token was refused", kind)
			}
			for i := range token {
				for _, c := range []byte("AZaz09-_=\n\x00\xff") {
					if c == token[i] {
						continue
					}
					changed := []byte(token)
					changed[i] = c
					if opens(changed) {
						t.Fatalf("%s: %q at position %d was accepted", kind, c, i)
					}
				}
				if opens([]byte(token[:i])) {
					t.Fatalf("%s: accepted although truncated to %d characters", kind, i)
				}
				if opens([]byte(token[:i] + "\n" + token[i:])) {
					t.Fatalf("%s: accepted with a line end at %d", kind, i)
				}
			}
			for _, bad := range []string{token + "A", token + "=", token + "\n", strings.Repeat("A", 1<<16)} {
				if opens([]byte(bad)) {
					t.Fatalf("%s: %d characters were taken", kind, len(bad))
				}
			}
		})
	})
}

func TestTamperingWithAnyBitOfATokenIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTokens(t)
		k.all(func(kind, token string, opens func([]byte) bool) {
			raw, err := encoding.DecodeString(token)
			if err != nil {
				t.Fatal(err)
			}
			for i := range 8 * len(raw) {
				raw[i/8] ^= 1 << (i % 8)
				if opens([]byte(encoding.EncodeToString(raw))) {
					t.Fatalf("%s: accepted with bit %d changed", kind, i)
				}
				raw[i/8] ^= 1 << (i % 8)
			}
		})
	})
}

func TestTokensAreValidForOnePurposeOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTokens(t)
		k.all(func(kind, token string, _ func([]byte) bool) {
			k.all(func(other, _ string, opens func([]byte) bool) {
				if kind != other && opens([]byte(token)) {
					t.Fatalf("a %s was taken as a %s", kind, other)
				}
			})
		})
		// This must hold even if the contents have the same size and the key is the same.
		memory := new(scratch)
		same := func(purpose string) kind {
			return kind{purpose, LinkLifetime, deviceKind.aead}
		}
		one, two := same("one"), same("two")
		token, err := k.store.seal(&one, []byte("content"), memory, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := k.store.KeyRing.open(&two, []byte(token), memory, time.Now()); !errors.Is(err, errToken) {
			t.Fatalf("open = %v", err)
		}
	})
}

func TestTokensFromAClockFarAheadAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTokens(t)
		k.all(func(kind, token string, opens func([]byte) bool) {
			clock := &k.bank.ahead
			if *clock = -skewMax; !opens([]byte(token)) {
				t.Errorf("%s: refused at a node that is %s behind", kind, skewMax)
			}
			if *clock -= time.Millisecond; opens([]byte(token)) && kind != "link" { // a link is as old as its key
				t.Errorf("%s: accepted although it was made more than %s in the future", kind, skewMax)
			}
			*clock = 0
		})
	})
}

func TestCookieWithUnknownFlagsIsRefused(t *testing.T) {
	c := state{customer: 1, epoch: 2, signedIn: 3, lastSeen: 4, knownDevice: true}
	b := c.encode(nil)
	var got state
	if !got.decode(b) || got != c {
		t.Fatalf("decode = %+v", got)
	}
	b[len(b)-1] |= 1 << 7
	if got.decode(b) || got.decode(b[:len(b)-1]) {
		t.Fatal("a cookie of a later version was accepted")
	}
}

func TestConsentGivesBackWhatTheCustomerSaw(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTokens(t)
		want := seen
		want.Issued = time.Now()
		got, err := k.store.OpenConsent(k.session, []byte(k.consent))
		if err != nil || !got.Issued.Equal(want.Issued) {
			t.Fatalf("OpenConsent = %+v, %v", got, err)
		}
		want.Bond = got.Bond
		if got != want {
			t.Fatalf("OpenConsent = %+v, want %+v", got, want)
		}
	})
}

// Released nodes read and write these bytes, and have passkeys sign their hash.
func TestConsentOfAPaymentKeepsItsFormatAndThatOfAMandateBindsTheTerms(t *testing.T) {
	c := Consent{
		Bond: Bond{Issued: time.UnixMilli(0)}, Amount: journal.Money{Minor: 258, Currency: "CNY"}, CreditorAccount: "a", CreditorName: "bc", DebtorAccount: "d",
	}
	released := strings.Repeat("\x00", 62+16+6) + "\x01\x02CNY\x00\x01a\x00\x02bc\x00\x01d"
	if got := string(c.encode(nil)); got != released || c.Challenge() != sha256.Sum256([]byte("netbank payment by passkey v1"+released)) {
		t.Errorf("a payment's consent is %q, or its challenge has changed", got)
	}
	challenges := map[[sha256.Size]byte]bool{}
	for c.Terms[31] = range byte(3) {
		challenges[c.Challenge()] = true
		if got, err := decodeConsent(c.encode(nil)); got != c || err != nil {
			t.Errorf("%+v comes back as %+v, %v", c, got, err)
		}
	}
	if len(challenges) != 3 {
		t.Error("the challenge does not depend on the terms")
	}
}

func TestConsentIsValidForTenMinutesAndItsOwnSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTokens(t)
		f := func(session *Session, want error) {
			t.Helper()
			if _, err := k.store.OpenConsent(session, []byte(k.consent)); !errors.Is(err, want) {
				t.Fatalf("OpenConsent = %v, want %v", err, want)
			}
		}
		next, stranger := *k.session, *k.session
		next.Epoch++
		stranger.Customer++
		f(&next, ErrConsent)
		f(&stranger, ErrConsent)
		time.Sleep(ConsentLifetime - time.Millisecond)
		f(k.session, nil)
		time.Sleep(time.Millisecond)
		f(k.session, ErrConsentExpired)
	})
}

func TestConsentOfTheLargestPaymentFitsAndALargerOneIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTokens(t)
		text := strings.Repeat("图", ConsentTextMax/3)
		largest := Consent{Amount: journal.Money{Currency: "CNY"}, CreditorAccount: text, CreditorName: text, DebtorAccount: text}
		token, err := k.store.SealConsent(k.session, largest)
		if err != nil || len(token) > tokenSizeMax {
			t.Fatalf("%d characters, %v", len(token), err)
		}
		if got, err := k.store.OpenConsent(k.session, []byte(token)); err != nil || got.DebtorAccount != text {
			t.Fatal(err)
		}
		largest.CreditorName += "12"
		if _, err := k.store.SealConsent(k.session, largest); err == nil || !strings.Contains(err.Error(), "281 bytes") {
			t.Fatalf("SealConsent = %v", err)
		}
		if _, err := k.store.SealConsent(k.session, Consent{Amount: journal.Money{Currency: "CN"}}); err == nil || !strings.Contains(err.Error(), `"CN"`) {
			t.Fatalf("SealConsent = %v", err)
		}
	})
}

func TestLinkIsShortAndValidOnlyForItsPaymentAndKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTokens(t)
		s := k.store
		if len(k.link) != LinkSize || k.link != s.LinkMAC(payment) {
			t.Fatalf("link %q", k.link)
		}
		other := payment
		other[15]++
		if s.CheckLink(other, []byte(k.link)) {
			t.Fatal("a link was accepted for another payment")
		}
		// After 256 rotations another key has the same last byte, and both must be tried.
		k.bank.rotate(257)
		if err := s.Refresh(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(SealDelay)
		if s.LinkMAC(payment) == k.link || !s.CheckLink(payment, []byte(k.link)) || !s.CheckLink(payment, []byte(s.LinkMAC(payment))) {
			t.Fatal("links of two keys whose ids end in the same byte are confused")
		}
		k.bank.Skip(SealedLateMax + LinkLifetime + time.Millisecond)
		if !s.CheckLink(payment, []byte(s.LinkMAC(payment))) {
			t.Fatal("the newest key's link was refused")
		}
		if s.CheckLink(payment, []byte(k.link)) {
			t.Fatal("a link was accepted after its key's lifetime")
		}
	})
}

func TestDeviceIsKnownToItsCustomerForHalfAYear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTokens(t)
		if k.store.RememberDevice(k.session, []byte(k.device)) != "" {
			t.Fatal("a new device cookie was replaced")
		}
		stranger := *k.session
		stranger.Customer++
		if k.store.RememberDevice(&stranger, []byte(k.device)) == "" {
			t.Fatal("another customer got no separate device cookie")
		}
		if !k.store.KnowsDevice(k.session, []byte(k.device)) || k.store.KnowsDevice(&stranger, []byte(k.device)) || k.store.KnowsDevice(&stranger, nil) {
			t.Fatal("a device is known to another customer than its own")
		}
		k.bank.Skip(deviceRenewAfter)
		if k.store.RememberDevice(k.session, []byte(k.device)) == "" {
			t.Fatal("an old device cookie was not replaced")
		}
		k.bank.Skip(DeviceLifetime - deviceRenewAfter - time.Millisecond)
		if !k.opensDevice([]byte(k.device)) {
			t.Fatal("a device was forgotten too early")
		}
		time.Sleep(time.Millisecond)
		if k.opensDevice([]byte(k.device)) {
			t.Fatal("a device is never forgotten")
		}
	})
}

// While a cluster is upgraded, a page may come from a node with one program and be sent to a node with the other. What was
// sealed by the program of 2026-12-21 must have the same meaning and the same bytes here. If you have to change a content,
// write the old one until all nodes can read the new one.
func TestTokens_HaveTheSameContentInEarlierPrograms(t *testing.T) {
	f := func(kind, content string, again func(content []byte) []byte) {
		t.Helper()
		b, err := hex.DecodeString(content)
		if err != nil {
			t.Fatal(err)
		}
		if got := again(b); !bytes.Equal(got, b) {
			t.Errorf("%s: an earlier program writes\n%x, this one\n%x", kind, b, got)
		}
	}
	const bond = "00000000000000070000000000000009000001a295e5e0007369787465656e206c6574746572732e2000000000000000000001a295e5e3e8313233343536"
	f("cookie", "00000000000000070000000000000009000001a295e5e000000001a295e5e3e87369787465656e206c6574746572732e01", func(b []byte) []byte {
		var c state
		c.decode(b)
		return c.encode(nil)
	})
	f("consent", bond+"019ab0c45b7e7c3a9d2f0102030405060000000000003039434e590010363232323032393939393939393939390019e7a4bae4be8be59586e5ba97"+
		"204578616d706c652053686f70001036323232303230303030303030303031", func(b []byte) []byte {
		c, _ := decodeConsent(b)
		return c.encode(nil)
	})
	f("change", bond+"040000000000000000000000067365616c65647768617420746865206e65772070617373776f7264207265706c616365732e2e", func(b []byte) []byte {
		c, _ := decodeChange(b)
		return c.encode(nil)
	})
}
