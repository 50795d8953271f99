package journal

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

func (b *bank) lastEvents() []Event {
	b.t.Helper()
	events, ok := ParseEvents(nil, b.m.Events())
	if !ok {
		b.t.Fatalf("the events cannot be parsed: %x", b.m.Events())
	}
	return events
}

// emits applies a command and wants its events, each as type, customer, factor and reason.
func (b *bank) emits(body any, want ...string) {
	b.t.Helper()
	b.do(body)
	var got []string
	for _, e := range b.lastEvents() {
		got = append(got, strings.Join(strings.Fields(fmt.Sprintln(e.Subject+"."+e.Action, e.Customer, e.Factor, e.Reason)), " "))
	}
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		b.t.Errorf("%T has the events %q, want %q", body, got, want)
	}
}

func TestEvents_FollowEveryChangeOfAPayment(t *testing.T) {
	changes := 0
	checkUntil(t, &changes, 200, func(t *rapid.T) {
		walk(t, newSmall(), func(s step) {
			events, _ := ParseEvents(nil, s.m.Events())
			events = slices.DeleteFunc(events, func(e Event) bool { return e.Subject != "payment" && e.Subject != "mandate" })
			if !slices.EqualFunc(events, s.changes, func(e Event, c Change) bool {
				if c.Kind == KindMandate {
					return e.Mandate == c.Payment && (e.Action == c.Mandate.String() || e.Action == "consented")
				}
				action := c.To.String()
				if c.accepts() {
					action = "accepted"
				}
				return e.Payment == c.Payment && e.Action == action && e.Version == c.Version && e.Kind == c.Kind.String()
			}) {
				t.Fatalf("%T has the changes %+v and the events %+v", s.cmd.Body, s.changes, events)
			}
			changes += len(events)
		})
	})
}

func TestEvents_OfADebitAndItsRefund(t *testing.T) {
	b, mandate := withMandate(t)
	if e := b.lastEvents(); len(e) != 1 || e[0].Action != "in-force" || e[0].Mandate != mandate || e[0].Customer != 1 {
		t.Errorf("a consent has the events %+v", e)
	}
	f := func(id PaymentID, want Event) {
		t.Helper()
		p := b.state(b.settled(id), StateSettled)
		want.Subject, want.Action, want.Payment, want.Customer, want.Partner = "payment", "settled", id, 1, 1
		want.Version, want.Amount, want.Reference = p.Version, p.Amount, p.Wire.RRN
		if e := b.lastEvents(); len(e) != 1 || e[0] != want {
			t.Errorf("the events are %+v, want %+v", e, want)
		}
	}
	debit := b.debit(mandate, 500, ReasonNone)
	f(debit, Event{Kind: "debit", Mandate: mandate})
	f(b.refund(debit, 200, ReasonNone), Event{Kind: "refund", Original: debit})
	if n := testing.AllocsPerRun(10, func() { b.m.events = b.m.events[:0]; b.m.emitPayment(&b.m.found.rec) }); n > 0 {
		t.Errorf("a payment's event takes %v allocations", n)
	}
}

func TestEvents_OfSignInsCredentialsLimitsAndBlocks(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.emits(b.dailyLimit(0), "limit.set 1")
	b.emits(replacePassword(1, 1, "sealed", "new", 5), "credential.changed 1 password customer")
	b.emits(&command.EndSession{Customer: 1, SessionEpoch: 2}, "sign-in.ended 1")

	try := &command.Attempt{Customer: 2, Factor: command.Factor_FACTOR_PASSWORD}
	b.emits(try, "sign-in.attempted 2 password")
	b.emits(&command.NoteFailures{Failures: []*command.Attempt{try, {Customer: 99, Factor: try.Factor}}}, "sign-in.failed 2 password")
	for range LockAfter - 1 {
		b.do(try)
	}
	b.emits(&command.NoteFailures{Failures: []*command.Attempt{try, try}},
		"sign-in.failed 2 password", "sign-in.failed 2 password", "sign-in.locked 2 password")
	b.must(BadCommand, &command.NoteFailures{Failures: []*command.Attempt{{Customer: 2, Factor: 9}}})
	b.emits(try, "sign-in.refused 2 password locked")
	b.emits(&command.Unlock{Customer: 2}, "customer.unlocked 2")
	b.emits(blocking(2, true), "customer.blocked 2", "operator.acted 2")
	b.emits(&command.SignIn{Customer: 2}, "sign-in.refused 2 password blocked")
	b.emits(blocking(2, false), "customer.unblocked 2", "operator.acted 2")
	b.emits(&command.SignIn{Customer: 2}, "sign-in.succeeded 2 password")
	checked := sha256.Sum256([]byte("sealed"))
	b.emits(&command.Freeze{Customer: 2, Checked: checked[:]}, "customer.frozen 2")

	carl := customer(3, "carl")
	b.emits(carl, "customer.added 3")
	b.emits(carl)
	carl.PasswordSealed, carl.PhoneSealed = []byte("other"), []byte("phone")
	b.emits(carl, "credential.changed 3 password import", "credential.changed 3 phone import")
}

func TestEvents_OfAnOperatorKeepIDsAndNoText(t *testing.T) {
	b := newBank(t, DefaultLimits())
	f := func(detail string, want Event) {
		t.Helper()
		b.must(Done, &command.Note{Verb: "unlock", Operator: "ann", Reason: "Alice called from 13800001234", Detail: detail})
		want.Subject, want.Action, want.Verb, want.Operator, want.Number = "operator", "acted", "unlock", "ann", b.m.Acts(1)[0].Number
		if e := b.lastEvents(); len(e) != 1 || e[0] != want {
			t.Errorf("%q gives %+v, want %+v", detail, e, want)
		}
	}
	id := paymentID(1, morning)
	f("customer 2, partner 1", Event{Customer: 2, Partner: 1})
	f("payment "+id.String()+", in-doubt: paid", Event{Payment: id})
	f("file: customer 6222000000000001, request 13800001234, node 13800001", Event{})
}

const fixtureEvents = "testdata/journal-v20-events"

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalOfEvents(t *testing.T) {
	if *record {
		recordOn(t, fixtureSignIn, fixtureEvents, func(_ *bank, apply func(body any)) {
			apply(&command.NoteFailures{Failures: []*command.Attempt{{Customer: 171, Factor: command.Factor_FACTOR_PASSWORD}}})
			apply(&command.NoticesSent{Queue: 1, Cursor: "0-40-2"})
			apply(&command.NoticesSent{Queue: 1, Cursor: "0-39-7"})
		})
	}
	m := replayed(t, fixtureEvents)
	if _, ok := m.NoticesSent(0); ok {
		t.Error("a queue has a cursor that was never recorded")
	}
	if cursor, _ := m.NoticesSent(1); cursor != (Cursor{Index: 40, Position: 2}) {
		t.Errorf("the cursor has gone to %v", cursor)
	}
}
