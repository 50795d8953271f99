package journal

import (
	"slices"
	"strconv"
	"testing"

	"netbank/cluster/journal/command"
)

// expressWith returns a request of partner 1 for a debit, with the given idempotency key.
func (b *bank) expressWith(key string, parent PaymentID, minor int64) *command.Express {
	id := NewExpressID(b.now, 1, parent, []byte(key))
	return &command.Express{PaymentId: id[:], Node: 1, Incarnation: 7, Partner: 1, Parent: parent[:], AmountMinor: minor, Currency: "CNY", EndToEndId: "E2E-0002"}
}

func (b *bank) debiting(mandate MandateID, minor int64) *command.Express {
	b.count++
	return b.expressWith(strconv.Itoa(b.count), mandate, minor)
}

func (b *bank) refunding(original PaymentID, minor int64) *command.Express {
	c := b.debiting(original, minor)
	c.Refund, c.EndToEndId = true, ""
	return c
}

// express checks that a payment is granted, or stored as rejected for the given reason.
func (b *bank) express(c *command.Express, want Reason) PaymentID {
	b.t.Helper()
	verdict, state := Done, StateAuthorised
	if want != ReasonNone {
		verdict, state = Rejected, StateRejected
	}
	r := b.do(c)
	if r.Verdict != verdict || r.Payment.Reason != want || (r.Payment.Wire.RRN != "") != (want == ReasonNone) {
		b.t.Fatalf("%d: %v for the reason %q with the reference %q, want %v and %q", c.AmountMinor, r.Verdict, r.Payment.Reason, r.Payment.Wire.RRN, verdict, want)
	}
	return b.state(r.Payment.ID, state).ID
}

func (b *bank) debit(mandate MandateID, minor int64, want Reason) PaymentID {
	b.t.Helper()
	return b.express(b.debiting(mandate, minor), want)
}

func (b *bank) refund(original PaymentID, minor int64, want Reason) PaymentID {
	b.t.Helper()
	return b.express(b.refunding(original, minor), want)
}

func (b *bank) settled(id PaymentID) PaymentID {
	b.t.Helper()
	b.must(Done, settle(id, approved, "00"))
	return id
}

func (b *bank) doubted(id PaymentID) PaymentID {
	b.t.Helper()
	b.must(Done, &command.MarkInDoubt{PaymentId: id[:]})
	return id
}

func (b *bank) reverse(id PaymentID) {
	b.t.Helper()
	b.must(Done, &command.BeginReversal{PaymentId: id[:]})
	b.must(Done, &command.Reversed{PaymentId: id[:], ResponseCode: "00"})
}

// withMandate returns a bank in which customer 1 has a mandate.
func withMandate(t *testing.T, more ...*command.PeriodicLimit) (*bank, MandateID) {
	b := newMandateBank(t, DefaultLimits())
	return b, b.link(b.mandateRequest(more...))
}

func TestBoundConsent_ADebitIsTheMandatesPaymentAndNoOther(t *testing.T) {
	b, mandate := withMandate(t)
	p := b.state(b.debit(mandate, 12_34, ReasonNone), StateAuthorised)
	if p.Kind != KindDebit || p.Parent != mandate || p.Customer != 1 || p.DebtorAccount != account(1) || p.CreditorAccount != "6225880000000001" ||
		p.CreditorName != "天猫 Shop Ltd" || p.Executor != (Executor{1, 7}) || p.Amount != (Money{12_34, "CNY"}) || p.EndToEndID != "E2E-0002" {
		t.Errorf("the debit is %+v", p)
	}
	if history := b.m.PaymentsOf(nil, 1, PaymentID{}, 5); len(history) != 1 || history[0] != p || b.mandate(mandate, MandateInForce).LastUsed != b.now {
		t.Errorf("the customer is shown %+v", history)
	}
	f := func(want Verdict, change func(c *command.Express)) {
		t.Helper()
		c := b.debiting(mandate, 1_00)
		change(c)
		b.must(want, c)
	}
	f(NotFound, func(c *command.Express) { c.Partner = 2 })
	f(NotFound, func(c *command.Express) { c.Parent = p.ID[:] })
	f(NotFound, func(c *command.Express) { c.Refund = true })
	f(ConsentDiffers, func(c *command.Express) { c.Currency = "USD" })
	f(BadCommand, func(c *command.Express) { c.AmountMinor = 0 })
	f(BadCommand, func(c *command.Express) { c.AmountMinor = -1 })
	f(BadCommand, func(c *command.Express) { c.Incarnation = 0 })
	f(BadCommand, func(c *command.Express) { c.Remittance = long(141) })
	f(BadCommand, func(c *command.Express) { c.PaymentId = b.creation(1).PaymentId })
	if r := b.apply(b.term+1, wrap(named("command", "stale"), b.debiting(mandate, 1_00))); r.Verdict != StaleTerm {
		t.Errorf("rule 3: the grant of another term got %v", r.Verdict)
	}
}

func TestDebit_AllLimitsApplyInclusively(t *testing.T) {
	b, mandate := withMandate(t, periodic(PeriodWeek, false, 700_00))
	b.debit(mandate, 500_01, ReasonSingleLimit)
	b.debit(mandate, 400_00, ReasonNone)
	b.debit(mandate, 100_01, ReasonPeriodLimit)
	b.debit(mandate, 100_00, ReasonNone)
	b.now += day
	b.debit(mandate, 200_01, ReasonPeriodLimit)
	lower := partnerWithMandates(1)
	lower.DebitMax[0].Minor = 150_00
	b.must(Done, lower)
	b.debit(mandate, 150_01, ReasonSingleLimit)
	b.debit(mandate, 150_00, ReasonNone)
}

func TestDebit_DaysAreThoseOfTheBank(t *testing.T) {
	b, mandate := withMandate(t)
	b.debit(mandate, 500_00, ReasonNone)
	b.now = moment("2010-11-11T15:59:59.999Z")
	b.debit(mandate, 1, ReasonPeriodLimit)
	b.now++
	b.debit(mandate, 500_00, ReasonNone)
}

func TestDebit_OnlyFromTheFirstDayToTheLast(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	c := b.mandateRequest(periodic(PeriodMonth, true, 3000_00))
	c.ValidFrom, c.ValidTo = date("2010-11-21"), date("2010-11-30")
	mandate := b.link(c)
	b.left(mandate, PeriodMonth, 1000_00)
	b.now = moment("2010-11-20T15:59:59.999Z")
	b.debit(mandate, 1, ReasonNoMandate)
	b.now++
	b.debit(mandate, 1, ReasonNone)
	b.now = moment("2010-11-30T15:59:59.999Z")
	b.debit(mandate, 1, ReasonNone)
	b.now++
	b.debit(mandate, 1, ReasonNoMandate)
	if m := b.mandate(mandate, MandateInForce); m.StatusAt(b.now) != MandateExpired || m.StatusAt(b.now-1) != MandateInForce {
		t.Error("before its expiry is recorded, the mandate does not expire with its last day")
	}
}

func TestDebit_EverythingThatMayBeChargedCounts(t *testing.T) {
	b, mandate := withMandate(t)
	doubted := b.doubted(b.debit(mandate, 200_00, ReasonNone))
	paid := b.settled(b.debit(mandate, 200_00, ReasonNone))
	b.left(mandate, PeriodDay, 100_00)
	b.must(Done, &command.BeginReversal{PaymentId: doubted[:]})
	b.left(mandate, PeriodDay, 100_00)
	b.reverse(doubted)
	b.left(mandate, PeriodDay, 300_00)
	b.settled(b.refund(paid, 200_00, ReasonNone))
	b.left(mandate, PeriodDay, 300_00)
}

func TestDebit_ARejectionReleasesOnlyThePeriodsOfItsGrant(t *testing.T) {
	for _, usedSince := range []int64{0, 50_00} {
		b, mandate := withMandate(t, periodic(PeriodMonth, false, 1000_00))
		b.now = moment("2010-11-11T15:59:59Z")
		id := b.doubted(b.debit(mandate, 200_00, ReasonNone))
		if b.now += 21 * second; usedSince > 0 {
			b.debit(mandate, usedSince, ReasonNone)
		}
		b.reverse(id)
		b.left(mandate, PeriodDay, 500_00-usedSince)
		b.left(mandate, PeriodMonth, 1000_00-usedSince)
	}
}

func TestDebit_TheLogsOrderDecidesAgainstARevocation(t *testing.T) {
	b, mandate := withMandate(t)
	id := b.debit(mandate, 1_00, ReasonNone)
	b.must(Done, &command.RevokeMandate{MandateId: mandate[:], Customer: 1, SessionEpoch: 1})
	b.state(b.settled(id), StateSettled)
	b.debit(mandate, 1_00, ReasonNoMandate)
}

func TestDebit_ABlockAndARemovedAccountStopItButLocksDoNot(t *testing.T) {
	b, mandate := withMandate(t)
	b.must(Done, &command.EndSession{Customer: 1, SessionEpoch: 1})
	for range LockAfter {
		b.must(Done, &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_PASSWORD})
	}
	b.debit(mandate, 1_00, ReasonNone)
	b.must(Done, blocking(1, true))
	b.debit(mandate, 1_00, ReasonBlocked)
	b.must(Done, blocking(1, false))
	without := customer(1, "alice")
	without.Accounts = without.Accounts[1:] // the same number is left, in USD
	b.must(Done, without)
	b.debit(mandate, 1_00, ReasonNoAccount)
	b.must(Done, customer(1, "alice"))
	b.debit(mandate, 1_00, ReasonNone)
}

func TestAtMostOneDebit_OneKeyHasOnePaymentForAsLongAsItIsUnresolved(t *testing.T) {
	b, mandate := withMandate(t)
	id := b.doubted(b.express(b.expressWith("a", mandate, 10_00), ReasonNone))
	repeat := func() {
		t.Helper()
		b.must(Done, &command.Prune{ByRetention: true, IdempotencyBeforeMs: int64(b.now)})
		c := b.expressWith("a", mandate, 10_00)
		found, _ := b.m.ExpressPayment(mandate, PaymentID(c.PaymentId))
		if got := b.must(Exists, c).Payment; got.ID != id || found != got {
			t.Errorf("the repeat got %v, and its id leads to %v; want %v", got.ID, found.ID, id)
		}
		b.must(KeyConflict, b.expressWith("a", mandate, 10_01))
	}
	b.now++
	repeat()
	b.now += 10 * day
	repeat()
	b.settled(id)
	b.now += 2 * day
	repeat()
	other := b.link(b.mandateRequest())
	b.express(b.expressWith("a", other, 10_00), ReasonNone)
	if _, ok := b.m.ExpressPayment(other, id); ok {
		t.Error("a debit is found under another mandate")
	}
}

func TestAtMostOneDebit_ARejectedDebitDoesNotPassAfterMidnight(t *testing.T) {
	b, mandate := withMandate(t)
	b.now = moment("2010-11-11T15:59:59Z")
	b.debit(mandate, 500_00, ReasonNone)
	c := b.expressWith("a", mandate, 10_00)
	b.express(c, ReasonPeriodLimit)
	b.now += 2 * second
	if p := b.must(Exists, c).Payment; p.State != StateRejected {
		t.Errorf("the delayed copy is %v", p.State)
	}
}

func TestDebit_IsRefusedFifteenSecondsAfterItsIDWasMade(t *testing.T) {
	b, mandate := withMandate(t)
	early, late := b.debiting(mandate, 1), b.debiting(mandate, 1)
	b.now += 15*second - 1
	b.must(Done, early)
	b.now++
	b.must(NotAllowed, late)
}

func TestExpress_IsHeldAfterARestoreUntilReconciled(t *testing.T) {
	b, mandate := withMandate(t)
	c := b.debiting(mandate, 10_00)
	paid := b.settled(b.express(c, ReasonNone))
	gap := b.restoreAfter(minute)
	b.must(Held, b.debiting(mandate, 1))
	b.must(Held, b.refunding(paid, 1))
	b.must(Exists, c)
	b.must(Done, covering(gap))
	b.debit(mandate, 1, ReasonNone)
}

func TestToldOnceCommitted_OnlyAnExpressPaymentThatEndsAtOnceHasNoNotice(t *testing.T) {
	b, mandate := withMandate(t)
	f := func(want int) {
		t.Helper()
		if got := len(b.m.Notices(1, 1, 10)); got != want {
			t.Errorf("%d notices, want %d", got, want)
		}
	}
	b.debit(mandate, 600_00, ReasonSingleLimit)
	quick, slow := b.debit(mandate, 1, ReasonNone), b.debit(mandate, 1, ReasonNone)
	b.now += AnsweredWithin - 1
	b.settled(quick)
	f(0)
	b.now++
	b.settled(slow)
	f(1)
	b.settled(b.doubted(b.debit(mandate, 1, ReasonNone)))
	f(3)
}

// The benchmark of Apply shows what it costs; this test, that it stays so.
func TestToldOnceCommitted_APartnerCanBeToldOfEveryFinalStateAndNoOther(t *testing.T) {
	b, mandate := withMandate(t)
	f := func(events command.WebhookEvents, want ...State) {
		t.Helper()
		put, before := partner(1), b.m.noticeSequence
		put.DebitMax, put.WebhookEvents = []*command.Money{{Minor: 100, Currency: "CNY"}}, events
		b.must(Done, put)
		b.debit(mandate, 600_00, ReasonSingleLimit)
		b.settled(b.refund(b.settled(b.debit(mandate, 1, ReasonNone)), 1, ReasonNone))
		b.reverse(b.doubted(b.debit(mandate, 1, ReasonNone)))
		var got []State
		for _, n := range b.m.Notices(1, before, 10) {
			got = append(got, n.State)
		}
		if !slices.Equal(got, want) {
			t.Errorf("with %v the partner is told of %v, want %v", events, got, want)
		}
	}
	f(command.WebhookEvents_WEBHOOK_EVENTS_FINAL, StateRejected, StateSettled, StateSettled, StateRejected)
	f(command.WebhookEvents_WEBHOOK_EVENTS_UNSPECIFIED, StateRejected, StateSettled, StateSettled, StateRejected) // a nightly file without the field
	f(command.WebhookEvents_WEBHOOK_EVENTS_ALL, StateInDoubt, StateReversing, StateRejected)
}

const fixtureWebhooks = "testdata/journal-v20-webhooks"

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithFinalWebhooks(t *testing.T) {
	if *record {
		recordOn(t, fixtureQueue, fixtureWebhooks, func(b *bank, apply func(body any)) {
			b.count = 2000
			put := partner(93)
			put.WebhookEvents = command.WebhookEvents_WEBHOOK_EVENTS_FINAL
			apply(put)
			apply(partner(93))
			b.now += 5 * day
			apply(&command.Prune{ByRetention: true})
		})
	}
	if p, _ := replayed(t, fixtureWebhooks).Partner(93); !p.FinalWebhooks {
		t.Errorf("the recorded partner is %+v", p)
	}
}

func TestDebit_ReadsOnlyItsKeyAndItsIDFromTheStore(t *testing.T) {
	b, mandate := withMandate(t)
	b.must(Done, b.dailyLimit(100_00))
	store := &readCountingStore{Store: b.store}
	b.m.store = store
	batch := &Batch{Version: VersionNewest, Term: 1, StampMs: int64(b.now), Commands: []*Command{wrap(named("command", "counted"), b.debiting(mandate, 1))}}
	if results, _, err := b.m.Apply(1, batch, nil, nil); err != nil || results[0].Verdict != Done || string(store.read) != "kp" {
		t.Errorf("%v, %v; read keys of the kinds %q", results, err, store.read)
	}
}

type readCountingStore struct {
	Store
	read []byte
}

func (s *readCountingStore) Get(key []byte, f func([]byte)) (bool, error) {
	s.read = append(s.read, key[0])
	return s.Store.Get(key, f)
}

func TestRefund_NeverExceedsTheOriginal(t *testing.T) {
	b, mandate := withMandate(t)
	paid := b.debit(mandate, 100_00, ReasonNone)
	b.refund(paid, 1, ReasonNotRefundable)
	original := b.state(b.settled(paid), StateSettled)
	doubted := b.doubted(b.refund(paid, 60_00, ReasonNone))
	b.refund(paid, 50_00, ReasonRefundLimit)
	p := b.state(b.settled(b.refund(paid, 40_00, ReasonNone)), StateSettled)
	if p.Kind != KindRefund || p.Parent != paid || p.ParentWire != original.Wire || p.Wire == original.Wire || p.DebtorAccount != original.DebtorAccount ||
		p.CreditorAccount != original.CreditorAccount || p.EndToEndID != original.EndToEndID || p.Customer != 1 {
		t.Errorf("the refund of\n%+v is\n%+v", original, p)
	}
	b.refund(paid, 1, ReasonRefundLimit)
	b.must(NotFound, b.refunding(p.ID, 1))
	stranger := b.refunding(paid, 1)
	stranger.Partner = 2
	b.must(NotFound, stranger)
	b.reverse(doubted)
	if got := b.state(paid, StateSettled); got.Refunded != 40_00 || got.Version != original.Version {
		t.Errorf("the original is %+v", got)
	}
	b.refund(paid, 60_00, ReasonNone)
}

func TestRefund_OfARedirectPaymentsReceipt_ForNinetyDays(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	paid := b.create(1)
	b.must(Done, b.consent(paid, 2))
	b.settled(paid)
	b.now += 90*day - 1
	b.must(Done, &command.Prune{ByRetention: true})
	before := b.m.noticeSequence
	refund := b.doubted(b.refund(paid, 1, ReasonNone))
	if told := b.m.Notices(1, before, 10); !b.state(paid, StateSettled).Receipt || len(told) != 1 || b.state(refund, StateInDoubt).NotificationURI == "" {
		t.Errorf("the refund of a receipt has the notices %+v", told)
	}
	b.now++
	b.refund(paid, 1, ReasonNotRefundable)
}

func (b *bank) dailyLimit(minor int64) *command.SetDailyLimit {
	return &command.SetDailyLimit{Customer: 1, SessionEpoch: b.session(), Currency: "CNY", Minor: minor, UtcOffsetS: int32(beijing)}
}

// payByRedirect confirms a new payment with the passkey.
func (b *bank) payByRedirect(want Verdict, minor int64) PaymentID {
	b.t.Helper()
	b.count++
	c := b.creation(b.count)
	c.AmountMinor = minor
	id := b.must(Done, c).Payment.ID
	consent := b.byPasskey(id, "k", 0)
	consent.AmountMinor, consent.SessionEpoch = minor, b.session()
	b.must(want, consent)
	return id
}

func TestDailyLimit_CoversBothChannelsAndWhatWasPaidBeforeItWasSet(t *testing.T) {
	b, mandate := withMandate(t)
	b.settled(b.payByRedirect(Done, 700_00))
	b.now = moment("2010-11-11T16:00:00Z")
	paid := b.settled(b.payByRedirect(Done, 800_00))
	doubted := b.doubted(b.payByRedirect(Done, 100_00))
	b.settled(b.refund(paid, 300_00, ReasonNone))
	b.must(Done, b.dailyLimit(1000_00))
	b.debit(mandate, 150_00, ReasonCustomerLimit)
	b.debit(mandate, 100_00, ReasonNone)
	b.state(b.payByRedirect(OverLimit, 1), StateReceived)
	b.reverse(doubted)
	if c, _ := b.m.CustomerByID(1); len(c.DailyLimits) != 1 || c.DailyLimits[0].Left(b.now) != 100_00 || c.DailyLimits[0].Left(b.now+day) != 1000_00 {
		t.Errorf("the limits are %+v", c.DailyLimits)
	}
	b.now += day
	b.payByRedirect(Done, 1000_00)
}

func TestDailyLimit_RaisingAndRemovingNeedASecondFactor(t *testing.T) {
	b, mandate := withMandate(t)
	b.must(Done, b.dailyLimit(100_00))
	b.must(Done, b.dailyLimit(0))
	b.debit(mandate, 1, ReasonCustomerLimit)
	raise, remove := b.dailyLimit(1), b.dailyLimit(0)
	remove.Remove = true
	for _, c := range []*command.SetDailyLimit{raise, remove} {
		b.must(FactorRefused, c)
		c.Subject, c.Proof = named("subject", "limit"), &command.Proof{Factor: command.Factor_FACTOR_TOTP, Step: 1}
		b.must(FactorUsed, c)
		c.Proof = byPasskeyK
		b.must(Done, c)
		b.debit(mandate, 1, ReasonNone)
	}
	b.must(Done, &command.EndSession{Customer: 1, SessionEpoch: 1})
	b.must(NoSession, raise)
}

func TestEverythingIsBounded_ALimitAfterTooManyPaymentsIsUsedUp(t *testing.T) {
	b, mandate := withMandate(t)
	for range DailyPaymentsMax {
		b.debit(mandate, 1, ReasonNone)
	}
	b.must(Done, b.dailyLimit(1000_00))
	b.debit(mandate, 1, ReasonCustomerLimit)
	b.now += day
	b.debit(mandate, 1, ReasonNone)
}

func TestReceipts_AGrantedPaymentIsFoundFor120Days(t *testing.T) {
	b, mandate := withMandate(t)
	paid, cancelled, rejected := b.settled(b.payByRedirect(Done, 5_00)), b.create(1), b.debit(mandate, 600_00, ReasonSingleLimit)
	b.must(Done, &command.CancelPayment{PaymentId: cancelled[:]})
	refund := b.settled(b.refund(paid, 1_00, ReasonNone))
	whole, wholeRefund := b.state(paid, StateSettled), b.state(refund, StateSettled)
	after := func(d Millis, stored uint64) {
		t.Helper()
		b.now = morning + d
		if b.must(Done, &command.Prune{ByRetention: true, IdempotencyBeforeMs: int64(b.now)}); b.m.Counts().Stored != stored {
			t.Fatalf("after %d ms, %d are stored, want %d", d, b.m.Counts().Stored, stored)
		}
	}
	after(4*day, 5)
	b.state(rejected, StateRejected)
	after(4*day+1, 2)
	whole.Receipt, whole.Executor, whole.Remittance, whole.RedirectURI, whole.NokRedirectURI = true, Executor{}, "", "", ""
	after(120*day, 2)
	if history := b.m.PaymentsOf(nil, 1, PaymentID{}, 5); len(history) != 2 || history[1] != whole || history[0].ParentWire != wholeRefund.ParentWire {
		t.Errorf("the receipts are\n%+v, want\n%+v", history, whole)
	}
	after(120*day+1, 0)
	if b.m.PrunedReference() != wholeRefund.Wire.RRN {
		t.Errorf("the last pruned reference is %q", b.m.PrunedReference())
	}
}

func TestRetention_IsASetting(t *testing.T) {
	b, mandate := withMandate(t)
	put := func(want Verdict, payments, receipts Millis, stored uint64) {
		t.Helper()
		b.must(want, &command.PutRetention{PaymentsMs: int64(payments), ReceiptsMs: int64(receipts), StoredMax: stored, Reason: "small disk", Operator: "ann"})
	}
	put(BadCommand, 3*day-1, 10*day, 1000)
	put(BadCommand, 3*day, 3*day-1, 1000)
	put(BadCommand, 3*day, 10*day, 999)
	put(Done, 3*day, 10*day, 1001)
	for range 1000 {
		b.settled(b.debit(mandate, 1, ReasonNone))
	}
	b.must(Full, b.debiting(mandate, 1))
	b.must(Full, b.creation(1))
	put(NotAllowed, 3*day, 10*day, 1000)
	b.now += 10*day + 1
	b.must(Done, &command.Prune{ByRetention: true})
	if c := b.m.Counts(); c.Stored != 0 || c.StoredMax != 1001 {
		t.Errorf("%d of %d are stored", c.Stored, c.StoredMax)
	}
}
