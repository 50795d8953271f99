package session

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// everyCache runs a test with a cache that keeps nothing, with one that keeps everything, and with the real one. The
// results must be the same.
func everyCache(t *testing.T, test func(t *testing.T, b *bank, s *Store)) {
	t.Helper()
	for name, cache := range map[string]func() profiles{
		"every Set is dropped": func() profiles { return dropped{} },
		"every Set is kept":    func() profiles { return kept{} },
		"ristretto":            func() profiles { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBank(t)
				test(t, b, newStore(t, b, cache()))
			})
		})
	}
}

// refused checks that a cookie opens no session, and for which reason.
func refused(t *testing.T, s *Store, cookie string, want error) {
	t.Helper()
	if session, err := s.Open([]byte(cookie)); !errors.Is(err, want) || session != nil {
		t.Fatalf("Open = %v, %v, want %v", session, err, want)
	}
}

func opened(t *testing.T, s *Store, cookie string) *Session {
	t.Helper()
	session, err := s.Open([]byte(cookie))
	if err != nil {
		t.Fatalf("Open = %v", err)
	}
	return session
}

func TestSessionOpensAtEveryNodeWithWhatPagesShow(t *testing.T) {
	everyCache(t, func(t *testing.T, b *bank, s *Store) {
		in := signedIn(t, s)
		if len(in.Cookie) != cookieSize || cookieSize >= 200 {
			t.Fatalf("the cookie has %d characters, want %d", len(in.Cookie), cookieSize)
		}
		other := newStore(t, b, nil)
		for _, node := range []*Store{s, other, s, other} {
			session := opened(t, node, in.Cookie)
			if session.Customer != anna || session.Epoch != 1 || session.ReservedMessage != "blue heron" || session.Tier != 2 || session.KnownDevice {
				t.Fatalf("session = %+v", session)
			}
			if _, ok := session.Account("6222020000000001", "CNY"); !ok {
				t.Fatal("the customer's account is missing")
			}
			if _, ok := session.Account("6222020000000002", "CNY"); ok {
				t.Fatal("the profile contains another customer's account")
			}
			if _, ok := session.Account("6222020000000001", "USD"); ok {
				t.Fatal("the profile contains an account in another currency")
			}
		}
	})
}

func TestSessionEndsAfterFiveIdleMinutes(t *testing.T) {
	everyCache(t, func(t *testing.T, _ *bank, s *Store) {
		in := signedIn(t, s)
		time.Sleep(IdleLimit - time.Millisecond)
		opened(t, s, in.Cookie)
		time.Sleep(time.Millisecond)
		refused(t, s, in.Cookie, ErrIdle)
	})
}

func TestSessionEndsAfterThirtyMinutesHoweverBusy(t *testing.T) {
	everyCache(t, func(t *testing.T, b *bank, s *Store) {
		cookie := signedIn(t, s).Cookie
		for began := s.clock(); s.clock().Sub(began) < AbsoluteLimit-time.Minute; {
			b.Skip(time.Minute)
			session := opened(t, s, cookie)
			if cookie = s.Renew(session); cookie == "" {
				t.Fatal("a cookie a minute old was not renewed")
			}
		}
		if left := opened(t, s, cookie).Expires().Time().Sub(s.clock()); left != time.Minute {
			t.Fatalf("expires in %s, want the absolute limit in 1m", left)
		}
		time.Sleep(time.Minute)
		refused(t, s, cookie, ErrExpired)
	})
}

func TestRenewKeepsTheSessionAndRenewsOnlyOldCookies(t *testing.T) {
	everyCache(t, func(t *testing.T, _ *bank, s *Store) {
		in := signedIn(t, s)
		time.Sleep(RenewAfter - time.Millisecond)
		if cookie := s.Renew(opened(t, s, in.Cookie)); cookie != "" {
			t.Fatal("a young cookie was renewed")
		}
		time.Sleep(time.Millisecond)
		before := opened(t, s, in.Cookie)
		after := opened(t, s, s.Renew(before))
		if after.Epoch != before.Epoch || !after.SignedIn.Equal(before.SignedIn) || !after.CheckCSRF([]byte(before.CSRFToken())) {
			t.Fatal("renewal changed the session")
		}
		if !after.LastSeen.Equal(time.Now().Truncate(time.Millisecond)) {
			t.Fatalf("last seen %s", after.LastSeen)
		}
	})
}

func TestOutMeansOut_ReplacedByANewerSignIn(t *testing.T) {
	everyCache(t, func(t *testing.T, b *bank, s *Store) {
		first := signedIn(t, s)
		opened(t, s, first.Cookie)
		second := signedIn(t, newStore(t, b, nil))
		refused(t, s, first.Cookie, ErrReplaced)
		opened(t, s, second.Cookie)
	})
}

func TestOutMeansOut_SignedOutAtAnotherNode(t *testing.T) {
	everyCache(t, func(t *testing.T, b *bank, s *Store) {
		in := signedIn(t, s)
		session := opened(t, s, in.Cookie)
		other := newStore(t, b, nil)
		if err := other.SignOut(session, soon()); err != nil {
			t.Fatal(err)
		}
		refused(t, s, in.Cookie, ErrEnded)
		if err := other.SignOut(session, soon()); err != nil {
			t.Fatalf("a second sign-out = %v, want no error", err)
		}
	})
}

func TestOutMeansOut_StaleEntryOfAnOlderEpochIsNeverServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		cache := kept{}
		s := newStore(t, b, cache)
		s.directory = unrevised{b} // every record has the revision 1
		in := signedIn(t, s)
		session := opened(t, s, in.Cookie)
		now := journal.Millis(time.Now().UnixMilli())
		plant := func(customer journal.CustomerID, epoch journal.Epoch, loaded journal.Millis) {
			t.Helper()
			cache[anna] = &Profile{Name: "stale", origin: origin{customer: customer, epoch: epoch, loaded: loaded, record: 1}}
			if opened(t, s, in.Cookie).Name == "stale" {
				t.Fatalf("an entry of customer %d, epoch %d, %d ms old was served", customer, epoch, now-loaded)
			}
		}
		plant(anna, session.Epoch-1, now)
		plant(anna, session.Epoch+1, now)
		plant(anna+1, session.Epoch, now)
		plant(anna, session.Epoch, now-journal.Millis(profileLifetime.Milliseconds()))
		plant(anna, session.Epoch, now+1)
	})
}

func TestOutMeansOut_SessionsOfARestoredJournalsFutureAreNotInForce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, restored := newStore(t, newBank(t), dropped{}), newBank(t)
		in := signedIn(t, s)
		later := signedIn(t, s)
		// The backup is older than both sign-ins. The customer signs in once more.
		s.directory = restored
		time.Sleep(LagMax + time.Millisecond)
		refused(t, s, later.Cookie, ErrReplaced)
		again := signedIn(t, s)
		if again.Session.Epoch != in.Session.Epoch {
			t.Fatalf("epoch %d, want that of the lost session", again.Session.Epoch)
		}
		refused(t, s, in.Cookie, ErrReplaced)
		opened(t, s, again.Cookie)
	})
}

func TestSessionIsAcceptedByANodeWhoseJournalIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, behind := newStore(t, newBank(t), dropped{}), newBank(t)
		in := signedIn(t, s)
		s.directory = behind
		time.Sleep(LagMax)
		opened(t, s, in.Cookie)
		time.Sleep(time.Millisecond)
		refused(t, s, in.Cookie, ErrReplaced)
	})
}

func TestProfileIsReloadedAfterAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, kept{})
		s.directory = unrevised{b}
		in := signedIn(t, s)
		b.setMessage("grey heron")
		time.Sleep(profileLifetime)
		if got := opened(t, s, in.Cookie).ReservedMessage; got != "grey heron" {
			t.Fatalf("reserved message %q", got)
		}
		asked := b.asked
		opened(t, s, in.Cookie)
		opened(t, s, in.Cookie)
		if b.asked != asked {
			t.Fatal("a cached profile was loaded again")
		}
	})
}

func TestSessionOfARemovedCustomerIsEnded(t *testing.T) {
	everyCache(t, func(t *testing.T, b *bank, s *Store) {
		in := signedIn(t, s)
		b.missing = true
		time.Sleep(profileLifetime)
		refused(t, s, in.Cookie, ErrEnded)
		b.missing = false
		b.Must(&journal.Command{Body: &command.Command_RemoveCustomer{RemoveCustomer: &command.RemoveCustomer{
			Customer: uint64(anna), Reason: "has left", Operator: "li",
		}}})
		refused(t, s, in.Cookie, ErrReplaced)                                              // a removal begins a new epoch
		if phone, _, err := s.Contact(anna, in.Session.Epoch); phone != "" || err != nil { // an error would hold up the notices after it
			t.Errorf("Contact = %q, %v", phone, err)
		}
	})
}

func TestSignOutThatTheJournalDidNotAcceptIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		in := signedIn(t, s)
		lost := errors.New("no leader")
		b.fail = lost
		if err := s.SignOut(in.Session, soon()); !errors.Is(err, ErrUnavailable) || !errors.Is(err, lost) {
			t.Fatalf("SignOut = %v", err)
		}
		b.fail = nil
		b.answer["end"] = journal.BadCommand
		if err := s.SignOut(in.Session, soon()); !errors.Is(err, ErrUnavailable) {
			t.Fatalf("SignOut = %v", err)
		}
		opened(t, s, in.Cookie)
	})
}

func TestCSRFTokenIsValidOnlyForItsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		s := newStore(t, b, dropped{})
		first := opened(t, s, signedIn(t, s).Cookie) // as the page does that shows the form
		second := opened(t, s, signedIn(t, s).Cookie)
		token := first.CSRFToken()
		if token == first.CSRFToken() {
			t.Fatal("two tokens are equal")
		}
		if !first.CheckCSRF([]byte(token)) || second.CheckCSRF([]byte(token)) {
			t.Fatal("a token is valid for another session")
		}
		for _, bad := range []string{"", "x", token + "A", token[:len(token)-1], strings.Repeat("A", len(token)), token[1:] + "\n"} {
			if first.CheckCSRF([]byte(bad)) {
				t.Fatalf("token %q was taken", bad)
			}
		}
		for i := range token {
			if first.CheckCSRF(flip(token, i)) {
				t.Fatalf("a token changed at %d was accepted", i)
			}
		}
	})
}

func TestNewRefusesInvalidConfigurations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		f := func(c Config, want string) {
			t.Helper()
			if s, err := New(c); err == nil || !strings.Contains(err.Error(), want) {
				t.Fatalf("New = %v, %v, want an error with %q", s, err, want)
			}
		}
		f(Config{}, "needs Directory, Opener and Sealer")
		f(Config{Directory: b, Opener: b.kek, Sealer: b.kek, Params: Cheap}, "weaker than")
		f(Config{Directory: b, Opener: b.kek, Sealer: b.kek, Params: Params{MemoryKiB: MemoryMaxKiB + 1, Passes: 2, Lanes: 1}}, "out of bounds")
		b.putKey(5, []byte("not sealed"))
		f(Config{Directory: b, Opener: b.kek, Sealer: b.kek}, "root key 5")
	})
}

// flip changes one character of a token into another valid one.
func flip(token string, at int) []byte {
	changed := []byte(token)
	if changed[at] == 'A' {
		changed[at] = 'B'
	} else {
		changed[at] = 'A'
	}
	return changed
}

// cookieSize is the length of a session cookie's value in characters.
const cookieSize = ((tokenOverhead+cookieContent)*8 + 5) / 6
