package journal

import (
	"crypto/sha256"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"netbank/cluster/journal/command"
)

// The examples use CNY and UTC+8. The tests begin on Thursday, 2010-11-11, at 18:00 there.
const beijing UTCOffset = 8 * 60 * 60

func moment(s string) Millis {
	t, err := time.Parse(time.RFC3339, s)
	if err != nil {
		panic(err)
	}
	return MillisOf(t)
}

func date(s string) int32 { return int32(DayOf(moment(s+"T00:00:00Z"), 0)) }

func partnerWithMandates(id uint32) *command.PutPartner {
	p := partner(id)
	p.DebitMax = []*command.Money{{Minor: 1000_00, Currency: "CNY"}}
	return p
}

// newMandateBank is newBank with partners 1 and 2 that may have mandates, and a passkey "k" of customer 1.
func newMandateBank(t testing.TB, limits Limits) *bank {
	b := newBank(t, limits)
	b.must(Done, partnerWithMandates(1))
	b.must(Done, partnerWithMandates(2))
	b.beforeUpgrade(enrolment("k", 0, 1))
	return b
}

func periodic(p Period, calendar bool, minor int64) *command.PeriodicLimit {
	return &command.PeriodicLimit{Period: uint32(p), Calendar: calendar, Minor: minor}
}

// mandateRequest asks for a mandate for a year, with debits of up to 500.00 and as much in a day.
func (b *bank) mandateRequest(more ...*command.PeriodicLimit) *command.CreateMandate {
	b.count++
	request := b.creation(100_000 + b.count)
	request.AmountMinor, request.EndToEndId, request.Remittance = 500_00, "", ""
	return &command.CreateMandate{
		Request: request, ValidTo: int32(DayOf(b.now, beijing).AddMonths(12)), UtcOffsetS: int32(beijing),
		Limits: append(more, periodic(PeriodDay, true, 500_00)),
	}
}

// session signs customer 1 in, unless a session is in force, and returns its epoch.
func (b *bank) session() uint64 {
	a, _ := b.m.Access(1)
	if !a.InForce(a.Epoch, b.now) {
		a = b.must(Done, &command.SignIn{Customer: 1}).Access
	}
	return uint64(a.Epoch)
}

var byPasskeyK = &command.Proof{Factor: command.Factor_FACTOR_PASSKEY, Credential: []byte("k")}

func (b *bank) mandateConsent(id MandateID, epoch uint64) *command.ConsentMandate {
	m, _ := b.m.Mandate(id)
	hash := m.TermsHash()
	return &command.ConsentMandate{
		MandateId: id[:], Customer: 1, SessionEpoch: epoch, SessionExpiresMs: int64(b.now + minute), TermsHash: hash[:],
		DebtorAccount: account(1), Proof: byPasskeyK, UtcOffsetS: int32(beijing),
	}
}

func (b *bank) request(c *command.CreateMandate) MandateID {
	b.t.Helper()
	return b.must(Done, c).Payment.ID
}

// link creates a mandate, and has customer 1 consent to it.
func (b *bank) link(c *command.CreateMandate) MandateID {
	b.t.Helper()
	id := b.request(c)
	b.must(Done, b.mandateConsent(id, b.session()))
	return id
}

func (b *bank) mandate(id MandateID, want MandateStatus) Mandate {
	b.t.Helper()
	m, ok := b.m.Mandate(id)
	if !ok || m.Status != want {
		b.t.Fatalf("the mandate is %v (found: %v), want %v", m.Status, ok, want)
	}
	return m
}

func (b *bank) left(id MandateID, p Period, want int64) {
	b.t.Helper()
	m, _ := b.m.Mandate(id)
	if a, ok := m.Allowance(p, b.now); !ok || a.Left != want {
		b.t.Errorf("of the %v, %+v is left, want %d", p, a, want)
	}
}

func TestMandate_FirstCalendarPeriodIsProRated(t *testing.T) {
	f := func(first string, p Period, calendar bool, minor, want int64) {
		t.Helper()
		b := newMandateBank(t, DefaultLimits())
		b.now = Day(date(first)).Start(beijing)
		id := b.link(b.mandateRequest(periodic(p, calendar, minor)))
		b.left(id, p, want)
		b.left(id, PeriodDay, 500_00)
		b.now += 31 * day
		b.left(id, p, minor)
	}
	f("2027-06-06", PeriodMonth, true, 300_00, 250_00)
	f("2026-11-11", PeriodMonth, true, 1000_00, 666_66)
	f("2026-11-11", PeriodWeek, true, 700_00, 500_00) // a Wednesday
	f("2026-11-09", PeriodWeek, true, 700_00, 700_00)
	f("2026-11-15", PeriodWeek, true, 700_00, 100_00)
	f("2028-02-29", PeriodMonth, true, 290_00, 10_00)
	f("2026-11-11", PeriodMonth, false, 1000_00, 1000_00)
	f("2026-11-11", PeriodWeek, false, 700_00, 700_00)
}

func TestMandate_PeriodsAlignedToTheConsentAreClampedToTheMonthsEnd(t *testing.T) {
	f := func(p Period, today, start, next string) {
		t.Helper()
		if s, n := p.around(Day(date(today)), Day(date("2027-01-31")), false); s.String() != start || n.String() != next {
			t.Errorf("%s lies in the %v from %v to before %v, want %s and %s", today, p, s, n, start, next)
		}
	}
	f(PeriodMonth, "2027-01-31", "2027-01-31", "2027-02-28")
	f(PeriodMonth, "2027-02-27", "2027-01-31", "2027-02-28")
	f(PeriodMonth, "2027-02-28", "2027-02-28", "2027-03-31")
	f(PeriodMonth, "2027-03-30", "2027-02-28", "2027-03-31")
	f(PeriodMonth, "2027-03-31", "2027-03-31", "2027-04-30")
	f(PeriodMonth, "2028-02-29", "2028-02-29", "2028-03-31")
	f(PeriodWeek, "2027-02-06", "2027-01-31", "2027-02-07")
	f(PeriodWeek, "2027-02-07", "2027-02-07", "2027-02-14")
}

func TestMandate_BadTermsStoreNothing(t *testing.T) {
	f := func(want Verdict, change func(c *command.CreateMandate)) {
		t.Helper()
		b := newMandateBank(t, DefaultLimits())
		c := b.mandateRequest()
		change(c)
		b.must(want, c)
	}
	f(Done, func(c *command.CreateMandate) { c.ValidTo = date("2013-11-11") })
	f(BadCommand, func(c *command.CreateMandate) { c.ValidTo = date("2013-11-12") })
	f(Done, func(c *command.CreateMandate) { c.ValidTo = date("2010-11-11") })
	f(BadCommand, func(c *command.CreateMandate) { c.ValidTo = date("2010-11-10") })
	f(BadCommand, func(c *command.CreateMandate) { c.ValidFrom = c.ValidTo + 1 })
	f(BadCommand, func(c *command.CreateMandate) { c.Limits[0].Period = uint32(PeriodWeek) })
	f(BadCommand, func(c *command.CreateMandate) { c.Limits = append(c.Limits, c.Limits[0]) })
	f(BadCommand, func(c *command.CreateMandate) { c.Limits = append(c.Limits, periodic(Periods, true, 1)) })
	f(BadCommand, func(c *command.CreateMandate) { c.Limits = append(c.Limits, nil) })
	f(BadCommand, func(c *command.CreateMandate) { c.UtcOffsetS = 19 * 60 * 60 })
	f(BadCommand, func(c *command.CreateMandate) { c.Request = nil })
	f(Done, func(c *command.CreateMandate) { c.Request.AmountMinor = 1000_00 })
	f(NotAllowed, func(c *command.CreateMandate) { c.Request.AmountMinor = 1000_01 })
	f(NotAllowed, func(c *command.CreateMandate) { c.Request.Currency = "USD" })
}

func TestMandate_OneKeyCreatesOneMandateAndNoPayment(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	c := b.mandateRequest()
	id := b.request(c)
	c.Request.PaymentId = b.creation(2).PaymentId
	if got := b.must(Exists, c).Payment.ID; got != id {
		t.Errorf("the repeat got %v, want %v", got, id)
	}
	b.must(KeyConflict, c.Request)
	if c := b.m.Counts(); c.Mandates != 1 || c.ByState[StateReceived] != 0 {
		t.Errorf("the counts are %+v", c)
	}
}

func TestBoundConsent_AMandateNeedsWhatTheCustomerSawAndAFactorBoundToIt(t *testing.T) {
	f := func(want Verdict, change func(b *bank, c *command.ConsentMandate)) {
		t.Helper()
		b := newMandateBank(t, DefaultLimits())
		id := b.request(b.mandateRequest())
		c := b.mandateConsent(id, 1)
		change(b, c)
		if b.must(want, c); want != Done {
			b.debit(id, 1_00, ReasonNoMandate)
		}
	}
	byMessage := &command.Proof{Factor: command.Factor_FACTOR_MESSAGE, Step: 5}
	f(Done, func(*bank, *command.ConsentMandate) {})
	f(Done, func(b *bank, c *command.ConsentMandate) { b.sent(Done, PaymentID(c.MandateId), 5); c.Proof = byMessage })
	f(FactorUsed, func(b *bank, c *command.ConsentMandate) { b.sent(Done, b.create(1), 5); c.Proof = byMessage })
	f(FactorRefused, func(_ *bank, c *command.ConsentMandate) {
		c.Proof = &command.Proof{Factor: command.Factor_FACTOR_TOTP, Step: 9}
	})
	f(BadCommand, func(_ *bank, c *command.ConsentMandate) { c.Proof = nil })
	f(ConsentDiffers, func(_ *bank, c *command.ConsentMandate) { c.TermsHash[0]++ })
	f(ConsentDiffers, func(_ *bank, c *command.ConsentMandate) { c.DebtorAccount = account(2) })
	f(NoSession, func(b *bank, _ *command.ConsentMandate) {
		b.must(Done, &command.EndSession{Customer: 1, SessionEpoch: 1})
	})
	f(NotAllowed, func(b *bank, _ *command.ConsentMandate) { b.now += 15 * minute })
	f(NotAllowed, func(b *bank, c *command.ConsentMandate) { id := b.create(1); c.MandateId = id[:] })
}

func TestBoundConsent_TheHashCoversEveryTerm(t *testing.T) {
	seen := map[[sha256.Size]byte]bool{}
	for i, change := range []func(m *Mandate){
		func(*Mandate) {}, func(m *Mandate) { m.ID[0]++ }, func(m *Mandate) { m.Partner++ }, func(m *Mandate) { m.DebitMax++ },
		func(m *Mandate) { m.ValidFrom++ }, func(m *Mandate) { m.ValidTo++ }, func(m *Mandate) { m.Currency = "USD" },
		func(m *Mandate) { m.CreditorAccount = "1" }, func(m *Mandate) { m.CreditorName = "1" },
		func(m *Mandate) { m.Limits[PeriodWeek].Minor++ }, func(m *Mandate) { m.Limits[PeriodMonth].Minor++ }, func(m *Mandate) { m.Limits[PeriodWeek].Calendar = true },
	} {
		var m Mandate
		if change(&m); seen[m.TermsHash()] {
			t.Errorf("change %d leaves the hash as it was", i)
		}
		seen[m.TermsHash()] = true
	}
}

func TestBoundConsent_ARequestForConsentCannotBePaid(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	c := b.consent(b.request(b.mandateRequest()), 2)
	c.AmountMinor = 500_00
	b.must(NotAllowed, c)
}

func TestToldOnceCommitted_EveryChangeOfAMandateHasANotice(t *testing.T) {
	f := func(by Party, end func(b *bank, id MandateID), want ...MandateStatus) {
		t.Helper()
		b := newMandateBank(t, DefaultLimits())
		id := b.request(b.mandateRequest())
		if want[0] == MandateInForce {
			b.must(Done, b.mandateConsent(id, 1))
		}
		end(b, id)
		var got []MandateStatus
		for i, n := range b.m.Notices(1, 0, 10) {
			if got = append(got, n.Mandate); n.Payment != id || n.Version != uint32(i+2) {
				t.Errorf("notice %d is %+v", i, n)
			}
		}
		if m := b.mandate(id, want[len(want)-1]); !slices.Equal(got, want) || m.EndedBy != by {
			t.Errorf("the notices are %v and it was ended by %q, want %v and %q", got, m.EndedBy, want, by)
		}
		b.debit(id, 1_00, ReasonNoMandate)
	}
	byPartner := func(b *bank, id MandateID) { b.must(Done, &command.RevokeMandate{MandateId: id[:], Partner: 1}) }
	byOperator := func(b *bank, id MandateID) {
		b.must(Done, &command.RevokeMandate{MandateId: id[:], Operator: "ann", Reason: "fraud"})
		if acts := b.m.Acts(1); len(acts) != 1 || acts[0].Verb != VerbRevoke {
			t.Errorf("the audit has %+v", acts)
		}
	}
	f(ByPartner, byPartner, MandateRevoked)
	f(ByPartner, byPartner, MandateInForce, MandateRevoked)
	f(ByBank, byOperator, MandateRevoked)
	f(ByBank, byOperator, MandateInForce, MandateRevoked)
	f(ByCustomer, func(b *bank, id MandateID) { b.must(Done, &command.CancelPayment{PaymentId: id[:]}) }, MandateDeclined)
	f(ByBank, func(b *bank, id MandateID) { b.must(Done, &command.CancelPayment{PaymentId: id[:], Restored: true}) }, MandateDeclined)
	f(ByCustomer, func(b *bank, id MandateID) {
		b.must(NotFound, &command.RevokeMandate{MandateId: id[:], Customer: 2, SessionEpoch: 1})
		b.must(NotFound, &command.RevokeMandate{MandateId: id[:], Partner: 2})
		b.must(NoSession, &command.RevokeMandate{MandateId: id[:], Customer: 1, SessionEpoch: 2})
		b.must(BadCommand, &command.RevokeMandate{MandateId: id[:], Customer: 2, SessionEpoch: 1, Partner: 1})
		b.must(Done, &command.RevokeMandate{MandateId: id[:], Customer: 1, SessionEpoch: 1})
		byPartner(b, id)
	}, MandateInForce, MandateRevoked)
	f(ByNobody, func(b *bank, id MandateID) {
		b.now += 15 * minute
		b.must(Done, &command.Expire{PaymentIds: [][]byte{id[:]}})
	}, MandateExpired)
	f(ByNobody, func(b *bank, id MandateID) {
		b.now += 366 * day
		b.must(Done, &command.ExpireMandates{})
		b.must(NotAllowed, &command.RevokeMandate{MandateId: id[:], Partner: 1})
	}, MandateInForce, MandateExpired)
	f(ByBank, func(b *bank, _ MandateID) {
		other := customer(1, "somebody else")
		other.Username, other.Person = "successor", command.Person_PERSON_OTHER
		b.must(Done, other)
	}, MandateInForce, MandateRevoked)
}

func TestEverythingIsBounded_Mandates(t *testing.T) {
	l := DefaultLimits()
	l.Mandates, l.MandatesOfOne = 3, 2
	b := newMandateBank(t, l)
	first := b.link(b.mandateRequest())
	b.link(b.mandateRequest())
	third := b.request(b.mandateRequest())
	b.must(Full, b.mandateRequest())
	b.must(TooMany, b.mandateConsent(third, 1))
	b.must(Done, &command.RevokeMandate{MandateId: first[:], Partner: 1})
	b.must(Done, b.mandateConsent(third, 1))
	b.must(Attached, b.mandateConsent(third, 1))

	b.now += ReceiptsKeptDefault - 1
	if b.m.MandatesDue(b.now) || !b.m.MandatesDue(b.now+1) {
		t.Error("the revoked mandate is not due after exactly 120 days")
	}
	b.now++
	b.must(Done, &command.Prune{ByRetention: true}) // a mandate stays for as long as its key may lead to it
	b.must(Done, &command.ExpireMandates{})
	if _, kept := b.m.Mandate(first); kept || b.m.MandatesDue(b.now) || len(b.m.MandatesOf(1)) != 2 {
		t.Errorf("kept: %v; in force: %v", kept, b.m.MandatesOf(1))
	}
}

func TestMandate_ConsentWaitsInTheLine(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	b.must(Done, &command.MoveLine{Closed: true})
	id := b.request(b.mandateRequest())
	b.must(Done, &command.Arrive{PaymentId: id[:]})
	b.must(NotAllowed, &command.Enter{PaymentId: id[:]})
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	b.must(Done, &command.MoveLine{Closed: true, WatermarkMs: int64(b.m.WatermarkFor(1))})
	b.must(Done, &command.Enter{PaymentId: id[:]})
}

const (
	fixtureMandates  = "testdata/journal-v15-mandates"
	snapshotMandates = "testdata/snapshot-v11.bin"
)

// recordMandates extends the recorded journal by everything that version 15 has added.
func recordMandates(t *testing.T) {
	recordOn(t, fixtureCores, fixtureMandates, func(b *bank, apply func(body any)) {
		apply(&command.Reconciled{UntilMs: int64(b.now), Reason: "restored", Operator: "ann"})
		put := partnerWithMandates(1)
		put.DebitsPerSecond = 5000
		apply(put)
		apply(&command.SignIn{Customer: 1})
		a, _ := b.m.Access(1)
		passkey := enrolment("k", 0, a.TOTPStep+1)
		passkey.SessionEpoch = uint64(a.Epoch)
		apply(passkey)
		var ids [3]MandateID
		for i := range ids {
			c := b.mandateRequest(periodic(PeriodWeek, false, 700_00), periodic(PeriodMonth, true, 9000_00))
			if ids[i] = MandateID(c.Request.PaymentId); i == 2 {
				c.ValidTo = int32(DayOf(b.now, beijing))
			}
			apply(c)
			apply(b.mandateConsent(ids[i], uint64(a.Epoch)))
		}
		apply(&command.SetDailyLimit{Customer: 1, SessionEpoch: uint64(a.Epoch), Currency: "CNY", Minor: 2000_00, UtcOffsetS: int32(beijing)})
		apply(&command.RevokeMandate{MandateId: ids[1][:], Operator: "ann", Reason: "fraud"})
		paid := b.debiting(ids[0], 100_00)
		apply(paid)
		apply(settle(PaymentID(paid.PaymentId), approved, "00"))
		apply(&command.PutRetention{PaymentsMs: int64(3 * day), ReceiptsMs: int64(200 * day), StoredMax: 1e9, Reason: "audit", Operator: "ann"})
		share := policy(b.m.Policy().Version)
		share.RedirectShare = 400
		apply(share)
		b.now += 4 * day
		apply(&command.Prune{ByRetention: true})
		apply(&command.ExpireMandates{})
		apply(b.refunding(PaymentID(paid.PaymentId), 40_00))
		apply(b.debiting(ids[0], 25_00))
		apply(b.mandateRequest())
	})
	if err := os.WriteFile(snapshotMandates, snapshotOf(t, replayed(t, fixtureMandates)).Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalAndSnapshotOfVersion15(t *testing.T) {
	if *record {
		recordMandates(t)
	}
	m := replayed(t, fixtureMandates)
	var got []string
	m.Payments(func(p Payment) bool {
		if p.Kind.Express() {
			got = append(got, p.Kind.String()+" "+p.State.String()+" "+strconv.FormatInt(p.Refunded, 10)+" "+strconv.FormatBool(p.Receipt))
		}
		return true
	})
	slices.Sort(got)
	if want := []string{"debit authorised 0 false", "debit settled 4000 true", "refund authorised 0 false"}; !slices.Equal(got, want) {
		t.Errorf("the recorded payments are %q, want %q", got, want)
	}
	snapshot, err := os.Open(snapshotMandates)
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Close()
	again := New(m.store, DefaultLimits())
	if _, err := again.ReadFrom(snapshot); err != nil || again.Digest() != m.Digest() || len(again.MandatesOf(1)) != 1 {
		t.Errorf("the recorded snapshot gives another state: %v, %+v", err, again.MandatesOf(1))
	}
}
