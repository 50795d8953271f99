package journal

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"netbank/cluster/journal/command"

	"pgregory.net/rapid"
)

func (c *commandGenerator) coreCode() string {
	return rapid.SampledFrom([]string{"", "", "909", "12345"}).Draw(c.t, "core's code")
}

// doubt draws a command about a payment without an outcome, mostly about one that is in such a state.
func (c *commandGenerator) doubt(id []byte) any {
	if open := unresolved(c.m); len(open) > 0 && c.number(0, 5, "any") > 0 {
		id = open[c.number(0, min(len(open)-1, 1), "unresolved")].ID[:]
	}
	s, _ := c.m.Standing(PaymentID(id))
	version := s.Version - uint32(c.number(0, 5, "stale")/5)
	paid, operator := rapid.Bool().Draw(c.t, "paid"), rapid.SampledFrom([]string{"ann", "bob"}).Draw(c.t, "operator")
	switch kind := c.number(0, 6, "doubt"); {
	case kind == 0:
		return &command.RecordAnswer{PaymentId: id, Source: command.Source(c.number(0, 3, "source")), CoreCode: c.coreCode()}
	case kind == 1:
		r := Recheck{Payment: PaymentID(id), Due: c.now}
		if due := c.m.Rechecks(stampMax, 1); len(due) > 0 {
			r = due[0]
		}
		return &command.Recheck{PaymentId: r.Payment[:], DueMs: int64(r.Due), NextMs: int64(c.now+hour) * int64(c.number(0, 1, "again"))}
	case s.State == StateAuthorised && kind > 2:
		return &command.MarkInDoubt{PaymentId: id}
	case len(c.m.proposals) > 0 && kind > 2:
		return &command.ApproveResolution{PaymentId: id, Version: version, Paid: paid, Operator: operator}
	}
	return &command.Resolve{PaymentId: id, Version: version, Paid: paid, Reason: "ticket 1", Operator: operator, Approval: c.number(0, 2, "approval") > 0}
}

// reconciliation draws a command about the core's file.
func (c *commandGenerator) reconciliation(id []byte) any {
	const stray = "ZZ0000000001"
	switch c.number(0, 6, "reconciliation") {
	case 4:
		return covering(Span{c.now - hour, c.now})
	case 5:
		return releasing()
	case 6:
		return &command.CloseManyContradictions{UntilMs: int64(c.now), Lost: rapid.Bool().Draw(c.t, "lost"), Reason: "settled", Operator: "ann"}
	case 0:
		return &command.Reconciled{UntilMs: int64(c.now - hour), Unlisted: uint64(c.number(0, 1, "unlisted")), Digest: uint64(c.number(1, 2, "digest")), Reason: "daily", Operator: "ann"}
	case 1:
		return &command.CloseContradictions{Reference: stray, Reason: "refunded", Operator: "ann"}
	}
	return &command.ListDifferences{Differences: []*command.Difference{
		{Reference: stray, Said: SaidDebited, DebitedMinor: 1, Currency: "CNY"},
		{PaymentId: id, Said: rapid.SampledFrom([]string{SaidMissing, SaidReversed, "gone"}).Draw(c.t, "said")},
	}}
}

func TestAnOperatorEndsOnlyWhatTheySaw_AndNeverApprovesTheirOwnDecision(t *testing.T) {
	approved := 0
	checkUntil(t, &approved, 1, func(t *rapid.T) {
		type proposal struct {
			*command.Resolve
			at Millis
		}
		proposed := map[PaymentID]proposal{}
		walkFor(t, newSmall(), 200, 2, func(s step) {
			r, a := s.cmd.GetResolve(), s.cmd.GetApproveResolution()
			if r == nil && a == nil || s.result.Verdict != Done {
				return
			}
			id, approver := s.result.Payment.ID, a.GetOperator()
			if r.GetApproval() {
				if proposed[id] = (proposal{r, s.m.Now()}); len(s.changes) > 0 {
					t.Fatalf("%v took effect without approval", r)
				}
				return
			}
			if a != nil {
				approved++
				p := proposed[id]
				if r = p.Resolve; r == nil || r.Operator == approver || r.Paid != a.Paid || s.m.Now()-p.at >= hour {
					t.Fatalf("%v was accepted; proposed was %v", a, r)
				}
			}
			before, after, act := s.before[id], s.result.Payment, s.m.Acts(1)[0]
			if before.State != StateInDoubt && before.State != StateReversing || before.Version != s.cmd.GetResolve().GetVersion()+a.GetVersion() {
				t.Fatalf("%v ended %+v", s.cmd, before)
			}
			if !after.State.Final() || (after.State == StateSettled) != r.Paid || after.Reason != ReasonByOperator {
				t.Fatalf("%v gave %+v", s.cmd, after)
			}
			if act.Verb != VerbResolve || act.Operator != r.Operator || act.Approver != approver {
				t.Fatalf("%v is in the audit as %+v", s.cmd, act)
			}
		})
	})
}

func TestAFileNeitherReopensNorReplacesAnEntry(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var before []Contradiction
		walk(t, newSmall(), func(s step) {
			after := s.m.Contradictions(100)
			if s.cmd.GetListDifferences() != nil && (len(after) < len(before) || !slices.Equal(after[:len(before)], before)) {
				t.Fatalf("%v changed\n%+v to\n%+v", s.cmd, before, after)
			}
			before = after
		})
	})
}

func TestProposalsAreBounded_AndExpiredOnesMakeRoom(t *testing.T) {
	b := newBank(t, smallLimits())
	first, second := b.inDoubt(1), b.inDoubt(2)
	propose := func(want Verdict, id PaymentID) {
		t.Helper()
		b.must(want, &command.Resolve{PaymentId: id[:], Version: 3, Reason: "ticket 1", Operator: "ann", Approval: true})
	}
	propose(Done, first)
	propose(Done, first)
	propose(TooMany, second)
	b.now += hour
	propose(Done, second)
}

const snapshotCores = "testdata/snapshot-v10.bin"

// recordCores extends the recorded journal by everything that version 14 has added.
func recordCores(t *testing.T) {
	recordOn(t, fixtureDiffers, fixtureCores, func(b *bank, apply func(body any)) {
		const who = 1
		put := customer(who, "somebody else")
		put.Username, put.Person = "successor", command.Person_PERSON_OTHER
		apply(put)
		apply(&command.SignIn{Customer: who})
		apply(&command.PutKey{Id: 9000, Sealed: []byte("sealed"), PerPartner: true})
		var ids [5]PaymentID
		for i := range ids {
			c := b.creation(9000 + i)
			ids[i] = PaymentID(c.PaymentId)
			apply(c)
			consent := b.consent(ids[i], int64(1+i))
			a, _ := b.m.Access(who)
			consent.SessionEpoch = uint64(a.Epoch)
			apply(consent)
			apply(&command.Settle{PaymentId: c.PaymentId, Outcome: command.Outcome_OUTCOME_IN_DOUBT, Source: command.Source_SOURCE_EXECUTOR, ResponseCode: "96", CoreCode: "909"})
		}
		b.now += 2*PruneAfter + hour
		apply(&command.Prune{FinishedBeforeMs: int64(b.now), IdempotencyBeforeMs: int64(b.now)})
		apply(&command.RecordAnswer{PaymentId: ids[1][:], Source: command.Source_SOURCE_INQUIRY, CoreCode: "914"})
		apply(&command.BeginReversal{PaymentId: ids[1][:]})
		apply(&command.Reversed{PaymentId: ids[1][:], ResponseCode: "00", CoreCode: "400", RecheckMs: int64(b.now + minute)})
		apply(&command.Recheck{PaymentId: ids[1][:], DueMs: int64(b.now + minute), NextMs: int64(b.now + hour)})
		apply(&command.Resolve{PaymentId: ids[2][:], Version: 3, Reason: "ticket 1", Operator: "ann"})
		for _, id := range ids[3:] {
			apply(&command.Resolve{PaymentId: id[:], Version: 3, Paid: true, Reason: "ticket 2", Operator: "ann", Approval: true})
		}
		apply(&command.ApproveResolution{PaymentId: ids[3][:], Version: 3, Paid: true, Operator: "bob"})
		apply(&command.Contradiction{PaymentId: ids[3][:], Outcome: command.Outcome_OUTCOME_REVERSED, ResponseCode: "400"})
		apply(&command.BumpEpoch{Restored: true})
		apply(&command.ListDifferences{Differences: []*command.Difference{
			{PaymentId: ids[3][:], Said: SaidMissing}, {Reference: "ZZ0000000001", Said: SaidDebited, DebitedMinor: 1234, Currency: "CNY"},
		}})
		apply(&command.Reconciled{UntilMs: int64(b.now), Unlisted: 2, Digest: 7, Reason: "restored", Operator: "ann", Detail: "core.csv"})
		apply(&command.CloseContradictions{Reference: "ZZ0000000001", Reason: "refunded", Operator: "ann"})
		b.now += minute
		apply(&command.BumpEpoch{Restored: true})
	})
	if err := os.WriteFile(snapshotCores, snapshotOf(t, replayed(t, fixtureCores)).Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalAndSnapshotOfVersion14(t *testing.T) {
	if *record {
		recordCores(t)
	}
	played := replayed(t, fixtureCores)
	snapshot, err := os.ReadFile(snapshotCores)
	if err != nil {
		t.Fatal(err)
	}
	m := New(played.store, DefaultLimits())
	if _, err := m.ReadFrom(bytes.NewReader(snapshot)); err != nil || m.Digest() != played.Digest() || snapshot[len(snapshotMagic)+1] != 10 {
		t.Fatalf("the recorded snapshot of version %d is not the state of the recorded journal: %v", snapshot[len(snapshotMagic)+1], err)
	}
	var ends []string
	m.Payments(func(p Payment) bool {
		if p.Answers.Debit == "909" {
			ends = append(ends, p.State.String()+" "+p.Reason.String()+" "+p.Answers.Inquiry+p.Answers.Reversal)
		}
		return true
	})
	if want := []string{"rejected reversed 914400", "rejected resolved-by-operator ", "settled resolved-by-operator ", "in-doubt core-uncertain "}; !slices.Equal(ends, want) {
		t.Errorf("the payments are %q, want %q", ends, want)
	}
	listed, keys := m.Contradictions(1000), m.Keys()
	access, _ := m.Access(1)
	for what, holds := range map[string]bool{
		"three rechecks":         len(m.Rechecks(stampMax, 9)) == 3,
		"a proposal":             len(m.Proposals(m.Now())) == 1,
		"the second restore":     m.Counts().Restored == m.Now(),
		"a pruned reference":     ValidReference(m.PrunedReference()),
		"a closed stray debit":   listed[len(listed)-1].Debited == Money{1234, "CNY"} && listed[len(listed)-1].Closed != 0,
		"a key for each partner": keys[len(keys)-1].PerPartner,
		"another person":         !access.Epoch.SamePerson(1),
		"a spared key":           m.get(append([]byte{keyIdempotency}, (&bank{}).creation(9004).IdempotencyKey...)),
		"no key of an ended one": !m.get(append([]byte{keyIdempotency}, (&bank{}).creation(9000).IdempotencyKey...)),
	} {
		if !holds {
			t.Errorf("the recorded state should have %s", what)
		}
	}
}
