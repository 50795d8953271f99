package conformance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/dialect"
)

const (
	testAccount     = "6222020000000001"
	creditorAccount = "6222020000000002"
	blockedAccount  = "6222020000000005"
	opening         = 5_000
	limit           = 10 * time.Second
)

// fakeCore keeps every promise, unless one of its exported fields is set.
type fakeCore struct {
	coreadapter.Connector // nil: the methods that a check does not call

	Debits, Inquiries, Early, Repeats, Declines, Reversals *coreadapter.Answer // replace the true answers
	Forgets, BooksTwice, CreditsTwice, NeverCredits        bool
	CreditsUnknown, Overdraws, NoBalance, Stale, Silent    bool
	Fee                                                    int64
	CreditDelay                                            time.Duration
	OnDebit                                                func()

	mu       *sync.Mutex // of debits and reversals, which may come at once
	taken    int64
	credited time.Time // until then the balance lacks the last credit
	states   map[string]coreadapter.Answer
}

func answer(w coreadapter.Word, code string) *coreadapter.Answer {
	return &coreadapter.Answer{Word: w, ResponseCode: code}
}

var (
	approved = answer(coreadapter.Approved, "00")
	reversed = answer(coreadapter.Reversed, "21")
	notFound = answer(coreadapter.Approved, "25")
	lost     = &coreadapter.Answer{Err: errors.New("no answer")}
)

func (f *fakeCore) say(ctx context.Context, choices ...*coreadapter.Answer) coreadapter.Answer {
	a := cmp.Or(choices...)
	if a == lost || f.Silent {
		<-ctx.Done()
		return *lost
	}
	return *a
}

func (f *fakeCore) Up() int                        { return 1 }
func (f *fakeCore) WaitUp(context.Context) error   { return nil }
func (f *fakeCore) Ping(ctx context.Context) error { return f.say(ctx, approved).Err }

func (f *fakeCore) Balance(ctx context.Context, account, _ string) (int64, error) {
	switch {
	case f.NoBalance || account != testAccount:
		return 0, coreadapter.ErrNoBalance
	case f.Stale:
		return opening, nil
	case time.Now().Before(f.credited):
		return opening - f.taken - 100, nil
	}
	return opening - f.taken, f.say(ctx, approved).Err
}

func (f *fakeCore) Debit(ctx context.Context, d coreadapter.Debit, _ time.Time) coreadapter.Answer {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.OnDebit != nil {
		f.OnDebit()
	}
	if known, ok := f.states[d.RRN]; ok && (!f.BooksTwice || known != *approved) {
		return known
	}
	if d.Account == blockedAccount || d.Minor > opening-f.taken && !f.Overdraws {
		f.states[d.RRN] = *answer(coreadapter.Declined, "51")
		return f.say(ctx, f.Declines, answer(coreadapter.Declined, "51"))
	}
	f.taken, f.states[d.RRN] = f.taken+d.Minor+f.Fee, *approved
	return f.say(ctx, f.Debits, approved)
}

func (f *fakeCore) Inquire(ctx context.Context, d coreadapter.Debit) coreadapter.Answer {
	known := cmp.Or(f.states[d.RRN], *answer(coreadapter.Unknown, "25"))
	return f.say(ctx, f.Inquiries, &known)
}

func (f *fakeCore) Reverse(ctx context.Context, d coreadapter.Debit, _ bool) coreadapter.Answer {
	time.Sleep(time.Millisecond) // so that a debit at the same instant comes first
	f.mu.Lock()
	defer f.mu.Unlock()
	switch known, ok := f.states[d.RRN]; {
	case !ok:
		if !f.Forgets {
			f.states[d.RRN] = *reversed
		}
		if f.CreditsUnknown {
			f.taken -= d.Minor
		}
		return f.say(ctx, f.Early, approved)
	case known == *approved && !f.NeverCredits, known == *reversed && f.CreditsTwice:
		f.taken, f.states[d.RRN], f.credited = f.taken-d.Minor, *reversed, time.Now().Add(f.CreditDelay)
	case known == *reversed:
		return f.say(ctx, f.Repeats, approved)
	}
	return f.say(ctx, f.Reversals, approved)
}

type testCore interface {
	coreadapter.Connector
	reset()
}

func (f *fakeCore) reset() {
	f.mu = new(sync.Mutex)
	f.states = make(map[string]coreadapter.Answer)
}

// check runs on a clock of its own. The empty preset stands for a core that speaks JSON.
func check(t *testing.T, core testCore, preset string, change ...func(*Config, context.CancelFunc)) (r *Report, took time.Duration) {
	t.Helper()
	core.reset()
	cfg := Config{Account: testAccount, CreditorAccount: creditorAccount, Currency: "CNY", Minor: 100, Limit: limit, Show: func(minor int64) string { return fmt.Sprint(minor) }}
	if preset != "" {
		d, err := dialect.Load(preset)
		if err == nil {
			cfg.Codec, err = d.Bind(dialect.Identity{Acquirer: "1", Terminal: "T", Acceptor: "A"})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for _, f := range change {
			f(&cfg, cancel)
		}
		began := time.Now()
		r, took = Run(ctx, core, cfg), time.Since(began)
	})
	for _, f := range r.Findings {
		if f.Observed == "" || f.Verdict == Broken && f.Remedy == "" {
			t.Errorf("a finding lacks its reason or its remedy: %+v", f)
		}
	}
	return r, took
}

func left(r *Report) (minor int64) {
	for _, ref := range r.References {
		minor += ref.LeftMinor
	}
	return minor
}

const (
	inquiring = "netbank"
	reversing = "iso1987-ascii"
)

func TestEachFaultIsNamed(t *testing.T) {
	f := func(core fakeCore, preset string, p Promise, v Verdict, words string, taken int64) {
		t.Helper()
		r, _ := check(t, &core, preset)
		got := r.Finding(p)
		if got.Verdict != v || !strings.Contains(fmt.Sprint(got.Observed, got.Settings, got.Remedy), words) {
			t.Errorf("got %+v, want %s with %q", *got, v, words)
		}
		if want := map[Verdict]Result{Holds: Passed, Warning: Passed, Broken: Failed, NotTested: Incomplete}[v]; r.Result != want {
			t.Errorf("%s, want %s: %+v", r.Result, want, r.Findings)
		}
		if core.taken != taken || left(r) != taken {
			t.Errorf("the core has taken %d and the report says %d, want %d", core.taken, left(r), taken)
		}
	}
	doubt := func(code string) *coreadapter.Answer { return answer(coreadapter.InDoubt, code) }
	for _, preset := range []string{inquiring, reversing, ""} {
		f(fakeCore{}, preset, FinalBalance, Holds, "5000", 0)
		f(fakeCore{CreditDelay: limit / 2}, preset, Reversal, Holds, "credited", 0)
		f(fakeCore{BooksTwice: true}, preset, RepeatedDebit, Broken, "100 was debited again", 100)
		f(fakeCore{BooksTwice: true, CreditDelay: limit / 2}, preset, RepeatedDebit, Broken, "100 was debited again", 100)
		f(fakeCore{CreditsTwice: true}, preset, RepeatedReversal, Broken, "100 was credited again", -100)
		f(fakeCore{NeverCredits: true}, preset, Reversal, Broken, "acknowledged but not reversed", 100)
		f(fakeCore{CreditsUnknown: true}, preset, EarlyReversal, Broken, "without any debit", -100)
		f(fakeCore{Forgets: true}, preset, LateDebit, Warning, "undid it", 0)
		f(fakeCore{Early: answer(coreadapter.InDoubt, "96"), Forgets: true, NeverCredits: true}, preset, EarlyReversal, Broken, "for ever[]", 0)
		f(fakeCore{Overdraws: true}, preset, Decline, Broken, "--decline-account", 0)
		f(fakeCore{Stale: true}, preset, DebitAmount, Broken, "stale", 0)
		f(fakeCore{Fee: 7}, preset, DebitAmount, Broken, "107 was debited instead of 100", 7)
		f(fakeCore{Debits: lost}, preset, Debit, Broken, "no answer within 10s, and 100 was debited", 0)
		f(fakeCore{NoBalance: true}, preset, RepeatedDebit, NotTested, "Compare by hand", 0)
	}
	f(fakeCore{Inquiries: approved}, inquiring, UnknownReference, Broken, "recovery reverse", 0)
	f(fakeCore{Inquiries: lost}, inquiring, UnknownReference, Broken, "recovery reverse", 0)
	f(fakeCore{Inquiries: answer(coreadapter.Unknown, "25")}, inquiring, Inquiry, Broken, "a debit that is booked", 0)
	f(fakeCore{Inquiries: approved}, reversing, FinalBalance, Holds, "", 0)
	f(fakeCore{Inquiries: doubt(coreadapter.CodeNotSupported)}, "", ReversalDeclined, Holds, "", 0)
	f(fakeCore{Debits: doubt("Y1")}, inquiring, Debit, Broken, `debit.codes."Y1" approved`, 0)
	f(fakeCore{Declines: doubt("N7")}, inquiring, Decline, Broken, `debit.codes."N7" insufficient-funds`, 0)
	f(fakeCore{Declines: doubt("96")}, inquiring, Decline, Broken, "[]The core's operators", 0)
	f(fakeCore{Early: doubt("56")}, reversing, EarlyReversal, Broken, `reversal.codes."56" not-found`, 0)
	f(fakeCore{Early: lost}, reversing, EarlyReversal, Broken, `reversal.type "0400"`, 0)
	f(fakeCore{Repeats: doubt("94")}, reversing, RepeatedReversal, Broken, `reversal.codes."94" approved`, 0)
	f(fakeCore{Repeats: doubt("94")}, inquiring, RepeatedReversal, Warning, "from an inquiry", 0)
	f(fakeCore{Repeats: answer(coreadapter.Approved, "21")}, reversing, RepeatedReversal, Broken, "no action taken", 0)
	f(fakeCore{Reversals: notFound, NeverCredits: true}, reversing, Reversal, Broken, "names its debit", 100)
	f(fakeCore{Early: notFound, Forgets: true}, reversing, LateDebit, Warning, "undid it", 0)
	f(fakeCore{Early: notFound, Forgets: true}, inquiring, LateDebit, Warning, "undid it", 0)
	f(fakeCore{Early: doubt("12")}, reversing, EarlyReversal, Broken, "Code 12 can mean other things", 0)
}

func TestADeclineAccountSparesTheOverdraft(t *testing.T) {
	r, _ := check(t, &fakeCore{Overdraws: true}, inquiring, func(c *Config, _ context.CancelFunc) { c.DeclineAccount = blockedAccount })
	if r.Result != Passed || slices.ContainsFunc(r.References, func(ref Reference) bool { return ref.Minor > 100 }) {
		t.Errorf("%+v", r)
	}
}

func TestAnInterruptedCheckReversesItsDebit(t *testing.T) {
	for _, core := range []*fakeCore{{}, {NoBalance: true}} {
		r, _ := check(t, core, inquiring, func(_ *Config, interrupt context.CancelFunc) { core.OnDebit = interrupt })
		if r.Finding(Debit).Verdict != Holds || core.taken != 0 || r.Result != Incomplete || !strings.Contains(r.Finding(Reversal).Observed, "interrupted") {
			t.Errorf("the core has taken %d: %+v", core.taken, r)
		}
	}
}

func TestWithoutBalancesAnUnansweredReversalLeavesTheDebitOpen(t *testing.T) {
	r, _ := check(t, &fakeCore{NoBalance: true, NeverCredits: true, Reversals: lost}, reversing)
	if last := r.References[len(r.References)-1]; last.LeftMinor < 100 || last.Proven {
		t.Errorf("%+v", last)
	}
}

func TestASilentCoreEndsTheCheckBeforeAnyDebit(t *testing.T) {
	if r, took := check(t, &fakeCore{Silent: true}, inquiring); r.Result != Failed || r.Payee != "" || took > UnansweredMax*limit {
		t.Errorf("after %v: %+v", took, r)
	}
}

func TestSettingsAreMergedIntoOneFile(t *testing.T) {
	got := YAML([]Setting{{`reversal.codes."25"`, "not-found"}, recoverByReversal, {`reversal.codes."94"`, "approved"}, recoverByReversal, {"reversal.type", `"0400"`}})
	if want := "reversal:\n  codes:\n    \"25\": not-found\n    \"94\": approved\n  type: \"0400\"\nrecovery: reverse\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
