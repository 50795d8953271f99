package report

import (
	"cmp"
	"encoding/binary"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

var beijing = time.FixedZone("CST", 8*60*60)

// bank is a Statistics with a real journal, and a clock that the test sets.
type bank struct {
	t        *testing.T
	m        *journal.Machine
	zone     *time.Location
	now      journal.Millis
	commands uint64
	session  journal.Epoch
	version  uint32 // of its batches; 0: the newest
}

// newBank begins to count at a time such as "2026-11-01 00:00:00".
func newBank(t *testing.T, zone *time.Location, since string) *bank {
	b := &bank{t: t, m: journal.New(journal.NewMemoryStore(), journal.DefaultLimits()), zone: zone}
	b.now = b.parse(since)
	b.must(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{Id: 1, Name: "淘乐网"}}})
	b.must(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{Id: 2, Name: "Tickets"}}})
	b.must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
		Id: 1, Username: "wang", PasswordSealed: []byte("sealed"), TotpSealed: []byte("sealed"), Name: "Wang", Locale: "en", Accounts: []*command.Account{{Number: "1", Currency: "CNY"}},
	}}})
	b.must(&journal.Command{Body: &command.Command_StartStatistics{StartStatistics: &command.StartStatistics{UtcOffset: b.offset()}}})
	return b
}

func (b *bank) parse(text string) journal.Millis {
	t, err := time.ParseInLocation(time.DateTime, text, b.zone)
	if err != nil {
		b.t.Fatal(err)
	}
	return journal.MillisOf(t)
}

func (b *bank) offset() int32 { return int32(journal.OffsetOf(b.now.Time().In(b.zone))) }

func (b *bank) apply(all ...*journal.Command) []journal.Result {
	b.t.Helper()
	results, _, err := b.m.Apply(1, &journal.Batch{Version: cmp.Or(b.version, journal.VersionNewest), Term: 1, StampMs: int64(b.now), Commands: all}, nil, nil)
	if err != nil {
		b.t.Fatal(err)
	}
	return results
}

func (b *bank) try(c *journal.Command) journal.Verdict {
	b.t.Helper()
	b.commands++
	c.Id = binary.BigEndian.AppendUint64(make([]byte, 8), b.commands)
	return b.apply(c)[0].Verdict
}

func (b *bank) must(c *journal.Command) {
	b.t.Helper()
	if v := b.try(c); v != journal.Done {
		b.t.Fatalf("%T: %v", c.Body, v)
	}
}

// at moves the journal's time.
func (b *bank) at(text string) {
	b.now = b.parse(text)
	b.apply()
}

func (b *bank) create(partner uint32) []byte {
	id := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(b.now)<<16|0x7000), 1<<63|b.commands)
	b.must(&journal.Command{Body: &command.Command_CreatePayment{CreatePayment: &command.CreatePayment{
		PaymentId: id, Partner: partner, IdempotencyKey: id, RequestHash: id, AmountMinor: 1, Currency: "CNY", CreditorAccount: "2", CreditorName: "Shop", ExpiresMs: int64(b.now) + 600_000,
	}}})
	return id
}

func (b *bank) grant(id []byte) []byte {
	b.must(&journal.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: 1}}})
	b.session++
	b.must(&journal.Command{Body: &command.Command_Authorise{Authorise: &command.Authorise{
		PaymentId: id, Node: 1, Incarnation: 1, Customer: 1, SessionEpoch: uint64(b.session), SessionExpiresMs: int64(b.now) + 60_000, AmountMinor: 1, Currency: "CNY",
		CreditorAccount: "2", CreditorName: "Shop", DebtorAccount: "1", Factor: command.Factor_FACTOR_TOTP, FactorStep: int64(b.commands),
	}}})
	return id
}

func (b *bank) answer(id []byte, outcome command.Outcome) {
	b.must(&journal.Command{Body: &command.Command_Settle{Settle: &command.Settle{PaymentId: id, Outcome: outcome, Source: command.Source_SOURCE_EXECUTOR, ResponseCode: "00"}}})
}

// pay settles a payment, whose debit takes a time.
func (b *bank) pay(partner uint32, takes journal.Millis) {
	id := b.grant(b.create(partner))
	b.now += takes
	b.answer(id, command.Outcome_OUTCOME_APPROVED)
}

func (b *bank) cancel(id []byte, restored bool) {
	b.must(&journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: id, Partner: 1, Restored: restored}}})
}

func (b *bank) refuse(r *command.Refusals, payments ...[]byte) {
	b.must(&journal.Command{Body: &command.Command_CountRefusals{CountRefusals: &command.CountRefusals{Counts: []*command.Refusals{r}, PaymentIds: payments}}})
}

func (b *bank) record(start journal.Millis, c journal.Condition) journal.Verdict {
	return b.try(&journal.Command{Body: &command.Command_RecordMinute{RecordMinute: &command.RecordMinute{StartMs: int64(start), Condition: uint32(c), UtcOffset: b.offset()}}})
}

// pass lets minutes end, and records each just after its end.
func (b *bank) pass(minutes int, c journal.Condition) {
	b.t.Helper()
	for range minutes {
		start := b.now - b.now%minute
		b.now = start + minute + 1000
		if v := b.record(start, c); v != journal.Done {
			b.t.Fatalf("RecordMinute: %v", v)
		}
	}
}

func (b *bank) PartnerExtract(p journal.PartnerID, first, next journal.Day) (journal.Extract, error) {
	x := b.m.Statistics().Extract(p, first, next)
	return journal.DecodeExtract(x.Encode()) // as at a worker
}

func (b *bank) BankExtract(first, next journal.Day) (journal.Extract, map[journal.PartnerID]journal.Tally, error) {
	sums := map[journal.PartnerID]journal.Tally{}
	for d := first; d < next; d++ {
		b.m.Statistics().AddDay(d, sums)
	}
	return b.m.Statistics().Extract(journal.WholeBank, first, next), sums, nil
}

func (b *bank) Partner(id journal.PartnerID) (journal.Partner, bool) { return b.m.Partner(id) }
func (b *bank) Partners() []journal.Partner                          { return b.m.Partners() }
func (b *bank) Now() journal.Millis                                  { return b.now }

func (b *bank) source() *Source {
	return &Source{Statistics: b, Statements: b, BankName: "Bank", Location: b.zone}
}

func (b *bank) ask(month string, partner journal.PartnerID) (*Report, error) {
	m, err := ParseMonth(month)
	switch {
	case err != nil:
		return nil, err
	case partner == journal.WholeBank:
		return b.source().OfBank(m)
	}
	return b.source().OfPartner(m, partner)
}

func (b *bank) report(month string, partner journal.PartnerID) *Report {
	b.t.Helper()
	r, err := b.ask(month, partner)
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

func (b *bank) render(r *Report, f Format, l Language) string {
	b.t.Helper()
	text, err := r.Render(f, l)
	if err != nil {
		b.t.Fatal(err)
	}
	return string(text)
}
