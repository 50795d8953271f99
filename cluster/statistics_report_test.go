package cluster

import (
	"encoding/binary"
	"testing"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream/wire"
)

// A worker of the release before would take them for damage, and give its partners no report.
func TestExtract_HasWaitsOnlyForAWorkerThatKnowsThem(t *testing.T) {
	const start, minute = 1_800_000_000_000, 60_000
	m := journal.New(journal.NewMemoryStore(), journal.DefaultLimits())
	apply := func(stamp int64, c *journal.Command) {
		c.Id = binary.BigEndian.AppendUint64(make([]byte, 8), uint64(stamp))
		results, _, err := m.Apply(1, &journal.Batch{Version: journal.VersionSaleDay, Term: 1, StampMs: stamp, Commands: []*journal.Command{c}}, nil, nil)
		if err != nil || results[0].Verdict != journal.Done {
			t.Fatal(results, err)
		}
	}
	record := &command.RecordMinute{StartMs: start, Condition: uint32(journal.ConditionOpen)}
	apply(start, &journal.Command{Body: &command.Command_StartStatistics{StartStatistics: &command.StartStatistics{}}})
	apply(start+minute, &journal.Command{Body: &command.Command_RecordMinute{RecordMinute: record}})

	n := &Node{log: &fakeLog{disk: &disk{machine: m}}}
	n.reader = localReader{n}
	for version, want := range map[uint32]journal.Millis{journal.VersionBacklog: 0, journal.VersionSaleDay: start + minute} {
		var told wire.Told
		session := readSession{n: n, version: version}
		session.statistics(&wire.Days{Partner: 1}, &told)
		if x, err := journal.DecodeExtract(told.Statistics); err != nil || x.Since != start || x.WaitsSince != want {
			t.Errorf("version %d: %+v, %v", version, x, err)
		}
	}
}

func TestBusy_CountsAsWhatHasStoppedItsChannel(t *testing.T) {
	f := func(debitsMeet gate.Reason, want journal.Refusal) {
		t.Helper()
		n := new(Node)
		n.shedding[gate.Express].Store(packRefusal(debitsMeet, 0))
		if got := n.whyBusy(journal.KindDebit); got != want {
			t.Errorf("%v: a debit counts as %v, want %v", debitsMeet, got, want)
		}
		if got := n.whyBusy(journal.KindRedirect); got != journal.RefusedBusy {
			t.Errorf("%v: a customer of the pages counts as %v", debitsMeet, got)
		}
	}
	f(gate.Admitted, journal.RefusedBusy)
	f(gate.QueueFull, journal.RefusedBusy)
	f(gate.Breaker, journal.RefusedUnavailable)
	f(gate.Stalled, journal.RefusedUnavailable)
	f(gate.Plan, journal.RefusedClosed)
}
