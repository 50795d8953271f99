package session

import (
	"bytes"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"netbank/cluster/journal"
)

const chosen = "four plums in a row"

// steps provides the time steps of proofs, each of which is used once.
var steps atomic.Int64

// changes does both steps of changing a password, with an authenticator's proof.
func changes(s *Store, session *Session, present, chosen string) (SignedIn, error) {
	c, err := s.PreparePassword(session, present, chosen, soon())
	if err != nil {
		return SignedIn{}, err
	}
	proof := journal.TOTP(steps.Add(1))
	return s.EnactPassword(session, &c, &proof, soon())
}

// mayNot checks that nobody can sign in with a password.
func mayNot(t *testing.T, s *Store, password string) {
	t.Helper()
	if _, err := s.SignIn(nowhere, "anna", password, soon()); !errors.Is(err, ErrWrong) {
		t.Errorf("SignIn with %q = %v", password, err)
	}
}

func TestChangedPassword_CountsAtEveryNodeAndTheOldOneDoesNot(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		here, there := node(), node()
		in := signedIn(t, here)
		copied := in.Cookie
		changed, err := changes(here, in.Session, secret, chosen)
		if err != nil {
			t.Fatal(err)
		}
		// Invariant OutMeansOut: a copy of the old cookie is worthless, and the customer's own session goes on.
		refused(t, there, copied, ErrReplaced)
		refused(t, there, copied, ErrNewPassword)
		if s := opened(t, there, changed.Cookie); !s.BeganWithNewPassword() || s.Epoch != in.Session.Epoch+1 {
			t.Errorf("the new session is %+v", s)
		}
		mayNot(t, there, secret)
		mayNot(t, here, secret)
		in, err = there.SignIn(nowhere, "anna", chosen, soon())
		if err != nil {
			t.Fatalf("SignIn = %v", err)
		}
		if _, err := changes(here, in.Session, secret, chosen+"s"); !errors.Is(err, ErrWrong) {
			t.Errorf("a change with the old password: %v", err)
		}
		if n := here.metrics.changes; testutil.ToFloat64(n.WithLabelValues("ok")) != 1 || testutil.ToFloat64(n.WithLabelValues("wrong")) != 1 {
			t.Error("the metric does not count one change and one wrong password")
		}
	})
}

// A follower applies a change a moment after the leader has answered it. It went on with the older record, and for a minute
// the page said that the password was the one given by the bank.
func TestChangedPassword_IsShownAsChangedAtAFollower(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		follow(s, b, false)
		changed, err := changes(s, in.Session, secret, chosen)
		if err != nil {
			t.Fatal(err)
		}
		if opened(t, s, changed.Cookie).PasswordChanged == 0 {
			t.Error("the page says that the password is the one given by the bank")
		}
	})
}

// Somebody who has once paid at the same browser, such as a former partner, could lock all of the customer's devices for
// ever, whatever the customer changed.
func TestChangedPassword_OnlyTheDeviceOfTheChangeStaysKnown_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		shared := s.RememberDevice(in.Session, nil)
		time.Sleep(time.Minute)
		changed, err := changes(s, in.Session, secret, chosen)
		if err != nil {
			t.Fatal(err)
		}
		own := s.RememberDevice(changed.Session, []byte(shared))
		if own == "" || s.KnowsDevice(changed.Session, []byte(shared)) || !s.KnowsDevice(changed.Session, []byte(own)) {
			t.Error("after the change, the shared device is known, or the customer's own is not")
		}
		for range 2 * journal.LockAfter {
			if _, err := s.SignIn(Client{Device: []byte(shared)}, "anna", secret, soon()); err == nil {
				t.Fatal("the old password signed in")
			}
		}
		if in, err := s.SignIn(Client{Device: []byte(own)}, "anna", chosen, soon()); err != nil || !in.Session.KnownDevice {
			t.Errorf("the customer's own device: %v", err)
		}
	})
}

// Whoever had got hold of the account could go on to lock out the customer's own devices, and a reset even brought back
// the devices that an earlier change of the password had made unknown.
func TestResetPassword_NoDeviceStaysKnown_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		before := s.RememberDevice(in.Session, nil)
		time.Sleep(time.Minute)
		changed, err := changes(s, in.Session, secret, chosen)
		if err != nil {
			t.Fatal(err)
		}
		thief := s.RememberDevice(changed.Session, nil)
		b.imports(t, secret, false) // every night
		if in, err := s.SignIn(Client{Device: []byte(thief)}, "anna", chosen, soon()); err != nil || !in.Session.KnownDevice {
			t.Fatalf("an import that keeps the password makes the device unknown: %v", err)
		}
		b.imports(t, "of the bank's letter", true)
		for name, device := range map[string]string{"before the change": before, "after the change": thief} {
			in, err := s.SignIn(Client{Device: []byte(device)}, "anna", "of the bank's letter", soon())
			if err != nil {
				t.Fatal(err)
			}
			if in.Session.KnownDevice || s.KnowsDevice(in.Session, []byte(device)) {
				t.Errorf("the device that was remembered %s is still known", name)
			}
		}
	})
}

// Checking a password takes a while, and on a busy day seconds. Who knows only the old one must not get in behind its
// change.
func TestOutMeansOut_PasswordThatIsReplacedWhileItIsCheckedSignsNobodyIn(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		here, there := node(), node()
		in := signedIn(t, here)
		var changed SignedIn
		there.hasher.matches = func(h Hash, password string) bool {
			var err error
			if changed, err = changes(here, in.Session, secret, chosen); err != nil {
				t.Error(err)
			}
			return h.matches(password)
		}
		mayNot(t, there, secret)
		opened(t, here, changed.Cookie)
	})
}

func TestRule9_ChangingAPasswordAndSigningInShareTheirAttempts(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		var all sync.WaitGroup
		for range 10 {
			other := node()
			all.Go(func() {
				if _, err := changes(other, in.Session, "wrong password", chosen); !errors.Is(err, ErrWrong) && !errors.Is(err, ErrLocked) {
					t.Errorf("the change: %v", err)
				}
			})
		}
		all.Wait()
		access, _, _ := b.Access(anna)
		if n := access.Lanes[journal.LaneUnknownDevice].Failures; n != journal.LockAfter {
			t.Errorf("%d attempts are counted, want %d", n, journal.LockAfter)
		}
		var locked *LockedError
		if _, err := changes(s, in.Session, secret, chosen); !errors.As(err, &locked) {
			t.Fatalf("the right password was accepted although the lane is locked: %v", err)
		}
		mayNot(t, s, secret) // the correct password does not sign in either
		time.Sleep(time.Duration(journal.LockFor) * time.Millisecond)
		if _, err := changes(s, signedIn(t, s).Session, secret, chosen); err != nil {
			t.Fatal(err)
		}
	})
}

// Whoever gives the right password but not the second factor has made no wrong attempt at the password.
func TestChangedPassword_BegunManyTimesLocksNobody(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		for range journal.LockAfter + 1 {
			if _, err := s.PreparePassword(in.Session, secret, chosen, soon()); err != nil {
				t.Fatal(err)
			}
		}
		if access, _, _ := b.Access(anna); access.Lanes[journal.LaneUnknownDevice].Failures != 0 {
			t.Errorf("after right passwords the sign-in state is %+v", access)
		}
		signedIn(t, node())
	})
}

func TestChangedPassword_OnlyOneOfTwoConcurrentChangesCounts_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		var all sync.WaitGroup
		done := make(chan string, 4)
		for _, word := range []string{"plums", "cherries", "apricots", "quinces"} {
			other := node()
			all.Go(func() {
				_, err := changes(other, in.Session, secret, "four ripe "+word)
				if err == nil {
					done <- "four ripe " + word
				} else if !errors.Is(err, ErrReplaced) && !errors.Is(err, ErrWrong) {
					t.Errorf("the change: %v", err)
				}
			})
		}
		all.Wait()
		if len(done) != 1 {
			t.Fatalf("%d of four changes succeeded", len(done))
		}
		if _, err := s.SignIn(nowhere, "anna", <-done, soon()); err != nil {
			t.Errorf("SignIn = %v", err)
		}
	})
}

func TestChosenPassword_UnfitOnesAreRefusedWithoutAnAttempt(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		f := func(password string, want Unfit) {
			t.Helper()
			var unfit *UnfitError
			if _, err := changes(s, in.Session, secret, password); !errors.As(err, &unfit) || unfit.Why != want {
				t.Errorf("%q: %v, want %s", password, err, want)
			} else if strings.Contains(err.Error(), password) && password != "" {
				t.Errorf("the error contains the password: %v", err)
			}
		}
		f("", UnfitShort)
		f("plums 7", UnfitShort)
		f("六个字密码吧", UnfitShort) // 18 bytes
		f(strings.Repeat("a", PasswordMax+1), UnfitLong)
		f(strings.Repeat("a", passwordBytesMax+1), UnfitLong)
		f("four plums\x00 in a row", UnfitCharacters)
		f("four plums\xff in a row", UnfitCharacters)
		f("anna1234", UnfitOwn)
		f("1anna-ANNA-Anna7", UnfitOwn)
		f("Example Bank 1", UnfitOwn)
		f("trustno1", UnfitBreached)
		f(secret, UnfitSame)
		if _, err := changes(s, in.Session, "", chosen); !errors.Is(err, ErrWrong) { // nobody can have that password
			t.Errorf("the change: %v", err)
		}
		if access, _, _ := b.Access(anna); access.Lanes[journal.LaneUnknownDevice].Failures != 0 {
			t.Errorf("attempts were counted: %+v", access)
		}
		signedIn(t, s)
	})
}

func TestChosenPassword_SixtyFourCharactersOfAnyScriptAreTaken(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		s := node()
		long := strings.Repeat("李子四颗", 16)
		if _, err := changes(s, signedIn(t, s).Session, secret, long); err != nil {
			t.Fatal(err)
		}
		if _, err := s.SignIn(nowhere, "anna", long, soon()); err != nil {
			t.Errorf("SignIn = %v", err)
		}
	})
}

// Keyboards write the same letter in different ways: as one character, or as a letter and an accent.
func TestChosenPassword_IsTheSameFromEveryKeyboard(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		s := node()
		changed, err := changes(s, signedIn(t, s).Session, secret, "cafe\u0301 in the long alley")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := changes(s, changed.Session, "caf\u00e9 in the long alley", chosen); err != nil {
			t.Errorf("the present password, from another keyboard: %v", err)
		}
	})
}

func TestChosenPassword_AnUnavailableListIsSkippedAndCounted(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		s := node()
		if _, err := changes(s, signedIn(t, s).Session, secret, "cannot be asked"); err != nil {
			t.Fatal(err)
		}
		if n := testutil.ToFloat64(s.metrics.unasked); n != 1 {
			t.Errorf("%v passwords are counted as not checked against a list, want 1", n)
		}
	})
}

func TestChangedPassword_NeedsASessionInForce(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		if err := s.SignOut(in.Session, soon()); err != nil {
			t.Fatal(err)
		}
		if _, err := changes(s, in.Session, secret, chosen); !errors.Is(err, ErrEnded) {
			t.Errorf("the change: %v", err)
		}
		signedIn(t, s)
		if _, err := changes(s, in.Session, "wrong password", chosen); !errors.Is(err, ErrReplaced) {
			t.Errorf("the change: %v", err)
		}
		if access, _, _ := b.Access(anna); access.Lanes[journal.LaneUnknownDevice].Failures != 0 {
			t.Errorf("attempts were counted: %+v", access)
		}
	})
}

func TestChangedPassword_AsksForTheSecondFactorAndIsSealedForItsSession(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		here, there := node(), node()
		in := signedIn(t, here)
		prepared, err := here.PreparePassword(in.Session, secret, chosen, soon())
		if err != nil {
			t.Fatal(err)
		}
		token, err := here.SealChange(in.Session, prepared)
		if err != nil {
			t.Fatal(err)
		}
		c, err := there.OpenChange(in.Session, []byte(token))
		if err != nil || c.Kind != PutPassword || c.Password.Replaces != prepared.Password.Replaces || !bytes.Equal(c.Password.Sealed, prepared.Password.Sealed) {
			t.Fatalf("opened: %v, %+v", err, c)
		}
		other := c
		other.Password.Sealed = append([]byte{1}, c.Password.Sealed...)
		if other.Challenge() == c.Challenge() || other.Subject() == c.Subject() {
			t.Error("another password gives the same challenge or subject")
		}
		if _, err := there.EnactPassword(in.Session, &c, nil, soon()); !errors.Is(err, ErrPasskey) {
			t.Errorf("without a factor: %v", err)
		}
		mayNot(t, there, chosen)
		proof := journal.TOTP(steps.Add(1))
		in = signedIn(t, there)
		if _, err := there.OpenChange(in.Session, []byte(token)); !errors.Is(err, ErrConsent) {
			t.Errorf("in the next session: %v", err)
		}
		c, err = there.PreparePassword(in.Session, secret, chosen, soon())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := there.EnactPassword(in.Session, &c, &proof, soon()); err != nil {
			t.Fatal(err)
		}
		if _, err := here.SignIn(nowhere, "anna", chosen, soon()); err != nil {
			t.Error(err)
		}
	})
}
