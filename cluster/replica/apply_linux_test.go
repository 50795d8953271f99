package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// The benchmarks of this file apply entries of 64 commands, with random keys and customers, over the real store, which grows
// with -benchtime: 156250x stores ten million payments.
const (
	benchCustomers = 100_000
	benchAtOnce    = 64
)

func BenchmarkApplyDebits(b *testing.B) {
	j := newStoredJournal(b)
	j.measure(j.debits)
}

func BenchmarkApplyRedirects(b *testing.B) {
	j := newStoredJournal(b)
	j.measure(j.redirects)
}

// BenchmarkPrune takes debits through both steps of pruning: to receipts, and out of the store.
func BenchmarkPrune(b *testing.B) {
	j := newStoredJournal(b)
	for range b.N {
		j.debits()
	}
	b.ResetTimer()
	for _, step := range []struct {
		unit  string
		after journal.Millis
	}{{"cpu-ns/reduced", journal.PaymentsKeptDefault}, {"cpu-ns/dropped", journal.ReceiptsKeptDefault}} {
		j.now += step.after + 1
		began := processorTime(b)
		for more := true; more; {
			more = j.try(j.command(&command.Command{Body: &command.Command_Prune{Prune: &command.Prune{ByRetention: true}}})) == journal.TooMany
		}
		b.ReportMetric(float64(processorTime(b)-began)/float64(b.N*benchAtOnce), step.unit)
	}
	if left := j.machine.Counts().ByState[journal.StateSettled]; left > benchCustomers { // the mandates' requests
		b.Fatal(left, "payments are left")
	}
}

// measure reports the processor time of a payment, which includes Pebble's flushes and compactions and the making of the
// commands: overall, and in the first and the last fifth of the run.
func (j *storedJournal) measure(payments func()) {
	b := j.b
	used := []time.Duration{processorTime(b)}
	b.ReportAllocs()
	for b.Loop() {
		payments()
		used = append(used, processorTime(b))
	}
	each := func(from, to int) float64 { return float64(used[to]-used[from]) / float64((to-from)*benchAtOnce) }
	fifth := (b.N + 4) / 5
	b.ReportMetric(each(0, b.N), "cpu-ns/payment")
	b.ReportMetric(each(0, fifth), "cpu-ns/early")
	b.ReportMetric(each(b.N-fifth, b.N), "cpu-ns/late")
	total := j.store.db.Metrics().Total()
	b.ReportMetric(float64(total.TableBytesFlushed+total.TableBytesCompacted)/float64(b.N*benchAtOnce), "written-B/payment")
}

// debits grants debits in one entry and settles them in the next.
func (j *storedJournal) debits() {
	var grants, outcomes [benchAtOnce]*command.Command
	j.now += 4 // 16,000 a second
	for i := range grants {
		mandate := journal.PaymentID(paymentID(1 + j.rng.Uint64N(benchCustomers)))
		id := journal.NewExpressID(j.now, 1, mandate, j.random())
		grants[i] = j.command(&command.Command{Body: &command.Command_Express{Express: &command.Express{
			PaymentId: id[:], Node: 1, Incarnation: 1, Partner: 1, Parent: mandate[:], AmountMinor: 100, Currency: "CNY",
			EndToEndId: "order-2010-11-11-000001", Remittance: "Order 1",
		}}})
		outcomes[i] = j.settle(id[:])
	}
	j.apply(grants[:]...)
	j.apply(outcomes[:]...)
}

// redirects creates, grants and settles payments, in one entry for each step.
func (j *storedJournal) redirects() {
	var creates, grants, outcomes [benchAtOnce]*command.Command
	j.now += 4
	for i := range creates {
		creates[i] = j.command(create(0))
		c, who := creates[i].GetCreatePayment(), 1+j.rng.Uint64N(benchCustomers)
		c.PaymentId, c.IdempotencyKey, c.RequestHash, c.ExpiresMs = j.random(), j.random(), j.random(), int64(j.now)+60_000
		binary.BigEndian.PutUint64(c.PaymentId, uint64(j.now)<<16|0x7000)
		c.PaymentId[8] = 0x80
		grants[i] = j.command(&command.Command{Body: &command.Command_Authorise{Authorise: &command.Authorise{
			PaymentId: c.PaymentId, Customer: who, SessionEpoch: 1, SessionExpiresMs: c.ExpiresMs, AmountMinor: c.AmountMinor, Currency: c.Currency,
			CreditorAccount: c.CreditorAccount, CreditorName: c.CreditorName, DebtorAccount: fmt.Sprintf("62%014d", who),
			Factor: command.Factor_FACTOR_TOTP, FactorStep: int64(j.commands), Node: 1, Incarnation: 1,
		}}})
		outcomes[i] = j.settle(c.PaymentId)
	}
	j.apply(creates[:]...)
	j.apply(grants[:]...)
	j.apply(outcomes[:]...)
}

func (j *storedJournal) settle(id []byte) *command.Command {
	return j.command(&command.Command{Body: &command.Command_Settle{Settle: &command.Settle{
		PaymentId: id, Outcome: command.Outcome_OUTCOME_APPROVED, ResponseCode: "00",
	}}})
}

// command gives c an id.
func (j *storedJournal) command(c *command.Command) *command.Command {
	j.commands++
	c.Id = j.random()
	return c
}

func (j *storedJournal) random() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(make([]byte, 0, 16), j.rng.Uint64()), j.rng.Uint64())
}

func processorTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// storedJournal is a journal over the real store, without Raft. Each of its customers has a session and a mandate.
type storedJournal struct {
	b        *testing.B
	store    *store
	machine  *journal.Machine
	rng      *rand.Rand
	now      journal.Millis
	commands uint64
	results  []journal.Result
	changes  []journal.Change
}

func newStoredJournal(b *testing.B) *storedJournal {
	s, err := openStore(b.TempDir(), Config{}.storeSize(), slog.New(slog.DiscardHandler), nil)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { s.close() })
	j := &storedJournal{b: b, store: s, machine: journal.New(s, journal.DefaultLimits()), rng: rand.New(rand.NewPCG(1, 2)), now: epoch}
	j.consent(benchCustomers)
	return j
}

// try applies an entry, and returns the first verdict that is not Done.
func (j *storedJournal) try(commands ...*command.Command) journal.Verdict {
	j.store.begin()
	batch := &journal.Batch{Version: journal.VersionNewest, Term: 1, StampMs: int64(j.now), Commands: commands}
	var err error
	j.results, j.changes, err = j.machine.Apply(1, batch, j.results[:0], j.changes[:0])
	if err := errors.Join(err, j.store.commit()); err != nil {
		j.b.Fatal(err)
	}
	for i := range j.results {
		if v := j.results[i].Verdict; v != journal.Done {
			return v
		}
	}
	return journal.Done
}

// apply applies an entry in which every command must succeed.
func (j *storedJournal) apply(commands ...*command.Command) {
	if v := j.try(commands...); v != journal.Done {
		j.b.Fatal(commands[0], v)
	}
}

// consent gives customers 1 to all a mandate each, whose id is paymentID of the customer's number.
func (j *storedJournal) consent(all uint64) {
	shop := partner()
	shop.GetPutPartner().DebitMax = []*command.Money{{Minor: 100_000, Currency: "CNY"}}
	j.apply(shop)
	for n := uint64(1); n <= all; n++ {
		request := create(n).GetCreatePayment()
		request.NotificationUri = "https://shop.example/notifications"
		j.apply(customer(n),
			&command.Command{Id: commandID('i', n), Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: n}}},
			&command.Command{Id: commandID('m', n), Body: &command.Command_CreateMandate{CreateMandate: &command.CreateMandate{
				Request: request, ValidTo: int32(journal.DayOf(j.now, 0) + 30), Limits: []*command.PeriodicLimit{{Minor: 10_000_000}},
			}}},
			&command.Command{Id: commandID('s', n), Body: &command.Command_SendCode{SendCode: &command.SendCode{
				Customer: n, SessionEpoch: 1, Subject: request.PaymentId, Number: 1,
			}}})
		mandate, _ := j.machine.Mandate(journal.MandateID(request.PaymentId))
		terms := mandate.TermsHash()
		j.apply(&command.Command{Id: commandID('a', n), Body: &command.Command_ConsentMandate{ConsentMandate: &command.ConsentMandate{
			MandateId: request.PaymentId, Customer: n, SessionEpoch: 1, SessionExpiresMs: int64(j.now) + 60_000, TermsHash: terms[:],
			DebtorAccount: fmt.Sprintf("62%014d", n), Proof: &command.Proof{Factor: command.Factor_FACTOR_MESSAGE, Step: 1},
		}}})
	}
}
