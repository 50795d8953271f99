package journal

import (
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

// running lets d pass, and returns the Prune of a leader that has led meanwhile.
func (b *bank) running(d Millis) *command.Prune {
	b.now += d
	return &command.Prune{ByRetention: true, IdempotencyBeforeMs: int64(b.now), UpFromMs: int64(b.now - d), UpToMs: int64(b.now)}
}

func (b *bank) runs(d Millis) {
	b.t.Helper()
	b.must(Done, b.running(d))
	b.must(Done, &command.ExpireMandates{})
}

func TestAtMostOneDebit_DowntimeShortensTheLifeOfNoKey(t *testing.T) {
	for _, down := range []Millis{0, 8 * hour, 5 * day, 365 * day} {
		b, mandate := withMandate(t)
		lost := b.expressWith("lost", mandate, 5)
		b.lose()
		b.must(Done, finding(lost.PaymentId, SaidDebited, 5))
		b.must(Done, releasing())
		b.must(Done, ending(false, PaymentID(lost.PaymentId)))
		create := b.creation(1)
		b.must(Done, create)
		b.must(Done, &command.CancelPayment{PaymentId: create.PaymentId})
		request := b.mandateRequest()
		revoked := b.request(request)
		b.must(Done, &command.RevokeMandate{MandateId: revoked[:], Partner: 1})
		debit, query := b.expiring("debit", mandate, minute)
		refund := b.refunding(b.settled(b.express(debit, ReasonNone)), 1)
		b.settled(b.express(refund, ReasonNone))
		days := func(n int) {
			for range n {
				b.now += down
				b.restart()
				b.runs(day - 1)
			}
		}

		days(2)
		b.must(Exists, create)
		b.must(Exists, request)
		b.mandate(revoked, MandateRevoked)
		b.runs(3)
		if b.m.idempotency != 0 {
			t.Errorf("down for %d ms: %d keys of creates have outlived their time", down, b.m.idempotency)
		}
		days(1)
		b.runs(day - 1)
		for _, c := range []*command.Express{debit, refund, lost} {
			b.must(Exists, c)
		}
		b.absent(query, "")

		days(1)
		b.absent(query, AbsenceKeysDropped)
		_, kept := b.m.Mandate(revoked)
		if kept || b.m.reconciliation.lostKeys != 0 || b.m.findByKey(refund.Parent, refund.PaymentId) {
			t.Errorf("down for %d ms: a mandate or a key has outlived its time", down)
		}
	}
}

func TestUptime_APruneThatIsRepeatedAfterTheDowntimeDoesNotCountIt(t *testing.T) {
	b, mandate := withMandate(t)
	debit := b.debiting(mandate, 1)
	b.settled(b.express(debit, ReasonNone))
	late := b.running(hour)
	b.now += 5 * day
	b.must(Done, late)
	b.prunesAfter(0) // of an earlier version
	b.must(Exists, debit)
}

func TestUptime_PruningGoesOnAfterTheUpgrade(t *testing.T) {
	b, mandate := withMandate(t)
	var ids []PaymentID
	for range 5 {
		ids = append(ids, b.settled(b.debit(mandate, 1, ReasonNone)))
		b.prunesAfter(day)
	}
	b.now += 5 * day
	b.runs(day + hour)
	for i, id := range ids {
		if got := b.state(id, StateSettled).Receipt; got != (i < 2) {
			t.Errorf("the payment of day %d is a receipt: %v", i, got)
		}
	}
}

func TestEverythingIsBounded_Uptime(t *testing.T) {
	u := uptime{{}}
	for i := range Millis(2 * uptimeSpansMax) {
		u = u.with(Span{morning + i*hour, morning + i*hour + 5*minute})
	}
	if len(u) != uptimeSpansMax || u.before(PaymentsKeptMax) <= u[0].To || u.before(ReceiptsKeptMax) == 0 {
		t.Errorf("%d spans, of which the first is %v", len(u), u[0])
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithUptime(t *testing.T) {
	const fixture = "testdata/journal-v24-uptime"
	if *record {
		recordOn(t, fixtureQueue, fixture, func(b *bank, apply func(body any)) {
			request := b.mandateRequest()
			apply(partnerWithMandates(1))
			apply(request)
			apply(&command.RevokeMandate{MandateId: request.Request.PaymentId, Partner: 1})
			apply(b.running(hour))
			b.now += 5 * day
			apply(&command.ExpireMandates{})
			apply(b.running(hour))
		})
	}
	m := replayed(t, fixture)
	if u := m.storedUptime(); !slices.Contains(u, Span{m.now - hour, m.now}) || m.idempotency == 0 {
		t.Errorf("the recorded uptime is %v, with %d keys", u, m.idempotency)
	}
}
