package journal

import (
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

// limiting sets one limit in CNY, or removes it.
func limiting(tier int, kind LimitKind, minor int64) *command.SetBankLimits {
	c := &command.SetBankLimits{Changes: []*command.BankLimit{{Kind: uint32(kind), Currency: "CNY", Minor: minor}}, Reason: "decided", Operator: "ann"}
	if minor == NoLimit {
		c.Changes[0].Minor, c.Changes[0].Remove = 0, true
	}
	if tier != AllTiers {
		c.Tier = new(uint32(tier))
	}
	return c
}

func inTier(tier uint32) *command.PutCustomer {
	c := customer(1, "alice")
	c.Tier = tier
	return c
}

func TestBankLimits_EachStopsWhatItIsAbout(t *testing.T) {
	b, mandate := withMandate(t)
	second := b.link(b.mandateRequest())
	b.must(Done, limiting(AllTiers, LimitPayment, 300_00))
	b.must(Done, limiting(AllTiers, LimitDay, 1000_00))
	b.must(Done, limiting(AllTiers, LimitMandateDay, 400_00))
	b.state(b.payByRedirect(OverLimit, 300_01), StateReceived)
	b.debit(mandate, 300_01, ReasonBankPaymentLimit)
	paid := b.settled(b.debit(mandate, 300_00, ReasonNone))
	first := b.debiting(second, 100_01)
	b.express(first, ReasonBankMandateLimit)
	b.payByRedirect(Done, 300_00)
	b.payByRedirect(Done, 300_00)
	b.payByRedirect(Done, 50_00)
	b.debit(second, 50_01, ReasonBankDayLimit)
	b.debit(second, 50_00, ReasonNone)
	b.settled(b.refund(paid, 300_00, ReasonNone))
	b.payByRedirect(OverLimit, 1)

	for kind := range LimitKind(LimitKinds) {
		b.must(Done, limiting(AllTiers, kind, NoLimit))
	}
	if p := b.must(Exists, first).Payment; p.Reason != ReasonBankMandateLimit {
		t.Errorf("the repeat is %v, %v", p.State, p.Reason)
	}
	b.payByRedirect(Done, 5000_00)
	b.restart()
}

func TestBankLimits_ADayEndsAtTheBanksMidnight(t *testing.T) {
	b, mandate := withMandate(t)
	b.must(Done, &command.StartStatistics{UtcOffset: int32(beijing)})
	b.must(Done, limiting(AllTiers, LimitDay, 100_00))
	b.now = moment("2010-11-11T16:00:00Z") - 1
	doubted := b.doubted(b.debit(mandate, 100_00, ReasonNone))
	b.debit(mandate, 1, ReasonBankDayLimit)
	c, _ := b.m.CustomerByID(1)
	if len(c.Headroom) != 1 || c.Headroom[0].Left(LimitDay, b.now) != 0 || c.Headroom[0].Left(LimitDay, b.now+1) != 100_00 {
		t.Errorf("the headroom is %+v", c.Headroom)
	}
	b.now++
	b.debit(mandate, 100_00, ReasonNone)
	b.reverse(doubted)
	b.debit(mandate, 1, ReasonBankDayLimit)
}

func TestBankLimits_ATierKeepsItsOwn_AndAnImportKeepsTheSum(t *testing.T) {
	b, mandate := withMandate(t)
	b.must(Done, limiting(0, LimitDay, 300_00))
	b.must(Done, limiting(AllTiers, LimitDay, 100_00))
	b.debit(mandate, 200_00, ReasonNone)
	b.must(Done, inTier(7))
	b.debit(mandate, 1, ReasonBankDayLimit)
	b.must(Done, limiting(3, LimitDay, 200_01))
	b.restart()
	b.debit(mandate, 2, ReasonBankDayLimit)
	b.debit(mandate, 1, ReasonNone)

	var counts [Tiers]int
	if next := b.m.CountTiers(&counts, 1, 1); next != 2 || b.m.CountTiers(&counts, next, 1) != 0 || counts != [Tiers]int{1, 0, 0, 1} {
		t.Errorf("the tiers have %v customers", counts)
	}
}

func TestBankLimits_AnotherPersonInheritsNoSum(t *testing.T) {
	b, mandate := withMandate(t)
	b.must(Done, limiting(AllTiers, LimitDay, 100_00))
	b.debit(mandate, 100_00, ReasonNone)
	other := customer(1, "carol")
	other.Person = command.Person_PERSON_OTHER
	b.must(Done, other)
	if c, _ := b.m.CustomerByID(1); c.Headroom[0].Left(LimitDay, b.now) != 100_00 {
		t.Errorf("the headroom is %+v", c.Headroom)
	}
}

func TestBankLimits_AllowingMoreNeedsASecondOperator(t *testing.T) {
	b := newGuardedBank(t)
	f := func(c any, want int64, waiting int) {
		t.Helper()
		b.must(Done, c)
		if got, requests := b.m.BankLimits().For(0, "CNY")[LimitDay], b.m.Requests(b.now); got != want || len(requests) != waiting {
			t.Fatalf("the limit is %d with %d requests, want %d with %d", got, len(requests), want, waiting)
		}
	}
	f(limiting(AllTiers, LimitDay, 100), 100, 0)
	f(limiting(AllTiers, LimitDay, NoLimit), 100, 1)
	f(limiting(0, LimitDay, 101), 100, 2)
	f(limiting(AllTiers, LimitDay, 90), 90, 0) // it outdates both
	f(limiting(0, LimitDay, 101), 90, 1)
	number := b.m.Requests(b.now)[0].Number
	b.must(NotAllowed, approving(number, "ann"))
	f(approving(number, "bob"), 101, 0)
	if act := b.m.Acts(2)[0]; act.Verb != VerbLimits || act.Approver != "bob" {
		t.Errorf("the audit has %+v", act)
	}
	f(limiting(0, LimitDay, 50), 50, 0)
	f(limiting(0, LimitDay, NoLimit), 50, 1) // that for all tiers is higher
	shared := limiting(0, LimitDay, 51)
	shared.Operator = NameSharedToken
	b.must(NotAllowed, shared)
}

func TestEverythingIsBounded_BankLimits(t *testing.T) {
	b := newBank(t, DefaultLimits())
	for _, c := range []*command.SetBankLimits{
		{},
		limiting(Tiers, LimitDay, 1), limiting(0, LimitKinds, 1), limiting(0, LimitDay, -1), limiting(0, LimitDay, 1e12),
		{Changes: []*command.BankLimit{nil}, Reason: "decided", Operator: "ann"},
	} {
		b.must(BadCommand, c)
	}
	for i := range LimitCurrenciesMax + 1 {
		c, want := limiting(0, LimitDay, 1), Done
		if c.Changes[0].Currency = string([]byte{'X', 'A' + byte(i/26), 'A' + byte(i%26)}); i == LimitCurrenciesMax {
			want = TooMany
		}
		b.must(want, c)
	}
}

// The model adds up all payments anew for each decision. The journal must agree with it whenever limits begin and end, days
// turn, tiers change and nodes restart.
func TestBoundConsent_BankLimitsAreExact(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		b, mandate := withMandate(t)
		b.must(Done, &command.StartStatistics{UtcOffset: int32(beijing)})
		b.now = moment("2010-11-11T15:59:50Z")
		type grant struct {
			id    PaymentID
			day   Day
			debit bool
			minor int64
		}
		var open []grant
		set, tier := make(map[[2]int]int64), 0
		allows := func(kind LimitKind, sum int64) bool {
			most, ok := set[[2]int{tier, int(kind)}]
			if !ok {
				most, ok = set[[2]int{AllTiers, int(kind)}]
			}
			return !ok || sum <= most
		}
		pay := func(r *rapid.T) {
			g := grant{day: DayOf(b.now, beijing), debit: rapid.Bool().Draw(r, "debit"), minor: rapid.Int64Range(1, 5).Draw(r, "minor")}
			paid, debited := g.minor, g.minor
			for _, earlier := range open {
				if earlier.day == g.day {
					paid, debited = paid+earlier.minor, debited+earlier.minor*int64(bit(earlier.debit))
				}
			}
			verdict, reason := OverLimit, ReasonNone
			switch {
			case !allows(LimitPayment, g.minor):
				reason = ReasonBankPaymentLimit
			case !allows(LimitDay, paid):
				reason = ReasonBankDayLimit
			case g.debit && !allows(LimitMandateDay, debited):
				reason = ReasonBankMandateLimit
			default:
				verdict = Done
			}
			if g.debit {
				g.id = b.debit(mandate, g.minor, reason)
			} else {
				g.id = b.payByRedirect(verdict, g.minor)
			}
			if verdict == Done {
				open = append(open, g)
			}
		}
		r.Repeat(map[string]func(*rapid.T){
			"pay": pay, "pay again": pay,
			"reverse": func(r *rapid.T) {
				if len(open) > 0 {
					i := rapid.IntRange(0, len(open)-1).Draw(r, "which")
					b.reverse(b.doubted(open[i].id))
					open = append(open[:i], open[i+1:]...)
				}
			},
			"set": func(r *rapid.T) {
				key := [2]int{rapid.IntRange(AllTiers, 0).Draw(r, "tier"), rapid.IntRange(0, LimitKinds-1).Draw(r, "kind")}
				set[key] = rapid.Int64Range(0, 15).Draw(r, "most")
				b.must(Done, limiting(key[0], LimitKind(key[1]), set[key]))
			},
			"remove all": func(*rapid.T) {
				for _, l := range b.m.BankLimits() {
					b.must(Done, limiting(l.Tier, l.Kind, NoLimit))
				}
				clear(set)
			},
			"import":  func(*rapid.T) { tier = 1 - tier; b.must(Done, inTier(uint32(tier))) },
			"wait":    func(*rapid.T) { b.now += 5 * second },
			"restart": func(*rapid.T) { b.restart() },
		})
	})
}

func TestBankLimits_DaylightSavingTimeLosesNoPayment(t *testing.T) {
	b, mandate := withMandate(t)
	b.must(Done, &command.StartStatistics{UtcOffset: 3600})
	b.must(Done, limiting(AllTiers, LimitDay, 100_00))
	b.debit(mandate, 100_00, ReasonNone)
	b.m.statistics.offset = 7200
	b.now++
	b.debit(mandate, 1, ReasonBankDayLimit)
}

func TestRule5_ARangeOfReferencesOnlyRises(t *testing.T) {
	b := newBank(t, DefaultLimits())
	n := 0
	f := func(c any, want string) {
		t.Helper()
		n++
		b.must(Done, c)
		if rrn := b.must(Done, b.consent(b.create(n), int64(n))).Payment.Wire.RRN; rrn != want {
			t.Errorf("after %v, the reference is %s, want %s", c, rrn, want)
		}
	}
	f(&command.RaiseReferenceRange{}, "000000000001")
	f(&command.RaiseReferenceRange{Range: 2, ReferencesAbove: 36}, "200000000011")
	f(&command.BumpEpoch{}, "210000000012")
	f(&command.RaiseReferenceRange{Range: 2, ReferencesAbove: 1e6}, "210000000013")
	f(&command.RaiseReferenceRange{Range: 1}, "210000000014")
	f(&command.RaiseReferenceRange{Range: 2*ReferenceRanges - 1}, "J00000000015")
	b.must(BadCommand, &command.RaiseReferenceRange{Range: 2 * ReferenceRanges})
	b.must(BadCommand, &command.RaiseReferenceRange{ReferencesAbove: referenceMax + 1})
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithBankLimitsAndARange(t *testing.T) {
	const fixtureLimits = "testdata/journal-v20-limits"
	if *record {
		recordOn(t, fixtureQueue, fixtureLimits, func(b *bank, apply func(body any)) {
			apply(&command.RaiseReferenceRange{Range: 3})
			apply(limiting(AllTiers, LimitPayment, 500_00))
			apply(limiting(0, LimitDay, 1_000_000_00))
			apply(&command.SignIn{Customer: 1})
			access, _ := b.m.Access(1)
			creation := b.creation(4500)
			apply(creation)
			consent := b.consent(PaymentID(creation.PaymentId), access.TOTPStep+1)
			consent.SessionEpoch = uint64(access.Epoch)
			apply(consent)
		})
	}
	m := replayed(t, fixtureLimits)
	if c, _ := m.CustomerByID(1); m.epoch != 3*EpochsPerRange || len(c.Headroom) != 1 || c.Headroom[0].Spent.Paid < 12_345 {
		t.Errorf("the recorded state has epoch %d and %+v", m.epoch, c.Headroom)
	}
}
