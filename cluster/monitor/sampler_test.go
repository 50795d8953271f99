package monitor

import (
	"crypto/rand"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// countingNode has the statistics of a real journal.
type countingNode struct {
	*fakeNode
	machine *journal.Machine
}

func (n countingNode) Statistics(f func(journal.Statistics)) error {
	f(n.machine.Statistics())
	return nil
}

func (n countingNode) apply(t *testing.T, at time.Time, c *journal.Command) {
	t.Helper()
	c.Id = []byte(rand.Text()[:16])
	batch := &journal.Batch{Version: journal.VersionNewest, Term: 1, StampMs: at.UnixMilli(), Commands: []*journal.Command{c}}
	if results, _, err := n.machine.Apply(1, batch, nil, nil); err != nil || results[0].Verdict != journal.Done {
		t.Fatalf("%T: %+v, %v", c.Body, results, err)
	}
}

func TestTheFirstTotalsCountOnlyIfCountingHasJustBegun(t *testing.T) {
	f := func(age time.Duration, want int) {
		synctest.Test(t, func(t *testing.T) {
			n := countingNode{&fakeNode{leading: true}, journal.New(journal.NewMemoryStore(), journal.DefaultLimits())}
			m := open(t, n.fakeNode, new([]Member), nil)
			m.Node = n
			m.Update()
			began := time.Now().Add(-age)
			refusals := &command.CountRefusals{Counts: []*command.Refusals{{Refusal: uint32(journal.RefusedBusy), Count: 3}}}
			n.apply(t, began, &journal.Command{Body: &command.Command_StartStatistics{StartStatistics: &command.StartStatistics{}}})
			n.apply(t, began, &journal.Command{Body: &command.Command_CountRefusals{CountRefusals: refusals}})
			pass(10, m)
			if got := m.Verdict().LastMinute.Refused; got != want {
				t.Errorf("counting began %v before the first reading: %d refused; want %d", age, got, want)
			}
		})
	}
	f(0, 3)
	f(time.Hour, 0) // replayed or restored
}
