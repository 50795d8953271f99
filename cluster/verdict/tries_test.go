package verdict

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"
)

// debits are so many a second, which all settle.
func debits(n int) scene {
	return func(_ *bank, s *Second, _ *Facts) {
		s.Offered, s.Settled, s.Timed, s.LatencyMillis = s.Offered+n, s.Settled+n, s.Timed+n, 40
	}
}

func inDoubt(n int) scene {
	return func(_ *bank, s *Second, _ *Facts) { s.Offered, s.Doubted = s.Offered+n, s.Doubted+n }
}

// declines are so many a second with one code, for a number of partners and customers.
func declines(n int, code string, partners uint32, customers uint64) scene {
	return func(b *bank, s *Second, _ *Facts) {
		s.Offered, s.Timed = s.Offered+n, s.Timed+n
		for range n {
			b.decline(s, Decline{Partner: 1 + b.random.Uint32N(partners), Customer: b.random.Uint64N(customers), Code: code})
		}
	}
}

func wrongPasswords(n int) scene {
	return func(_ *bank, s *Second, _ *Facts) {
		s.Visits, s.Refused, s.RefusedSignIn = s.Visits+n, s.Refused+n, s.RefusedSignIn+n
		s.Troubles = append(s.Troubles, Trouble{Node: 1, Counters: Counters{SignInsRefused: n}})
	}
}

func (b *bank) says(t *testing.T, level Level, words ...string) {
	t.Helper()
	text := b.verdict.Text(English)
	for _, word := range append(words, "") {
		if b.verdict.Level != level || !strings.Contains(text.Share+text.Wait+text.Headline+text.Cause, word) {
			t.Fatalf("%+v; want %s and %q", text, level, word)
		}
	}
}

func TestPaymentsThatStayInDoubtAreNotGettingThrough(t *testing.T) {
	b, answer := newBank(1), fact(func(f *Facts) { f.CoreError = "HTTP status 401" })
	b.reaches(t, InDoubt, 2, inDoubt(2), answer)
	b.stays(t, InDoubt, 78, inDoubt(2), answer)
	b.stays(t, InDoubt, 300, answer) // nobody else comes, and they still wait
	b.says(t, Failing, "0 ended in a payment", "in doubt: 160", "HTTP status 401")

	// The core is back. That the old ones end as reversed is no new outage.
	b.reaches(t, None, 10, debits(2))
	b.stays(t, None, 40, debits(2), func(_ *bank, s *Second, _ *Facts) { s.Failed, s.Doubted = 4, -4 })
	b.stays(t, None, 60)
}

func TestAFewOldDoubtsRaiseNoAlarm(t *testing.T) {
	b := newBank(1)
	b.stays(t, None, 60, debits(100))
	b.stays(t, None, 10)
	b.stays(t, None, 1, func(_ *bank, s *Second, _ *Facts) { s.Doubted = 3 }) // the last of the batch time out
	b.stays(t, None, 600)
}

func TestStoppedDebitsQuoteTheCoresAnswer(t *testing.T) {
	b := newBank(1)
	b.stays(t, CoreStopped, 5, inDoubt(1), fact(func(f *Facts) { f.CoreUnreachable, f.CoreAnswer = true, "response code A0" }))
	b.says(t, Failing, "response code A0")
}

func TestARefusedSecretIsNotTheCoresFault(t *testing.T) {
	f := func(level Level, unreachable bool, cutOff []uint32, want ...Cause) {
		t.Helper()
		j := judge{facts: Facts{CoreUnreachable: unreachable, CutOff: cutOff, Reports: map[uint32]*NodeReport{1: {}, 2: {RefusedSecret: "core.key"}}}}
		j.judgeFacts(0)
		var got []Cause
		for _, found := range j.found {
			got = append(got, found.Cause)
		}
		if !slices.Equal(got, want) || j.found[0].Level != level || !strings.Contains(j.found[0].Text(English).Cause, "core.key") {
			t.Errorf("found %+v, want %v", j.found, want)
		}
	}
	f(Failing, true, []uint32{2}, SecretRefused)
	f(Degraded, false, []uint32{2}, SecretRefused)
	f(Degraded, false, []uint32{2, 3}, SecretRefused, NodeCutOff)
}

func TestDeclinesAcrossCustomersAreAnOutage(t *testing.T) {
	f := func(before int, outage scene, code string) {
		t.Helper()
		b := newBank(1)
		b.stays(t, None, before, healthy(5))
		b.reaches(t, CoreDeclines, 15, outage, checked, func(_ *bank, s *Second, _ *Facts) { s.Visits = 5 })
		b.stays(t, CoreDeclines, 2*SecondsKept, outage, func(_ *bank, s *Second, _ *Facts) { s.Visits = 5 }) // it never becomes usual
		b.says(t, Failing, "code is "+code)
		b.reaches(t, None, 10, healthy(5))
	}
	f(0, declines(2, "05", 1, 1000), "05")
	f(120, declines(3, "05", 1, 20), "05")
	f(120, declines(10, "51", 6, 1000), "51")
	f(120, declines(3, "61", 1, 1000), "61")
	f(0, declines(2, "65", 1, 1000), "65")
}

func TestDeclinesCountUntilSomebodyPays(t *testing.T) {
	b := newBank(1)
	for range 25 {
		b.step(declines(1, "05", 1, 1e6))
	}
	b.stays(t, CoreDeclines, 600)
	b.says(t, Failing, "code is 05")
	b.reaches(t, None, 1, debits(1))
	b.stays(t, None, 120)
}

func TestDeclinesOfTheCustomersOwnAreNoOutage(t *testing.T) {
	f := func(scenes ...scene) {
		t.Helper()
		newBank(1).stays(t, None, 120, scenes...)
	}
	f(declines(50, "51", 1, 1e6))              // one partner's empty accounts
	f(declines(50, "51", 1, 1e6), healthy(20)) // beside other traffic
	f(declines(5, "05", 1, 2))                 // two customers
	f(declines(30, "05", 1, 1), healthy(20))   // one who keeps trying
	// A bank at which this share is usual.
	f(declines(45, "05", 5, 1e6), debits(55), fact(func(f *Facts) { f.EverDeclined, f.EverSettled = 4e6, 6e6 }))
}

func TestWrongPasswordsOnAnIdleBankAreNoOutage(t *testing.T) {
	b := newBank(1)
	for range 23 {
		if v := b.step(wrongPasswords(5)); v.Level == Failing || v.Service() == Unavailable {
			t.Fatalf("%+v", v)
		}
	}
	b.says(t, Degraded, "a storm of sign-ins")
	b.reaches(t, None, 30)
}

func TestALineForTheIdentityProviderNamesItAndAsksForNoWorkers(t *testing.T) {
	f := func(slow bool, want Cause, says string) {
		t.Helper()
		b := newBank(1)
		for range 20 {
			b.step(healthy(20), lined(BottleneckProvider), trouble(Trouble{Node: 1, SignInsWait: true}), fact(func(f *Facts) {
				f.ProviderPace = 19
				f.ProviderSlow = slow
			}))
		}
		text := b.verdict.Text(English)
		if b.verdict.Cause != want || !strings.Contains(text.Cause, says) || !strings.Contains(text.NoHelp, "more workers") {
			t.Errorf("%s: %+v", b.verdict.Cause, text)
		}
	}
	f(false, ProviderLimited, "sends 19 customers a second")
	f(true, ProviderSlow, "only 19 a second, less than its stated rate")
}

func TestOneDecisionSaysWhetherMoreNodesHelp(t *testing.T) {
	for at, want := range map[Bottleneck]Cause{BottleneckCore: AtCapacity, BottleneckSignIn: SignInStorm, BottleneckNodes: NodesOverloaded} {
		b := newBank(1)
		for range 20 {
			b.step(healthy(20), lined(at), trouble(Trouble{Node: 1, Counters: Counters{SignInsRefused: 50, Untrusted: 1}}))
		}
		texts := b.verdict.Texts(English)
		if b.verdict.Cause != want || len(texts) != 2 || b.verdict.Also[0].Cause != ProxyUntrusted || texts[0].NoHelp == "" || texts[1].NoHelp != "" {
			t.Errorf("%s: %+v", at, texts)
		}
	}
}

func TestACoreThatHasRecoveredIsNotCalledSlow(t *testing.T) {
	b := newBank(1)
	slowly := func(_ *bank, s *Second, _ *Facts) {
		s.Slow, s.LatencyMillis, s.Refused, s.RefusedBusy, s.RefusedPartners = s.Timed, 6000, 9, 9, 9
	}
	b.stays(t, CoreSlow, 60, debits(30), slowly)
	b.reaches(t, None, 5, debits(2))
	b.stays(t, None, 60, debits(2))
}

func TestRefusalsOfAStopThatHasEndedRaiseNoAlarm(t *testing.T) {
	b := newBank(1)
	refuse := func(_ *bank, s *Second, _ *Facts) { s.Refused, s.RefusedPartners = 10, 10 }
	b.stays(t, CoreUnreachable, 60, refuse, fact(func(f *Facts) { f.CoreUnreachable = true }))
	b.stays(t, None, 1, refuse)
	b.stays(t, None, 60)
}

func TestAnOutageWithoutAKnownCauseIsFailing(t *testing.T) {
	for _, outage := range []scene{
		func(_ *bank, s *Second, _ *Facts) { s.Refused, s.RefusedPartners = 2, 2 },
		func(_ *bank, s *Second, _ *Facts) { s.Queue = 40 },
	} {
		b := newBank(1)
		b.reaches(t, Unexplained, 3, outage)
		b.stays(t, Unexplained, 60, outage)
		b.says(t, Failing, "we do not know why")
	}
}

func TestTheWaitingTimeIsShownWhileThereIsALine(t *testing.T) {
	b := newBank(1)
	f := func(wait time.Duration, want string) {
		t.Helper()
		b.step(healthy(20), lined(BottleneckCore), fact(func(f *Facts) { f.LineWait = wait }))
		b.says(t, Good, "in line: 500", want)
	}
	f(0, "not known")
	f(300*time.Millisecond, "about 1 s")
	f(10*time.Minute, "about 10 min")
	if v := b.step(healthy(20)); v.Line != nil || v.Text(Chinese).Wait != "" {
		t.Errorf("%+v", v)
	}
}

// outsider sends, in bursts, a random choice of what needs no credentials.
func outsider(b *bank) scene {
	var now []scene
	return func(_ *bank, s *Second, f *Facts) {
		if b.random.IntN(25) == 0 {
			n := 1 << b.random.IntN(14)
			now = nil
			for _, one := range []scene{
				wrongPasswords(n), lined(BottleneckSignIn), lined(""), trouble(Trouble{Node: 2, SignInsWait: true, SignInsStarved: n%3 == 1}),
				trouble(Trouble{Node: 1, Counters: Counters{Untrusted: n}}), trouble(Trouble{Node: 1, Counters: Counters{Unannounced: n}}),
				func(_ *bank, s *Second, _ *Facts) { s.Visits += n },
				func(_ *bank, s *Second, _ *Facts) {
					s.Refused, s.RefusedBusy, s.Bottleneck = s.Refused+n, s.RefusedBusy+n, BottleneckNodes
				},
			} {
				if b.random.IntN(4) == 0 {
					now = append(now, one)
				}
			}
		}
		for _, one := range now {
			one(b, s, f)
		}
	}
}

func TestProperty_NoClientWithoutCredentialsMakesItFailing(t *testing.T) {
	for seed := range uint64(*runs) {
		b := newBank(seed)
		loads := []scene{debits(0), debits(1), debits(100), healthy(0.05), healthy(1), healthy(30)}
		load, attack := loads[seed%uint64(len(loads))], outsider(b)
		for i := range 300 {
			if i == 200 && seed%6 < 3 { // a batch of debits ends
				load = debits(0)
			}
			if v := b.step(load, attack); v.Level == Failing || v.Service() == Unavailable {
				t.Fatalf("seed %d, second %d: %+v", seed, i, v)
			}
		}
	}
}

// mix lets customers come at a rate. Fewer than half of them pay, not counting those whose accounts are empty; the others
// meet a random mix of the ways not to.
func mix(b *bank, rate float64) scene {
	var line, queue int
	var due, paidDue float64
	paying, empty := 0.48*b.random.Float64(), float64(b.random.IntN(2))*b.random.Float64()
	var ways []scene
	for len(ways) == 0 {
		for _, way := range []scene{
			inDoubt(1), declines(1, "05", 1, 1e6), declines(1, "57", 4, 1e6), wrongPasswords(1),
			func(_ *bank, s *Second, _ *Facts) { s.Offered, s.Failed = s.Offered+1, s.Failed+1 },
			func(_ *bank, s *Second, _ *Facts) { s.Refused++ },
			func(_ *bank, s *Second, _ *Facts) { s.Refused, s.RefusedPartners = s.Refused+1, s.RefusedPartners+1 },
			func(*bank, *Second, *Facts) { line++ },
			func(*bank, *Second, *Facts) { queue++ },
		} {
			if b.random.IntN(4) == 0 {
				ways = append(ways, way)
			}
		}
	}
	return func(_ *bank, s *Second, f *Facts) {
		for due += rate; due >= 1; due-- {
			if paidDue += paying; paidDue >= 1 {
				paidDue--
				debits(1)(b, s, f)
			} else {
				ways[b.random.IntN(len(ways))](b, s, f)
			}
		}
		declines(b.poisson(empty*rate), "51", 1, 1e6)(b, s, f)
		s.Visits, s.Line, s.Queue, f.ConfirmWait = s.Visits+1, line, queue, time.Minute
		s.QueueMillis = int(1000 * float64(queue) / max(paying*rate, 0.01))
	}
}

func TestProperty_ItIsNeverGoodIfFewerThanHalfCanPay(t *testing.T) {
	for seed := range uint64(*runs) {
		b := newBank(seed)
		rate := []float64{1, 2, 5, 20, 100}[seed%5]
		for range b.random.IntN(2) * 60 {
			b.step(healthy(rate))
		}
		outcomes := mix(b, rate)
		for i := range 150 {
			// A few customers are no evidence, and a queue may be a rush's until it is half a minute long.
			if v := b.step(outcomes); i >= 75 && (v.Level == Good || v.Text(English).Remedy == "") {
				t.Fatalf("seed %d, second %d: %+v after %+v", seed, i, v, window(b.seconds).tail(3))
			}
		}
	}
}

var runs = flag.Int("runs", 30, "how many seeds each property test tries")
