package cluster

import (
	"context"
	"encoding/binary"
	"fmt"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/replica"
)

// countingCore approves at once, and counts the debits.
type countingCore struct {
	instantCore
	debits atomic.Int64
}

func (c *countingCore) Debit(ctx context.Context, d Debit, sendBy time.Time) Answer {
	c.debits.Add(1)
	return c.instantCore.Debit(ctx, d, sendBy)
}

// BenchmarkBacklog_Grant compares the processor time of a grant and its outcome in a short and a long backlog of two partners.
// The log is in memory, and the core answers at once. Run it with -benchtime 1x.
func BenchmarkBacklog_Grant(b *testing.B) {
	const grants = 4000
	for b.Loop() {
		var short time.Duration
		const rounds = 10
		for range rounds {
			few, _ := backlogOf(b, 5000)
			short += grantTime(b, few, grants, 1) / rounds
		}
		many, bytes := backlogOf(b, 500_000)
		long := grantTime(b, many, grants, rounds)
		b.ReportMetric(float64(bytes)/(1<<20), "MiB/500k")
		b.ReportMetric(float64(short.Nanoseconds()), "ns/grant-5k")
		b.ReportMetric(float64(long.Nanoseconds()), "ns/grant-500k")
		b.ReportMetric(float64(long)/float64(short), "ratio")
	}
}

func heapBytes() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func processorTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// backlogOf returns a journal with so many accepted payments, each of a customer of its own, and the memory of the payments alone.
func backlogOf(b *testing.B, length int) (d *disk, bytes int64) {
	d = newDisk()
	apply := func(commands ...*journal.Command) {
		for _, c := range commands {
			c.Id = newCommandID()
		}
		out, err := d.apply(0, &journal.Batch{Version: journal.VersionBacklog, StampMs: time.Now().UnixMilli(), Commands: commands}, nil)
		if err != nil || out.Results[len(commands)-1].Verdict != journal.Done {
			b.Fatal(out.Results, err)
		}
	}
	for id := range uint32(2) {
		apply(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{Id: id + 1, Name: "Shop"}}})
	}
	for i := range uint64(length) {
		apply(signedInCustomer(i + 1)...)
	}
	before := heapBytes()
	for i := range uint64(length) {
		apply(acceptedPayment(i + 1)...)
	}
	return d, heapBytes() - before
}

func signedInCustomer(customer uint64) []*journal.Command {
	return []*journal.Command{
		{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
			Id: customer, Username: fmt.Sprint("customer-", customer), PasswordSealed: []byte("sealed"), TotpSealed: []byte("sealed"), Name: "Li", Locale: "en",
			Accounts: []*command.Account{{Number: accountOf(customer), Currency: "CNY"}},
		}}},
		{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: customer}}},
	}
}

// acceptedPayment returns the commands that have a payment of a customer accepted.
func acceptedPayment(customer uint64) []*journal.Command {
	now := time.Now()
	id := make([]byte, len(journal.PaymentID{}))
	binary.BigEndian.PutUint64(id, uint64(now.UnixMilli())<<16)
	binary.BigEndian.PutUint64(id[8:], customer)
	id[6] = 0x70
	id[8] = 0x80
	const payee = "6222999999990001"
	node := Node{executor: journal.Executor{Node: 1, Incarnation: 1}}
	confirmation := node.authorisation(&Confirmation{
		Customer: journal.CustomerID(customer), SessionEpoch: 1, SessionExpires: journal.MillisOf(now.Add(time.Minute)), Proof: journal.TOTP(1),
		Amount: journal.Money{Minor: 1990, Currency: "CNY"}, CreditorAccount: payee, CreditorName: "Shop", DebtorAccount: accountOf(customer),
	}, id, 0)
	return []*journal.Command{
		{Body: &command.Command_CreatePayment{CreatePayment: &command.CreatePayment{
			PaymentId: id, Partner: uint32(customer%2 + 1), IdempotencyKey: id, RequestHash: id, AmountMinor: 1990, Currency: "CNY", CreditorAccount: payee,
			CreditorName: "Shop", EndToEndId: "order-1", ExpiresMs: now.Add(time.Hour).UnixMilli(), BookByMs: now.Add(time.Hour).UnixMilli(),
		}}},
		{Body: &command.Command_Attempt{Attempt: &command.Attempt{Customer: customer, Factor: command.Factor_FACTOR_TOTP, Subject: id, Node: 1, Incarnation: 1}}},
		{Body: &command.Command_Accept{Accept: &command.Accept{Confirmation: confirmation}}},
	}
}

// grantTime starts a leader, and returns the processor time for each of its first rounds × grants bookings.
func grantTime(b *testing.B, d *disk, grants, rounds int64) time.Duration {
	var log *fakeLog
	var core countingCore
	config := Config{Replica: replica.Config{Node: 1}, Core: &core, Gate: gate.Config{Limit: 64}, Line: true, BookLater: time.Hour, Logger: quietLogger()}
	n, err := open(config, func(c replica.Config) (Log, error) {
		log = newFakeLog(d, 0, c.OnApplied)
		return log, nil
	})
	if err != nil {
		b.Fatal(err)
	}
	defer n.Close()
	runtime.GC()
	log.elect()
	await := func(debits int64) (done int64, used time.Duration) {
		for deadline := time.Now().Add(time.Minute); core.debits.Load() < debits; time.Sleep(5 * time.Millisecond) {
			n.CheckArchive(func() (journal.Millis, error) { return n.Now(), nil })
			if time.Now().After(deadline) {
				b.Fatalf("%d of %d are booked: %+v", core.debits.Load(), debits, n.Backlog())
			}
		}
		return core.debits.Load(), processorTime(b)
	}
	first, began := await(1)
	last, ended := await(grants * rounds)
	return (ended - began) / time.Duration(last-first)
}
