// Package statementtest gives tests a real journal with statements. The product does not link it.
package statementtest

import (
	"encoding/binary"
	"fmt"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// Date is the first day of a Bank, at UTC+8.
const Date = "2026-11-11"

const offset = 8 * 60 * 60

// Bank is a statement.Journal with the partners 1 and 2. Its time begins at 10:00 on Date.
type Bank struct {
	Machine *journal.Machine
	// Err is the error of every read. With Pages above 0, it is that of the pages after so many.
	Err   error
	Pages int

	t        testing.TB
	now      journal.Millis
	commands uint64
	session  uint64
	read     int
}

// New returns a bank without payments.
func New(t testing.TB) *Bank {
	day, _ := journal.ParseDay(Date)
	b := &Bank{Machine: journal.New(journal.NewMemoryStore(), journal.DefaultLimits()), t: t, now: day.Start(offset) + 10*3600_000}
	for id := range uint32(2) {
		b.must(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{
			Id: id + 1, Name: "Shop", Fingerprints: [][]byte{fmt.Appendf(nil, "%32d", id)},
		}}})
	}
	b.must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
		Id: 1, Username: "wang", PasswordSealed: []byte("sealed"), TotpSealed: []byte("sealed"), Name: "Wang", Locale: "en",
		Accounts: []*command.Account{{Number: "6222000000000001", Currency: "CNY"}, {Number: "6222000000000001", Currency: "JPY"}},
	}}})
	b.must(&journal.Command{Body: &command.Command_StartStatistics{StartStatistics: &command.StartStatistics{UtcOffset: offset, Statements: true}}})
	return b
}

func (b *Bank) apply(all ...*journal.Command) []journal.Result {
	results, _, err := b.Machine.Apply(1, &journal.Batch{Version: journal.VersionNewest, Term: 1, StampMs: int64(b.now), Commands: all}, nil, nil)
	if err != nil {
		b.t.Fatal(err)
	}
	return results
}

func (b *Bank) must(c *journal.Command) {
	b.commands++
	c.Id = binary.BigEndian.AppendUint64(make([]byte, 8), b.commands)
	if v := b.apply(c)[0].Verdict; v != journal.Done {
		b.t.Fatalf("%T: %v", c.Body, v)
	}
}

// Pass lets days pass.
func (b *Bank) Pass(days int) {
	b.now += journal.Millis(days) * 24 * 3600_000
	b.apply()
}

// Grant returns a payment that is on its way to the core.
func (b *Bank) Grant(partner uint32, minor int64, currency, order string) journal.PaymentID {
	b.now++
	id := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(b.now)<<16|0x7000), 1<<63|b.commands)
	b.must(&journal.Command{Body: &command.Command_CreatePayment{CreatePayment: &command.CreatePayment{
		PaymentId: id, Partner: partner, IdempotencyKey: id, RequestHash: id, AmountMinor: minor, Currency: currency, EndToEndId: order,
		CreditorAccount: "6225880000000000001", CreditorName: "Shop", ExpiresMs: int64(b.now) + 600_000,
	}}})
	b.must(&journal.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: 1}}})
	b.session++
	b.must(&journal.Command{Body: &command.Command_Authorise{Authorise: &command.Authorise{
		PaymentId: id, Node: 1, Incarnation: 1, Customer: 1, SessionEpoch: b.session, SessionExpiresMs: int64(b.now) + 60_000,
		AmountMinor: minor, Currency: currency, CreditorAccount: "6225880000000000001", CreditorName: "Shop", DebtorAccount: "6222000000000001",
		Factor: command.Factor_FACTOR_TOTP, FactorStep: int64(b.commands),
	}}})
	return journal.PaymentID(id)
}

// Refund returns a refund of partner 1, in CNY, that is on its way to the core.
func (b *Bank) Refund(original journal.PaymentID, minor int64) journal.PaymentID {
	id := journal.NewExpressID(b.now, 1, original, fmt.Append(nil, b.commands))
	b.must(&journal.Command{Body: &command.Command_Express{Express: &command.Express{
		PaymentId: id[:], Node: 1, Incarnation: 1, Partner: 1, Parent: original[:], Refund: true, AmountMinor: minor, Currency: "CNY",
	}}})
	return id
}

// Answer records the core's answer.
func (b *Bank) Answer(id journal.PaymentID, outcome command.Outcome) journal.PaymentID {
	b.must(&journal.Command{Body: &command.Command_Settle{Settle: &command.Settle{PaymentId: id[:], Outcome: outcome, ResponseCode: "00"}}})
	return id
}

// Pay returns a settled payment.
func (b *Bank) Pay(partner uint32, minor int64, currency, order string) journal.PaymentID {
	return b.Answer(b.Grant(partner, minor, currency, order), command.Outcome_OUTCOME_APPROVED)
}

// Contradict lets the core say that it has reversed a payment.
func (b *Bank) Contradict(id journal.PaymentID) {
	b.must(&journal.Command{Body: &command.Command_Contradiction{Contradiction: &command.Contradiction{
		PaymentId: id[:], Outcome: command.Outcome_OUTCOME_REVERSED,
	}}})
}

// Now implements statement.Journal.
func (b *Bank) Now() journal.Millis { return b.now }

// StatementHead implements statement.Journal.
func (b *Bank) StatementHead(partner journal.PartnerID, day journal.Day) (journal.StatementHead, error) {
	if b.Err != nil && b.Pages == 0 {
		return journal.StatementHead{}, b.Err
	}
	return b.Machine.StatementHead(partner, day), nil
}

// StatementPage implements statement.Journal.
func (b *Bank) StatementPage(partner journal.PartnerID, day journal.Day, cursor []byte) (journal.StatementPage, error) {
	if b.Err != nil {
		if b.read++; b.read > b.Pages {
			return nil, b.Err
		}
	}
	return b.Machine.StatementPage(partner, day, cursor), nil
}
