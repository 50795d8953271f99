package journal

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"testing"

	"google.golang.org/protobuf/proto"

	"netbank/cluster/journal/command"
)

// morning is the time at which the tests begin: 2010-11-11 10:00:00 UTC, when the banks' pages began to slow down.
const morning Millis = 1_289_469_600_000

// paymentID returns the id of payment n, a UUID of version 7 created at the given time.
func paymentID(n int, at Millis) PaymentID {
	var id PaymentID
	binary.BigEndian.PutUint64(id[:8], uint64(at)<<16)
	id[6] = 0x70
	id[8] = 0x80
	binary.BigEndian.PutUint32(id[12:], uint32(n))
	return id
}

func named(kind, name string) []byte {
	sum := sha256.Sum256([]byte(kind + "/" + name))
	return sum[:16]
}

// wrap returns a command with the given body.
func wrap(id []byte, body any) *Command {
	c := new(Command)
	if message, ok := body.(proto.Message); ok {
		c = withBody(message)
	}
	c.Id = id
	return c
}

// bank applies commands to a Machine, one at a time.
type bank struct {
	t     testing.TB
	m     *Machine
	store *MemoryStore
	now   Millis
	term  uint64 // term of the gate and of the entries
	count int

	version uint32 // of its batches; 0: the newest
}

// newBank returns a journal with partner 1 and customers 1 (alice) and 2 (bob), each signed in with session 1.
func newBank(t testing.TB, limits Limits) *bank { return newBankOfVersion(t, limits, VersionNewest) }

// newBankOfVersion is newBank for the rules of a stored log, whose batches have an earlier version.
func newBankOfVersion(t testing.TB, limits Limits, version uint32) *bank {
	b := &bank{t: t, store: NewMemoryStore(), now: morning, term: 1, version: version}
	b.m = New(b.store, limits)
	b.must(Done, partner(1))
	b.must(Done, customer(1, "alice"))
	b.must(Done, customer(2, "bob"))
	b.must(Done, &command.SignIn{Customer: 1})
	b.must(Done, &command.SignIn{Customer: 2})
	return b
}

func partner(id uint32) *command.PutPartner {
	sum := sha256.Sum256([]byte{byte(id)})
	return &command.PutPartner{Id: id, Name: "Shop", Fingerprints: [][]byte{sum[:]}, RedirectUris: []string{"https://shop.example/back"}, NotificationUris: []string{"https://shop.example/told"}}
}

func customer(id uint64, name string) *command.PutCustomer {
	return &command.PutCustomer{
		Id: id, Username: name, PasswordSealed: []byte("sealed"), TotpSealed: []byte("sealed"), Name: name, Locale: "en",
		Accounts: []*command.Account{{Number: account(id), Currency: "CNY", Label: "Wages"}, {Number: account(id), Currency: "USD"}},
	}
}

func changePassword(who, session uint64, from, to string) *command.ChangePassword {
	sum := sha256.Sum256([]byte(from))
	return &command.ChangePassword{Customer: who, SessionEpoch: session, Replaces: sum[:], PasswordSealed: []byte(to)}
}

// replacePassword is changePassword confirmed with a TOTP time step; 0 means without a second factor.
func replacePassword(who, session uint64, from, to string, step int64) *command.ReplacePassword {
	c := changePassword(who, session, from, to)
	r := &command.ReplacePassword{Customer: who, SessionEpoch: session, Replaces: c.Replaces, PasswordSealed: c.PasswordSealed, Subject: named("subject", to)}
	if step != 0 {
		r.Proof = &command.Proof{Factor: command.Factor_FACTOR_TOTP, Step: step}
	}
	return r
}

func account(customer uint64) string { return "622200000000000" + string(rune('0'+customer)) }

// do applies a command in an entry of its own.
func (b *bank) do(body any) Result {
	b.t.Helper()
	b.count++
	return b.apply(b.term, wrap(named("command", string(binary.AppendUvarint(nil, uint64(b.count)))), body))
}

// apply applies a command alone. If it is refused, it must change nothing.
func (b *bank) apply(entryTerm uint64, c *Command) Result {
	b.t.Helper()
	var was facts
	few := b.m.open.len()+b.store.Len() < 100 // looking at everything takes long in tests with thousands of records
	if few {
		was = factsOf(b.t, b.m)
	}
	results, _, err := b.m.Apply(entryTerm, &Batch{Version: cmp.Or(b.version, VersionNewest), Term: b.term, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil)
	if err != nil {
		b.t.Fatal(err)
	}
	if r := results[0]; few && !was.kept(c, r.Verdict, factsOf(b.t, b.m)) {
		b.t.Errorf("%T was answered with %v, but has changed something", c.Body, r.Verdict)
	}
	return results[0]
}

func (b *bank) must(want Verdict, body any) Result {
	b.t.Helper()
	r := b.do(body)
	if r.Verdict != want {
		b.t.Fatalf("%T: the verdict is %v, want %v", body, r.Verdict, want)
	}
	return r
}

// create creates payment n of partner 1.
func (b *bank) create(n int) PaymentID {
	b.t.Helper()
	c := b.creation(n)
	b.must(Done, c)
	return PaymentID(c.PaymentId)
}

func (b *bank) creation(n int) *command.CreatePayment {
	id := paymentID(n, b.now)
	name := string(binary.AppendUvarint(nil, uint64(n)))
	return &command.CreatePayment{
		PaymentId: id[:], Partner: 1, IdempotencyKey: named("key", name), RequestHash: named("request", name),
		AmountMinor: 12_345, Currency: "CNY", CreditorAccount: "6225880000000001", CreditorName: "天猫 Shop Ltd",
		EndToEndId: "E2E-0001", Remittance: "one parasol", RedirectUri: "https://shop.example/back?state=42",
		NokRedirectUri: "https://shop.example/back?state=42", NotificationUri: "https://shop.example/told", ExpiresMs: int64(b.now + 15*minute),
	}
}

// consent returns customer 1's consent to a payment that create has created.
func (b *bank) consent(id PaymentID, step int64) *command.Authorise {
	return &command.Authorise{
		PaymentId: id[:], Node: 1, Incarnation: 7, Customer: 1, SessionEpoch: 1, SessionExpiresMs: int64(b.now + 5*minute),
		AmountMinor: 12_345, Currency: "CNY", CreditorAccount: "6225880000000001", CreditorName: "天猫 Shop Ltd",
		DebtorAccount: account(1), Factor: command.Factor_FACTOR_TOTP, FactorStep: step,
	}
}

// state checks a payment's state.
func (b *bank) state(id PaymentID, want State) Payment {
	b.t.Helper()
	p, ok := b.m.Payment(id)
	if !ok || p.State != want {
		b.t.Fatalf("the payment is %v (found: %v), want %v", p.State, ok, want)
	}
	if s, ok := b.m.Standing(id); !ok || s != p.Standing() || s.State != want {
		b.t.Fatalf("Standing returned %+v (found: %v), want %+v", s, ok, p.Standing())
	}
	return p
}

// restored returns a machine restored from a snapshot of m and its store.
func restored(t testing.TB, m *Machine, store *MemoryStore, limits Limits) (*Machine, *MemoryStore) {
	t.Helper()
	again := store.Clone()
	n := New(again, limits)
	if _, err := n.ReadFrom(snapshotOf(t, m)); err != nil {
		t.Fatal(err)
	}
	return n, again
}
