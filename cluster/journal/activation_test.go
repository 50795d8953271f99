package journal

import (
	"bytes"
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

const activationCode = "the consenting browser's code"

func (b *bank) requestWithActivation() *command.CreateMandate {
	c := b.mandateRequest()
	c.Activation = true
	return c
}

func (b *bank) consentWithCode(id MandateID) *command.ConsentMandate {
	c := b.mandateConsent(id, b.session())
	c.CodeDigest = ActivationDigest(activationCode)
	return c
}

// toActivate returns a mandate of customer 1 that awaits activation.
func (b *bank) toActivate() MandateID {
	b.t.Helper()
	id := b.request(b.requestWithActivation())
	b.must(Done, b.consentWithCode(id))
	return id
}

func activation(id MandateID, code string) *command.ActivateMandate {
	return &command.ActivateMandate{MandateId: id[:], Partner: 1, CodeDigest: ActivationDigest(code)}
}

func TestBoundConsent_NothingIsDebitedBeforeTheActivation(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	id := b.request(b.requestWithActivation())
	b.must(ConsentDiffers, &command.ActivateMandate{MandateId: id[:], Partner: 1, CodeDigest: make([]byte, len(Key16{}))})
	b.must(BadCommand, b.mandateConsent(id, 1))
	b.must(Done, b.consentWithCode(id))
	second := b.consentWithCode(id)
	second.CodeDigest = ActivationDigest("another")
	b.must(Attached, second)
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	if m := b.mandate(id, MandateAwaiting); !m.AwaitsActivation() || m.Version != 1 || len(b.m.Notices(1, 0, 9)) != 0 || b.m.Counts().MandatesToActivate != 1 {
		t.Fatalf("after the consent: %+v, %+v", m, b.m.Counts())
	}
	b.debit(id, 1_00, ReasonNoMandate)
	b.must(ConsentDiffers, activation(id, "another"))
	b.must(BadCommand, &command.ActivateMandate{MandateId: id[:], Partner: 1})
	b.must(NotFound, &command.ActivateMandate{MandateId: id[:], Partner: 2, CodeDigest: ActivationDigest(activationCode)})
	b.debit(id, 1_00, ReasonNoMandate)

	b.now += ActivateWithin - 1
	b.must(Done, activation(id, activationCode))
	b.debit(id, 1_00, ReasonNone)
	b.now += hour
	b.must(Done, &command.ExpireMandates{})
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	b.must(Done, activation(id, activationCode))
	b.must(ConsentDiffers, activation(id, "another"))
	notices := b.m.Notices(1, 0, 9)
	if m := b.mandate(id, MandateInForce); m.Version != 2 || m.Activated != b.now-hour || len(notices) != 1 || notices[0].Mandate != MandateInForce {
		t.Errorf("after the activation and its repeat: %+v, %+v", m, notices)
	}
	b.must(Done, &command.RevokeMandate{MandateId: id[:], Partner: 1})
	b.must(Done, activation(id, activationCode))
	b.debit(id, 1_00, ReasonNoMandate)
}

func TestActivation_ComesTooLateForAMandateThatHasEnded(t *testing.T) {
	f := func(want MandateStatus, by Party, end func(b *bank, id MandateID)) {
		t.Helper()
		b := newMandateBank(t, DefaultLimits())
		id := b.toActivate()
		if len(b.m.MandatesOf(1)) != 1 {
			t.Error("it is not among the customer's mandates")
		}
		end(b, id)
		b.must(NotAllowed, activation(id, activationCode))
		b.now += hour
		b.must(Done, &command.ExpireMandates{})
		b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
		b.must(NotAllowed, activation(id, activationCode))
		notices := b.m.Notices(1, 0, 9)
		if m := b.mandate(id, want); m.EndedBy != by || len(notices) != 1 || notices[0].Mandate != want || len(b.m.MandatesOf(1)) != 0 {
			t.Errorf("the mandate is %+v, and the notices are %+v", m, notices)
		}
		b.debit(id, 1_00, ReasonNoMandate)
	}
	revokes := func(c *command.RevokeMandate) func(*bank, MandateID) {
		return func(b *bank, id MandateID) {
			c.MandateId = id[:]
			if b.must(Done, c); b.m.Counts().MandatesToActivate != 0 {
				t.Errorf("the counts are %+v", b.m.Counts())
			}
		}
	}
	f(MandateRevoked, ByPartner, revokes(&command.RevokeMandate{Partner: 1}))
	f(MandateRevoked, ByCustomer, revokes(&command.RevokeMandate{Customer: 1, SessionEpoch: 1}))
	f(MandateRevoked, ByBank, revokes(&command.RevokeMandate{Operator: "ann", Reason: "fraud"}))
	f(MandateRevoked, ByBank, func(b *bank, _ MandateID) {
		other := customer(1, "successor")
		other.Person = command.Person_PERSON_OTHER
		b.must(Done, other)
	})
	f(MandateExpired, ByNobody, func(b *bank, _ MandateID) {
		b.now += ActivateWithin
		if b.m.MandatesDue(b.now-1) || !b.m.MandatesDue(b.now) {
			t.Error("it does not expire after exactly ten minutes")
		}
	})
}

func TestActivation_EndsWithTheLastDay(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	b.now = (DayOf(b.now, beijing) + 1).Start(beijing) - minute
	c := b.requestWithActivation()
	c.ValidTo = int32(DayOf(b.now, beijing))
	id := b.request(c)
	b.must(Done, b.consentWithCode(id))
	b.now += minute
	b.must(NotAllowed, activation(id, activationCode))
}

func TestActivation_ThePartnersSettingCoversOpenRequestsAndNoMandateInForce(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	inForce, open := b.request(b.mandateRequest()), b.request(b.mandateRequest())
	b.must(Done, b.consentWithCode(inForce))
	put := partnerWithMandates(1)
	put.RequireActivation = true
	b.must(Done, put)
	b.must(Done, partnerWithMandates(1)) // an older file
	for _, id := range []MandateID{open, b.request(b.mandateRequest())} {
		b.must(Done, b.consentWithCode(id))
		b.debit(id, 1_00, ReasonNoMandate)
		b.must(Done, activation(id, activationCode))
		b.debit(id, 1_00, ReasonNone)
	}
	b.must(NotAllowed, activation(inForce, activationCode))
	b.debit(inForce, 1_00, ReasonNone)

	open = b.request(b.mandateRequest())
	put.RequireActivation, put.EndActivation = false, true
	for range 2 {
		b.must(Done, put)
	}
	if acts := b.m.Acts(9); len(acts) != 1 || acts[0].Verb != VerbActivationOptional {
		t.Errorf("the audit has %+v", acts)
	}
	b.must(Done, b.consentWithCode(open))
	b.debit(open, 1_00, ReasonNoMandate)
	b.debit(b.link(b.mandateRequest()), 1_00, ReasonNone)
}

func TestActivation_IsRefusedWhileThePartnerIsLocked(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	id := b.toActivate()
	b.must(Done, &command.LockPartner{Partner: 1, On: true, Reason: "fraud", Operator: "ann"})
	b.must(PartnerLocked, activation(id, activationCode))
	b.must(Done, &command.LockPartner{Partner: 1, Reason: "cleared", Operator: "ann"})
	b.must(Done, activation(id, activationCode))
}

func TestActivation_KeepsTheCodeOutOfTheJournal(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	id := b.toActivate()
	for _, body := range []any{b.requestWithActivation(), activation(id, activationCode)} {
		c := wrap(nil, body)
		if entry, _ := c.MarshalVT(); bytes.Contains(entry, []byte(activationCode)) {
			t.Errorf("%T has the code: %q", body, entry)
		}
	}
}

const fixtureActivation = "testdata/journal-v19-activation"

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalOfActivation(t *testing.T) {
	if *record {
		recordOn(t, fixtureQueue, fixtureActivation, func(b *bank, apply func(body any)) {
			apply(partnerWithMandates(1))
			apply(customer(191, "ida.wu"))
			apply(&command.SignIn{Customer: 191})
			passkey := enrolment("k", 0, 1)
			passkey.Customer = 191
			apply(passkey)
			for i := range 3 { // one is activated, one expires, and one awaits activation
				c := b.requestWithActivation()
				c.Request = b.creation(1900 + i)
				id := MandateID(c.Request.PaymentId)
				apply(c)
				consent := b.mandateConsent(id, 1)
				consent.Customer, consent.DebtorAccount, consent.CodeDigest = 191, account(191), ActivationDigest(activationCode)
				if apply(consent); i == 0 {
					apply(activation(id, activationCode))
				}
				b.now += ActivateWithin / 2
			}
			apply(&command.ExpireMandates{})
		})
	}
	var got []MandateStatus
	for _, m := range replayed(t, fixtureActivation).MandatesOf(191) {
		got = append(got, m.Status)
	}
	if !slices.Equal(got, []MandateStatus{MandateInForce, MandateAwaiting}) {
		t.Errorf("the recorded mandates are %v", got)
	}
}
