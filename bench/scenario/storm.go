package scenario

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
	"netbank/session/derive"
)

// Rates of the scenario sign-in-storm.
const (
	// stormConfirmations is the constant rate of confirmations per second. These customers have signed in before.
	stormConfirmations = 25.
	// storm is the rate of sign-ins, relative to the number of passwords that the machine can check.
	storm = 20.
	// signInObjective is how long a customer may wait for the page after the sign-in form.
	signInObjective = 3 * time.Second
	// hashing is how long the machine's own rate of password hashes is measured.
	hashing = 2 * time.Second
	// Parameters of the product's password hash (OWASP Password Storage Cheat Sheet): argon2id with 19 MiB, two passes,
	// one lane.
	argonKiB, argonPasses, argonLanes, argonKey = 19 << 10, 2, 1, 32
)

// signInStorm measures what happens to customers who are signed in when more people sign in than passwords can be
// checked.
func signInStorm() *Scenario {
	return &Scenario{
		Name:     "sign-in-storm",
		Help:     "twenty times as many sign-ins as passwords can be checked: do confirmations get slower?",
		Defaults: Options{Seconds: 20, Customers: 60_000},
		Short:    Options{Seconds: 5, Customers: 30_000},
		run:      func(ctx context.Context, b *bench) error { return b.signInStorm(ctx) },
	}
}

func (b *bench) signInStorm(ctx context.Context) error {
	b.result.Asked = "Checking a password is deliberately expensive, so that a stolen list of hashes is of little use. So signing in is the most expensive thing that the bank does, and a rush of " +
		"sign-ins is the easiest way to overload it. Customers who are signed in confirm payments at a steady rate. For a while, twenty times as many people sign in as " +
		"passwords can be checked on this machine. What do the customers who confirm notice, and how many of the others can sign in?"
	b.Plan(3*b.measure() + 60*time.Second)
	raw, err := b.startWithRealHashes(ctx)
	if err != nil {
		return err
	}
	defer b.lower()
	var rate float64
	for _, part := range []struct {
		name    string
		signIns float64
	}{{"quiet-before", 0}, {"storm", storm * raw}, {"quiet-after", 0}} {
		got, err := b.confirmAndSignIn(ctx, part.name, part.signIns, func() {})
		if err != nil {
			return err
		}
		rate = max(rate, got)
	}
	b.beforeAndAfter("confirm", "storm", "p99 of confirmations in the storm", "The longest wait of 99 % of the customers who confirmed, while twenty times as many people signed in as passwords can be checked.")
	b.headline(report.Headline{
		Name: "sign-ins in the storm", Value: rate, Unit: "sign-ins/s", Against: "password hashes alone, on the otherwise idle machine", Baseline: raw,
		Text: "Successful sign-ins per second, from the start of the storm until the last one. The other people were told that the bank is busy and that they should come back.",
	})
	b.note("A password hash is argon2id with %d MiB, %d passes and %d lane, as in the product.", argonKiB>>10, argonPasses, argonLanes)
	return b.audit(ctx, "")
}

// startWithRealHashes returns the machine's hashRate, and then starts a bank with the product's password hashes.
func (b *bench) startWithRealHashes(ctx context.Context) (float64, error) {
	b.Do("measuring how many passwords the machine can hash")
	raw, err := hashRate(ctx)
	if err != nil {
		return 0, err
	}
	b.Do("starting a bank")
	return raw, b.raise(ctx, Bank{PasswordHash: "standard"})
}

// confirmAndSignIn measures steady confirmations beside this many sign-ins a second, and returns the rate of those that
// succeeded. It calls onStart when the customers are prepared.
func (b *bench) confirmAndSignIn(ctx context.Context, name string, signIns float64, onStart func()) (float64, error) {
	b.Do(name)
	phases := []report.Phase{{
		Name: "confirm-" + name, What: "payments confirmed by customers who are signed in", Server: "bank", Unit: "payments", RequestsEach: requestsEach[people.Confirm], OfferedPerSecond: stormConfirmations,
	}}
	jobs := []people.Job{{
		Kind: people.Confirm, Curve: load.Constant(stormConfirmations), WarmUp: b.warmUp(), Measure: b.measure(), Grace: overloadGrace, SLO: confirmObjective, Connections: b.Connections,
	}}
	if signIns > 0 {
		phases = append(phases, report.Phase{
			Name: "sign-in-" + name, What: "people who open a payment's link and sign in", Server: "bank", Unit: "sign-ins", RequestsEach: requestsEach[people.SignIn], OfferedPerSecond: signIns,
		})
		jobs = append(jobs, people.Job{
			Kind: people.SignIn, Curve: load.Constant(signIns), WarmUp: b.warmUp(), Measure: b.measure(), CoolDown: signInObjective, Grace: overloadGrace, SLO: signInObjective, Connections: customerConnections,
			Trace: true,
		})
	}
	var began time.Time
	b.onStart = func() {
		onStart()
		began = time.Now()
	}
	outcomes, err := b.together(ctx, phases, jobs)
	if err != nil || signIns == 0 {
		return 0, err
	}
	return signInRate(outcomes[1].SignIns, began), nil
}

// signInRate returns the rate of sign-ins from the start of a storm until the last one succeeded. It counts all
// sign-ins, whenever the customer came. Otherwise the result would be too low on a busy machine, where password checks
// take long: the first customers occupy all places for seconds, so that all who come in a short measured time may be
// refused, although the bank signs in people all the time.
func signInRate(signIns []time.Time, began time.Time) float64 {
	if len(signIns) == 0 {
		return 0
	}
	return float64(len(signIns)) / slices.MaxFunc(signIns, time.Time.Compare).Sub(began).Seconds()
}

// hashRate returns how many passwords per second all processors of the machine can hash if they do nothing else.
func hashRate(ctx context.Context) (float64, error) {
	var (
		done  atomic.Int64
		group sync.WaitGroup
	)
	start := time.Now()
	for range runtime.GOMAXPROCS(0) {
		group.Go(func() {
			r := derive.Request{Password: []byte("lotus-river-42"), Salt: make([]byte, 16), MemoryKiB: argonKiB, Passes: argonPasses, Lanes: argonLanes, KeySize: argonKey}
			for time.Since(start) < hashing && ctx.Err() == nil {
				r.Key()
				done.Add(1)
			}
		})
	}
	group.Wait()
	return float64(done.Load()) / time.Since(start).Seconds(), ctx.Err()
}
