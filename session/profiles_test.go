package session

import (
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// revisedBank adds faults to a node's cache.
type revisedBank struct {
	*bank
	off         bool            // nothing may be cached, as on a worker that gets no pushes
	cached      *journal.Access // nil: the present one
	afterLookup func()
}

func (b *revisedBank) CustomerRevisions(id journal.CustomerID) (record, factors uint64) {
	if b.off {
		return 0, 0
	}
	return b.bank.CustomerRevisions(id)
}

func (b *revisedBank) CachedAccess(id journal.CustomerID) (journal.Access, bool, error) {
	if b.cached != nil {
		return *b.cached, true, nil
	}
	return b.bank.CachedAccess(id)
}

func (b *revisedBank) CustomerByID(id journal.CustomerID) (journal.Customer, bool, error) {
	c, ok, err := b.bank.CustomerByID(id)
	if f := b.afterLookup; f != nil {
		b.afterLookup = nil
		f()
	}
	return c, ok, err
}

func (b *bank) setMessage(text string) {
	b.edit(anna, func(c *command.PutCustomer) { c.ReservedMessage = text })
}

// withRevisions runs a test with a session. view opens it, and returns its message, its number of passkeys, and how often the
// record was looked up for them.
func withRevisions(t *testing.T, test func(t *testing.T, b *revisedBank, s *Store, view func() (string, int, int))) {
	synctest.Test(t, func(t *testing.T) {
		b := &revisedBank{bank: newBank(t)}
		s := newStore(t, b.bank, kept{})
		s.directory = b
		in := signedIn(t, s)
		test(t, b, s, func() (string, int, int) {
			before := b.asked
			session := opened(t, s, in.Cookie)
			have, err := s.Factors(session)
			if err != nil {
				t.Fatal(err)
			}
			return session.ReservedMessage, len(have.Passkeys), b.asked - before
		})
	})
}

func TestCache_IsUsedWhileTheRevisionsStayTheSame(t *testing.T) {
	withRevisions(t, func(t *testing.T, b *revisedBank, _ *Store, view func() (string, int, int)) {
		want := func(message string, passkeys, lookups int) {
			t.Helper()
			if m, p, l := view(); m != message || p != passkeys || l != lookups {
				t.Errorf("%q and %d passkeys after %d lookups", m, p, l)
			}
		}
		want("blue heron", 0, 0)
		b.Must(&journal.Command{Body: &command.Command_PutPasskey{PutPasskey: &command.PutPasskey{
			Customer: uint64(anna), SessionEpoch: 1, Subject: payment[:], Proof: &command.Proof{Factor: command.Factor_FACTOR_TOTP, Step: 1},
			Credential: make([]byte, 16), PublicKey: []byte("key"), Name: "Telephone",
		}}})
		want("blue heron", 1, 1)
		want("blue heron", 1, 0)
		b.setMessage("grey heron")
		b.afterLookup = func() { b.setMessage("crane") }
		want("grey heron", 1, 2) // the first fill is void before it is stored
		want("crane", 1, 0)
		b.off = true
		want("crane", 1, 2)
		want("crane", 1, 2)
	})
}

func TestCache_DoesNotRefuseASignInThatItDoesNotKnowYet(t *testing.T) {
	withRevisions(t, func(t *testing.T, b *revisedBank, s *Store, _ func() (string, int, int)) {
		b.cached = &journal.Access{Epoch: 1, Ended: true, Blocked: true}
		in := signedIn(t, s)
		time.Sleep(2 * LagMax)
		opened(t, s, in.Cookie)
	})
}
