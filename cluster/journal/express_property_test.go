package journal

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

// expressHistory applies random commands about mandates, debits and refunds. Its model adds up the payments themselves and
// counts days one by one, so it shares neither the journal's sums nor its calendar.
type expressHistory struct {
	t        *rapid.T
	b        *bank
	mandates []MandateID
	ended    map[MandateID]bool
	byKey    map[PaymentID]PaymentID // the payment of each Request, until it is a receipt
	payments []Payment               // as granted
	rejected map[PaymentID]bool
	disputed []Payment // about which a disagreement is open
	marked   []Payment // closed without the word that the state stands
	blocked  bool
	limit    int64 // the customer's own; -1: none
	past     []*Command
	log      []entry
	granted  map[Kind]int
	touches  touchChecker
}

func (h *expressHistory) number(from, to int, name string) int {
	return rapid.IntRange(from, to).Draw(h.t, name)
}

func (h *expressHistory) apply(body any) Result {
	h.b.count++
	c := wrap(named("history", strconv.Itoa(h.b.count)), body)
	h.past = append(h.past, c)
	return h.applyCommand(c)
}

func (h *expressHistory) applyCommand(c *Command) Result {
	batch := &Batch{Version: VersionNewest, Term: 1, StampMs: int64(h.b.now), Commands: []*Command{c}}
	raw, err := batch.MarshalVT()
	if err != nil {
		h.t.Fatal(err)
	}
	h.log = append(h.log, entry{1, raw})
	r := h.log[len(h.log)-1].apply(h.t, h.b.m)[0]
	h.touches.check(h.t, h.b.m)
	if r.Payment.State == StateRejected {
		h.rejected[r.Payment.ID] = true
	}
	return r
}

// samePeriod reports whether no period begins after the day of then, up to today.
func samePeriod(m *Mandate, p Period, then, now Millis) bool {
	first := m.FirstDay.Start(0).Time().UTC()
	for d := DayOf(then, beijing) + 1; d <= DayOf(now, beijing); d++ {
		t, calendar := d.Start(0).Time().UTC(), m.Limits[p].Calendar
		lastOfMonth := t.AddDate(0, 0, 1).Day() == 1
		switch {
		case p == PeriodDay, p == PeriodWeek && calendar && t.Weekday() == time.Monday, p == PeriodWeek && !calendar && t.Weekday() == first.Weekday(),
			p == PeriodMonth && calendar && t.Day() == 1, p == PeriodMonth && !calendar && (t.Day() == first.Day() || lastOfMonth && t.Day() < first.Day()):
			return false
		}
	}
	return true
}

func (h *expressHistory) sum(counts func(p *Payment) bool) (minor int64) {
	for i := range h.payments {
		if p := &h.payments[i]; !h.rejected[p.ID] && counts(p) {
			minor += p.Amount.Minor
		}
	}
	return minor
}

func (h *expressHistory) withinOwnLimit(minor int64) bool {
	today := DayOf(h.b.now, beijing)
	return h.limit < 0 || minor+h.sum(func(p *Payment) bool { return p.Kind != KindRefund && DayOf(p.Granted, beijing) == today }) <= h.limit
}

// allows is the model of a debit.
func (h *expressHistory) allows(m *Mandate, minor int64) bool {
	now, today := h.b.now, DayOf(h.b.now, beijing)
	ok := !h.ended[m.ID] && !h.blocked && minor <= m.DebitMax && today >= m.ValidFrom && today <= m.ValidTo && h.withinOwnLimit(minor)
	for p := range Period(Periods) {
		most, first := m.Limits[p].Minor, m.FirstDay.Start(beijing)
		if most == 0 {
			continue
		}
		if m.Limits[p].Calendar && samePeriod(m, p, first, now) {
			before, after := int64(0), int64(0)
			for samePeriod(m, p, first-Millis(before+1)*day, first) {
				before++
			}
			for samePeriod(m, p, first, first+Millis(after)*day) {
				after++
			}
			most = most * after / (before + after)
		}
		ok = ok && minor+h.sum(func(x *Payment) bool { return x.Parent == m.ID && samePeriod(m, p, x.Granted, now) }) <= most
	}
	return ok
}

// express applies a debit or refund, and compares the result with the model.
func (h *expressHistory) express(c *command.Express, allowed bool) {
	id := PaymentID(c.PaymentId)
	first, known := h.byKey[id.Request()]
	if p, kept := h.b.m.Payment(first); !kept || p.Receipt {
		known = false
	}
	switch r := h.apply(c); {
	case known && (r.Verdict == KeyConflict || r.Verdict == Exists && r.Payment.ID == first):
	case known:
		h.t.Fatalf("AtMostOneDebit: the key of %v got %v and %v", first, r.Verdict, r.Payment.ID)
	case r.Verdict == Done && allowed:
		h.byKey[id.Request()], h.payments = id, append(h.payments, r.Payment)
		h.granted[r.Payment.Kind]++
	case r.Verdict == Rejected && !allowed:
		h.byKey[id.Request()] = id
	default:
		h.t.Fatalf("BoundConsent: %v got %v (%v), but the model allows it: %v", c, r.Verdict, r.Payment.Reason, allowed)
	}
}

func (h *expressHistory) link() {
	b := h.b
	c := b.mandateRequest(periodic(PeriodWeek, h.number(0, 1, "calendar") == 1, 700_00), periodic(PeriodMonth, h.number(0, 1, "calendar") == 1, 1200_00))
	today := int32(DayOf(b.now, beijing))
	c.ValidFrom, c.ValidTo = today+int32(h.number(-9, 1, "from")), today+int32(h.number(1, 400, "to"))
	id := h.apply(c).Payment.ID
	epoch := h.apply(&command.SignIn{Customer: 1}).Access.Epoch
	h.mandates = append(h.mandates, id)
	h.ended[id] = h.apply(b.mandateConsent(id, uint64(epoch))).Verdict != Done
}

func (h *expressHistory) step() {
	b := h.b
	key, minor := strconv.Itoa(h.number(0, 20, "key")), int64(h.number(1, 11, "amount"))*50_00
	mandate, kept := b.m.Mandate(rapid.SampledFrom(h.mandates).Draw(h.t, "mandate"))
	var p Payment
	if len(h.payments) > 0 {
		p, _ = b.m.Payment(h.payments[max(0, len(h.payments)-1-h.number(0, 3, "payment"))].ID)
	}
	switch what := h.number(0, 29, "what"); {
	case what < 10 && kept:
		h.express(b.expressWith(key, mandate.ID, minor), h.allows(&mandate, minor))
	case what < 14 && p.State != StateNone && p.Kind != KindRefund:
		c := b.expressWith(key, p.ID, minor/4)
		c.Refund = true
		refunded := h.sum(func(x *Payment) bool { return x.Parent == p.ID })
		blocks := func(x Payment) bool { return x.ID == p.ID || x.Parent == p.ID && x.State == StateRejected }
		blocked := slices.ContainsFunc(h.disputed, blocks) || slices.ContainsFunc(h.marked, func(x Payment) bool { return x.ID == p.ID || x.Parent == p.ID })
		h.express(c, p.State == StateSettled && b.now-p.Granted < 90*day && refunded+c.AmountMinor <= p.Amount.Minor && !blocked)
	case what < 18:
		outcome := command.Outcome(h.number(1, 3, "outcome"))
		if p.State == StateSettled && outcome == command.Outcome_OUTCOME_DECLINED || p.State == StateRejected && outcome == approved {
			h.disputed = append(h.disputed, p)
		}
		h.apply(settle(p.ID, outcome, "05"))
	case what < 19 && len(h.disputed) > 0:
		all := b.closingAll()
		if all.StateStands = h.number(0, 1, "stands") == 1; all.StateStands {
			h.marked = slices.DeleteFunc(h.marked, func(x Payment) bool {
				return slices.ContainsFunc(h.disputed, func(y Payment) bool { return x.ID == y.ID })
			})
		} else {
			h.marked = append(h.marked, h.disputed...)
		}
		h.apply(all)
		h.disputed = nil
	case what < 19:
		if p.State == StateSettled {
			h.disputed = append(h.disputed, p)
		}
		h.apply(&command.BeginReversal{PaymentId: p.ID[:]})
		h.apply(&command.Reversed{PaymentId: p.ID[:]})
	case what < 22:
		b.now += rapid.SampledFrom([]Millis{1, 7 * hour, day, 5 * day, 31 * day}).Draw(h.t, "wait")
		h.apply(&command.ExpireMandates{})
		h.apply(&command.Prune{ByRetention: true})
	case what < 23:
		h.link()
	case what < 24:
		h.apply(&command.RevokeMandate{MandateId: mandate.ID[:], Partner: 1})
		h.ended[mandate.ID] = true
	case what < 25:
		h.blocked = h.number(0, 3, "block") == 3
		h.apply(blocking(1, h.blocked))
	case what < 27 && !h.blocked:
		h.apply(&command.SignIn{Customer: 1})
		c := b.dailyLimit(2 * minor)
		c.Remove, c.Subject, c.Proof = minor == 50_00, named("subject", "limit"), byPasskeyK
		if h.limit = c.Minor; c.Remove {
			h.limit = -1
		}
		h.apply(c)
	case what < 29 && !h.blocked:
		h.redirect(minor)
	default:
		if r := h.applyCommand(rapid.SampledFrom(h.past).Draw(h.t, "again")); r.Verdict == Done {
			h.t.Fatal("AtMostOneDebit: a repeated command took effect")
		}
	}
}

func (h *expressHistory) redirect(minor int64) {
	b := h.b
	c := b.creation(b.count)
	c.AmountMinor = minor
	consent := b.byPasskey(h.apply(c).Payment.ID, "k", 0)
	consent.AmountMinor, consent.SessionEpoch = minor, uint64(h.apply(&command.SignIn{Customer: 1}).Access.Epoch)
	allowed := h.withinOwnLimit(minor)
	if r := h.apply(consent); allowed != (r.Verdict == Done) {
		h.t.Fatalf("a redirect payment got %v, but the customer's limit allows it: %v", r.Verdict, allowed)
	} else if allowed {
		h.payments = append(h.payments, r.Payment)
	}
}

// rowsAddUp checks that the store has no row that nothing refers to, and lacks none.
func (h *expressHistory) rowsAddUp() {
	m, rows, keys, requests := h.b.m, map[byte]int{}, 0, 0
	_ = m.store.Scan([]byte{0}, []byte{0xff}, func(key, _ []byte) bool { rows[key[0]]++; return true })
	var states [StateReversing + 1]uint64
	m.Payments(func(p Payment) bool {
		if p.Kind.Express() && !p.Receipt {
			keys++
		}
		if p.Kind == KindMandate {
			requests++
		} else {
			states[p.State]++
		}
		return true
	})
	got := []int{rows[keyExpress], rows[keyMandate], rows[keyMandateDue], rows[keyPayment]}
	want := []int{keys, int(m.mandates.ended), int(m.mandates.ended) + len(m.MandatesOf(1)), int(m.finishedTotal())}
	if !slices.Equal(got, want) || states != m.Counts().ByState {
		h.t.Fatalf("rows %v, want %v; states %v, want %v", got, want, m.Counts().ByState, states)
	}
}

// A debit or refund is granted exactly if the model allows it, a key has one payment, and a node that continues from a
// snapshot reaches the same state.
func TestBoundConsent_AtMostOneDebit_InRandomHistoriesOfMandates(t *testing.T) {
	granted, refunds := map[Kind]int{}, 0
	checkUntil(t, &refunds, 20, func(rt *rapid.T) {
		h := &expressHistory{
			t: rt, b: newMandateBank(t, DefaultLimits()), limit: -1, granted: granted,
			ended: map[MandateID]bool{}, byKey: map[PaymentID]PaymentID{}, rejected: map[PaymentID]bool{},
		}
		h.b.now += Millis(h.number(0, 500, "start")) * day
		h.link()
		for range h.number(0, 60, "before the snapshot") {
			h.step()
		}
		other, _ := restored(t, h.b.m, h.b.store, DefaultLimits())
		h.log = nil
		for range 40 {
			h.step()
		}
		for _, e := range h.log {
			e.apply(rt, other)
		}
		if other.Digest() != h.b.m.Digest() || storeDigest(rt, other) != storeDigest(rt, h.b.m) {
			rt.Fatal("NothingAcknowledgedIsLost: a snapshot and the log after it gave another state")
		}
		h.rowsAddUp()
		refunds = granted[KindRefund]
	})
}
