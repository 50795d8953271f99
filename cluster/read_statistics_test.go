package cluster

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func TestExtract_IsTheSameAtEveryNode(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		time.Sleep(13 * time.Second) // until nothing that an earlier process may have left is inside the core any more
		leader, worker := r.nodes[0], r.nodes[firstWorker]
		today := journal.DayOf(leader.Now(), 0)
		if x, err := worker.PartnerExtract(1, today, today+1); err != nil || x.Since != 0 {
			t.Fatalf("before counting: %+v, %v", x, err)
		}
		start := attempt()
		start.Body = &command.Command_StartStatistics{StartStatistics: &command.StartStatistics{}}
		if result, err := leader.Submit(start, time.Now().Add(time.Second)); err != nil || result.Verdict != journal.Done {
			t.Fatal(result.Verdict, err)
		}
		r.confirmAt(0, r.order())
		time.Sleep(time.Minute) // so that one payment is in the store, and the other in memory
		r.confirmAt(firstWorker, r.order())
		time.Sleep(time.Second)

		bank, partners, err := leader.BankExtract(today-5, today+5)
		if sum := partners[1]; err != nil || len(partners) != 1 || sum.Of(journal.GroupSettled) != 2 || len(bank.Days) != 1 || bank.Days[0].Channels.Sum() != sum {
			t.Fatalf("%+v, %+v, %v", bank, partners, err)
		}
		want, _ := leader.PartnerExtract(1, today-5, today+5)
		for i, n := range r.nodes {
			if got, err := n.PartnerExtract(1, today-5, today+5); err != nil || !reflect.DeepEqual(got, want) || got.Days[0].Channels != bank.Days[0].Channels {
				t.Errorf("node %d: %+v, %v", i+1, got, err)
			}
			if got, err := n.PartnerExtract(2, today-5, today+5); err != nil || len(got.Days) != 0 {
				t.Errorf("node %d, another partner: %+v, %v", i+1, got, err)
			}
		}
		if _, _, err := worker.BankExtract(today, today+1); !errors.Is(err, ErrWorker) {
			t.Errorf("the whole bank at a worker: %v", err)
		}
		for i := range firstWorker {
			r.kill(i)
		}
		if _, err := worker.PartnerExtract(1, today, today+1); !errors.Is(err, ErrUnavailable) {
			t.Errorf("without coordinators: %v", err)
		}
	})
}
