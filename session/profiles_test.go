package session

import (
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
)

// revisedBank is a fakeBank whose revisions and cached sign-in state the test sets.
type revisedBank struct {
	*fakeBank
	record, factors uint64
	cached          *journal.Access // nil: the present one
	afterLookup     func()
}

func (b *revisedBank) CustomerRevisions(journal.CustomerID) (record, factors uint64) {
	return b.record, b.factors
}

func (b *revisedBank) CachedAccess(id journal.CustomerID) (journal.Access, bool, error) {
	if b.cached != nil {
		return *b.cached, true, nil
	}
	return b.Access(id)
}

func (b *revisedBank) CustomerByID(id journal.CustomerID) (journal.Customer, bool, error) {
	c, ok, err := b.fakeBank.CustomerByID(id)
	if f := b.afterLookup; f != nil {
		b.afterLookup = nil
		f()
	}
	return c, ok, err
}

func (b *revisedBank) change(revision *uint64, f func(*journal.Customer)) {
	c := b.customers[anna]
	f(&c)
	b.customers[anna] = c
	*revision++
}

// withRevisions runs a test with a session. view opens it, and returns its message, its number of passkeys, and how often the
// record was looked up for them.
func withRevisions(t *testing.T, test func(t *testing.T, b *revisedBank, s *Store, view func() (string, int, int))) {
	synctest.Test(t, func(t *testing.T) {
		b := &revisedBank{fakeBank: newBank(t), record: 1, factors: 1}
		s := newStore(t, b.fakeBank, kept{})
		s.directory = b
		in := signedIn(t, s)
		test(t, b, s, func() (string, int, int) {
			before := b.asked[anna]
			session := opened(t, s, in.Cookie)
			have, err := s.Factors(session)
			if err != nil {
				t.Fatal(err)
			}
			return session.ReservedMessage, len(have.Passkeys), b.asked[anna] - before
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
		b.change(&b.factors, func(c *journal.Customer) { c.Passkeys = make([]journal.Passkey, 1) })
		want("blue heron", 1, 1)
		want("blue heron", 1, 0)
		b.change(&b.record, func(c *journal.Customer) { c.ReservedMessage = "grey heron" })
		b.afterLookup = func() { b.change(&b.record, func(c *journal.Customer) { c.ReservedMessage = "crane" }) }
		want("grey heron", 1, 2) // the first fill is void before it is stored
		want("crane", 1, 0)
		b.record, b.factors = 0, 0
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
