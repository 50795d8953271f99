package journal

import (
	"crypto/sha256"
	"testing"

	"netbank/cluster/journal/command"

	"pgregory.net/rapid"
)

// passkeySignIn returns customer 1's sign-in with a passkey that enrolment has made.
func passkeySignIn(credential string, count uint32, issued Millis) *command.SignInByPasskey {
	key := sha256.Sum256([]byte("key of " + credential))
	return &command.SignInByPasskey{Customer: 1, Credential: []byte(credential), SignCount: count, Checked: key[:], IssuedMs: int64(issued)}
}

func newBankWithPasskey(t testing.TB) *bank {
	b := newBank(t, DefaultLimits())
	b.beforeUpgrade(enrolment("k", 0, 1))
	b.now += second
	return b
}

func TestBoundConsent_OneAssertionSignsInAndPaysOnce(t *testing.T) {
	b := newBankWithPasskey(t)
	id, other := b.create(1), b.create(2)
	in := passkeySignIn("k", 5, b.now)
	in.Subject, in.Node, in.Incarnation = id[:], 2, 7
	epoch := b.must(Done, in).Access.Epoch
	if p := b.state(id, StateReceived); p.Executor != (Executor{2, 7}) {
		t.Fatalf("the confirmation waits at %v", p.Executor)
	}
	pay := b.byPasskey(id, "k", 5)
	b.must(NoSession, pay) // that of the password was replaced
	pay.SessionEpoch = uint64(epoch)
	b.must(Done, pay)
	b.must(FactorUsed, in)
	pay.PaymentId = other[:]
	b.must(FactorRefused, pay)

	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	b.must(FactorUsed, in)
}

func TestSignInByPasskey_ChecksEveryField(t *testing.T) {
	f := func(want Verdict, change func(*bank, *command.SignInByPasskey)) {
		t.Helper()
		b := newBankWithPasskey(t)
		in := passkeySignIn("k", 0, b.now)
		change(b, in)
		b.must(want, in)
	}
	attempts := func(factor command.Factor) func(*bank, *command.SignInByPasskey) {
		return func(b *bank, _ *command.SignInByPasskey) {
			for range LockAfter {
				b.must(Done, &command.Attempt{Customer: 1, Factor: factor})
			}
		}
	}
	f(BadCommand, func(_ *bank, c *command.SignInByPasskey) { c.Credential = nil })
	f(BadCommand, func(_ *bank, c *command.SignInByPasskey) { c.Checked = nil })
	f(BadCommand, func(_ *bank, c *command.SignInByPasskey) { c.Subject = []byte{1} })
	f(NotFound, func(_ *bank, c *command.SignInByPasskey) { c.Customer = 9 })
	f(FactorRefused, func(_ *bank, c *command.SignInByPasskey) { c.Customer = 2 })
	f(FactorRefused, func(_ *bank, c *command.SignInByPasskey) { c.Checked[0]++ })
	f(FactorRefused, func(b *bank, _ *command.SignInByPasskey) { b.must(Done, removal("k", 2)) })
	f(FactorRefused, func(b *bank, _ *command.SignInByPasskey) { b.must(Done, b.byPasskey(b.create(1), "k", 1)) })
	f(FactorRefused, func(b *bank, _ *command.SignInByPasskey) {
		other := customer(1, "carol")
		other.Person = command.Person_PERSON_OTHER
		b.must(Done, other)
	})
	f(FactorUsed, func(b *bank, _ *command.SignInByPasskey) { b.now += ChallengeFor })
	f(FactorUsed, func(_ *bank, c *command.SignInByPasskey) { c.IssuedMs += int64(2 * minute) })
	f(FactorUsed, func(b *bank, c *command.SignInByPasskey) {
		c.AfterEpoch = 1
		b.must(Done, &command.SignIn{Customer: 1})
	})
	f(Locked, func(b *bank, _ *command.SignInByPasskey) { b.must(Done, blocking(1, true)) })
	f(Locked, attempts(command.Factor_FACTOR_TOTP))
	f(Done, attempts(command.Factor_FACTOR_PASSWORD))
}

// The authenticator keeps no counter, and the nodes' clocks differ by up to two seconds.
func TestOutMeansOut_AnAssertionSignsInAtMostOnceAndNotAfterASignOut(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := &bank{store: NewMemoryStore(), now: morning, term: 1}
		b.m = New(b.store, DefaultLimits())
		apply := func(body any) Result {
			b.count++
			c := wrap(named("command", string(rune(b.count))), body)
			results, _, err := b.m.Apply(1, &Batch{Version: VersionNewest, Term: 1, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			return results[0]
		}
		apply(customer(1, "alice"))
		apply(&command.SignIn{Customer: 1})
		apply(enrolment("k", 0, 1))
		var made []*command.SignInByPasskey
		used, out := map[*command.SignInByPasskey]bool{}, Millis(0)
		for range 40 {
			b.now += Millis(rapid.IntRange(0, 1500).Draw(t, "wait"))
			switch kind := rapid.IntRange(0, 5).Draw(t, "kind"); {
			case kind == 0:
				a, _ := b.m.Access(1)
				apply(&command.EndSession{Customer: 1, SessionEpoch: uint64(a.Epoch)})
				out = b.now
			case kind <= 2 || len(made) == 0:
				made = append(made, passkeySignIn("k", 0, b.now+Millis(rapid.IntRange(-2000, 2000).Draw(t, "skew"))))
			default:
				in := rapid.SampledFrom(made).Draw(t, "assertion")
				if apply(in).Verdict != Done {
					continue
				}
				if used[in] || Millis(in.IssuedMs) < out {
					t.Fatalf("%v has signed in; used before: %v, signed out at %d", in, used[in], out)
				}
				used[in] = true
			}
		}
		b.now += 3 * second
		if v := apply(passkeySignIn("k", 0, b.now)).Verdict; v != Done {
			t.Fatalf("a fresh challenge is answered with %v", v)
		}
	})
}
