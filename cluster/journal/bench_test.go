package journal

import (
	"encoding/binary"
	"io"
	"runtime"
	"strconv"
	"testing"

	"netbank/cluster/journal/command"
)

// thinStore is a store with almost no cost of its own, so that the benchmarks show the cost of the journal. It keeps
// customers and discards everything else.
type thinStore struct{ *MemoryStore }

func (s thinStore) Get(key []byte, f func([]byte)) (bool, error) {
	if key[0] == keyCustomer || key[0] == keyUsername {
		return s.MemoryStore.Get(key, f)
	}
	return false, nil
}

func (s thinStore) Set(key, value []byte) error {
	if key[0] == keyCustomer || key[0] == keyUsername {
		return s.MemoryStore.Set(key, value)
	}
	return nil
}

// paymentLoop creates the three commands of a payment again and again in the same memory, like a decoder that reuses its
// batch.
type paymentLoop struct {
	b         *bank
	batch     *Batch
	create    *command.CreatePayment
	authorise *command.Authorise
	settle    *command.Settle
	ids       [3][16]byte
	payment   PaymentID
	key       Key16
	results   []Result
	changes   []Change
	n         uint64
}

func newPaymentLoop(b *testing.B) *paymentLoop {
	limits := DefaultLimits()
	bank := newBank(b, limits)
	bank.m.store = thinStore{bank.store}
	l := &paymentLoop{b: bank}
	l.create = bank.creation(1)
	l.authorise = bank.consent(l.payment, 1)
	l.settle = settle(l.payment, approved, "00")
	l.create.PaymentId, l.authorise.PaymentId, l.settle.PaymentId = l.payment[:], l.payment[:], l.payment[:]
	l.create.IdempotencyKey = l.key[:]
	l.batch = &Batch{Version: Version, Term: 1, StampMs: int64(bank.now)}
	for i, body := range []any{l.create, l.authorise, l.settle} {
		l.batch.Commands = append(l.batch.Commands, wrap(l.ids[i][:], body))
	}
	return l
}

// next gives the commands new ids.
func (l *paymentLoop) next() {
	l.n++
	l.payment = paymentID(int(uint32(l.n)), l.b.now)
	binary.BigEndian.PutUint64(l.key[:], l.n)
	for i := range l.ids {
		binary.BigEndian.PutUint64(l.ids[i][:], l.n)
		l.ids[i][15] = byte(i + 1)
	}
	l.authorise.FactorStep = int64(l.n)
}

func (l *paymentLoop) apply(b *testing.B, batch *Batch) {
	var err error
	l.results, l.changes, err = l.b.m.Apply(1, batch, l.results[:0], l.changes[:0])
	if err != nil {
		b.Fatal(err)
	}
	for _, r := range l.results {
		if r.Verdict != Done {
			b.Fatal(r.Verdict)
		}
	}
}

// BenchmarkApplyPayment creates, authorises and settles: the three commands of a payment in one entry.
func BenchmarkApplyPayment(b *testing.B) {
	l := newPaymentLoop(b)
	b.ReportAllocs()
	for b.Loop() {
		l.next()
		l.apply(b, l.batch)
	}
}

// BenchmarkApplyPaymentOfMany does the same for 16,384 customers who pay twice a day, with and without a limit on what
// authenticator codes may confirm.
func BenchmarkApplyPaymentOfMany(b *testing.B) {
	f := func(name string, most int64) {
		b.Run(name, func(b *testing.B) {
			const many = 1 << 14
			l := newPaymentLoop(b)
			for id := uint64(3); id < 3+many; id++ {
				who := customer(id, "customer"+strconv.FormatUint(id, 10))
				who.Accounts[0].Number, who.Accounts[1].Number = account(1), account(1)
				l.b.must(Done, who)
				l.b.must(Done, &command.SignIn{Customer: id})
			}
			l.authorise.TotpMaxMinor = most
			b.ReportAllocs()
			for b.Loop() {
				l.b.now += 12 * hour / many
				l.next()
				l.authorise.Customer = 3 + l.n*7919%many
				l.authorise.SessionExpiresMs, l.create.ExpiresMs = int64(l.b.now+minute), int64(l.b.now+minute)
				l.batch.Version, l.batch.StampMs = VersionNewest, int64(l.b.now)
				l.b.m.access.cells.edit(l.b.m.access.index[CustomerID(l.authorise.Customer)]).signedIn = l.b.now
				l.apply(b, l.batch)
			}
		})
	}
	f("unlimited", 0)
	f("limited", 100_000)
}

// BenchmarkApplyCreate fills the table of open payments, and starts with an empty journal when it is full.
func BenchmarkApplyCreate(b *testing.B) {
	l := newPaymentLoop(b)
	only := &Batch{Version: Version, Term: 1, StampMs: l.batch.StampMs, Commands: l.batch.Commands[:1]}
	b.ReportAllocs()
	for b.Loop() {
		if l.b.m.open.len() == DefaultLimits().PartnerOpen {
			b.StopTimer()
			l = newPaymentLoop(b)
			only.Commands = l.batch.Commands[:1]
			b.StartTimer()
		}
		l.next()
		l.apply(b, only)
	}
}

// BenchmarkApplyAttempt applies the first command of a sign-in.
func BenchmarkApplyAttempt(b *testing.B) {
	l := newPaymentLoop(b)
	batch := &Batch{Version: Version, Term: 1, StampMs: l.batch.StampMs, Commands: []*Command{
		wrap(l.ids[0][:], &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_PASSWORD}), wrap(l.ids[1][:], &command.SignIn{Customer: 1}),
	}}
	b.ReportAllocs()
	for b.Loop() {
		l.next()
		l.apply(b, batch)
	}
}

// filled returns a journal with n open payments.
func filled(b *testing.B, n int) *paymentLoop {
	l := newPaymentLoop(b)
	l.b.m.limits.PartnerOpen = n
	only := &Batch{Version: Version, Term: 1, StampMs: l.batch.StampMs, Commands: l.batch.Commands[:1]}
	for range n {
		l.next()
		l.apply(b, only)
	}
	return l
}

// BenchmarkOpenPayments reports how much memory an open payment takes, and how long the garbage collector needs for
// 200,000 of them.
func BenchmarkOpenPayments(b *testing.B) {
	const n = 200_000
	for b.Loop() {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		l := filled(b, n)
		runtime.GC()
		runtime.ReadMemStats(&after)
		b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/n, "B/payment")
		runtime.KeepAlive(l)
	}
}

// BenchmarkLive measures how long a snapshot delays Apply.
func BenchmarkLive(b *testing.B) {
	l := filled(b, 200_000)
	b.ReportAllocs()
	for b.Loop() {
		l.b.m.Live()
	}
}

// BenchmarkSnapshot writes a snapshot of 200,000 open payments.
func BenchmarkSnapshot(b *testing.B) {
	l := filled(b, 200_000)
	b.ReportAllocs()
	for b.Loop() {
		if n, err := l.b.m.Live().WriteTo(io.Discard); err != nil {
			b.Fatal(err)
		} else {
			b.SetBytes(n)
		}
	}
}

// BenchmarkStanding reads a payment's status.
func BenchmarkStanding(b *testing.B) {
	l := filled(b, 1000)
	b.ReportAllocs()
	for b.Loop() {
		if _, ok := l.b.m.Standing(l.payment); !ok {
			b.Fatal("not found")
		}
	}
}

// BenchmarkPayment reads a complete payment.
func BenchmarkPayment(b *testing.B) {
	l := filled(b, 1000)
	b.ReportAllocs()
	for b.Loop() {
		if _, ok := l.b.m.Payment(l.payment); !ok {
			b.Fatal("not found")
		}
	}
}

// BenchmarkExpired looks for expired payments when there are none, and when all have expired.
func BenchmarkExpired(b *testing.B) {
	l := filled(b, 200_000)
	b.Run("none", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if len(l.b.m.Expired(l.b.now, 1024)) != 0 {
				b.Fatal("a payment has expired")
			}
		}
	})
	b.Run("all", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if len(l.b.m.Expired(l.b.now+hour, 1024)) != 1024 {
				b.Fatal("too few payments")
			}
		}
	})
}
