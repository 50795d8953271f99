package cluster

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func TestStatement_IsTheSameAtEveryNode(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		time.Sleep(13 * time.Second) // until nothing that an earlier process may have left is inside the core any more
		leader, worker := r.nodes[0], r.nodes[firstWorker]
		today := journal.DayOf(leader.Now(), 0)
		start := attempt()
		start.Body = &command.Command_StartStatistics{StartStatistics: &command.StartStatistics{Statements: true}}
		if result, err := leader.Submit(start, time.Now().Add(time.Second)); err != nil || result.Verdict != journal.Done {
			t.Fatal(result.Verdict, err)
		}
		r.confirmAt(0, r.order())
		r.confirmAt(firstWorker, r.order())
		time.Sleep(time.Second)
		want, _ := leader.StatementHead(1, today)
		for i, n := range r.nodes {
			h, err := n.StatementHead(1, today)
			page, pageErr := n.StatementPage(1, today, nil)
			lines, next, linesErr := page.Lines(nil, h.UpTo)
			err = errors.Join(err, pageErr, linesErr)
			if err != nil || len(lines) != 2 || next != nil || len(h.Totals) != 1 || !reflect.DeepEqual(h.Totals, want.Totals) {
				t.Errorf("node %d: %+v with %+v, %v", i+1, h, lines, err)
			}
		}
		if _, err := worker.StatementHead(journal.WholeBank, today); !errors.Is(err, ErrWorker) {
			t.Errorf("the whole bank at a worker: %v", err)
		}
		for i := range firstWorker {
			r.kill(i)
		}
		if _, err := worker.StatementPage(1, today, nil); !errors.Is(err, ErrUnavailable) {
			t.Errorf("without coordinators: %v", err)
		}
	})
}
