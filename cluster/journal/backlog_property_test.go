package journal

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

// backlog draws a command about the backlog.
func (c *commandGenerator) backlog(id []byte, who uint64) proto.Message {
	switch kind := c.number(0, 9, "backlog"); {
	case kind < 5:
		return c.acceptance(who)
	case kind < 8:
		return bookingOf(c.acceptedOr(id))
	case kind == 8:
		return checking(command.BacklogCheck(c.number(0, 4, "check")))
	}
	return releasingBacklog("ann")
}

// acceptance plans the commands by which a new payment is accepted, and returns the first.
func (c *commandGenerator) acceptance(who uint64) proto.Message {
	n, id := c.payment()
	if c.favoursBacklog { // a payment that no other command has used up
		n = c.ids + c.count
		id = new(paymentID(n, c.now))[:]
	}
	order := c.creation(n, id)
	order.BookByMs = order.ExpiresMs + int64(c.number(0, 4, "book by"))*int64(hour)
	c.planned = []func() proto.Message{
		func() proto.Message {
			return &command.Attempt{Customer: who, Factor: command.Factor_FACTOR_TOTP, Subject: id, Node: 1, Incarnation: 1}
		},
		func() proto.Message {
			confirmation := (&bank{m: c.m, now: c.now}).confirmationOf(order, CustomerID(who))
			confirmation.TotpMaxMinor = generatedTOTPMax * int64(c.number(0, 1, "limit"))
			if c.number(0, 4, "any consent") == 4 {
				confirmation = c.consent(id, who)
			}
			if c.number(0, 4, "seat") == 4 { // it overtakes the backlog, and uses up its limits
				return confirmation
			}
			return accepting(confirmation)
		},
	}
	return order
}

// acceptedOr draws a payment of the backlog, if there is one.
func (c *commandGenerator) acceptedOr(id []byte) PaymentID {
	all := slices.Concat(c.m.AcceptedOf(1), c.m.AcceptedOf(2))
	if len(all) == 0 {
		return PaymentID(id)
	}
	return rapid.SampledFrom(all).Draw(c.t, "accepted")
}

// aroundBacklog draws mostly commands that fill, move or end the backlog, and those that let it fill again.
func (c *commandGenerator) aroundBacklog() proto.Message {
	_, id := c.payment()
	who := uint64(c.number(1, 2, "customer"))
	access, _ := c.m.Access(CustomerID(who))
	switch kind := c.number(0, 19, "around"); {
	case access.Blocked:
		return blocking(who, false)
	case kind < 6 && !access.InForce(access.Epoch, c.m.Now()):
		return &command.SignIn{Customer: who}
	case kind < 6:
		return c.acceptance(who)
	case kind < 10:
		return c.backlog(id, who)
	case kind < 12:
		return c.revocation(who)
	case kind < 15:
		return c.ending(c.acceptedOr(id))
	case kind == 15:
		return checking(command.BacklogCheck(c.number(1, 4, "check")))
	case kind == 16:
		return lockOf(1, c.number(0, 3, "lock") == 3)
	case kind == 17:
		done := &command.OutboxDone{Partner: 1, Delivery: command.Delivery_DELIVERY_ACCEPTED}
		for _, n := range c.m.Notices(1, 0, 10) {
			done.Sequences = append(done.Sequences, n.Sequence)
		}
		return done
	case kind == 18:
		accepted := c.acceptedOr(id)
		return c.consent(accepted[:], who)
	}
	return c.body().(proto.Message)
}

// revocation draws a command that revokes a session, or a sign-out, which does not.
func (c *commandGenerator) revocation(who uint64) proto.Message {
	record, _ := c.m.CustomerByID(CustomerID(who))
	switch c.number(0, 6, "revocation") {
	case 0:
		return &command.EndSession{Customer: who, SessionEpoch: c.session(who)}
	case 1:
		return blocking(who, true)
	case 2:
		return &command.Freeze{Customer: who, SessionEpoch: c.session(who)}
	case 3:
		return changePassword(who, c.session(who), string(record.PasswordSealed), "other")
	case 4:
		return &command.ResetFactors{Customer: who, Reason: "lost", Operator: "li"}
	case 5:
		recovers := recovery()
		recovers.Customer = who
		return recovers
	}
	successor := customer(who, record.Username+"'s successor")
	successor.Person = command.Person_PERSON_OTHER
	return successor
}

// ending draws a command that ends an accepted payment, a granted one or one in doubt.
func (c *commandGenerator) ending(accepted PaymentID) proto.Message {
	granted, doubts := unresolved(c.m), slices.Collect(c.m.Doubts)
	switch kind := c.number(0, 7, "ending"); {
	case kind == 0 && len(granted) > 0:
		return settle(granted[0].ID, approved, "00")
	case kind == 1 && len(granted) > 0:
		return settle(granted[0].ID, command.Outcome_OUTCOME_DECLINED, "51")
	case kind == 2 && len(doubts) > 0:
		return posting(doubts[0].ID, SaidDebited, 12_345)
	case kind == 3 && len(doubts) > 0:
		return ending(rapid.Bool().Draw(c.t, "paid"), doubts[0].ID)
	case kind < 6:
		return expiryOf(accepted)
	}
	return &command.CancelPayment{PaymentId: accepted[:], Partner: uint32(c.number(0, 1, "partner"))}
}

// accepts reports whether the change is an acceptance.
func (c Change) accepts() bool { return c.From == StateReceived && c.To == StateReceived }

// backlogAgrees compares the index of the backlog with a scan of all payments.
func backlogAgrees(t *rapid.T, m *Machine) {
	t.Helper()
	all := paymentsOf(m)
	maps.DeleteFunc(all, func(_ PaymentID, p Payment) bool { return p.Reason != ReasonAccepted })
	byAcceptance := func(a, b PaymentID) int { return cmp.Compare(all[a].Acceptance.At, all[b].Acceptance.At) }
	listsAll := func(ids []PaymentID) bool {
		got := map[PaymentID]Payment{}
		for _, id := range ids {
			got[id] = all[id]
		}
		return len(ids) == len(all) && maps.Equal(got, all)
	}
	var ofPartners, ofCustomers []PaymentID
	for partner, length := range m.Backlogs {
		var ids []PaymentID
		m.OldestAccepted(partner, func(id PaymentID) bool {
			ids = append(ids, id)
			return true
		})
		foreign := slices.ContainsFunc(ids, func(id PaymentID) bool { return all[id].Partner != partner })
		if len(ids) != length || foreign || !slices.IsSortedFunc(ids, byAcceptance) {
			t.Fatalf("partner %d has the %d payments %v of %+v", partner, length, ids, all)
		}
		ofPartners = append(ofPartners, ids...)
	}
	for who := range accessOf(m) {
		ids := m.AcceptedOf(who)
		slices.Reverse(ids)
		foreign := slices.ContainsFunc(ids, func(id PaymentID) bool { return all[id].Acceptance.Customer != who })
		if len(ids) > AcceptedMax || foreign || !slices.IsSortedFunc(ids, byAcceptance) {
			t.Fatalf("customer %d has %v of %+v", who, ids, all)
		}
		ofCustomers = append(ofCustomers, ids...)
	}
	if !listsAll(ofPartners) || !listsAll(ofCustomers) {
		t.Fatalf("the partners have %v and the customers %v, want %+v", ofPartners, ofCustomers, all)
	}
	var want Backlog
	if len(all) > 0 {
		want = Backlog{Length: len(all), Oldest: all[slices.MinFunc(ofPartners, byAcceptance)].Acceptance.At, Guard: m.BacklogGuard()}
	}
	if got := m.Backlog(); got != want {
		t.Fatalf("the backlog is %+v, want %+v", got, want)
	}
}

// backlogModel is what a random history has accepted and granted so far.
type backlogModel struct {
	t             *rapid.T
	confirmations map[PaymentID]*command.Authorise // that have taken effect
	waiting       map[PaymentID]bool
	unchecked     bool // since the last restart
	held          bool
	doubtsEnded   int
	ends          map[string]int // how often payments have left the backlog, by status
}

// bankDayMax is the bank's limit for a day in these histories: three payments.
const bankDayMax = 3 * 12_345

func (b *backlogModel) see(s step) {
	if c := confirmationIn(s.cmd); c != nil && s.result.Verdict == Done {
		if id := PaymentID(c.PaymentId); b.confirmations[id] != nil {
			b.t.Fatalf("%v was confirmed twice", id)
		}
		b.confirmations[PaymentID(c.PaymentId)] = c
	}
	for _, c := range s.changes {
		p, _ := s.m.Payment(c.Payment)
		switch {
		case c.accepts():
			b.enters(s, &p)
		case b.waiting[p.ID]:
			b.leaves(s, &p)
		case p.Acceptance.At != 0 && c.To == StateAuthorised:
			b.t.Fatalf("%v has granted %+v, which had left the backlog", s.cmd, p)
		case s.before[p.ID].Reason == ReasonRestored:
			b.doubtsEnded++
		}
		onlyNewReason := c.From == StateInDoubt && c.To == StateInDoubt
		if p.Acceptance.At != 0 && !onlyNewReason {
			b.isAnnounced(s, &p)
		}
	}
	b.followGuard(s)
	b.checkRevocations(s)
	b.checkSums(s)
	backlogAgrees(b.t, s.m)
	// No room is reserved for the end of a doubt.
	if most := s.m.limits.PartnerNotices + b.doubtsEnded; s.m.Counts().Outbox > most || s.m.Backlog().Length != len(b.waiting) {
		b.t.Fatalf("%d notices of at most %d, and %d accepted payments of %d", s.m.Counts().Outbox, most, s.m.Backlog().Length, len(b.waiting))
	}
}

func (b *backlogModel) enters(s step, p *Payment) {
	mayAccept := s.cmd.GetAccept() != nil && s.batchTerm == s.entryTerm && !b.unchecked && !b.held
	if !mayAccept || p.BookBy == 0 {
		b.t.Fatalf("%v has accepted %+v; unchecked %v, held %v", s.cmd, p, b.unchecked, b.held)
	}
	b.waiting[p.ID] = true
}

func (b *backlogModel) leaves(s step, p *Payment) {
	f := func(holds bool, what string) {
		b.t.Helper()
		if !holds {
			b.t.Fatalf("%s:\n%v\n%+v", what, s.cmd, p)
		}
	}
	delete(b.waiting, p.ID)
	status := p.State.CodeWith(p.Reason)
	b.ends[status]++
	switch c := b.confirmations[p.ID]; {
	case b.unchecked || b.held:
		f(status == "PDNG" && s.m.Doubt(p.ID) != nil, "what may be an old copy has decided")
	case p.State == StateAuthorised:
		f(s.cmd.GetBook() != nil && s.batchTerm == s.entryTerm, "it was not booked by the leader of the term")
		f(p.Granted < p.BookBy, "it was granted too late")
		f(p.Customer == CustomerID(c.Customer) && p.DebtorAccount == c.DebtorAccount, "somebody else pays")
		f(s.access[p.Customer].Epoch.SamePerson(Epoch(c.SessionEpoch)) && !s.access[p.Customer].Blocked, "its payer is out")
		f(len(s.m.Locks(p.Partner)) == 0, "its partner is locked")
	default:
		f(status == "RJCT" || status == "CANC", "it has not ended")
		f(p.Granted == 0 && p.Reason != ReasonExpired, "it has ended like another payment")
	}
}

func (b *backlogModel) isAnnounced(s step, p *Payment) {
	if shop, _ := s.m.Partner(p.Partner); p.NotificationURI == "" || shop.WebhooksDisabled {
		return
	}
	want := p.Reason
	if slices.Contains([]Reason{ReasonAccessEnded, ReasonNoAccount, ReasonTOTPLimit, ReasonBankDayLimit}, want) {
		want = ReasonDeclined
	}
	notices := s.m.Notices(p.Partner, 0, 1000)
	if !slices.ContainsFunc(notices, func(n Notice) bool {
		return n.Payment == p.ID && n.Version == p.Version && n.State == p.State && n.Reason == want
	}) {
		b.t.Fatalf("after %v, the outbox lacks %+v: %+v", s.cmd, p, notices)
	}
}

func (b *backlogModel) followGuard(s step) {
	switch step := s.cmd.GetCheckBacklog().GetStep(); {
	case len(b.waiting) == 0:
		b.unchecked = false
		b.held = false
	case s.result.Verdict != Done:
	case step == restarted:
		b.unchecked = true
	case step == longDown:
		b.held = true
	case step == archiveCurrent:
		b.unchecked = false
	case s.cmd.GetReleaseBacklog() != nil:
		b.held = false
	}
}

// checkRevocations wants no accepted payment to outlast a revoked session, and none to be rejected with a session that is not.
func (b *backlogModel) checkRevocations(s step) {
	harmless := s.cmd.GetEndSession() != nil || s.cmd.GetBumpEpoch() != nil || s.cmd.GetSignIn() != nil ||
		s.cmd.GetSignInByPasskey() != nil || s.cmd.GetSignInByProvider() != nil
	after := accessOf(s.m)
	for who, before := range s.access {
		sessionChanged := after[who].Epoch != before.Epoch || after[who].Ended != before.Ended
		lostPasskey := s.cmd.GetDropPasskey().GetCustomer() == uint64(who) && s.result.Verdict == Done
		lostSession := sessionChanged && !harmless
		revoked := lostSession || lostPasskey
		if left := s.m.AcceptedOf(who); revoked && len(left) > 0 {
			b.t.Fatalf("%v has left the payments %v of customer %d", s.cmd, left, who)
		}
		maybeRevokedAgain := after[who].Ended && !harmless
		mayBeRevoked := revoked || maybeRevokedAgain
		for _, c := range s.changes {
			if p, _ := s.m.Payment(c.Payment); p.Reason == ReasonAccessEnded && p.Acceptance.Customer == who && !mayBeRevoked {
				b.t.Fatalf("%v has rejected %+v", s.cmd, p)
			}
		}
	}
}

// checkSums wants limits to count what was granted and not rejected, and no grant to exceed one.
func (b *backlogModel) checkSums(s step) {
	all := paymentsOf(s.m)
	grants := GrantOf(s.cmd) != nil && s.result.Verdict == Done
	for who, access := range accessOf(s.m) {
		record, _ := s.m.CustomerByID(who)
		var today, byTOTP, countedByTOTP int64
		for id, p := range all {
			if p.Customer != who || !p.SessionEpoch.SamePerson(access.Epoch) || p.State == StateRejected {
				continue
			}
			if p.Granted >= record.Headroom[0].Until-day {
				today += p.Amount.Minor
			}
			c := b.confirmations[id]
			limited := c.GetFactor() == command.Factor_FACTOR_TOTP && c.TotpMaxMinor != 0
			if limited && p.Executor != lostExecutor && s.m.Now() < p.Granted+TOTPMaxFor {
				byTOTP += p.Amount.Minor
			}
		}
		for _, sum := range record.ByTOTP {
			countedByTOTP += sum.Minor
		}
		if counted := record.Headroom[0].Spent.Paid; counted != today || countedByTOTP != byTOTP {
			b.t.Fatalf("after %v, customer %d has %d counted today and %d by codes, want %d and %d", s.cmd, who, counted, countedByTOTP, today, byTOTP)
		}
		exceeds := today > bankDayMax || byTOTP > generatedTOTPMax
		if grants && s.result.Payment.Customer == who && exceeds {
			b.t.Fatalf("with %v, customer %d has paid %d today, and %d by codes", s.cmd, who, today, byTOTP)
		}
	}
}

// follower applies the same entries as the machine of a walk, and often continues from its own snapshot.
type follower struct {
	m     *Machine
	store *MemoryStore
}

func (f *follower) apply(t *rapid.T, s step) {
	results, changes, err := f.m.Apply(s.entryTerm, s.batch, nil, nil)
	if err != nil || results[0] != s.result || !slices.Equal(changes, s.changes) || !bytes.Equal(f.m.Events(), s.m.Events()) {
		t.Fatalf("after a snapshot, %v gives %v, %+v and %+v, want %+v and %+v", s.cmd, err, results, changes, s.result, s.changes)
	}
	if rapid.IntRange(0, 9).Draw(t, "snapshot") < 9 {
		return
	}
	var snapshot bytes.Buffer
	if _, err := f.m.Live().WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	f.m = New(f.store, f.m.limits)
	if _, err := f.m.ReadFrom(&snapshot); err != nil || f.m.Digest() != s.m.Digest() || storeDigest(t, f.m) != storeDigest(t, s.m) {
		t.Fatalf("the snapshot gives another state: %v", err)
	}
	backlogAgrees(t, f.m)
}

func TestAcceptedEndsOnce_InRandomHistories(t *testing.T) {
	limits := smallLimits()
	limits.OpenPayments = 12
	limits.PartnerOpen = 12
	limits.Stored = 100
	limits.Notices = 60
	limits.PartnerNotices = 45
	ends, rarest := map[string]int{}, 0
	checkUntil(t, &rarest, 30, func(t *rapid.T) {
		m, store := New(NewMemoryStore(), limits), NewMemoryStore()
		twin := follower{New(store, limits), store}
		model := backlogModel{t: t, confirmations: map[PaymentID]*command.Authorise{}, waiting: map[PaymentID]bool{}, ends: ends}
		c := newCommandGenerator(t, m, generatedPayments)
		c.favoursBacklog = true
		c.first = slices.Insert(c.first, 0, proto.Message(limiting(AllTiers, LimitDay, bankDayMax)))
		c.walk(100, func(s step) {
			model.see(s)
			twin.apply(t, s)
		})
		due := m.Expired(m.Now()+day, limits.OpenPayments)
		for id := range model.waiting {
			if !slices.Contains(due, id) {
				t.Fatalf("%v would wait for ever", id)
			}
		}
		rarest = min(ends["ACSP"], ends["RJCT"], ends["CANC"], ends["PDNG"])
	})
	t.Logf("payments have left the backlog as %v", ends)
}
