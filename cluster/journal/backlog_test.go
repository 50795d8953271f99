package journal

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"netbank/cluster/journal/command"
)

// bookLater is how long after their creation the payments of these tests may be granted.
const bookLater = 20 * hour

// newBacklogBank returns a bank in which customer 1 has a phone and the passkey "k".
func newBacklogBank(t *testing.T) *bank {
	b := importedBank(t, 0)
	b.must(Done, &command.SignIn{Customer: 1})
	passkey := enrolment("k", 0, 1)
	passkey.SessionEpoch = b.session()
	b.must(Done, passkey)
	b.must(Done, startingStatements())
	return b
}

// laterOrder returns the order of a new payment with a bookBy.
func (b *bank) laterOrder(minor int64) *command.CreatePayment {
	b.count++
	c := b.creation(10_000 + b.count)
	c.AmountMinor = minor
	c.BookByMs = int64(b.now + bookLater)
	return c
}

// confirmationOf returns a customer's confirmation of an order, with the authenticator's next code.
func (b *bank) confirmationOf(order *command.CreatePayment, who CustomerID) *command.Authorise {
	access, _ := b.m.Access(who)
	c := b.consent(PaymentID(order.PaymentId), access.TOTPStep+1)
	c.Customer = uint64(who)
	c.SessionEpoch = uint64(access.Epoch)
	c.DebtorAccount = account(uint64(who))
	c.AmountMinor = order.AmountMinor
	c.Currency = order.Currency
	return c
}

// attempted creates a payment, and returns customer 1's confirmation, whose attempt has been counted.
func (b *bank) attempted(order *command.CreatePayment) *command.Authorise {
	b.t.Helper()
	b.must(Done, order)
	b.session()
	c := b.confirmationOf(order, 1)
	b.must(Done, attemptAt(c))
	return c
}

func accepting(c *command.Authorise) *command.Accept { return &command.Accept{Confirmation: c} }

// accepted puts a new payment of customer 1 into the backlog.
func (b *bank) accepted(minor int64) PaymentID {
	b.t.Helper()
	return b.must(Done, accepting(b.attempted(b.laterOrder(minor)))).Payment.ID
}

// acceptedOfBob puts a new payment of customer 2 into the backlog.
func (b *bank) acceptedOfBob() PaymentID {
	b.t.Helper()
	order := b.laterOrder(100)
	b.must(Done, order)
	c := b.confirmationOf(order, 2)
	b.must(Done, attemptAt(c))
	return b.must(Done, accepting(c)).Payment.ID
}

func bookingOf(id PaymentID) *command.Book {
	return &command.Book{PaymentId: id[:], Node: 2, Incarnation: 9}
}

func expiryOf(id PaymentID) *command.Expire { return &command.Expire{PaymentIds: [][]byte{id[:]}} }

// stands wants a payment's state and reason.
func (b *bank) stands(id PaymentID, state State, reason Reason) Payment {
	b.t.Helper()
	p := b.state(id, state)
	if p.Reason != reason {
		b.t.Fatalf("the payment is %v with the reason %q, want %q", state, p.Reason, reason)
	}
	return p
}

// notifies wants the notices of a payment in the outbox, each as status and reason.
func (b *bank) notifies(id PaymentID, want ...string) {
	b.t.Helper()
	var got []string
	for _, n := range b.m.Notices(1, 0, 1000) {
		if n.Payment == id {
			got = append(got, fmt.Sprint(n.State.CodeWith(n.Reason), "/", n.Reason))
		}
	}
	if !slices.Equal(got, want) {
		b.t.Errorf("the partner is told %q, want %q", got, want)
	}
}

// textsCustomer wants whether the last entry has a payment's event of which a phone is told.
func (b *bank) textsCustomer(want bool) {
	b.t.Helper()
	got := slices.ContainsFunc(b.lastEvents(), func(e Event) bool {
		_, told := e.SecurityNotice()
		return told && e.Subject == "payment"
	})
	if got != want {
		b.t.Errorf("a message is due: %v, want %v; the events are %+v", got, want, b.lastEvents())
	}
}

func TestAcceptedEndsOnce_AnAcceptanceIsNoGrant(t *testing.T) {
	b := newBacklogBank(t)
	c := b.attempted(b.laterOrder(100))
	id := PaymentID(c.PaymentId)
	b.emits(accepting(c), "payment.accepted 1 authenticator")
	b.restart()
	p := b.stands(id, StateReceived, ReasonAccepted)
	if want := (Acceptance{At: b.now, Customer: 1, SessionEpoch: Epoch(c.SessionEpoch), Factor: c.Factor}); p.Acceptance != want {
		t.Errorf("the acceptance is %+v, want %+v", p.Acceptance, want)
	}
	if p.Customer != 0 || p.Granted != 0 || p.Wire.RRN != "" || b.m.Counts().References != 0 {
		t.Errorf("it looks granted: %+v", p)
	}
	if p.Expires != b.now+bookLater || p.Executor != SeveralExecutors {
		t.Errorf("it expires at %v and waits at %v", p.Expires, p.Executor)
	}
	b.notifies(id, "ACCP/accepted")
	b.must(NotAllowed, settle(id, approved, "00"))

	other := b.attempted(b.laterOrder(100))
	other.FactorStep = c.FactorStep
	b.must(FactorUsed, accepting(other))
}

func TestRule1_AnAcceptedPaymentIsGrantedOnceAndOnlyByBook(t *testing.T) {
	b := newBacklogBank(t)
	order := b.laterOrder(100)
	c := b.attempted(order)
	id := PaymentID(c.PaymentId)
	b.must(NotAllowed, bookingOf(id))
	b.must(Done, accepting(c))
	for _, who := range []CustomerID{1, 2} {
		b.must(NotAllowed, b.confirmationOf(order, who))
		b.must(NotAllowed, accepting(b.confirmationOf(order, who)))
	}
	b.must(BadCommand, &command.Book{PaymentId: id[:], Node: 2})
	b.must(NotFound, bookingOf(paymentID(1, b.now)))

	b.now += hour
	b.restart()
	p := b.must(Done, bookingOf(id)).Payment
	if p.Executor != (Executor{2, 9}) || p.Customer != 1 || p.DebtorAccount != account(1) || p.Granted != b.now {
		t.Errorf("the grant is %+v", p)
	}
	b.must(NotAllowed, bookingOf(id))
	b.must(Attached, accepting(c))
	b.must(NotAllowed, &command.CancelPayment{PaymentId: id[:], Partner: 1})
	b.settled(id)
	b.notifies(id, "ACCP/accepted", "ACSP/", "ACSC/")
}

func TestAcceptedEndsOnce_NeitherADenialNorTheLineTouchesIt(t *testing.T) {
	b := newBacklogBank(t)
	b.must(Done, &command.MoveLine{Closed: true, WatermarkMs: int64(b.now) - 1})
	c := b.attempted(b.laterOrder(100))
	id := PaymentID(c.PaymentId)
	b.must(Done, &command.Arrive{PaymentId: id[:]})
	b.must(Done, accepting(c))
	b.must(NotAllowed, denying(id))
	b.must(NotAllowed, &command.Arrive{PaymentId: id[:]})
	if waiting := b.m.Line().Waiting; waiting != 0 {
		t.Errorf("%d wait in the line", waiting)
	}
	b.must(Done, &command.MoveLine{WatermarkMs: int64(b.now)})
	b.must(NotAllowed, &command.Enter{PaymentId: id[:]})
	b.must(Done, bookingOf(id))
}

func TestAcceptedEndsOnce_PartnerAndCustomerCanCancelUntilTheGrant(t *testing.T) {
	f := func(by uint32, want Reason) {
		t.Helper()
		b := newBacklogBank(t)
		id := b.accepted(100)
		b.must(Done, &command.CancelPayment{PaymentId: id[:], Partner: by})
		b.must(NotAllowed, bookingOf(id))
		b.stands(id, StateCancelled, want)
		b.notifies(id, "ACCP/accepted", "CANC/"+want.String())
	}
	f(1, ReasonByPartner)
	f(0, ReasonByCustomer)
}

func TestAcceptedEndsOnce_NoGrantComesAtBookByAndItsExpiryIsTheBanksFailure(t *testing.T) {
	b := newBacklogBank(t)
	inTime, late, expired := b.accepted(100), b.accepted(100), b.accepted(100)
	b.now += bookLater - 1
	b.must(Done, expiryOf(expired))
	if due := b.m.Expired(b.now, 10); len(due) != 0 {
		t.Errorf("before bookBy, %v have expired", due)
	}
	b.must(Done, bookingOf(inTime))
	b.now++
	b.must(Rejected, bookingOf(late))
	if due := b.m.Expired(b.now, 10); !slices.Equal(due, []PaymentID{expired}) {
		t.Errorf("at bookBy, %v have expired, want %v", due, expired)
	}
	b.must(Done, expiryOf(expired))
	b.notifies(late, "ACCP/accepted", "RJCT/not-sent")
	b.notifies(expired, "ACCP/accepted", "RJCT/not-sent")
	if total := b.total(); total.Ended[CauseNotSent] != 2 || total.Finished() != 2 {
		t.Errorf("the statistics have %v", total.Ended)
	}
}

func TestRule3_NoAcceptanceAndNoBookingFromAnEarlierTerm(t *testing.T) {
	b := newBacklogBank(t)
	c := b.attempted(b.laterOrder(100))
	for i, body := range []proto.Message{accepting(c), bookingOf(PaymentID(c.PaymentId))} {
		cmd := wrap(named("stale", fmt.Sprint(i)), body)
		if got := b.apply(b.term+1, cmd).Verdict; got != StaleTerm {
			t.Fatalf("%T of an earlier term: %v", body, got)
		}
		b.term++
		if got := b.apply(b.term, cmd).Verdict; got != Done {
			t.Fatalf("%T in the new term: %v", body, got)
		}
	}
}

func TestBoundConsent_AnAcceptanceIsCheckedLikeAGrant(t *testing.T) {
	f := func(want Verdict, change func(*bank, *command.Authorise)) {
		t.Helper()
		b := newBacklogBank(t)
		c := b.attempted(b.laterOrder(100))
		change(b, c)
		b.must(want, accepting(c))
	}
	f(ConsentDiffers, func(_ *bank, c *command.Authorise) { c.AmountMinor++ })
	f(ConsentDiffers, func(_ *bank, c *command.Authorise) { c.DebtorAccount = account(2) })
	f(NoSession, func(b *bank, _ *command.Authorise) { b.signInAgain() })
	f(PartnerLocked, func(b *bank, _ *command.Authorise) { b.must(Done, lockOf(1, true)) })
	f(NotAllowed, func(b *bank, _ *command.Authorise) { b.pass(15 * minute) })
	f(BadCommand, func(b *bank, c *command.Authorise) { c.ClickedMs = int64(b.now) })
	newBacklogBank(t).must(BadCommand, &command.Accept{})
}

func TestAccept_WhatCannotWaitKeepsItsFactorForASeat(t *testing.T) {
	f := func(prepare func(*bank) *command.Authorise) {
		t.Helper()
		b := newBacklogBank(t)
		c := prepare(b)
		b.must(Held, accepting(c))
		b.must(Done, c)
	}
	f(func(b *bank) *command.Authorise { return b.attempted(b.creation(1)) })
	f(func(b *bank) *command.Authorise {
		for range AcceptedMax {
			b.accepted(100)
		}
		b.restart()
		b.acceptedOfBob()
		return b.attempted(b.laterOrder(100))
	})
	f(func(b *bank) *command.Authorise { // once its attempt is closed, a page may say that nothing was charged
		c := b.attempted(b.laterOrder(100))
		b.must(Done, &command.FactorPassed{
			Customer: 1, SessionEpoch: c.SessionEpoch, Factor: c.Factor, Subject: c.PaymentId, Node: c.Node, Incarnation: c.Incarnation,
		})
		return c
	})
}

func TestEverythingIsBounded_AnAcceptanceTakesNoRoomThatIsReservedForNotices(t *testing.T) {
	f := func(all, ofPartner int, want Verdict) {
		t.Helper()
		limits := DefaultLimits()
		limits.Notices = all
		limits.PartnerNotices = ofPartner
		b := newBank(t, limits)
		b.must(want, accepting(b.attempted(b.laterOrder(100))))
	}
	f(noticesMax+1, noticesMax+1, Done)
	f(noticesMax, noticesMax+1, Held)
	f(noticesMax+1, noticesMax, Held)
}

// dayLimit is one of the limits on what customer 1 pays in a day.
type dayLimit struct {
	set     func(b *bank) // to 300.00
	totpMax int64
	refusal Verdict
	reason  Reason
}

func forEachDayLimit(t *testing.T, test func(*bank, dayLimit)) {
	for _, limit := range []dayLimit{
		{set: func(b *bank) { b.must(Done, b.dailyLimit(300_00)) }, refusal: OverLimit, reason: ReasonCustomerLimit},
		{set: func(b *bank) { b.must(Done, limiting(AllTiers, LimitDay, 300_00)) }, refusal: OverLimit, reason: ReasonBankDayLimit},
		{totpMax: 300_00, refusal: TooMany, reason: ReasonTOTPLimit},
	} {
		t.Run(limit.reason.String(), func(t *testing.T) {
			b := newBacklogBank(t)
			if limit.set != nil {
				limit.set(b)
			}
			test(b, limit)
		})
	}
}

// confirms returns the confirmation of a new payment under this limit.
func (l dayLimit) confirms(b *bank, minor int64) *command.Authorise {
	b.t.Helper()
	c := b.attempted(b.laterOrder(minor))
	c.TotpMaxMinor = l.totpMax
	return c
}

func TestBoundConsent_OtherAcceptedPaymentsCountAgainstTheLimitsOfAnAcceptance(t *testing.T) {
	forEachDayLimit(t, func(b *bank, limit dayLimit) {
		dollars := b.laterOrder(250_00)
		dollars.Currency = "USD"
		b.must(Done, accepting(b.attempted(dollars)))
		b.acceptedOfBob()
		first := b.must(Done, accepting(limit.confirms(b, 200_00))).Payment.ID
		b.restart()
		b.must(limit.refusal, accepting(limit.confirms(b, 100_01)))
		second := b.must(Done, accepting(limit.confirms(b, 100_00))).Payment.ID
		b.must(Done, bookingOf(second))
		b.must(limit.refusal, accepting(limit.confirms(b, 1)))

		b.must(Done, &command.CancelPayment{PaymentId: first[:]}) // it was never counted, so it gives nothing back
		b.must(limit.refusal, accepting(limit.confirms(b, 200_01)))
		b.must(Done, accepting(limit.confirms(b, 200_00)))
	})
}

func TestBoundConsent_TheGrantOfAnAcceptedPaymentChecksAndCountsTheLimits(t *testing.T) {
	forEachDayLimit(t, func(b *bank, limit dayLimit) {
		fits := b.must(Done, accepting(limit.confirms(b, 100_00))).Payment.ID
		exceeds := b.must(Done, accepting(limit.confirms(b, 100_01))).Payment.ID
		b.must(Done, limit.confirms(b, 100_00)) // with a seat, it overtakes them
		b.restart()
		b.must(Done, bookingOf(fits))
		b.must(Rejected, bookingOf(exceeds))
		b.stands(exceeds, StateRejected, limit.reason)
		b.notifies(exceeds, "ACCP/accepted", "RJCT/declined")
		b.must(limit.refusal, limit.confirms(b, 100_01))

		b.must(Done, settle(fits, command.Outcome_OUTCOME_DECLINED, "51"))
		b.must(Done, limit.confirms(b, 200_00))
	})
}

func TestBoundConsent_AnAcceptedPaymentCountsOnTheDayOfItsGrant(t *testing.T) {
	forEachDayLimit(t, func(b *bank, limit dayLimit) {
		id := b.must(Done, accepting(limit.confirms(b, 200_00))).Payment.ID
		b.now += bookLater - hour // after midnight
		b.must(Done, bookingOf(id))
		b.now += 6 * hour // more than a day after the acceptance
		b.must(limit.refusal, limit.confirms(b, 100_01))
		b.must(Done, limit.confirms(b, 100_00))
	})
}

func TestBoundConsent_WhatHasChangedSinceTheAcceptanceEndsThePayment(t *testing.T) {
	f := func(want Reason, shown string, meanwhile ...proto.Message) {
		t.Helper()
		b := newBacklogBank(t)
		id := b.accepted(100)
		for _, body := range meanwhile {
			b.now += second
			if line, ok := body.(*command.PutCustomer); ok {
				body = b.compared(line)
			}
			b.must(Done, body)
		}
		b.restart()
		b.must(Rejected, bookingOf(id))
		b.stands(id, StateRejected, want)
		b.notifies(id, "ACCP/accepted", "RJCT/"+shown)
	}
	otherAccount := imported("p", "s", "a")
	otherAccount.Accounts[0].Number = account(7)
	f(ReasonNoAccount, "declined", otherAccount)
	f(ReasonBankPaymentLimit, "declined", limiting(AllTiers, LimitPayment, 99))
	f(ReasonPartnerLocked, "partner-locked", lockOf(1, true))
	f(ReasonPartnerLocked, "partner-locked", lockOf(1, true), lockOf(1, false))
	f(ReasonPartnerLocked, "partner-locked", withoutCertificate())
}

func TestPartnerLock_ThatHasEndedBeforeTheAcceptanceStopsNothing(t *testing.T) {
	b := newBacklogBank(t)
	b.must(Done, lockOf(1, true))
	b.must(Done, lockOf(1, false))
	b.must(Done, bookingOf(b.accepted(100)))
}

// revocation is a way in which somebody says that customer 1's session may be a thief's.
type revocation struct {
	before func(b *bank) // the acceptances; may be nil
	cause  func(b *bank) proto.Message
}

func revocations() map[string]revocation {
	importing := func(line *command.PutCustomer) revocation {
		return revocation{cause: func(b *bank) proto.Message { return b.compared(proto.CloneOf(line)) }}
	}
	nextStep := func(b *bank) int64 {
		access, _ := b.m.Access(1)
		return access.TOTPStep + 1
	}
	guess := &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_TOTP}
	return map[string]revocation{
		"freeze":           {cause: func(*bank) proto.Message { return &command.Freeze{Customer: 1, Checked: hashed("p")} }},
		"block":            {cause: func(*bank) proto.Message { return blocking(1, true) }},
		"recovery":         {cause: func(*bank) proto.Message { return recovery() }},
		"removal":          {cause: func(*bank) proto.Message { return leaving(1) }},
		"changed password": {cause: func(b *bank) proto.Message { return changePassword(1, b.session(), "p", "mine") }},
		"new password":     {cause: func(b *bank) proto.Message { return replacePassword(1, b.session(), "p", "mine", nextStep(b)) }},
		"reset of factors": {cause: func(*bank) proto.Message { return &command.ResetFactors{Customer: 1, Reason: "lost", Operator: "ann"} }},
		"reset of password": {cause: func(b *bank) proto.Message {
			b.m.issueResetCode(1, digestOf("123456", "789012"))
			return resetByCode("789012", "chosen")
		}},
		"locked factor": {cause: func(b *bank) proto.Message {
			for range LockAfter {
				b.must(Done, guess)
			}
			return guess
		}},
		"removed passkey": {cause: func(b *bank) proto.Message {
			c := removal("k", nextStep(b))
			c.SessionEpoch = b.session()
			return c
		}},
		"imported password":      importing(imported("q", "s", "a")),
		"imported authenticator": importing(imported("p", "t", "a")),
		"imported phone":         importing(imported("p", "s", "b")),
		"imported person":        importing(carol(command.Person_PERSON_OTHER)),
		"line without a base":    {cause: func(*bank) proto.Message { return imported("q", "s", "a") }},
		"person without a base":  {cause: func(*bank) proto.Message { return carol(command.Person_PERSON_OTHER) }},
		"move to the provider":   {cause: func(b *bank) proto.Message { return b.moving(1, true) }},
		"replaced phone in doubt": {
			before: (*bank).doubtPhone,
			cause:  func(*bank) proto.Message { return settingPhone(1, "d") },
		},
	}
}

// doubtPhone lets a file bring back customer 1's revoked number.
func (b *bank) doubtPhone() {
	b.importsLine(imported("p", "s", "b"), "p, s, b")
	b.must(Done, recoveryOfAll())
	b.importsLine(imported("p", "s", "a"), "nobody's, new seed, new phone")
}

func TestOutMeansOut_WhatRevokesASessionRejectsTheAcceptedPaymentsInTheSameEntry(t *testing.T) {
	for name, r := range revocations() {
		for _, signedOut := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, signed out %v", name, signedOut), func(t *testing.T) {
				b := newBacklogBank(t)
				if r.before != nil {
					r.before(b)
				}
				first, granted, bobs, last := b.accepted(100), b.accepted(100), b.acceptedOfBob(), b.accepted(100)
				b.must(Done, bookingOf(granted))
				if signedOut {
					b.must(Done, &command.EndSession{Customer: 1, SessionEpoch: b.session()})
				}
				b.restart()
				cause := r.cause(b)
				b.stands(first, StateReceived, ReasonAccepted)
				b.do(cause)
				for _, id := range []PaymentID{first, last} {
					b.stands(id, StateRejected, ReasonAccessEnded)
					b.notifies(id, "ACCP/accepted", "RJCT/declined")
				}
				b.state(granted, StateAuthorised)
				b.restart()
				b.must(Done, bookingOf(bobs))
			})
		}
	}
}

func TestOutMeansOut_ARecoveryStopsAcceptedPaymentsOnceItIsApproved(t *testing.T) {
	b := newGuardedBank(t)
	id := b.accepted(100)
	b.must(Done, recovery())
	b.stands(id, StateReceived, ReasonAccepted)
	b.must(Done, approving(b.m.Requests(b.now)[0].Number, "bob"))
	b.stands(id, StateRejected, ReasonAccessEnded)
}

func TestOutMeansOut_ABookingLaterInTheEntryOfABlockIsTooLate(t *testing.T) {
	b := newBacklogBank(t)
	before, after := b.accepted(100), b.accepted(100)
	batch := &Batch{Version: VersionBacklog, Term: b.term, StampMs: int64(b.now)}
	for i, body := range []proto.Message{bookingOf(before), blocking(1, true), blocking(1, false), bookingOf(after)} {
		batch.Commands = append(batch.Commands, wrap(named("entry", fmt.Sprint(i)), body))
	}
	if _, _, err := b.m.Apply(b.term, batch, nil, nil); err != nil {
		t.Fatal(err)
	}
	b.state(before, StateAuthorised)
	b.stands(after, StateRejected, ReasonAccessEnded)
}

func TestOutMeansOut_AcceptedPaymentsOutlastWhatRevokesNothing(t *testing.T) {
	for name, meanwhile := range map[string]func(*bank){
		"sign-out":                 func(b *bank) { b.must(Done, &command.EndSession{Customer: 1, SessionEpoch: b.session()}) },
		"newer sign-in":            func(b *bank) { b.signInAgain() },
		"expired session":          func(b *bank) { b.pass(hour) },
		"unchanged import":         func(b *bank) { b.importsLine(imported("p", "s", "a"), "p, s, a") },
		"another customer's block": func(b *bank) { b.must(Done, blocking(2, true)) },
		"refused freeze":           func(b *bank) { b.must(FactorRefused, &command.Freeze{Customer: 1, Checked: hashed("guess")}) },
		"wrong passwords": func(b *bank) {
			guess := &command.Attempt{Customer: 1, Factor: command.Factor_FACTOR_PASSWORD}
			for range LockAfter {
				b.must(Done, guess)
			}
			b.must(Locked, guess)
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBacklogBank(t)
			id := b.accepted(100)
			meanwhile(b)
			b.must(Done, bookingOf(id))
		})
	}
	t.Run("kept phone in doubt", func(t *testing.T) {
		b := newBacklogBank(t)
		b.doubtPhone()
		id := b.accepted(100)
		b.must(Done, settingPhone(1, ""))
		b.must(Done, bookingOf(id))
	})
}

func TestToldOnceCommitted_AResentNoticeOfAnAcceptedPaymentIsLikeTheFirst(t *testing.T) {
	b := newBacklogBank(t)
	id := b.accepted(100)
	b.must(Done, resending(1, id))
	b.must(Done, blocking(1, true))
	b.must(Done, resending(1, id))
	b.notifies(id, "ACCP/accepted", "ACCP/accepted", "RJCT/declined", "RJCT/declined")
}

func TestAcceptedEndsOnce_ACustomerWhoMayHaveLeftIsToldOfAnUnpaidEnd(t *testing.T) {
	f := func(after Millis, want bool, end func(*bank, PaymentID)) {
		t.Helper()
		b := newBacklogBank(t)
		id := b.accepted(100)
		b.now += after
		end(b, id)
		b.textsCustomer(want)
	}
	cancelled := func(b *bank, id PaymentID) { b.must(Done, &command.CancelPayment{PaymentId: id[:], Partner: 1}) }
	answered := func(outcome command.Outcome, code string) func(*bank, PaymentID) {
		return func(b *bank, id PaymentID) {
			b.must(Done, bookingOf(id))
			b.textsCustomer(false)
			b.must(Done, settle(id, outcome, code))
		}
	}
	f(ReceiptWait-1, false, cancelled)
	f(ReceiptWait, true, cancelled)
	f(ReceiptWait-1, false, answered(command.Outcome_OUTCOME_DECLINED, "51"))
	f(ReceiptWait, true, answered(command.Outcome_OUTCOME_DECLINED, "51"))
	f(hour, false, answered(approved, "00"))
	f(hour, false, answered(command.Outcome_OUTCOME_IN_DOUBT, "96"))
	f(bookLater, true, func(b *bank, id PaymentID) { b.must(Done, expiryOf(id)) })
	f(hour, true, func(b *bank, _ PaymentID) { b.must(Done, blocking(1, true)) })
	f(hour, false, func(b *bank, id PaymentID) { b.must(Done, &command.CancelPayment{PaymentId: id[:], Restored: true}) })
	f(hour, true, func(b *bank, id PaymentID) {
		b.lose(id)
		b.must(Done, ending(false, id))
	})
	f(hour, false, func(b *bank, id PaymentID) {
		successor := carol(command.Person_PERSON_OTHER)
		successor.PhoneSealed = []byte("carol's phone")
		b.must(Done, b.compared(successor))
		b.state(id, StateRejected)
	})
	f(hour, false, func(b *bank, _ PaymentID) { // it was confirmed with a seat
		c := b.attempted(b.laterOrder(100))
		b.must(Done, c)
		b.now += hour
		b.must(Done, settle(PaymentID(c.PaymentId), command.Outcome_OUTCOME_DECLINED, "51"))
	})
}

func TestBookBy_LiesBetweenTheExpiryAndADayFromNow(t *testing.T) {
	limits := DefaultLimits()
	f := func(after Millis, want Verdict) {
		t.Helper()
		b := newBank(t, limits)
		order := b.creation(1)
		order.BookByMs = int64(b.now + after)
		b.must(want, order)
	}
	f(15*minute-1, BadCommand)
	f(15*minute, Done)
	f(day+limits.ClockSlack, Done)
	f(day+limits.ClockSlack+1, BadCommand)
}

func TestVersions_EarlierBatchesIgnoreBookBy(t *testing.T) {
	with, without := newBacklogBank(t), newBacklogBank(t)
	order := with.laterOrder(100)
	plain := without.laterOrder(100)
	plain.BookByMs = 0
	if with.inBatchOf(VersionIdentity, order) != Done || without.inBatchOf(VersionIdentity, plain) != Done {
		t.Fatal("the order was refused")
	}
	if with.m.Digest() != without.m.Digest() || with.m.Needs() >= VersionBacklog {
		t.Errorf("bookBy has changed the state, which needs version %d", with.m.Needs())
	}
	with.must(Done, with.laterOrder(100))
	if with.m.Needs() != VersionBacklog {
		t.Errorf("a state with a bookBy needs version %d", with.m.Needs())
	}
}
