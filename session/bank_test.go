package session

import (
	"slices"
	"sync"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
	"netbank/internal/banktest/nodetest"
)

// bank is a real node. It only adds faults, and records the calls that it gets.
type bank struct {
	*nodetest.Node
	kek *kek.Key

	fail    error                      // returned by Submit instead of a result
	before  func(*journal.Command)     // called by Submit
	answer  map[string]journal.Verdict // by kind of command: the verdict that Submit returns instead
	ahead   time.Duration              // by how much Now is wrong
	again   bool                       // the first answer to each command is lost, so that its result is Repeated
	missing bool                       // CustomerByID finds nobody, as when a removal comes between two reads

	mu        sync.Mutex // guards the fields below
	submitted []*journal.Command
	asked     int      // calls of CustomerByID
	named     []string // user names that were looked up
}

const (
	anna   journal.CustomerID = 7
	secret                    = "correct horse battery"
)

// nowhere is the client for tests that do not depend on it.
var nowhere Client

var seed = []byte("12345678901234567890") // from the examples in RFC 6238

// newBank returns a bank with one root key and the customer anna. It uses t's time, which may be synthetic.
func newBank(t testing.TB) *bank {
	t.Helper()
	b := bankWithoutKey(t)
	b.rotate(1)
	return b
}

func bankWithoutKey(t testing.TB) *bank {
	t.Helper()
	node := nodetest.Open(t, func(c *cluster.Config) { c.CacheEntries = 100 })
	b := &bank{Node: node, kek: newKEK(t, 9), answer: map[string]journal.Verdict{}}
	b.put(t, anna, "anna", secret)
	return b
}

func newKEK(t testing.TB, fill byte) *kek.Key {
	t.Helper()
	key, err := kek.New(slices.Repeat([]byte{fill}, kek.Size))
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func (b *bank) sealedPassword(t testing.TB, id journal.CustomerID, password string) []byte {
	t.Helper()
	phc, err := HashPassword(password, Cheap)
	if err != nil {
		t.Fatal(err)
	}
	return b.kek.Seal(PasswordPurpose(id), []byte(phc))
}

func (b *bank) put(t testing.TB, id journal.CustomerID, username, password string) {
	t.Helper()
	b.edit(id, func(c *command.PutCustomer) {
		c.Username, c.PasswordSealed, c.TotpSealed = username, b.sealedPassword(t, id, password), b.kek.Seal(TOTPPurpose(id), seed)
	})
}

// edit imports a customer's record with a change, and otherwise with the present credentials.
func (b *bank) edit(id journal.CustomerID, change func(*command.PutCustomer)) {
	old, _, _ := b.Node.CustomerByID(id)
	put := &command.PutCustomer{
		Id: uint64(id), Username: old.Username, Name: "Anna Li", ReservedMessage: "blue heron", Tier: 2, Locale: "en",
		PasswordSealed: old.PasswordSealed, TotpSealed: old.TOTPSealed,
		Accounts: []*command.Account{{Number: "6222020000000001", Currency: "CNY", Label: "everyday"}},
	}
	change(put)
	b.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: put}})
}

func sealedRootKey(under *kek.Key, id uint32) []byte {
	return under.Seal(RootKeyPurpose, slices.Repeat([]byte{byte(id), byte(id >> 8), 3, 4}, RootKeySize/4))
}

// rotate adds the root key with this id, as the leader does.
func (b *bank) rotate(id uint32) { b.putKey(id, sealedRootKey(b.kek, id)) }

func (b *bank) putKey(id uint32, sealed []byte) {
	b.Must(&journal.Command{Body: &command.Command_PutKey{PutKey: &command.PutKey{Id: id, Sealed: sealed}}})
}

// spend uses up the step of a code, by confirming a daily limit with it.
func (b *bank) spend(session *Session, step int64) {
	b.Must(&journal.Command{Body: &command.Command_SetDailyLimit{SetDailyLimit: &command.SetDailyLimit{
		Customer: uint64(session.Customer), SessionEpoch: uint64(session.Epoch), Currency: "CNY",
		Subject: payment[:], Proof: &command.Proof{Factor: command.Factor_FACTOR_TOTP, Step: step},
	}}})
}

// unlock clears anna's failed attempts.
func (b *bank) unlock() {
	b.Must(&journal.Command{Body: &command.Command_Unlock{Unlock: &command.Unlock{Customer: uint64(anna)}}})
}

func (b *bank) Now() journal.Millis { return b.Node.Now() + journal.Millis(b.ahead.Milliseconds()) }

func (b *bank) Customer(username string) (journal.Customer, bool, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.named = append(b.named, username)
	return b.Node.Customer(username)
}

func (b *bank) CustomerByID(id journal.CustomerID) (journal.Customer, bool, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.asked++; b.missing {
		return journal.Customer{}, false, nil
	}
	return b.Node.CustomerByID(id)
}

func (b *bank) Submit(cmd *journal.Command, deadline time.Time) (journal.Result, error) {
	if b.before != nil {
		b.before(cmd)
	}
	if len(cmd.Id) != 16 { // the node would add one, but another Directory need not
		panic("a command without an id")
	}
	if b.fail != nil {
		return journal.Result{}, b.fail
	}
	// In virtual time a commit takes none, so the node might still make it.
	if !time.Now().Before(deadline) {
		return journal.Result{}, cluster.ErrUnknown
	}
	b.mu.Lock()
	b.submitted = append(b.submitted, cmd)
	b.mu.Unlock()
	if verdict, ok := b.answer[kindOf(cmd)]; ok {
		return journal.Result{Verdict: verdict}, nil
	}
	if b.again {
		b.Must(cmd)
	}
	return b.Node.Submit(cmd, deadline)
}

// unrevised is a node as a Directory that is not Revised.
type unrevised struct{ Directory }

func kindOf(cmd *journal.Command) string {
	switch cmd.Body.(type) {
	case *command.Command_Attempt:
		return "attempt"
	case *command.Command_SignIn:
		return "sign-in"
	}
	return "end"
}

func (b *bank) count(kind string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := 0
	for _, cmd := range b.submitted {
		if kindOf(cmd) == kind {
			n++
		}
	}
	return n
}

// dropped is a cache that keeps nothing.
type dropped struct{}

func (dropped) get(journal.CustomerID) (*Profile, bool) { return nil, false }
func (dropped) set(journal.CustomerID, *Profile)        {}
func (dropped) close()                                  {}

// kept is a cache that never loses anything, however old, so that tests know what it holds.
type kept map[journal.CustomerID]*Profile

func (k kept) get(key journal.CustomerID) (*Profile, bool) { p, ok := k[key]; return p, ok }
func (k kept) set(key journal.CustomerID, p *Profile)      { k[key] = p }
func (kept) close()                                        {}

// newStore returns a node's Store over a bank, with the given cache.
func newStore(t testing.TB, b *bank, cache profiles) *Store {
	t.Helper()
	s, err := New(Config{Directory: b, Opener: b.kek, Sealer: b.kek, Params: Cheap, AllowCheapHash: true, Limits: Limits{HashWorkers: 2, HashQueue: 8}})
	if err != nil {
		t.Fatal(err)
	}
	if cache != nil {
		s.profiles.close()
		s.profiles = cache
	}
	t.Cleanup(s.Close)
	return s
}

func soon() time.Time { return time.Now().Add(5 * time.Second) }

// checkCode looks up the customer's factors and checks a code, as the customer's pages do.
func checkCode(s *Store, session *Session, code string, deadline time.Time) (step int64, err error) {
	have, err := s.Factors(session)
	if err != nil {
		return 0, err
	}
	return s.CheckCode(session, seen.Subject(), &have, code, deadline)
}

// signedIn signs anna in on an unknown device.
func signedIn(t testing.TB, s *Store) SignedIn {
	t.Helper()
	in, err := s.SignIn(nowhere, "anna", secret, soon())
	if err != nil {
		t.Fatalf("SignIn = %v", err)
	}
	return in
}
