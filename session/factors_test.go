package session

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/session/passkeytest"
)

var site = PasskeySite{Domain: "bank.example", Origin: "https://pay.bank.example", Name: "Bank"}

// withPhone gives anna a telephone number.
func (b *bank) withPhone() { b.withNumber("+8613800001234") }

func (b *bank) withNumber(number string) {
	b.edit(anna, func(c *command.PutCustomer) { c.PhoneSealed = b.kek.Seal(PhonePurpose(anna), []byte(number)) })
}

// withPasskey enrols a passkey of an authenticator, as a customer does.
func withPasskey(t *testing.T, s *Store, session *Session) *passkeytest.Authenticator {
	t.Helper()
	a := passkeytest.New(site.Origin)
	asked := Change{Kind: NewPasskey}
	token, err := s.SealChange(session, asked)
	if err != nil {
		t.Fatal(err)
	}
	if asked, err = s.OpenChange(session, []byte(token)); err != nil {
		t.Fatal(err)
	}
	made, err := a.Create(site.creationOptions(session, clearHandle(session.Customer), asked.Challenge(), nil))
	if err != nil {
		t.Fatal(err)
	}
	key, err := s.MadePasskey(asked.Challenge(), []byte(made))
	if err != nil {
		t.Fatalf("MadePasskey = %v", err)
	}
	key.Name = "Telephone"
	add := Change{Kind: AddPasskey, Passkey: key}
	if token, err = s.SealChange(session, add); err != nil {
		t.Fatal(err)
	}
	if add, err = s.OpenChange(session, []byte(token)); err != nil {
		t.Fatal(err)
	}
	step, err := checkCode(s, session, codeAt(t, time.Now()), soon())
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Enact(session, &add, journal.TOTP(step), soon()); err != nil {
		t.Fatalf("Enact = %v", err)
	}
	return a
}

// withSite makes a node accept passkeys.
func withSite(s *Store) *Store {
	s.site = site
	return s
}

// swapped changes one character of a base64url text.
func swapped(s string, at int) string {
	other := "A"
	if s[at] == 'A' {
		other = "B"
	}
	return s[:at] + other + s[at+1:]
}

func resealed(t *testing.T, s *Store, session *Session, c Consent) Consent {
	t.Helper()
	token, err := s.SealConsent(session, c)
	if err != nil {
		t.Fatal(err)
	}
	opened, err := s.OpenConsent(session, []byte(token))
	if err != nil {
		t.Fatal(err)
	}
	return opened
}

// The list of passkeys that followed said that there was none.
func TestFactors_ShowAChangeAtTheFollowerThatMadeIt(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := withSite(node())
		session := signedIn(t, s).Session
		follow(s, b, false)
		withPasskey(t, s, session)
		if have, err := s.Factors(session); err != nil || len(have.Passkeys) != 1 {
			t.Errorf("the customer has %d passkeys, %v", len(have.Passkeys), err)
		}
	})
}

func TestDynamicLinking_AChangedPayeeOrAmountVoidsTheAssertion(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := withSite(node())
		session := signedIn(t, s).Session
		a := withPasskey(t, s, session)
		consent := resealed(t, s, session, seen)
		have, err := s.Factors(session)
		if err != nil || len(have.Passkeys) != 1 {
			t.Fatalf("Factors = %+v, %v", have, err)
		}
		sign := func() []byte {
			t.Helper()
			text, err := a.Get(site.AssertionOptions(consent.Challenge(), have.Passkeys))
			if err != nil {
				t.Fatal(err)
			}
			return []byte(text)
		}
		refused := func(change func(*Consent)) {
			t.Helper()
			other := consent
			change(&other)
			if _, err := s.CheckPasskey(session, seen.Subject(), other.Challenge(), sign(), soon()); !errors.Is(err, ErrWrong) {
				t.Fatalf("CheckPasskey = %v", err)
			}
			if err := s.ForgiveCode(session, seen.Subject(), command.Factor_FACTOR_PASSKEY, soon()); err != nil {
				t.Fatal(err)
			}
		}
		refused(func(c *Consent) { c.Payment[15]++ })
		refused(func(c *Consent) { c.Amount.Minor++ })
		refused(func(c *Consent) { c.Amount.Currency = "USD" })
		refused(func(c *Consent) { c.CreditorAccount += "1" })
		refused(func(c *Consent) { c.CreditorName += " Ltd" })
		refused(func(c *Consent) { c.DebtorAccount += "1" })
		refused(func(c *Consent) { c.nonce[0]++ }) // the same payment, confirmed again
		refused(func(c *Consent) { c.epoch++ })
		signed := sign()
		for range 2 { // a double click
			proof, err := s.CheckPasskey(session, seen.Subject(), consent.Challenge(), signed, soon())
			if err != nil || proof.Factor != command.Factor_FACTOR_PASSKEY || proof.SignCount != a.Count {
				t.Fatalf("CheckPasskey = %+v, %v", proof, err)
			}
		}
		if access, _, _ := b.Access(anna); access.Lanes[journal.LaneOneTimeCode].Failures != 1 {
			t.Errorf("a double click counts as %d attempts", access.Lanes[journal.LaneOneTimeCode].Failures)
		}
		if n := testutil.ToFloat64(s.metrics.passkeys.WithLabelValues("ok")); n != 2 {
			t.Errorf("the metric counts %v passkeys that were accepted", n)
		}
	})
}

func TestPasskey_OfAnotherOriginUnverifiedUnknownOrUnsignedIsRefused(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		s := withSite(node())
		session := signedIn(t, s).Session
		a := withPasskey(t, s, session)
		consent := resealed(t, s, session, seen)
		have, _ := s.Factors(session)
		f := func(want error, by *passkeytest.Authenticator, options string, change func(string) string) {
			t.Helper()
			text, err := by.Get(options)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := s.CheckPasskey(session, seen.Subject(), consent.Challenge(), []byte(change(text)), soon()); !errors.Is(err, want) {
				t.Fatalf("CheckPasskey = %v, want %v", err, want)
			}
			if err := s.ForgiveCode(session, seen.Subject(), command.Factor_FACTOR_PASSKEY, soon()); err != nil {
				t.Fatal(err)
			}
		}
		same := func(s string) string { return s }
		options := site.AssertionOptions(consent.Challenge(), have.Passkeys)
		a.Origin = "https://pay.bank.example.evil.example"
		f(ErrWrong, a, options, same)
		a.Origin = site.Origin
		a.Careless = true
		f(ErrWrong, a, options, same)
		a.Careless = false
		f(ErrWrong, a, strings.Replace(options, `"bank.example"`, `"other.example"`, 1), same)
		f(ErrWrong, a, options, func(s string) string { return swapped(s, strings.Index(s, `"signature":"`)+40) })
		f(ErrMalformed, a, options, func(s string) string { return s + strings.Repeat(" ", assertionBytesMax) })
		f(ErrMalformed, a, options, func(s string) string { return s[1:] })
		stranger := passkeytest.New(site.Origin)
		if _, err := stranger.Create(site.creationOptions(session, clearHandle(session.Customer), consent.Challenge(), nil)); err != nil {
			t.Fatal(err)
		}
		if _, err := stranger.Get(options); err == nil {
			t.Fatal("an authenticator has a passkey that it did not create")
		}
	})
}

func TestNewPasskey_NeedNotHaveItsKeysSorted(t *testing.T) {
	a := passkeytest.New(site.Origin)
	a.Unsorted = true
	made, err := a.Create(site.creationOptions(&Session{Profile: &Profile{}}, clearHandle(1), [32]byte{1}, nil))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := (&Store{site: site}).MadePasskey([32]byte{1}, []byte(made)); err != nil {
		t.Error(err)
	}
}

func TestNewPasskey_MadeElsewhereUnverifiedOrForAnotherChangeIsRefused(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		s := withSite(node())
		session := signedIn(t, s).Session
		change := Change{Kind: NewPasskey}
		change.begin(session, time.Now())
		f := func(set func(a *passkeytest.Authenticator, c *Change)) {
			t.Helper()
			a, c := passkeytest.New(site.Origin), change
			set(a, &c)
			text, err := a.Create(site.creationOptions(session, clearHandle(session.Customer), c.Challenge(), nil))
			if err != nil {
				t.Fatal(err)
			}
			if key, err := s.MadePasskey(change.Challenge(), []byte(text)); !errors.Is(err, ErrPasskeyMade) {
				t.Fatalf("MadePasskey = %+v, %v", key, err)
			}
		}
		f(func(a *passkeytest.Authenticator, _ *Change) { a.Origin = "https://evil.example" })
		f(func(a *passkeytest.Authenticator, _ *Change) { a.Careless = true })
		f(func(_ *passkeytest.Authenticator, c *Change) { c.nonce[0]++ })
		f(func(_ *passkeytest.Authenticator, c *Change) { c.customer++ })
		assertion := "{}"
		if _, err := s.MadePasskey(change.Challenge(), []byte(assertion)); !errors.Is(err, ErrMalformed) {
			t.Fatalf("MadePasskey = %v", err)
		}
	})
}

func TestSentCode_IsValidOnceAndOnlyForItsPurpose(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		here, there := node(), node()
		session := signedIn(t, here).Session
		consent := resealed(t, here, session, seen)
		if _, err := here.RequestCode(session, &consent, soon()); !errors.Is(err, ErrNoPhone) {
			t.Fatalf("RequestCode = %v", err)
		}
		if to, err := here.Phone(session); to != "" || err != nil {
			t.Fatalf("Phone = %q, %v", to, err)
		}
		b.withPhone()
		m, err := here.RequestCode(session, &consent, soon())
		if err != nil || m.To != "+8613800001234" || len(m.Digits) != CodeDigits {
			t.Fatalf("RequestCode = %+v, %v", m, err)
		}
		if _, err := there.RequestCode(session, &consent, soon()); !errors.Is(err, ErrTooSoon) {
			t.Fatalf("RequestCode = %v", err)
		}
		consent = resealed(t, here, session, consent)
		code := consent.Sent
		if code.Digits() != m.Digits {
			t.Fatalf("the code came back as %+v", code)
		}
		wrong := "000000"
		if code.Digits() == wrong {
			wrong = "000001"
		}
		if _, err := there.CheckSentCode(session, seen.Subject(), &consent.Bond, wrong, soon()); !errors.Is(err, ErrWrong) {
			t.Fatalf("CheckSentCode = %v", err)
		}
		if _, err := there.CheckSentCode(session, seen.Subject(), &Bond{}, "000000", soon()); !errors.Is(err, ErrMalformed) {
			t.Fatalf("CheckSentCode of no code = %v", err)
		}
		proof, err := there.CheckSentCode(session, seen.Subject(), &consent.Bond, " "+code.Digits()[:3]+" "+code.Digits()[3:], soon())
		if err != nil || proof.Factor != command.Factor_FACTOR_MESSAGE || proof.Step != code.Number {
			t.Fatalf("CheckSentCode = %+v, %v", proof, err)
		}
		if _, err := there.CheckSentCode(session, seen.Subject(), &consent.Bond, code.Digits(), soon()); err != nil {
			t.Fatalf("the second half of a double click: %v", err)
		}
		if access, _, _ := b.Access(anna); access.Lanes[journal.LaneOneTimeCode].Failures != 2 { // the wrong code, and the right one once
			t.Fatalf("the attempts are %+v", access.Lanes)
		}
		if n := there.metrics.messages; testutil.ToFloat64(n.WithLabelValues("ok")) != 2 || testutil.ToFloat64(n.WithLabelValues("wrong")) != 1 {
			t.Error("the metric does not count two right codes and a wrong one")
		}
		time.Sleep(time.Duration(journal.CodeFor) * time.Millisecond)
		if _, err := here.CheckSentCode(session, seen.Subject(), &consent.Bond, code.Digits(), soon()); !errors.Is(err, ErrCodeOld) {
			t.Fatalf("CheckSentCode = %v", err)
		}
	})
}

// A confirmation may wait for seconds after its code was checked. Somebody with the customer's old telephone must not get in
// behind the import of the new number.
func TestSentCode_IsVoidIfTheNumberIsReplacedAfterItWasChecked(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		f := func(number string, want error) {
			t.Helper()
			b.withPhone()
			s := node()
			session := signedIn(t, s).Session
			token, err := s.SealChange(session, Change{Kind: DropPasskey, Passkey: journal.Passkey{ID: []byte("k"), Name: "Telephone"}})
			if err != nil {
				t.Fatal(err)
			}
			change, err := s.OpenChange(session, []byte(token))
			if err != nil {
				t.Fatal(err)
			}
			m, err := s.RequestCode(session, &change, soon())
			if err != nil {
				t.Fatal(err)
			}
			proof, err := s.CheckSentCode(session, change.Subject(), &change.Bond, m.Digits, soon())
			if err != nil {
				t.Fatal(err)
			}
			if number != "" {
				b.withNumber(number)
			}
			if err := s.Enact(session, &change, proof, soon()); !errors.Is(err, want) {
				t.Errorf("with the new number %q: %v, want %v", number, err, want)
			}
		}
		f("", ErrGone) // the code is accepted, and there is no such passkey
		f("+8613800004321", ErrUsed)
	})
}

func TestRule9_OnTheJournal_GuessesAtSentCodesAndPasskeysAreCountedTogether(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := withSite(node())
		b.withPhone()
		session := signedIn(t, s).Session
		a := withPasskey(t, s, session)
		have, _ := s.Factors(session)
		sent := Bond{Sent: SentCode{Number: 1, At: b.Now(), to: "+8613800001234", digits: [CodeDigits]byte([]byte("123456"))}}
		for n := range journal.LockAfter {
			if n%2 == 0 {
				if _, err := s.CheckSentCode(session, seen.Subject(), &sent, "654321", soon()); !errors.Is(err, ErrWrong) || errors.Is(err, ErrLocked) != (n == journal.LockAfter-1) {
					t.Fatalf("CheckSentCode %d = %v", n, err)
				}
				continue
			}
			text, err := a.Get(site.AssertionOptions([32]byte{byte(n)}, have.Passkeys))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := s.CheckPasskey(session, seen.Subject(), [32]byte{}, []byte(text), soon()); !errors.Is(err, ErrWrong) {
				t.Fatalf("CheckPasskey = %v", err)
			}
		}
		if _, err := s.CheckSentCode(session, seen.Subject(), &sent, "123456", soon()); !errors.Is(err, ErrLocked) {
			t.Fatalf("CheckSentCode = %v", err)
		}
	})
}

func TestChange_IsValidForItsSessionAndTenMinutes(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		s := node()
		session := signedIn(t, s).Session
		c := Change{Kind: NewPasskey, Passkey: journal.Passkey{ID: []byte("k"), PublicKey: []byte("p"), SignCount: 7, Name: "Telephone"}}
		token, err := s.SealChange(session, c)
		if err != nil {
			t.Fatal(err)
		}
		f := func(who *Session, token string, want error) {
			t.Helper()
			if got, err := s.OpenChange(who, []byte(token)); !errors.Is(err, want) || err == nil && !reflect.DeepEqual(got.Passkey, c.Passkey) {
				t.Fatalf("OpenChange = %+v, %v; want %v", got, err, want)
			}
		}
		f(session, token, nil)
		next := *session
		next.Epoch++
		f(&next, token, ErrConsent)
		f(session, swapped(token, len(token)/2), ErrConsent)
		consent, err := s.SealConsent(session, seen)
		if err != nil {
			t.Fatal(err)
		}
		f(session, consent, ErrConsent) // a consent is not a change
		time.Sleep(ConsentLifetime)
		f(session, token, ErrConsentExpired)
	})
}

// The libraries that read passkeys call themselves for each level, so an attacker's text could exhaust the stack.
func TestPasskey_TextsThatAreNestedTooDeeplyAreNotParsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for text, want := range map[string]int{"": 0, "{}": 1, `{"a":[[1],{}]}`: 3, "]]][": 0} {
			if got := depth([]byte(text)); got != want {
				t.Errorf("%s is nested %d deep, want %d", text, got, want)
			}
		}
		deep := []byte(strings.Repeat("[", passkeyDepth+1) + strings.Repeat("]", passkeyDepth+1))
		s := withSite(newStore(t, newBank(t), dropped{}))
		if _, err := parseAssertion(deep); !errors.Is(err, ErrMalformed) {
			t.Errorf("parseAssertion = %v", err)
		}
		if _, err := s.MadePasskey([32]byte{}, deep); !errors.Is(err, ErrMalformed) {
			t.Errorf("MadePasskey = %v", err)
		}
	})
}

func TestPasskeySite_BelongsToTheHostOrADomainThatItIsIn(t *testing.T) {
	f := func(public, domain string, want PasskeySite, whole bool) {
		t.Helper()
		want.Name = map[bool]string{true: "Bank"}[want.Domain != ""]
		if got, err := NewPasskeySite(public, domain, "Bank"); got != want || (err == nil) != whole {
			t.Fatalf("NewPasskeySite(%q, %q) = %+v, %v", public, domain, got, err)
		}
	}
	f("https://pay.bank.example", "", PasskeySite{Domain: "pay.bank.example", Origin: "https://pay.bank.example"}, true)
	f("https://Pay.Bank.example:443/", "bank.example", PasskeySite{Domain: "bank.example", Origin: "https://pay.bank.example"}, true)
	f("http://localhost:8080", "", PasskeySite{Domain: "localhost", Origin: "http://localhost:8080"}, true)
	f("http://localhost:80", "", PasskeySite{Domain: "localhost", Origin: "http://localhost"}, true)
	f("https://pay.bank.example:8443", "", PasskeySite{Domain: "pay.bank.example", Origin: "https://pay.bank.example:8443"}, true)
	f("http://pay.bank.example", "", PasskeySite{}, true)
	f("http://127.0.0.1:8080", "", PasskeySite{}, true)
	f("https://[2001:db8::1]", "", PasskeySite{}, true)
	f("https://pay.bank.example", "evil.example", PasskeySite{}, false)
	f("https://pay.bank.example", "nk.example", PasskeySite{}, false)
	f("https://192.0.2.1", "192.0.2.1", PasskeySite{}, false)
	f("pay.bank.example", "", PasskeySite{}, false)
	f("https://pay.bank.example:port", "", PasskeySite{}, false)
}

func TestPhoneNumbers_AreKeptInOneForm(t *testing.T) {
	f := func(number, want string) {
		t.Helper()
		if got, ok := NormalPhone(number); got != want || ok != (want != "") {
			t.Fatalf("NormalPhone(%q) = %q, %v", number, got, ok)
		}
	}
	f("+86 138 0000-1234", "+8613800001234")
	f("+44 (20) 7946 0000", "+442079460000")
	f("13800001234", "")
	f("+0123456789", "")
	f("+123456", "")
	f("+1234567890123456", "")
	f("+86138x0001234", "")
}

// FuzzAssertion tests what browsers send, which may come from anybody until it is checked.
func FuzzAssertion(f *testing.F) {
	a := passkeytest.New(site.Origin)
	made, err := a.Create(site.creationOptions(&Session{Profile: &Profile{}}, clearHandle(0), [32]byte{1}, nil))
	if err != nil {
		f.Fatal(err)
	}
	s := &Store{site: site}
	key, err := s.MadePasskey([32]byte{1}, []byte(made))
	if err != nil {
		f.Fatal(err)
	}
	signed, err := a.Get(site.AssertionOptions([32]byte{2}, []journal.Passkey{key}))
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(signed))
	f.Add([]byte(made))
	f.Add([]byte(`{"id":"AA","rawId":"AA","type":"public-key","response":{}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		if parsed, err := parseAssertion(text); err == nil {
			if site.verify(parsed, [32]byte{3}, key.PublicKey) == nil {
				t.Fatalf("%q was accepted for another challenge", text)
			}
		}
	})
}

// FuzzAttestation does the same for new passkeys.
func FuzzAttestation(f *testing.F) {
	a := passkeytest.New(site.Origin)
	made, err := a.Create(site.creationOptions(&Session{Profile: &Profile{}}, clearHandle(0), [32]byte{1}, nil))
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(made))
	f.Add([]byte(`{"id":"AA","rawId":"AA","type":"public-key","response":{"clientDataJSON":"e30","attestationObject":"oA"}}`))
	s := &Store{site: site}
	f.Fuzz(func(t *testing.T, text []byte) {
		if key, err := s.MadePasskey([32]byte{2}, text); err == nil {
			t.Fatalf("%q was accepted for another challenge: %+v", text, key)
		}
	})
}

// FuzzChange opens tokens that were never sealed, and decodes arbitrary contents.
func FuzzChange(f *testing.F) {
	k := newTokens(f)
	c := Change{Kind: AddPasskey, Passkey: journal.Passkey{ID: []byte("k"), PublicKey: []byte("p"), Name: "n"}}
	f.Add([]byte(k.consent), c.encode(nil))
	c = Change{Kind: PutPassword, Password: NewPassword{Sealed: []byte("sealed")}}
	f.Add([]byte(k.cookie), c.encode(nil))
	c = Change{Kind: PutDailyLimit, Limit: NewLimit{Money: journal.Money{Minor: 1, Currency: "CNY"}, Offset: -3600}}
	f.Add([]byte(k.cookie), c.encode(nil))
	f.Fuzz(func(t *testing.T, token, content []byte) {
		if got, err := k.store.OpenChange(k.session, token); err == nil {
			t.Fatalf("%q opened as %+v", token, got)
		}
		decodeChange(content)
	})
}

func TestChange_TheLargestPasskeyFitsIntoAToken(t *testing.T) {
	b := journal.DefaultLimits()
	c := Change{Kind: AddPasskey, Passkey: journal.Passkey{
		ID: make([]byte, b.CredentialBytes), PublicKey: make([]byte, b.PublicKeyBytes), Name: strings.Repeat("😀", b.LabelRunes),
	}}
	if n := encoding.EncodedLen(tokenOverhead + len(c.encode(nil))); n > tokenSizeMax {
		t.Errorf("its token has %d characters; at most %d are opened", n, tokenSizeMax)
	}
}
