package journal

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"netbank/cluster/journal/command"
)

var record = flag.Bool("record", false, "record the journal fixture anew; only for a new Batch.version")

// The recorded journals. The first was written by the first version. Others were written by the first versions with the
// cluster's membership and with operators' targets. The journals with a waiting line and with second factors continue the
// one with the membership. The one with a day's sum of authenticator codes continues the last of these, the one with
// closed contradictions continues that, the one with sign-ins that name the password continues the latter, the one with a
// payment that a restore has cancelled continues that, the one with a blocked customer continues the latter, the one with
// codes for two payments at once continues that, the one with a guess at a code by message continues the latter, the one
// with a code that names its telephone number continues that, the one with a secret sealed anew continues the latter, the
// one with tokens that a restore has ended continues that, the one with attempts that name their payment continues the
// latter, the one with a debit of another amount continues that, and the one with everything of version 14 continues the
// latter.
const (
	fixture           = "testdata/journal-v1"
	fixtureMembership = "testdata/journal-v1-membership"
	fixtureWishes     = "testdata/journal-v1-wishes"
	fixtureLine       = "testdata/journal-v1-line"
	fixtureFactors    = "testdata/journal-v1-factors"
	fixtureTOTP       = "testdata/journal-v2-totp"
	fixtureClosed     = "testdata/journal-v2-closed"
	fixturePassword   = "testdata/journal-v3-password"
	fixtureRestored   = "testdata/journal-v4-restored"
	fixtureBlock      = "testdata/journal-v5-block"
	fixtureCodes      = "testdata/journal-v7-codes"
	fixtureGuesses    = "testdata/journal-v8-guesses"
	fixtureSentTo     = "testdata/journal-v9-sent-to"
	fixtureReseal     = "testdata/journal-v10-reseal"
	fixtureTokens     = "testdata/journal-v11-tokens"
	fixtureSubject    = "testdata/journal-v12-subject"
	fixtureDiffers    = "testdata/journal-v13-differs"
	fixtureCores      = "testdata/journal-v14-cores"
)

// recorded reads the entries of a recorded journal. Each consists of 8 bytes of term, 4 of length, and the batch.
func recorded(t testing.TB, fixture string) (log []entry) {
	t.Helper()
	b, err := os.ReadFile(fixture + ".bin")
	if err != nil {
		t.Fatal(err)
	}
	for len(b) > 0 {
		size := 12 + binary.BigEndian.Uint32(b[8:])
		log = append(log, entry{binary.BigEndian.Uint64(b), b[12:size]})
		b = b[size:]
	}
	return log
}

// TestRecordedJournalsReplay checks that recorded entries keep their meaning in every later version. If it fails, do not
// record them again: the meaning of a command has changed, which requires a new Batch.version.
func TestRecordedJournalsReplay(t *testing.T) {
	if *record {
		recordLine(t)
		recordFactors(t)
		recordTOTP(t)
		recordClosed(t)
		recordPassword(t)
		recordRestored(t)
		recordBlock(t)
		recordCodes(t)
		recordGuesses(t)
		recordSentTo(t)
		recordReseal(t)
		recordTokens(t)
		recordSubject(t)
		recordDiffers(t)
	}
	replayed(t, fixture)
	if m := replayed(t, fixtureMembership); len(m.Membership().Nodes) < 2 || len(m.Membership().Authorities) == 0 {
		t.Error("the recorded journal has no membership")
	}
	if m := replayed(t, fixtureWishes); !wished(m) {
		t.Error("the recorded journal has no wishes")
	}
	if l := replayed(t, fixtureLine).Line(); l.Entered != 1 || l.Waiting != 2 {
		t.Errorf("the line of the recorded journal is %+v", l)
	}
	m := replayed(t, fixtureFactors)
	if c, ok := m.CustomerByID(recordedCustomer); !ok || len(c.Passkeys) != 1 || string(c.Passkeys[0].ID) != "k2" || c.Passkeys[0].SignCount != 10 || string(c.PasswordSealed) != "third" {
		t.Errorf("the customer of the recorded journal is %+v", c)
	}
	if c, ok := replayed(t, fixtureTOTP).CustomerByID(recordedCustomer - 1); !ok || !slices.Equal(c.ByTOTP, []Money{{12_345, "CNY"}}) {
		t.Errorf("the codes of the recorded customer have confirmed %v", c.ByTOTP)
	}
	if c := replayed(t, fixtureClosed).Contradictions(1000); len(c) < 2 || c[len(c)-2].Reason != "refunded" || c[len(c)-1].Closed != 0 {
		t.Errorf("the contradictions of the recorded journal are %+v", c)
	}
	if a, ok := replayed(t, fixturePassword).Access(recordedCustomer - 2); !ok || a.Epoch != 1 || a.Lanes[LaneUnknownDevice].Failures != 0 || a.Lanes[LaneOneTimeCode].Failures != 1 {
		t.Errorf("the sign-in state of the recorded customer is %+v", a)
	}
	if before, after := replayed(t, fixturePassword).Counts(), replayed(t, fixtureRestored).Counts(); after.ByState[StateCancelled] != before.ByState[StateCancelled]+1 {
		t.Errorf("the recorded restore has cancelled %d payments", after.ByState[StateCancelled]-before.ByState[StateCancelled])
	}
	m = replayed(t, fixtureBlock)
	blocked, _ := m.Access(recordedCustomer)
	free, _ := m.Access(recordedCustomer + 1)
	if !blocked.Blocked || !blocked.Ended || free.Blocked || free.Ended {
		t.Errorf("the recorded block left %+v and %+v", blocked, free)
	}
	if codes := replayed(t, fixtureCodes).otherCodes(recordedCustomer - 3); len(codes) != 1 || codes[0].number != 0 || codes[0].times != 1 {
		t.Errorf("the codes in the recorded journal are %+v", codes)
	}
	if a, ok := replayed(t, fixtureGuesses).Access(recordedCustomer - 3); !ok || a.TOTPStep != 61 || a.Lanes[LaneOneTimeCode].Failures != 1 {
		t.Errorf("the sign-in state of the customer who guessed is %+v", a)
	}
	if before, after := replayed(t, fixtureGuesses).Counts(), replayed(t, fixtureSentTo).Counts(); after.ByState[StateAuthorised] != before.ByState[StateAuthorised]+1 {
		t.Errorf("the recorded code has confirmed %d payments", after.ByState[StateAuthorised]-before.ByState[StateAuthorised])
	}
	if c, ok := replayed(t, fixtureReseal).CustomerByID(recordedCustomer); !ok || string(c.PasswordSealed) != "sealed anew" {
		t.Errorf("the recorded customer's password is %q", c.PasswordSealed)
	}
	if tokens := replayed(t, fixtureTokens).Membership().Tokens; len(tokens) != 0 {
		t.Errorf("the recorded restore left the tokens %+v", tokens)
	}
	waiting := 0
	replayed(t, fixtureSubject).Payments(func(p Payment) bool {
		if p.State == StateReceived && p.Executor == (Executor{3, 7}) {
			waiting++
		}
		return true
	})
	if waiting != 1 {
		t.Errorf("of the recorded payments, the confirmations of %d may wait, want 1", waiting)
	}
	differ := 0
	replayed(t, fixtureDiffers).Payments(func(p Payment) bool {
		if p.State == StateInDoubt && p.Reason == ReasonCoreDiffers {
			differ++
		}
		return true
	})
	if differ != 1 {
		t.Errorf("of the recorded payments, the core has debited %d differently, want 1", differ)
	}
}

// recordDiffers extends the recorded journal: the core names another debit for a payment that was in doubt already.
func recordDiffers(t *testing.T) {
	recordOn(t, fixtureSubject, fixtureDiffers, func(b *bank, apply func(body any)) {
		var doubted PaymentID
		b.m.Unresolved(func(o Open) bool {
			doubted = o.ID
			return o.State != StateInDoubt
		})
		apply(&command.Settle{PaymentId: doubted[:], Outcome: command.Outcome_OUTCOME_IN_DOUBT, Source: command.Source_SOURCE_EXECUTOR, ResponseCode: "00", Differs: true})
	})
}

// recordSubject extends the recorded journal by attempts for two payments, of which one is refused.
func recordSubject(t *testing.T) {
	recordOn(t, fixtureTokens, fixtureSubject, func(b *bank, apply func(body any)) {
		for _, n := range []int{8000, 8001} {
			c := b.creation(n)
			apply(c)
			apply(&command.Attempt{Customer: recordedCustomer - 2, Factor: command.Factor_FACTOR_TOTP, Subject: c.PaymentId, Node: 3, Incarnation: 7})
			if n == 8000 {
				apply(&command.FactorPassed{Customer: recordedCustomer - 2, SessionEpoch: 1, Factor: command.Factor_FACTOR_TOTP, Subject: c.PaymentId, Node: 3, Incarnation: 7})
			}
		}
	})
}

// recordTokens extends the recorded journal by a join token and a restore.
func recordTokens(t *testing.T) {
	recordOn(t, fixtureReseal, fixtureTokens, func(b *bank, apply func(body any)) {
		apply(putToken(2000, command.Role_ROLE_WORKER, 1, b.now+hour))
		apply(&command.BumpEpoch{})
	})
}

// recordReseal extends the recorded journal by a password sealed under another key.
func recordReseal(t *testing.T) {
	recordOn(t, fixtureSentTo, fixtureReseal, func(b *bank, apply func(body any)) {
		c, _ := b.m.CustomerByID(recordedCustomer)
		apply(resealing(command.Secret_SECRET_PASSWORD, recordedCustomer, string(c.PasswordSealed), "sealed anew"))
	})
}

// recordRestored extends the recorded passwords by a payment that a restore cancels.
func recordRestored(t *testing.T) {
	recordOn(t, fixturePassword, fixtureRestored, func(b *bank, apply func(body any)) {
		c := b.creation(2000)
		apply(c)
		apply(&command.CancelPayment{PaymentId: c.PaymentId, Restored: true})
	})
}

// recordOn extends a recorded journal. play applies the additional commands, each in an entry of its own.
func recordOn(t *testing.T, from, to string, play func(b *bank, apply func(body any))) {
	t.Helper()
	log := recorded(t, from)
	m := New(NewMemoryStore(), DefaultLimits())
	for _, e := range log {
		e.apply(t, m)
	}
	b := bank{t: t, m: m, now: m.Now() + second}
	play(&b, func(body any) {
		t.Helper()
		b.count++
		cmd := wrap(named(strings.TrimPrefix(to, fixture+"-"), string(rune(b.count))), body)
		batch := &Batch{Version: VersionNewest, Term: 1, StampMs: int64(b.now), Commands: []*Command{cmd}}
		contents, err := batch.MarshalVT()
		if err != nil {
			t.Fatal(err)
		}
		log = append(log, entry{1, contents})
		if r := log[len(log)-1].apply(t, m)[0]; r.Verdict != Done {
			t.Fatalf("%T: %v", body, r.Verdict)
		}
	})
	var out []byte
	for _, e := range log {
		out = binary.BigEndian.AppendUint64(out, e.term)
		out = binary.BigEndian.AppendUint32(out, uint32(len(e.bytes)))
		out = append(out, e.bytes...)
	}
	if err := errors.Join(os.WriteFile(to+".bin", out, 0o644), os.WriteFile(to+".digest", []byte(digestLines(t, m)), 0o644)); err != nil {
		t.Fatal(err)
	}
}

func replayed(t *testing.T, fixture string) *Machine {
	t.Helper()
	m := New(NewMemoryStore(), DefaultLimits())
	states, verdicts := map[State]int{}, map[Verdict]int{}
	for _, e := range recorded(t, fixture) {
		for _, r := range e.apply(t, m) {
			states[r.Payment.State]++
			verdicts[r.Verdict]++
		}
	}
	want, err := os.ReadFile(fixture + ".digest")
	if err != nil {
		t.Fatal(err)
	}
	if got := digestLines(t, m); got != string(want) {
		t.Errorf("the recorded journal gives\n%swant\n%s", got, want)
	}
	for s := StateReceived; s <= StateReversing; s++ {
		if states[s] == 0 {
			t.Errorf("the recorded journal contains no %v", s)
		}
	}
	t.Logf("verdicts: %v", verdicts)
	return m
}

func digestLines(t *testing.T, m *Machine) string {
	live := m.Digest()
	store, err := m.StoreDigest()
	if err != nil {
		t.Fatal(err)
	}
	return "live " + hex.EncodeToString(live[:]) + "\nstore " + hex.EncodeToString(store[:]) + "\n"
}

// FuzzApply applies arbitrary bytes as a Raft entry. The machine must stay consistent: a snapshot of it can be written
// and read, and gives the same state.
func FuzzApply(f *testing.F) {
	for i, e := range recorded(f, fixture) {
		if i%7 == 0 {
			f.Add(e.term, e.bytes)
		}
	}
	f.Add(uint64(1), []byte{0x08, 0x01, 0x22, 0x03, 0x9a, 0x06, 0x00})
	for i, body := range append(membershipBodies(morning), wishBodies(morning)...) {
		batch := &Batch{Version: Version, Term: 1, StampMs: int64(morning), Commands: []*Command{wrap(named("seed", string(rune('a'+i))), body)}}
		entry, err := batch.MarshalVT()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(uint64(1), entry)
	}
	closing, err := (&Batch{Version: Version, Term: 1, StampMs: int64(morning), Commands: contradicted(paymentID(1, morning))}).MarshalVT()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(uint64(1), closing)
	for _, e := range recorded(f, fixtureQueue)[len(recorded(f, fixtureDiffers)):] {
		f.Add(e.term, e.bytes)
	}
	accepted := paymentID(3, morning)
	for i, body := range []proto.Message{
		accepting((&bank{now: morning}).consent(paymentID(2, morning), 3)), bookingOf(accepted), checking(restarted), releasingBacklog("ann"),
		endingUnbooked(morning, accepted), &command.EndUnbooked{}, blocking(1, true),
	} {
		batch := &Batch{Version: VersionBacklog, Term: 1, StampMs: int64(morning), Commands: []*Command{wrap(named("backlog", string(rune('a'+i))), body)}}
		entry, err := batch.MarshalVT()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(uint64(1), entry)
	}
	f.Fuzz(func(t *testing.T, term uint64, contents []byte) {
		var b Batch
		if b.UnmarshalVT(contents) != nil {
			return
		}
		bank := newBank(t, smallLimits())
		id := bank.create(1)
		bank.must(Done, bank.consent(id, 1))
		bank.create(2)
		order := bank.creation(3)
		order.BookByMs = int64(bank.now + hour)
		bank.must(Done, accepting(bank.attempted(order)))
		before := bank.m.Digest()
		results, _, err := bank.m.Apply(term, &b, nil, nil)
		if err != nil {
			if !errors.Is(err, ErrVersion) || bank.m.Digest() != before {
				t.Fatalf("refused with %v, but the state changed: %v", err, bank.m.Digest() != before)
			}
			return
		}
		if len(results) != len(b.Commands) {
			t.Fatalf("%d results for %d commands", len(results), len(b.Commands))
		}
		again, _ := restored(t, bank.m, bank.store, smallLimits())
		if again.Digest() != bank.m.Digest() {
			t.Fatal("the snapshot gives a different state")
		}
		exercise(t, again)
	})
}

// FuzzReadFrom reads arbitrary bytes as a snapshot, and as the contents of a snapshot with a correct checksum.
func FuzzReadFrom(f *testing.F) {
	b := newBank(f, smallLimits())
	id := b.create(1)
	b.must(Done, b.consent(id, 1))
	b.create(2)
	whole := snapshotOf(f, b.m).Bytes()
	f.Add(whole)
	f.Add(whole[:len(whole)/2])
	f.Add(whole[len(snapshotMagic)+2+4 : len(whole)-36]) // the contents alone
	for _, body := range append(membershipBodies(b.now), wishBodies(b.now)...) {
		b.must(Done, body)
	}
	f.Add(snapshotOf(f, b.m).Bytes())
	b.must(Done, &command.MoveLine{Closed: true, WatermarkMs: int64(b.now) - 1})
	third := b.create(3)
	b.must(Done, &command.Arrive{PaymentId: third[:]})
	b.must(Done, policy(0))
	lined := snapshotOf(f, b.m).Bytes()
	f.Add(lined)
	counted := b.consent(b.create(4), 2)
	counted.TotpMaxMinor = counted.AmountMinor
	b.must(Done, counted)
	f.Add(snapshotOf(f, b.m).Bytes())
	f.Add(lined[len(snapshotMagic)+2+4 : len(lined)-36])
	for _, c := range contradicted(id) {
		b.apply(1, c)
	}
	f.Add(snapshotOf(f, b.m).Bytes())
	b.must(Done, blocking(1, true))
	newest := snapshotOf(f, b.m).Bytes()
	f.Add(newest)
	f.Add(newest[len(snapshotMagic)+2+4 : len(newest)-36])
	guarded := newBank(f, smallLimits())
	guarded.accepted(100)
	guarded.must(Done, checking(restarted))
	withBacklog := snapshotOf(f, guarded.m).Bytes()
	f.Add(withBacklog[len(snapshotMagic)+2+4 : len(withBacklog)-36])
	for _, name := range []string{snapshotCores, snapshotMandates, snapshotStatistics, snapshotBacklog} {
		recorded, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(recorded)
	}
	f.Fuzz(func(t *testing.T, contents []byte) {
		for _, snapshot := range [][]byte{contents, framed(contents)} {
			store := b.store.Clone()
			m := New(store, smallLimits())
			before := m.Digest()
			n, err := m.ReadFrom(bytes.NewReader(snapshot))
			if n > int64(len(snapshot)) {
				t.Fatalf("read %d of %d bytes", n, len(snapshot))
			}
			if err != nil {
				if !errors.Is(err, ErrSnapshot) && !errors.Is(err, ErrVersion) || m.Digest() != before {
					t.Fatalf("refused with %v, but the state changed: %v", err, m.Digest() != before)
				}
				continue
			}
			again, _ := restored(t, m, store, smallLimits())
			if again.Digest() != m.Digest() {
				t.Fatal("the state is different after it was written and read again")
			}
			exercise(t, m)
		}
	})
}

// framed returns a snapshot with the given records, valid or not, and a correct checksum.
func framed(records []byte) []byte {
	var out bytes.Buffer
	w := newSnapshotWriter(&out)
	w.raw(binary.BigEndian.AppendUint16([]byte(snapshotMagic), snapshotVersion))
	w.add(records)
	w.flush()
	w.raw(make([]byte, 4))
	w.raw(w.sum.Sum(nil))
	return out.Bytes()
}

// exercise reads everything in a machine and changes its payments.
func exercise(t *testing.T, m *Machine) {
	m.Counts()
	m.Keys()
	for i := range m.Membership().Nodes {
		m.Membership().NodeByKey(m.Membership().Nodes[i].Key)
	}
	m.Wishes().Due(smallLimits())
	m.Acts(10)
	m.Partners()
	m.Contradictions(10)
	m.Notices(1, 0, 10)
	m.Expired(stampMax, 100)
	m.Backlog()
	m.WatermarkFor(m.Line().Waiting)
	b := &Batch{Version: Version, Term: 1, StampMs: int64(m.Now())}
	m.Payments(func(p Payment) bool {
		name := p.ID.String()
		for i, body := range []any{settle(p.ID, approved, "00"), &command.CancelPayment{PaymentId: p.ID[:]}, &command.BeginReversal{PaymentId: p.ID[:]}, &command.Reversed{PaymentId: p.ID[:]}} {
			b.Commands = append(b.Commands, wrap(named(name, string(rune('a'+i))), body))
		}
		return true
	})
	b.Commands = append(b.Commands, wrap(named("last", "prune"), &command.Prune{FinishedBeforeMs: int64(stampMax), OutboxBeforeMs: int64(stampMax)}))
	if _, _, err := m.Apply(1, b, nil, nil); err != nil {
		t.Fatal(err)
	}
	if m.Counts().Open != 0 && len(b.Commands) < smallLimits().BatchCommands {
		t.Fatalf("%d payments cannot be finished", m.Counts().Open)
	}
}

func FuzzParsePaymentID(f *testing.F) {
	f.Add("019ab0c4-5b7e-7c3a-9d2f-0123456789ab")
	f.Add("019AB0C4-5B7E-7C3A-9D2F-0123456789AB")
	f.Add("019ab0c4-5b7e-7c3a-9d2f-0123456789a")
	f.Add("019ab0c45b7e-7c3a-9d2f-0123456789ab-")
	f.Add("--------------------------------------")
	f.Fuzz(func(t *testing.T, s string) {
		id, err := ParsePaymentID(s)
		if err != nil {
			if id != (PaymentID{}) {
				t.Fatalf("%q was refused, but returned %v", s, id)
			}
			return
		}
		if id.String() != strings.ToLower(s) {
			t.Fatalf("%q became %v", s, id)
		}
	})
}
