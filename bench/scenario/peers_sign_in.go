package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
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

const (
	// hashing is how long the machine's own rate of password hashes is measured.
	hashing = 2 * time.Second
	// Parameters of the product's password hash (OWASP Password Storage Cheat Sheet): argon2id with 19 MiB, two passes, one lane.
	argonKiB, argonPasses, argonLanes, argonKey = 19 << 10, 2, 1, 32
)

const peersSignInScenario = "peers-sign-in"

// compileFor is how many times as long as the measurement Keycloak runs before it, so that Java has compiled its code.
const compileFor = 3

// peersSignIn compares sign-ins by password with Keycloak's, and with the hash alone.
func peersSignIn() *Scenario {
	return &Scenario{
		Name:     peersSignInScenario,
		Help:     "sign-ins by password: netbank beside bare argon2id and Keycloak, which must be installed",
		Defaults: Options{Seconds: 30, Customers: 1000, Connections: 8 * runtime.NumCPU(), PeerOptions: PeerOptions{Peers: []string{Keycloak}}},
		Short:    Options{Seconds: 3, Customers: CustomersMin},
		run:      func(ctx context.Context, b *bench) error { return b.peersSignIn(ctx) },
	}
}

func (b *bench) peersSignIn(ctx context.Context) error {
	b.result.Asked = "Checking a password is deliberately expensive, and all else that a sign-in costs should be small beside it. People open the sign-in form " +
		"and send their password, as fast as they are answered: at netbank, and at Keycloak with the same hash. How near does each come to the hash alone?"
	b.Plan((2+compileFor)*b.measure() + time.Minute)
	b.Do("starting a bank")
	if err := b.raise(ctx, Bank{PasswordHash: "standard"}); err != nil {
		return err
	}
	defer b.lower()
	own, bare, err := b.besideHashes(ctx, func() (float64, error) {
		b.Do("signing in at netbank")
		o, err := b.alone(ctx, signInPhase("netbank", "open a payment's link, sign in, and get the confirm page", requestsEach[people.SignIn]), people.Job{
			Kind: people.SignIn, AtOnce: b.Connections, WarmUp: b.warmUp(), Measure: b.measure(), Grace: overloadGrace, Connections: b.Connections,
		})
		if err != nil {
			return 0, err
		}
		return b.signInsOf("netbank", o.Load), nil
	})
	if err != nil {
		return err
	}
	b.headline(report.Headline{
		Name: "sign-ins: netbank", Value: own, Unit: "sign-ins/s", Against: "bare argon2id on the same processors", Baseline: bare,
		Text: fmt.Sprintf("netbank reaches %.0f %% of the rate of the hash alone.", 100*own/bare),
	})
	b.note("A password hash is argon2id with %d MiB, %d passes and %d lane. The bare rate is that of netbank's own code on all processors, just before and after each product.", argonKiB>>10, argonPasses, argonLanes)
	b.leftOutPeers(Keycloak)
	if err := b.audit(ctx, ""); err != nil || !slices.Contains(b.Peers, Keycloak) {
		return err
	}
	return b.keycloakSignIns(ctx, own)
}

func signInPhase(arm, what string, requests int) report.Phase {
	return report.Phase{Name: "sign-in-" + arm, What: "people who " + what, Arm: arm, Server: "bank", Unit: "sign-ins", RequestsEach: requests}
}

// besideHashes measures a rate between two measurements of the hash alone, and returns their mean too.
func (b *bench) besideHashes(ctx context.Context, measure func() (float64, error)) (rate, bare float64, err error) {
	b.Do("measuring how many passwords the machine can hash")
	before, err := hashRate(ctx)
	if err != nil {
		return 0, 0, err
	}
	if rate, err = measure(); err != nil {
		return 0, 0, err
	}
	after, err := hashRate(ctx)
	return rate, (before + after) / 2, err
}

// signInsOf returns the rate of sign-ins. A product that refuses or fails some is not doing the same work.
func (b *bench) signInsOf(product string, r *load.Result) float64 {
	if r.Completed == 0 || len(r.Reasons) > 0 {
		b.void("%s: %d sign-ins succeeded, and others did not: %v", product, r.Completed, r.Reasons)
	}
	return r.PerSecond()
}

func (b *bench) keycloakSignIns(ctx context.Context, own float64) error {
	rig, ok := b.rig.(PeerRig)
	if !ok {
		return errors.New("this rig cannot start Keycloak")
	}
	b.lower()
	b.Do("starting Keycloak")
	peer, err := rig.RaiseKeycloak(ctx, b.Customers)
	if err != nil {
		return err
	}
	b.target = &Target{Processes: map[string]int{Keycloak: peer.PID, "generator": os.Getpid()}}
	run := load.CrowdRun{Flow: func(v *load.Visit) load.Verdict { return peer.SignIn(v.Context(), v.N) }, Measure: compileFor * b.measure(), Grace: overloadGrace}
	b.Do("warming up Keycloak")
	if _, err := load.Busy(ctx, run, b.Connections); err != nil {
		return err
	}
	rate, bare, err := b.besideHashes(ctx, func() (float64, error) {
		b.Do("signing in at Keycloak")
		run.WarmUp, run.Measure = b.warmUp(), b.measure()
		before := b.used()
		r, err := load.Busy(ctx, run, b.Connections)
		if err != nil {
			return 0, err
		}
		p := signInPhase(Keycloak, "open Keycloak's form, sign in, and are sent back with a code", 2)
		p.Loop, p.Connections = "closed", b.Connections
		b.take(p, r, before)
		return b.signInsOf(Keycloak, r), peer.CheckHash(ctx)
	})
	if err != nil {
		return err
	}
	b.headline(report.Headline{
		Name: "sign-ins: keycloak", Value: rate, Unit: "sign-ins/s", Against: "netbank", Baseline: own,
		Text: fmt.Sprintf("Keycloak reaches %.0f %% of the rate of the hash alone, which was %.1f a second. %s", 100*rate/bare, bare, whoIsAhead(Keycloak, rate, own)),
	})
	b.note("Keycloak runs in production mode, after a warm-up of %v. It does less than netbank: its database is in memory, it does not count failed attempts, "+
		"and nobody redeems the code. netbank syncs each attempt and each session to its journal.", compileFor*b.measure())
	return nil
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
