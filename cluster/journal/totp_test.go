package journal

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

// of creates payment n with the given amount. It returns consent confirmed with an authenticator code, a different one
// for each n, under a limit.
func (b *bank) of(n int, minor int64, currency string, most int64) *command.Authorise {
	b.t.Helper()
	b.m.access.cells.edit(b.m.access.index[1]).signedIn = b.now // so that the session is still in force
	creation := b.creation(n)
	creation.AmountMinor, creation.Currency = minor, currency
	b.must(Done, creation)
	c := b.consent(PaymentID(creation.PaymentId), int64(n))
	c.AmountMinor, c.Currency, c.TotpMaxMinor = minor, currency, most
	return c
}

func (b *bank) byTOTP(want ...Money) {
	b.t.Helper()
	if c, _ := b.m.CustomerByID(1); !slices.Equal(c.ByTOTP, want) {
		b.t.Fatalf("codes have confirmed %v, want %v", c.ByTOTP, want)
	}
}

func TestTOTPMax_LimitsTheSumOfADayInEachCurrency(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, b.of(1, 60_000, "CNY", 100_000))
	b.now += hour
	b.must(TooMany, b.of(2, 40_001, "CNY", 100_000))
	b.must(Done, b.of(3, 40_000, "CNY", 100_000))
	b.must(TooMany, b.of(4, 1, "CNY", 100_000))
	b.must(Done, b.of(5, 3_000, "USD", 3_000))
	b.byTOTP(Money{3_000, "USD"}, Money{100_000, "CNY"})
	b.must(TooMany, b.of(6, 1, "CNY", 50_000)) // the limit was lowered in the meantime
	b.now += TOTPMaxFor - hour - 1
	b.must(TooMany, b.of(7, 1, "CNY", 100_000))
	b.now++
	b.must(TooMany, b.of(8, 60_001, "CNY", 100_000))
	b.must(Done, b.of(9, 60_000, "CNY", 100_000))
	b.byTOTP(Money{100_000, "CNY"}, Money{3_000, "USD"})
	b.now += TOTPMaxFor
	b.byTOTP(Money{100_000, "CNY"}, Money{3_000, "USD"}) // the journal's time is still that of the last entry
	b.must(Done, b.of(10, 100_000, "CNY", 100_000))
	b.byTOTP(Money{100_000, "CNY"})
}

func TestTOTPMax_HoldsForTwoNodesAtOnce(t *testing.T) {
	b := newBank(t, DefaultLimits())
	one, two := b.of(1, 60_000, "CNY", 100_000), b.of(2, 60_000, "CNY", 100_000)
	two.Node = 2
	batch := &Batch{Version: VersionTOTP, Term: 1, StampMs: int64(b.now), Commands: []*Command{
		wrap(named("command", "one"), one), wrap(named("command", "two"), two), wrap(named("command", "one"), one),
	}}
	results, _, err := b.m.Apply(1, batch, nil, nil)
	if err != nil || results[0].Verdict != Done || results[1].Verdict != TooMany || results[2].Verdict != Repeated {
		t.Fatal(results, err)
	}
	b.state(PaymentID(two.PaymentId), StateReceived)
	b.byTOTP(Money{60_000, "CNY"})
	two.Factor, two.Credential, two.FactorStep = command.Factor_FACTOR_PASSKEY, []byte("k1"), 0
	b.must(Done, enrolment("k1", 0, 3))
	b.must(Done, two) // other factors have no limit and do not count
	b.byTOTP(Money{60_000, "CNY"})
}

func TestTOTPMax_UnchargedPaymentsDoNotCount(t *testing.T) {
	b := newBank(t, DefaultLimits())
	grant := func(n int) PaymentID {
		t.Helper()
		c := b.of(n, 100_000, "CNY", 100_000)
		b.must(Done, c)
		b.must(TooMany, b.of(100+n, 1, "CNY", 100_000))
		return PaymentID(c.PaymentId)
	}
	b.must(Done, settle(grant(1), command.Outcome_OUTCOME_DECLINED, "51"))
	b.byTOTP()
	id := grant(200)
	b.must(Done, &command.NotSent{PaymentId: id[:], Node: 1, Incarnation: 7})
	id = grant(400)
	b.must(Done, &command.MarkInDoubt{PaymentId: id[:]})
	b.byTOTP(Money{100_000, "CNY"}) // the payment may have been charged
	b.must(Done, &command.BeginReversal{PaymentId: id[:]})
	b.must(Done, &command.Reversed{PaymentId: id[:]})
	b.must(Done, settle(grant(600), approved, "00"))
	b.must(TooMany, b.of(800, 1, "CNY", 100_000))
	b.byTOTP(Money{100_000, "CNY"})
}

func TestTOTPMax_HighestNumbersDoNotOverflow(t *testing.T) {
	b := newBank(t, DefaultLimits())
	high := DefaultLimits().AmountMinorMax
	for n := 1; n <= 10; n++ {
		b.must(Done, b.of(n, high, "CNY", math.MaxInt64))
	}
	b.must(TooMany, b.of(11, 1, "CNY", 10*high))
	b.must(TooMany, b.of(12, 1, "CNY", 1))
	b.must(TooMany, b.of(13, 1, "CNY", math.MinInt64))
	b.must(TooMany, b.of(14, 1, "USD", -1))
	b.byTOTP(Money{10 * high, "CNY"})
}

// A leader of an earlier version may pack a command of a later one. Every node must interpret it as that leader does.
func TestTOTPMax_IsIgnoredInEarlierVersions(t *testing.T) {
	b := newBank(t, DefaultLimits())
	for n := range 3 {
		c := wrap(named("old", string(rune(n))), b.of(n+1, 60_000, "CNY", 100_000))
		results, _, err := b.m.Apply(1, &Batch{Version: Version, Term: 1, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil)
		if err != nil || results[0].Verdict != Done {
			t.Fatal(results, err)
		}
	}
	b.must(Done, b.of(10, 60_000, "CNY", 0))
	b.byTOTP()
	b.must(Done, b.of(11, 100_000, "CNY", 100_000))
}

func TestTOTPMax_SurvivesASnapshot_WhichEarlierVersionsCanReadADayLater(t *testing.T) {
	b := newBankOfVersion(t, DefaultLimits(), VersionTOTP)
	version := func(want uint16) {
		t.Helper()
		if got := binary.BigEndian.Uint16(snapshotOf(t, b.m).Bytes()[len(snapshotMagic):]); got != want {
			t.Fatalf("the snapshot has version %d, want %d", got, want)
		}
	}
	version(1)
	b.must(Done, b.of(1, 50_000, "CNY", 100_000))
	b.must(Done, b.of(2, 20_000, "CNY", 100_000))
	version(6)
	whole := snapshotOf(t, b.m)
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	if !bytes.Equal(snapshotOf(t, b.m).Bytes(), whole.Bytes()) {
		t.Fatal("the restored journal writes a different snapshot")
	}
	b.must(TooMany, b.of(3, 30_001, "CNY", 100_000))
	b.must(Done, b.of(4, 30_000, "CNY", 100_000))
	b.now += TOTPMaxFor
	b.must(Done, &command.SignIn{Customer: 1})
	version(1)
}

// Most customers never return, so others' payments must free their records.
func TestEverythingIsBounded_TOTPPaymentsAreForgottenAfterADay(t *testing.T) {
	limits := DefaultLimits()
	b := newBank(t, limits)
	const aDay = 200
	most := 0
	for n := range 10 * aDay {
		b.now += TOTPMaxFor / aDay
		id := uint64(n%(3*aDay)) + 10
		if n < 3*aDay {
			who := customer(id, "customer"+strconv.Itoa(n))
			who.Accounts[0].Number, who.Accounts[1].Number = account(1), account(1)
			b.must(Done, who)
		}
		b.must(Done, &command.SignIn{Customer: id})
		a, _ := b.m.Access(CustomerID(id))
		c := b.of(n+1, 100_000, "CNY", 100_000)
		c.Customer, c.SessionEpoch = id, uint64(a.Epoch)
		b.must(Done, c)
		b.must(Done, settle(PaymentID(c.PaymentId), approved, "00"))
		most = max(most, b.m.totp.cells.len())
	}
	if most < aDay || most > 2*aDay+2 {
		t.Fatalf("%d payments were remembered at once, although only %d are confirmed in a day", most, aDay)
	}
}

func TestTOTPMax_HoldsInRandomHistories(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type counted struct {
			at       Millis
			minor    int64
			id       PaymentID
			customer uint64
		}
		var all []counted
		walk(t, newSmall(), func(s step) {
			a := s.cmd.GetAuthorise()
			if a.GetTotpMaxMinor() == 0 || a.Factor != command.Factor_FACTOR_TOTP || s.result.Verdict != Done {
				return
			}
			all = append(all, counted{s.m.Now(), a.AmountMinor, PaymentID(a.PaymentId), a.Customer})
			var sum int64
			for _, c := range all {
				if p, ok := s.m.Payment(c.id); c.customer == a.Customer && s.m.Now() < c.at+TOTPMaxFor && ok && p.State != StateRejected {
					sum += c.minor
				}
			}
			if sum > a.TotpMaxMinor {
				t.Fatalf("codes have confirmed %d within a day, the limit is %d", sum, a.TotpMaxMinor)
			}
		})
	})
}

// recordTOTP extends the recorded factors. Codes confirm as much as they may, one payment is declined, and a day
// passes.
func recordTOTP(t *testing.T) {
	recordOn(t, fixtureFactors, fixtureTOTP, func(b *bank, apply func(body any)) {
		apply(customer(recordedCustomer-1, "fred"))
		pay := func(n int, outcome command.Outcome, code string) {
			a, _ := b.m.Access(recordedCustomer - 1)
			creation := b.creation(3000 + n)
			apply(creation)
			c := b.consent(PaymentID(creation.PaymentId), int64(n))
			c.Customer, c.SessionEpoch, c.DebtorAccount = recordedCustomer-1, uint64(a.Epoch), account(recordedCustomer-1)
			c.TotpMaxMinor = 2 * c.AmountMinor
			apply(c)
			apply(settle(PaymentID(creation.PaymentId), outcome, code))
		}
		apply(&command.SignIn{Customer: recordedCustomer - 1})
		pay(1, approved, "00")
		pay(2, command.Outcome_OUTCOME_DECLINED, "51")
		pay(3, approved, "00")
		b.now += TOTPMaxFor
		apply(&command.SignIn{Customer: recordedCustomer - 1})
		pay(4, approved, "00")
	})
}
