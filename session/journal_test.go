package session

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// imports replaces anna's record, as a bank does that imports all customers.
func (b *bank) imports(t *testing.T, password string, reset bool) {
	b.edit(anna, func(c *command.PutCustomer) {
		c.PasswordSealed, c.ResetPassword = b.sealedPassword(t, anna, password), reset
	})
}

// knownPasswords is a list of breached passwords.
type knownPasswords struct{}

func (knownPasswords) Listed(password string) (bool, error) {
	if password == "cannot be asked" {
		return false, errors.New("the list is away")
	}
	return password == "trustno1", nil
}

// onTheJournal runs a test with nodes that share one journal.
func onTheJournal(t *testing.T, test func(t *testing.T, b *bank, node func() *Store)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		test(t, b, func() *Store {
			s, err := New(Config{
				Directory: b, Opener: b.kek, Sealer: b.kek, Params: Cheap, AllowCheapHash: true,
				Breached: []Breached{knownPasswords{}}, Bank: "Example Bank",
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(s.Close)
			return s
		})
	})
}

func TestRule9_OnTheJournal_GuessingCodesLocksTheLaneAndEndsTheSession(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		right := codeAt(t, time.Now())
		wrong := "000000"
		for i := 0; strings.Contains(right+codeAt(t, time.Now().Add(CodeStep))+codeAt(t, time.Now().Add(-CodeStep)), wrong); i++ {
			wrong = strings.Repeat(string(rune('1'+i)), CodeDigits)
		}
		for n := range journal.LockAfter {
			if _, err := checkCode(s, in.Session, wrong, soon()); !errors.Is(err, ErrWrong) || errors.Is(err, ErrLocked) != (n == journal.LockAfter-1) {
				t.Fatalf("CheckCode %d = %v", n, err)
			}
		}
		if _, err := checkCode(s, in.Session, right, soon()); !errors.Is(err, ErrLocked) {
			t.Fatalf("CheckCode = %v", err)
		}
		refused(t, node(), in.Cookie, ErrEnded)
	})
}

func TestRightCodesOfRefusedPaymentsLockNobodyOut_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		for range 3 * journal.LockAfter {
			if _, err := checkCode(s, in.Session, codeAt(t, time.Now()), soon()); err != nil {
				t.Fatalf("CheckCode = %v", err)
			}
			if err := s.ForgiveCode(in.Session, seen.Subject(), command.Factor_FACTOR_TOTP, soon()); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// Each confirmation needs an attempt that names its payment, also if the customer types the same code in two tabs.
func TestRightCodes_AreCountedOnceForEachPayment_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		have, err := s.Factors(in.Session)
		if err != nil {
			t.Fatal(err)
		}
		for n, want := range []uint8{1, 1, 2, 2} {
			if _, err := s.CheckCode(in.Session, journal.Subject{byte(n / 2)}, &have, codeAt(t, time.Now()), soon()); err != nil {
				t.Fatalf("CheckCode = %v", err)
			}
			if access, _, _ := b.Access(anna); access.Lanes[journal.LaneOneTimeCode].Failures != want {
				t.Errorf("click %d: %d attempts, want %d", n+1, access.Lanes[journal.LaneOneTimeCode].Failures, want)
			}
		}
	})
}

// The customer's own browser has been idle for too long, but a copy of its cookie has not. Signing out must end both.
func TestOutMeansOut_SigningOutAfterIdlingEndsACopyThatWasKeptAlive_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, _ *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		time.Sleep(IdleLimit - time.Minute)
		copied, err := s.Open([]byte(in.Cookie))
		if err != nil {
			t.Fatal(err)
		}
		renewed := s.Renew(copied)
		time.Sleep(IdleLimit - time.Minute)
		if _, err := s.Open([]byte(in.Cookie)); !errors.Is(err, ErrIdle) {
			t.Fatalf("Open = %v", err)
		}
		ending, err := s.OpenToEnd([]byte(in.Cookie))
		if err != nil {
			t.Fatal(err)
		}
		if err := s.SignOut(ending, soon()); err != nil {
			t.Fatal(err)
		}
		refused(t, node(), renewed, ErrEnded)
	})
}

// A confirmation of the session may still wait in the queue.
func TestOutMeansOut_SessionThatHasJustExpiredCanBeEnded_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		in := signedIn(t, s)
		time.Sleep(AbsoluteLimit + time.Minute)
		refused(t, s, in.Cookie, ErrExpired)
		ending, err := s.OpenToEnd([]byte(in.Cookie))
		if err == nil {
			err = s.SignOut(ending, soon())
		}
		if access, _, _ := b.Access(anna); err != nil || !access.Ended {
			t.Errorf("%v; ended: %t", err, access.Ended)
		}
	})
}

func TestOutMeansOut_NodeThatLagsTakesNoFactorOfAReplacedSession_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		here, there := node(), node()
		in := signedIn(t, here)
		follow(there, b, true)
		signedIn(t, node())
		opened(t, there, in.Cookie)
		if _, err := checkCode(there, in.Session, "123456", soon()); !errors.Is(err, ErrReplaced) {
			t.Errorf("got %v, want %v", err, ErrReplaced)
		}
	})
}

func TestOutMeansOut_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		here, there := node(), node()
		first := signedIn(t, here)
		opened(t, there, first.Cookie)
		second := signedIn(t, there)
		refused(t, here, first.Cookie, ErrReplaced)
		session := opened(t, here, second.Cookie)
		if access, ok, _ := b.Access(anna); !ok || !access.InForce(session.Epoch, b.Now()) || session.Expires() <= b.Now() {
			t.Fatalf("the journal did not accept the session: %+v", access)
		}
		if err := there.SignOut(session, soon()); err != nil {
			t.Fatal(err)
		}
		refused(t, here, second.Cookie, ErrEnded)
		if err := there.SignOut(first.Session, soon()); err != nil {
			t.Fatalf("signing out of a replaced session = %v", err)
		}
	})
}

// forgetful is a journal whose first answer to each command that begins a session is lost. The node then commits the
// command again, under the same id.
type forgetful struct {
	*bank
	meanwhile func()
}

func (f forgetful) Submit(cmd *journal.Command, deadline time.Time) (journal.Result, error) {
	if cmd.GetSignIn() != nil || cmd.GetReplacePassword() != nil {
		if _, err := f.bank.Submit(cmd, deadline); err != nil {
			return journal.Result{}, err
		}
		f.meanwhile()
	}
	return f.bank.Submit(cmd, deadline)
}

// A thief signs in while the leader changes, and the customer changes the password before the thief is answered.
func TestOutMeansOut_SignInThatIsAnsweredLateGetsNoLaterSession_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		here, there := node(), node()
		there.directory = forgetful{b, func() {}}
		opened(t, here, signedIn(t, there).Cookie)
		there.directory = forgetful{b, func() {
			if _, err := changes(here, signedIn(t, here).Session, secret, chosen); err != nil {
				t.Error(err)
			}
		}}
		refused(t, here, signedIn(t, there).Cookie, ErrReplaced)
	})
}

func TestOutMeansOut_ChangeOfPasswordThatIsAnsweredLateGetsNoLaterSession_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		here, there := node(), node()
		there.directory = forgetful{b, func() {
			if _, err := here.SignIn(nowhere, "anna", chosen, soon()); err != nil {
				t.Error(err)
			}
		}}
		changed, err := changes(there, signedIn(t, here).Session, secret, chosen)
		if err != nil {
			t.Fatal(err)
		}
		refused(t, here, changed.Cookie, ErrReplaced)
	})
}

// follower is the journal as a node sees it that has not applied the last entries yet. If it is stuck, for example because
// its disk is slow, it cannot catch up.
type follower struct {
	Directory
	stuck    bool
	access   *journal.Access // as the node shows it; nil: it has applied everything
	customer journal.Customer
}

// follow makes a node a follower, which stops here.
func follow(s *Store, b *bank, stuck bool) *follower {
	f := &follower{Directory: b, stuck: stuck}
	access, _, _ := b.Access(anna)
	f.customer, _, _ = b.CustomerByID(anna)
	f.access = &access
	s.directory = f
	return f
}

func (f *follower) CatchUp(time.Duration) bool {
	if !f.stuck {
		f.access = nil
	}
	return !f.stuck
}

func (f *follower) Access(id journal.CustomerID) (journal.Access, bool, error) {
	if f.access != nil {
		return *f.access, true, nil
	}
	return f.Directory.Access(id)
}

func (f *follower) CustomerByID(id journal.CustomerID) (journal.Customer, bool, error) {
	if f.access != nil {
		return f.customer, true, nil
	}
	return f.Directory.CustomerByID(id)
}

// The customer was told to have signed in elsewhere.
func TestSessionThatANodeFarBehindDoesNotKnow_MayBeInForce_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		here, there := node(), node()
		follows := follow(there, b, true)
		in := signedIn(t, here)
		time.Sleep(LagMax + time.Second)
		refused(t, there, in.Cookie, ErrUnavailable)
		follows.stuck = false
		opened(t, there, in.Cookie)
	})
}

func TestOutMeansOut_SigningOutAtANodeThatIsFarBehindEndsTheSession_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		here, there := node(), node()
		follow(there, b, true)
		in := signedIn(t, here)
		time.Sleep(LagMax + time.Second)
		ending, err := there.OpenToEnd([]byte(in.Cookie))
		if err != nil {
			t.Fatalf("OpenToEnd = %v, and the customer is told that the session is over", err)
		}
		if err := there.SignOut(ending, soon()); err != nil {
			t.Fatal(err)
		}
		refused(t, here, in.Cookie, ErrEnded)
	})
}

func (b *bank) block(on bool) {
	b.Must(&journal.Command{Body: &command.Command_BlockCustomer{BlockCustomer: &command.BlockCustomer{
		Customer: uint64(anna), On: on, Reason: "password stolen", Operator: "li",
	}}})
}

func TestOutMeansOut_BlockedCustomerIsOutAndStaysOut_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		here, there := node(), node()
		first := signedIn(t, here)
		second := signedIn(t, there)
		b.block(true)
		for _, s := range []*Store{here, there} {
			refused(t, s, second.Cookie, ErrBlocked)
			refused(t, s, first.Cookie, ErrBlocked)
			if _, err := checkCode(s, second.Session, codeAt(t, time.Now()), soon()); !errors.Is(err, ErrBlocked) || !errors.Is(err, ErrEnded) {
				t.Errorf("CheckCode = %v", err)
			}
			for range 2 * journal.LockAfter { // who knows the password is not told that it was wrong
				if _, err := s.SignIn(nowhere, "anna", secret, soon()); !errors.Is(err, ErrBlocked) {
					t.Fatalf("SignIn = %v", err)
				}
			}
		}
		b.block(false)
		refused(t, here, second.Cookie, ErrEnded)
		opened(t, there, signedIn(t, here).Cookie)
	})
}

// Whoever does not know the password learns nothing of a block: neither from the answers nor from the counters.
func TestBlock_IsHiddenFromStrangers_OnTheJournal(t *testing.T) {
	guess := func(blocked bool) (answers []string, access journal.Access) {
		onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
			s := node()
			b.block(true)
			b.block(blocked)
			for range 2 * journal.LockAfter {
				_, err := s.SignIn(nowhere, "anna", "wrong password", soon())
				answers = append(answers, err.Error())
			}
			// Nor does the right password, while the lane is locked.
			_, err := s.SignIn(nowhere, "anna", secret, soon())
			answers = append(answers, err.Error())
			access, _, _ = b.Access(anna)
		})
		return answers, access
	}
	free, before := guess(false)
	blocked, after := guess(true)
	if !slices.Equal(free, blocked) || before.Lanes != after.Lanes || !after.Blocked {
		t.Errorf("a blocked customer's sign-ins are answered with\n%q, %+v\nothers with\n%q, %+v", blocked, after, free, before)
	}
}

// The password is checked for a while. Whoever is blocked meanwhile does not get in.
func TestOutMeansOut_BlockedWhileThePasswordIsChecked_OnTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		s.hasher.matches = func(h Hash, password string) bool {
			b.block(true)
			return h.matches(password)
		}
		if _, err := s.SignIn(nowhere, "anna", secret, soon()); !errors.Is(err, ErrBlocked) {
			t.Fatalf("SignIn = %v", err)
		}
	})
}

func TestUnknownNameLeavesNoTraceInTheJournal(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		for range 3 {
			if _, err := s.SignIn(nowhere, "nobody", "wrong password", soon()); !errors.Is(err, ErrWrong) {
				t.Fatalf("SignIn = %v", err)
			}
		}
		if access, ok, _ := b.Access(nobody); ok {
			t.Fatalf("the journal has an entry %+v for an unknown name", access)
		}
	})
}
