package journal

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

// The tests in this file apply random logs to the journal: commands in any order, repeated, delayed, from earlier
// terms, or by the wrong customer, while time stands still or jumps. After each command they check an invariant of the
// design, which is formulated here independently of the code.

// commandGenerator draws commands about a small number of payments and customers, so that they often affect the same ones.
type commandGenerator struct {
	t     *rapid.T
	now   Millis
	term  uint64
	past  []*Command
	count int
	ids   int                          // payments are drawn from 1 to ids
	m     *Machine                     // sessions and codes are drawn near the valid ones
	sent  map[uint64]*command.SendCode // the newest code for each customer

	first          []proto.Message        // what every walk begins with
	planned        []func() proto.Message // the next commands, which are drawn when their turn comes
	favoursBacklog bool
}

const (
	generatedPayments = 6
	generatedTOTPMax  = 30_000
)

func newCommandGenerator(t *rapid.T, m *Machine, ids int) *commandGenerator {
	return &commandGenerator{
		t: t, now: morning, term: 1, ids: ids, m: m, sent: map[uint64]*command.SendCode{},
		first: []proto.Message{partner(1), customer(1, "alice"), customer(2, "bob"), &command.SignIn{Customer: 1}, &command.SignIn{Customer: 2}},
	}
}

func smallLimits() Limits {
	l := DefaultLimits()
	l.OpenPayments, l.PartnerOpen, l.CommandIDs, l.Contradictions, l.Keys = 5, 4, 30, 3, 2
	l.Nodes, l.Coordinators, l.Tokens, l.TokenUses, l.Acts = 4, 3, 2, 2, 5
	l.Proposals = 1
	l.Notices, l.PartnerNotices, l.Stored, l.PruneRecords, l.Customers, l.Partners = 40, 30, 12, 2, 3, 2
	return l
}

func (c *commandGenerator) number(from, to int, name string) int {
	return rapid.IntRange(from, to).Draw(c.t, name)
}

func (c *commandGenerator) payment() (int, []byte) {
	n := c.number(1, c.ids, "payment")
	id := paymentID(n, c.now-c.now%(12*hour)) // ids stay the same for half a day, so that old ones are used again
	return n, id[:]
}

// command draws a new command, or repeats an earlier one.
func (c *commandGenerator) command() *Command {
	if len(c.past) > 0 && c.number(0, 9, "repeat") == 0 {
		return rapid.SampledFrom(c.past).Draw(c.t, "again")
	}
	c.count++
	cmd := wrap(named("command", strconv.Itoa(c.count)), c.next())
	c.past = append(c.past, cmd)
	return cmd
}

func (c *commandGenerator) next() proto.Message {
	switch {
	case len(c.planned) > 0 && c.number(0, 9, "interrupt") < 9:
		draw := c.planned[0]
		c.planned = c.planned[1:]
		return draw()
	case c.favoursBacklog:
		return c.aroundBacklog()
	}
	return c.body().(proto.Message)
}

func (c *commandGenerator) body() any {
	n, id := c.payment()
	who := uint64(c.number(1, 2, "customer"))
	switch c.number(0, 58, "kind") {
	case 0, 1, 2, 3:
		return c.creation(n, id)
	case 4:
		return &command.CancelPayment{PaymentId: id, Partner: uint32(c.number(0, 2, "partner"))}
	case 5, 6, 7, 8, 9, 10:
		return c.consent(id, who)
	case 11, 12:
		return &command.NotSent{PaymentId: id, Node: uint32(c.number(1, 2, "node")), Incarnation: uint64(c.number(1, 2, "life"))}
	case 13, 14, 15:
		code := rapid.SampledFrom([]string{"", "00", "05", "09", "25", "51", "91", "94", "96"}).Draw(c.t, "code")
		return &command.Settle{
			PaymentId: id, Outcome: command.Outcome(c.number(0, 3, "outcome")), ResponseCode: code,
			Source: command.Source(c.number(1, 2, "source")), Differs: c.number(0, 3, "differs") == 0, CoreCode: c.coreCode(),
		}
	case 16, 17:
		return &command.MarkInDoubt{PaymentId: id}
	case 18, 19:
		return &command.BeginReversal{PaymentId: id}
	case 20, 21:
		return &command.Reversed{PaymentId: id, ResponseCode: "00", CoreCode: c.coreCode(), RecheckMs: int64(c.now) * int64(c.number(0, 1, "recheck"))}
	case 22:
		_, other := c.payment()
		return &command.Expire{PaymentIds: [][]byte{id, other}}
	case 23, 24:
		return &command.Attempt{
			Customer: who, Factor: command.Factor(c.number(1, 3, "factor")), KnownDevice: rapid.Bool().Draw(c.t, "known"),
			Subject: id, Node: uint32(c.number(1, 2, "node")), Incarnation: uint64(c.number(1, 2, "life")),
		}
	case 25:
		return &command.SignIn{Customer: who, KnownDevice: rapid.Bool().Draw(c.t, "known")}
	case 26:
		return &command.EndSession{Customer: who, SessionEpoch: c.session(who)}
	case 27:
		return &command.OutboxDone{Partner: 1, Sequences: []uint64{uint64(c.number(1, 20, "sequence"))}, Delivery: command.Delivery(c.number(1, 3, "delivery"))}
	case 28:
		ago := func(what string) int64 { return int64(c.now) - int64(hour)*int64(c.number(0, 100, what)) }
		return &command.Prune{FinishedBeforeMs: ago("finished"), IdempotencyBeforeMs: ago("keys"), OutboxBeforeMs: ago("outbox")}
	case 29:
		switch c.number(0, 3, "close") {
		case 0:
			id = nil
			fallthrough
		case 1:
			return &command.CloseContradictions{PaymentId: id, Reason: "refunded", Operator: "ann"}
		}
		return &command.Contradiction{PaymentId: id, Outcome: command.Outcome_OUTCOME_APPROVED, ResponseCode: strconv.Itoa(c.number(0, 9, "code"))}
	case 30:
		return c.record()
	case 31:
		return &command.BumpEpoch{Restored: rapid.Bool().Draw(c.t, "restored"), RestoredAtMs: int64(c.now) * int64(c.number(0, 1, "timed"))}
	case 32, 33:
		return c.wish()
	case 36, 37:
		return &command.Arrive{PaymentId: id}
	case 38:
		return &command.Enter{PaymentId: id}
	case 39:
		return &command.MoveLine{Closed: c.number(0, 3, "closed") > 0, WatermarkMs: int64(c.now) - int64(c.number(-1, int(2*minute), "watermark"))}
	case 40:
		return blocking(who, c.number(0, 2, "block") == 0)
	case 41, 42, 43, 44:
		return c.factors(id, who)
	case 45, 46, 47, 48, 49, 50:
		return c.doubt(id)
	case 51, 52:
		return c.reconciliation(id)
	case 53, 54:
		return c.atProvider(who)
	case 55, 56, 57, 58:
		return c.backlog(id, who)
	}
	return c.member()
}

// record draws a command that changes the bank's own records.
func (c *commandGenerator) record() any {
	switch c.number(0, 3, "record") {
	case 0:
		return partner(uint32(c.number(1, 3, "partner")))
	case 1:
		if c.number(0, 3, "profile") == 0 {
			return &command.RecordCoreProfile{
				Alone: uint32(c.number(0, 9000, "alone")), Calls: uint32(c.number(0, 64, "calls")), Rate: uint32(c.number(0, 90_000, "rate")),
				TypingMs: uint32(c.number(0, 2, "typing")) * 9000,
			}
		}
		if c.number(0, 3, "latency") == 0 {
			return &command.RecordSeats{LatencyMs: uint32(c.number(0, 900, "ms")), Max: uint32(c.number(0, 64, "max"))}
		}
		if rapid.Bool().Draw(c.t, "limit") {
			return &command.FindLimit{Seats: uint32(c.number(1, 4096, "seats"))}
		}
		return &command.PutKey{Id: uint32(c.number(1, 9, "key")), Sealed: []byte("sealed")}
	case 2:
		put := customer(uint64(c.number(1, 4, "customer")), rapid.SampledFrom([]string{"alice", "bob", "carol"}).Draw(c.t, "name"))
		put.ResetPassword = c.number(0, 3, "reset") == 0
		return put
	}
	if c.number(0, 4, "reseal") == 0 {
		from, to := rapid.SampledFrom([]string{"sealed", "other"}).Draw(c.t, "from"), rapid.SampledFrom([]string{"sealed", "other"}).Draw(c.t, "to")
		return resealing(command.Secret(c.number(0, 5, "secret")), uint64(c.number(1, 9, "id")), from, to)
	}
	if c.number(0, 1, "clear") == 0 {
		_, id := c.payment()
		return &command.FactorPassed{
			Customer: uint64(c.number(1, 4, "customer")), SessionEpoch: uint64(c.number(0, 5, "session")), Factor: command.Factor(c.number(0, 3, "factor")),
			Subject: id, Node: uint32(c.number(1, 2, "node")), Incarnation: uint64(c.number(1, 2, "life")),
		}
	}
	if c.number(0, 1, "change") == 0 {
		who := uint64(c.number(1, 4, "customer"))
		from, to := rapid.SampledFrom([]string{"sealed", "other"}).Draw(c.t, "from"), rapid.SampledFrom([]string{"sealed", "other"}).Draw(c.t, "to")
		if rapid.Bool().Draw(c.t, "factor") {
			a, _ := c.m.Access(CustomerID(who))
			return replacePassword(who, c.session(who), from, to, a.TOTPStep+int64(c.number(0, 2, "step")))
		}
		return changePassword(who, c.session(who), from, to)
	}
	return &command.Unlock{Customer: 1}
}

func (c *commandGenerator) creation(n int, id []byte) *command.CreatePayment {
	b := bank{now: c.now}
	cmd := b.creation(n)
	cmd.PaymentId = id
	if c.number(0, 4, "other key") == 0 {
		cmd.IdempotencyKey = named("key", strconv.Itoa(c.number(1, c.ids, "key")))
	}
	if rapid.Bool().Draw(c.t, "no webhook") {
		cmd.NotificationUri = ""
	}
	if rapid.Bool().Draw(c.t, "from") {
		cmd.DebtorAccount = account(1)
	}
	return cmd
}

func (c *commandGenerator) consent(id []byte, who uint64) *command.Authorise {
	b := bank{now: c.now}
	a, _ := c.m.Access(CustomerID(who))
	cmd := b.consent(PaymentID(id), a.TOTPStep+int64(c.number(0, 4, "step")))
	cmd.Customer, cmd.SessionEpoch = who, c.session(who)
	cmd.Node, cmd.Incarnation = uint32(c.number(1, 2, "node")), uint64(c.number(1, 2, "life"))
	cmd.DebtorAccount = account(uint64(c.number(1, 8, "from"))%8/7 + who) // sometimes the account of another customer
	switch c.number(0, 39, "difference") {
	case 0:
		cmd.AmountMinor++
	case 1:
		cmd.Currency = "USD"
	case 2:
		cmd.CreditorAccount += "1"
	case 3:
		cmd.CreditorName += "."
	case 4:
		cmd.SessionExpiresMs = int64(c.now) - int64(c.number(0, int(minute), "over"))
	}
	if sent := c.sent[who]; sent != nil && rapid.Bool().Draw(c.t, "sent") {
		cmd.PaymentId, cmd.Factor, cmd.FactorStep = sent.Subject, command.Factor_FACTOR_MESSAGE, sent.Number
	} else if proof := c.proof(who, a.TOTPStep); proof.Factor != command.Factor_FACTOR_TOTP {
		cmd.Factor, cmd.FactorStep, cmd.Credential, cmd.SignCount = proof.Factor, proof.Step, proof.Credential, proof.SignCount
	}
	if c.number(0, 3, "limit") > 0 {
		cmd.TotpMaxMinor = generatedTOTPMax
	}
	if rapid.Bool().Draw(c.t, "queued") { // also in the future, and too long ago
		cmd.ClickedMs = int64(c.now) - int64(c.number(-2, 8, "waited"))*int64(minute)
		cmd.SessionExpiresMs = min(cmd.SessionExpiresMs, cmd.ClickedMs+int64(c.number(0, 5, "idle"))*int64(minute))
	}
	return cmd
}

// proof draws a second factor: mostly a code of the authenticator.
func (c *commandGenerator) proof(who uint64, last int64) *command.Proof {
	switch c.number(0, 7, "factor") {
	case 0:
		return &command.Proof{Factor: command.Factor_FACTOR_MESSAGE, Step: int64(c.number(1, 3, "code"))}
	case 1:
		p := &command.Proof{Factor: command.Factor_FACTOR_PASSKEY, Credential: c.credential(), SignCount: uint32(c.number(0, 2, "count"))}
		if has, _ := c.m.CustomerByID(CustomerID(who)); len(has.Passkeys) > 0 {
			p.Credential = has.Passkeys[0].ID
			p.SignCount += has.Passkeys[0].SignCount
		}
		return p
	}
	return &command.Proof{Factor: command.Factor_FACTOR_TOTP, Step: last + int64(c.number(0, 4, "step"))}
}

func (c *commandGenerator) credential() []byte {
	return []byte{'k', byte('0' + c.number(1, 2, "credential"))}
}

// factors draws a command about second factors.
func (c *commandGenerator) factors(id []byte, who uint64) any {
	a, _ := c.m.Access(CustomerID(who))
	switch c.number(0, 7, "factors") {
	case 6, 7:
		in := passkeySignIn(string(c.credential()), uint32(c.number(0, 3, "count")), c.now-Millis(c.number(0, 1, "age"))*minute)
		if in.Customer = who; rapid.Bool().Draw(c.t, "pays") {
			in.Subject, in.Node, in.Incarnation = id, uint32(c.number(1, 2, "node")), 1
		}
		return in
	case 0, 1:
		c.sent[who] = &command.SendCode{Customer: who, SessionEpoch: c.session(who), Subject: id, Number: int64(c.number(1, 3, "code"))}
		c.sent[who].Again = c.number(0, 3, "again") == 3
		return c.sent[who]
	case 2, 3:
		credential := c.credential()
		return &command.PutPasskey{
			Customer: who, SessionEpoch: c.session(who), Subject: id, Proof: c.proof(who, a.TOTPStep),
			Credential: credential, PublicKey: append([]byte("key of "), credential...), SignCount: uint32(c.number(0, 2, "count")), Name: "Telephone",
		}
	case 4:
		return &command.DropPasskey{Customer: who, SessionEpoch: c.session(who), Subject: id, Proof: c.proof(who, a.TOTPStep), Credential: c.credential()}
	}
	return &command.ResetFactors{Customer: who, Reason: "lost", Operator: "li"}
}

// session draws the newest session, or sometimes an earlier one.
func (c *commandGenerator) session(who uint64) uint64 {
	a, _ := c.m.Access(CustomerID(who))
	return uint64(max(1, int(a.Epoch)-max(0, c.number(0, 5, "session")-3)))
}

// step is a command that was applied alone, with the state before it.
type step struct {
	cmd       *Command
	batch     *Batch
	batchTerm uint64
	entryTerm uint64
	before    map[PaymentID]Payment
	access    map[CustomerID]Access
	result    Result
	changes   []Change
	m         *Machine
}

// confirmationIn returns the confirmation of an Authorise or an Accept, or nil.
func confirmationIn(c *Command) *command.Authorise {
	return cmp.Or(c.GetAuthorise(), c.GetAccept().GetConfirmation())
}

// clicked returns the time as of which the command's session and code count.
func (s step) clicked() Millis {
	at := Millis(s.cmd.GetAuthorise().GetClickedMs())
	if at == 0 || at > s.m.Now() {
		return s.m.Now()
	}
	return max(at, s.m.Now()-5*minute)
}

// walk applies a random log, and calls see after each command. It returns the log as it would be on disk.
func walk(t *rapid.T, m *Machine, see func(step)) []entry {
	return walkFor(t, m, rapid.IntRange(20, 120).Draw(t, "steps"), generatedPayments, see)
}

func walkFor(t *rapid.T, m *Machine, steps, ids int, see func(step)) []entry {
	return newCommandGenerator(t, m, ids).walk(steps, see)
}

func (c *commandGenerator) walk(steps int, see func(step)) []entry {
	t, m, first := c.t, c.m, c.first
	var log []entry
	for i := range len(first) + steps {
		var cmd *Command
		entryTerm := c.term
		if i < len(first) {
			cmd = wrap(named("first", strconv.Itoa(i)), first[i])
		} else {
			switch c.number(0, 19, "event") {
			case 0:
				c.term++
				entryTerm = c.term
			case 1:
				entryTerm = c.term + 1
			case 2:
				c.now += Millis(c.number(0, int(40*minute), "wait"))
			case 3:
				c.now -= Millis(c.number(0, int(minute), "back"))
			case 4:
				if c.number(0, 3, "leaps") == 0 {
					c.now += Millis(c.number(0, int(60*hour), "leap"))
				}
			}
			cmd = c.command()
		}
		s := step{cmd: cmd, batchTerm: c.term, entryTerm: entryTerm, before: paymentsOf(m), access: accessOf(m), m: m}
		b := &Batch{Version: VersionNewest, Term: c.term, StampMs: int64(c.now), Commands: []*Command{cmd}}
		results, changes, err := m.Apply(entryTerm, b, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		bytes, err := b.MarshalVT()
		if err != nil {
			t.Fatal(err)
		}
		log = append(log, entry{entryTerm, bytes})
		s.batch = b
		s.result = results[0]
		s.changes = changes
		if see != nil {
			see(s)
		}
	}
	return log
}

// entry is an entry of the Raft log as stored on disk.
type entry struct {
	term  uint64
	bytes []byte
}

func (e entry) apply(t interface{ Fatal(...any) }, m *Machine) []Result {
	var b Batch
	if err := b.UnmarshalVT(e.bytes); err != nil {
		t.Fatal(err)
	}
	results, _, err := m.Apply(e.term, &b, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return results
}

func paymentsOf(m *Machine) map[PaymentID]Payment {
	all := map[PaymentID]Payment{}
	m.Payments(func(p Payment) bool {
		all[p.ID] = p
		return true
	})
	return all
}

func accessOf(m *Machine) map[CustomerID]Access {
	all := map[CustomerID]Access{}
	for id := CustomerID(1); id <= 4; id++ {
		if a, ok := m.Access(id); ok {
			all[id] = a
		}
	}
	return all
}

func newSmall() *Machine { return New(NewMemoryStore(), smallLimits()) }

func TestAtMostOneDebit_OneGrantAndOneReferencePerPayment(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		granted := map[PaymentID]Payment{}
		references := map[string]PaymentID{}
		walk(t, newSmall(), func(s step) {
			for _, c := range s.changes {
				if c.To != StateAuthorised {
					continue
				}
				if first, twice := granted[c.Payment]; twice {
					t.Fatalf("%v was granted to %v, and then again", c.Payment, first.Executor)
				}
				if s.batchTerm != s.entryTerm {
					t.Fatalf("%v was granted by the gate of term %d in an entry of term %d", c.Payment, s.batchTerm, s.entryTerm)
				}
				p, _ := s.m.Payment(c.Payment)
				if other, taken := references[p.Wire.RRN]; taken {
					t.Fatalf("%v and %v have the same reference %s", other, p.ID, p.Wire.RRN)
				}
				granted[p.ID], references[p.Wire.RRN] = p, p.ID
			}
			// If an Authorise is answered with Done, its executor must be the one in the payment.
			if a := s.cmd.GetAuthorise(); a != nil && s.result.Verdict == Done && s.result.Payment.Executor != (Executor{NodeID(a.Node), a.Incarnation}) {
				t.Fatalf("%v was done, but the executor is %v", a, s.result.Payment.Executor)
			}
			for id, p := range paymentsOf(s.m) {
				if first, ok := granted[id]; ok && (p.Executor != first.Executor || p.Wire != first.Wire || p.Customer != first.Customer || p.Granted != first.Granted) {
					t.Fatalf("the grant %+v became %+v", first, p)
				}
			}
		})
	})
}

func TestStatusNeverGoesBack_InRandomHistories(t *testing.T) {
	next := map[State][]State{
		StateNone:       {StateReceived},
		StateReceived:   {StateAuthorised, StateCancelled, StateExpired},
		StateAuthorised: {StateSettled, StateRejected, StateInDoubt},
		StateInDoubt:    {StateSettled, StateRejected, StateReversing, StateInDoubt}, // the last for another reason
		StateReversing:  {StateRejected, StateSettled},                               // the last only by an operator
	}
	rapid.Check(t, func(t *rapid.T) {
		walk(t, newSmall(), func(s step) {
			now := paymentsOf(s.m)
			changed := map[PaymentID]bool{}
			for _, c := range s.changes {
				if changed[c.Payment] {
					t.Fatalf("one command changed %v twice", c.Payment)
				}
				changed[c.Payment] = true
				entersBacklog := c.accepts() && s.before[c.Payment].Reason == ReasonNone && now[c.Payment].Reason == ReasonAccepted
				failsInBacklog := s.before[c.Payment].Reason == ReasonAccepted && c.To == StateRejected
				if !slices.Contains(next[c.From], c.To) && !entersBacklog && !failsInBacklog {
					t.Fatalf("%v went from %v to %v", c.Payment, c.From, c.To)
				}
				if before := s.before[c.Payment]; before.State != c.From || before.Version+1 != c.Version || now[c.Payment].Version != c.Version {
					t.Fatalf("%+v, but it was %v version %d", c, before.State, before.Version)
				}
			}
			for id, p := range s.before {
				after, kept := now[id]
				if !kept && (!p.State.Final() || s.cmd.GetPrune() == nil) {
					t.Fatalf("%v, which was %v, has disappeared", id, p.State)
				}
				if p.State == StateReceived && after.State == StateReceived {
					p.Executor = after.Executor // nobody is told where its confirmation may wait
				}
				if s.cmd.GetRecordAnswer() != nil || s.cmd.GetSettle() != nil && !p.State.Final() {
					p.Answers = after.Answers // they are for operators, and no part of how the payment stands
				}
				if s.cmd.GetBumpEpoch().GetRestoredAtMs() != 0 && !p.State.Final() {
					p.Version = max(p.Version, after.Version) // a restore skips versions
				}
				if s.cmd.GetCloseContradictions() != nil || s.cmd.GetCloseManyContradictions() != nil {
					p.Contradicted = after.Contradicted // the mark stops refunds, and leaves the status as it is
				}
				if kept && !changed[id] && after != p {
					t.Fatalf("a payment changed, but no change was reported:\n%+v became\n%+v", p, after)
				}
			}
			locksFactor := s.cmd.GetAttempt() != nil && s.result.Verdict == Locked
			mayChange := s.result.Verdict == Done || s.result.Verdict == Rejected || locksFactor
			if !mayChange && len(s.changes) > 0 {
				t.Fatalf("the verdict is %v, but there were changes: %v", s.result.Verdict, s.changes)
			}
		})
	})
}

// checkUntil checks random histories until they have tried the rare case that the test is about often enough. A fixed
// number of histories would fail by bad luck once in a while.
func checkUntil(t *testing.T, tried *int, enough int, check func(*rapid.T)) {
	t.Helper()
	for round := range 200 {
		rapid.Check(t, func(t *rapid.T) {
			for range round { // with a fixed seed, each round would otherwise repeat the first
				rapid.Uint64().Draw(t, "offset")
			}
			check(t)
		})
		if *tried >= enough {
			return
		}
	}
	t.Errorf("what this test is about was tried only %d times, want at least %d; the random commands must try it more often", *tried, enough)
}

func TestOutMeansOut_EndedSessionGetsNoGrant(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		endedUpTo := map[uint64]uint64{} // the end of a session is also that of all earlier ones
		end := func(who, epoch uint64) { endedUpTo[who] = max(endedUpTo[who], epoch) }
		walk(t, newSmall(), func(s step) {
			type ofSession interface {
				GetCustomer() uint64
				GetSessionEpoch() uint64
			}
			for _, c := range []ofSession{s.cmd.GetChangePassword(), s.cmd.GetReplacePassword(), s.cmd.GetEndSession()} {
				if s.result.Verdict == Done {
					end(c.GetCustomer(), c.GetSessionEpoch())
				}
			}
			if a := s.cmd.GetAttempt(); a.GetFactor() == command.Factor_FACTOR_TOTP && s.result.Verdict == Locked {
				end(a.Customer, uint64(s.result.Access.Epoch))
			}
			if a := confirmationIn(s.cmd); a != nil && s.result.Verdict == Done && a.SessionEpoch <= endedUpTo[a.Customer] {
				t.Fatalf("granted to session %d of customer %d, which has ended", a.SessionEpoch, a.Customer)
			}
		})
	})
}

func TestUnknownIsNotFailed_OnlyTheCoreOrAnOperatorEndsADoubt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		walk(t, newSmall(), func(s step) {
			for _, c := range s.changes {
				word, code := s.cmd.GetSettle().GetOutcome(), s.cmd.GetSettle().GetResponseCode()
				notSent := s.cmd.GetNotSent() != nil
				doubtful := slices.Contains([]string{"09", "25", "94", "96"}, code)
				switch {
				case s.cmd.GetResolve() != nil || s.cmd.GetApproveResolution() != nil: // see TestAnOperatorEndsOnlyWhatTheySaw…
				case c.From == StateReversing && s.cmd.GetReversed() == nil:
					t.Fatalf("%v left the state reversing through %v", c, s.cmd)
				case c.To == StateSettled && word != command.Outcome_OUTCOME_APPROVED:
					t.Fatalf("%v was settled through %v", c, s.cmd)
				case c.To == StateSettled && s.before[c.Payment].Reason == ReasonCoreDiffers && s.cmd.GetSettle().Source == command.Source_SOURCE_INQUIRY && !s.cmd.GetSettle().Differs:
					t.Fatalf("%v was settled through %v, although the core had named another debit", c, s.cmd)
				case c.From == StateAuthorised && c.To == StateRejected && !notSent && (word != command.Outcome_OUTCOME_DECLINED || doubtful),
					c.From == StateInDoubt && c.To == StateRejected && (word != command.Outcome_OUTCOME_DECLINED || doubtful):
					t.Fatalf("%v was rejected through %v", c, s.cmd)
				}
			}
		})
	})
}

func TestToldOnceCommitted_ChangesStayInTheOutboxUntilDelivered(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := map[uint64]Notice{}
		last := uint64(0)
		walk(t, newSmall(), func(s step) {
			disabled := false
			if done := s.cmd.GetOutboxDone(); done != nil && s.result.Verdict == Done {
				if done.Delivery == command.Delivery_DELIVERY_GONE {
					clear(want)
				}
				for _, sequence := range done.Sequences {
					delete(want, sequence)
				}
			}
			if p, ok := s.m.Partner(1); ok {
				disabled = p.WebhooksDisabled
			}
			for _, c := range s.changes {
				p, _ := s.m.Payment(c.Payment)
				newState := c.From != StateNone && c.From != c.To
				announced := newState || c.accepts()
				if announced && p.NotificationURI != "" && !disabled {
					last++
					want[last] = Notice{Sequence: last, Partner: p.Partner, Payment: p.ID, Version: c.Version, State: c.To, Reason: p.Reason.Shown(p.Kind), At: s.m.Now()}
				}
			}
			got := map[uint64]Notice{}
			for _, n := range s.m.Notices(1, 0, 1000) {
				got[n.Sequence] = n
			}
			if prune := s.cmd.GetPrune(); prune != nil {
				for sequence, n := range want {
					if _, kept := got[sequence]; !kept && n.At < Millis(prune.OutboxBeforeMs) {
						delete(want, sequence)
					}
				}
			}
			if !maps.Equal(got, want) {
				t.Fatalf("after %v the outbox is\n%v\nwant\n%v", s.cmd, got, want)
			}
		})
	})
}

func TestEverythingIsBounded_NoTableExceedsItsLimit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := smallLimits()
		l.OpenPayments = rapid.IntRange(2, 5).Draw(t, "open") // sometimes the limit for all partners is reached first
		m := New(NewMemoryStore(), l)
		walk(t, m, func(s step) {
			c := s.m.Counts()
			f := func(got, limit int, what string) {
				t.Helper()
				if got > limit || got < 0 {
					t.Fatalf("%d %s, the limit is %d", got, what, limit)
				}
			}
			f(c.Open, l.OpenPayments, "open payments")
			f(c.Outbox, l.Notices, "notices")
			f(c.Partners, l.Partners, "partners")
			f(c.Customers, l.Customers, "customers")
			f(len(s.m.keys), l.Keys, "keys")
			f(s.m.dedup.cells.len(), l.CommandIDs, "command ids")
			f(int(s.m.idempotency), l.Stored, "idempotency keys")
			f(len(s.m.contradictions), l.Contradictions, "contradictions")
			f(len(s.m.proposals), l.Proposals, "proposals")
			f(len(s.m.members.Nodes), l.Nodes, "nodes")
			f(len(s.m.members.Tokens), l.Tokens, "tokens")
			stored := 0
			for _, n := range c.ByState {
				stored += int(n)
			}
			f(stored, l.Stored, "payments")
			for _, p := range s.m.partners {
				f(p.open, l.PartnerOpen, "open payments of one partner")
				f(int(p.outbox), l.PartnerNotices, "notices of one partner")
			}
			consistent(t, s.m)
		})
	})
}

// consistent checks that the tables agree with each other and with the store.
func consistent(t *rapid.T, m *Machine) {
	t.Helper()
	rows := map[byte]int{}
	_ = m.store.Scan([]byte{0}, []byte{0xff}, func(key, _ []byte) bool {
		rows[key[0]]++
		return true
	})
	c := m.Counts()
	finished := 0
	for _, n := range m.finished {
		finished += int(n)
	}
	f := func(got, want int, what string) {
		t.Helper()
		if got != want {
			t.Fatalf("%s: %d, want %d", what, got, want)
		}
	}
	f(rows[keyPayment], finished, "finished payments in the store")
	f(rows[keyNotice], c.Outbox, "notices in the store")
	f(rows[keyIdempotency], int(m.idempotency), "idempotency keys in the store")
	f(rows[keyTime], int(m.idempotency), "times of idempotency keys in the store")
	f(rows[keyCustomer], c.Customers, "customers in the store")
	f(rows[keyUsername], c.Customers, "usernames in the store")
	f(rows[keyBlock], m.blocked, "blocked customers in the store")
	f(len(m.open.expiry)+m.open.granted, c.Open, "open payments in their orders")
	f(m.open.cells.len(), c.Open, "cells in use")
	f(m.dedup.cells.len(), len(m.dedup.index), "command ids")
	open := 0
	for i, d := range m.contradictions {
		f(m.contradictionIndex[d.key()], i, "place of a contradiction")
		if d.Closed == 0 {
			open++
		}
	}
	f(len(m.contradictionIndex), len(m.contradictions), "places of contradictions")
	f(c.Contradictions, open, "open contradictions")
	histories(t, m)
	backlogAgrees(t, m)
	blocks := 0
	for _, slot := range inOrder(&m.open.cells) {
		blocks += (int(m.open.cells.at(slot).textBytes) + 59) / 60
	}
	f(m.open.texts.blocks.len(), blocks, "blocks of text")
	for i, d := range m.open.expiry {
		f(int(m.open.links[d.slot].heap), i, "place in the heap")
		if parent := (i - 1) / 2; i > 0 && m.open.sooner(d, m.open.expiry[parent]) {
			t.Fatalf("the heap is out of order at %d", i)
		}
	}
}

// histories compares the lists that customers are shown, in pages of two, with their payments.
func histories(t *rapid.T, m *Machine) {
	t.Helper()
	want := map[CustomerID][]Payment{}
	m.Payments(func(p Payment) bool {
		if p.Granted != 0 {
			want[p.Customer] = append(want[p.Customer], p)
		}
		return true
	})
	for customer := CustomerID(0); customer <= 4; customer++ {
		slices.SortFunc(want[customer], func(a, b Payment) int { return strings.Compare(b.Wire.RRN, a.Wire.RRN) })
		var got []Payment
		for last := (PaymentID{}); ; last = got[len(got)-1].ID {
			n := len(got)
			if got = m.PaymentsOf(got, customer, last, 2); len(got) < n+2 {
				break
			}
		}
		if !slices.Equal(got, want[customer]) {
			t.Fatalf("customer %d is shown\n%v\nwant\n%v", customer, got, want[customer])
		}
	}
	keys := 0
	_ = m.store.Scan([]byte{keyHistory, 0}, []byte{keyHistory + 1}, func(_, _ []byte) bool {
		keys++
		return true
	})
	for _, customers := range want {
		for i := range customers {
			if customers[i].State.Final() {
				keys--
			}
		}
	}
	if keys != 0 || len(m.open.byCustomer) > m.open.granted {
		t.Fatalf("%d keys too many in the store, %d lists of %d granted payments", keys, len(m.open.byCustomer), m.open.granted)
	}
}

func TestNothingAcknowledgedIsLost_SnapshotAndReplayGiveTheSameState(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newSmall()
		var answers []Result
		log := walk(t, m, func(s step) { answers = append(answers, s.result) })
		want, wantStore := m.Digest(), storeDigest(t, m)

		// A second node replays the log, stops somewhere, and continues from its snapshot.
		store := NewMemoryStore()
		n := New(store, smallLimits())
		stop := rapid.IntRange(0, len(log)).Draw(t, "stop")
		for _, e := range log[:stop] {
			e.apply(t, n)
		}
		live, saved := n.Live(), store.Clone()
		for i, e := range log[stop:] {
			for j, r := range e.apply(t, n) {
				if r != answers[stop+i+j] {
					t.Fatalf("in the replay, %v was answered with %+v, at first with %+v", e, r, answers[stop+i])
				}
			}
		}
		if n.Digest() != want || storeDigest(t, n) != wantStore {
			t.Fatal("the same log gave a different state")
		}
		var snapshot bytes.Buffer
		if _, err := live.WriteTo(&snapshot); err != nil { // must show the state from before
			t.Fatal(err)
		}
		again := New(saved, smallLimits())
		size := int64(snapshot.Len())
		snapshot.WriteString("what follows")
		if got, err := again.ReadFrom(&snapshot); err != nil || got != size {
			t.Fatalf("read %d of %d bytes: %v", got, size, err)
		}
		for _, e := range log[stop:] {
			e.apply(t, again)
		}
		if again.Digest() != want || storeDigest(t, again) != wantStore {
			t.Fatal("a snapshot and the log after it gave a different state than the whole log")
		}
		if a, b := fmt.Sprint(again.Expired(stampMax, 100)), fmt.Sprint(m.Expired(stampMax, 100)); a != b {
			t.Fatalf("expired: %s, want %s", a, b)
		}
		histories(t, again)
		backlogAgrees(t, again)
		if a, b := unresolved(again), unresolved(m); !slices.Equal(a, b) {
			t.Fatalf("unresolved: %v, want %v", a, b)
		}
		if a, b := again.Line(), m.Line(); a != b {
			t.Fatalf("the line: %+v, want %+v", a, b)
		}
	})
}

func unresolved(m *Machine) (all []Open) {
	m.Unresolved(func(o Open) bool {
		all = append(all, o)
		return true
	})
	return all
}

func storeDigest(t *rapid.T, m *Machine) [32]byte {
	t.Helper()
	sum, err := m.StoreDigest()
	if err != nil {
		t.Fatal(err)
	}
	return sum
}
