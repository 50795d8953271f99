package cluster

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func commit(t *testing.T, n *Node, cmd *journal.Command) {
	t.Helper()
	if res, err := n.Submit(cmd, time.Now().Add(time.Second)); err != nil || res.Verdict != journal.Done {
		t.Errorf("%T: %v, %v", cmd.Body, res.Verdict, err)
	}
}

// noticeOf returns partner 1's notice of a sale in an hour.
func noticeOf(n *Node, number int, tps uint32) *journal.Command {
	id, start := fmt.Appendf(nil, "%016d", number), int64(n.Now())+3_600_000
	return &journal.Command{Body: &command.Command_NoticeCampaign{NoticeCampaign: &command.NoticeCampaign{
		CampaignId: id, RequestHash: id, Partner: 1, Name: "sale", Steps: []*command.CampaignStep{{FromMs: start, Tps: tps}}, EndMs: start + 60_000,
	}}}
}

func TestCampaigns_SimultaneousNoticesNeverOverbook(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		time.Sleep(time.Second)
		commit(t, r.nodes[0], &journal.Command{Body: &command.Command_PutPolicy{PutPolicy: &command.PutPolicy{
			Shares: make([]uint32, journal.PolicyClasses), CoreCapacity: new(uint32(1000)), Reason: "measured", Operator: "ann", Detail: "capacity",
		}}})
		var notices sync.WaitGroup
		var all []*journal.Command
		for i, n := range r.nodes {
			notice := noticeOf(n, i, 300)
			notice.GetNoticeCampaign().Partner = uint32(10 + i)
			commit(t, n, &journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{Id: uint32(10 + i), Name: "Shop"}}})
			all = append(all, notice)
		}
		for i, n := range r.nodes {
			notices.Go(func() { commit(t, n, all[i]) })
		}
		notices.Wait()
		for i, n := range r.nodes {
			all, err := n.Campaigns(journal.CampaignQuery{Partner: journal.WholeBank})
			grants := map[uint32]int{}
			for _, c := range all {
				grants[c.PeakGrant()]++
			}
			if err != nil || fmt.Sprint(grants) != "map[0:2 200:1 300:2]" {
				t.Errorf("node %d sees the grants %v, %v", i+1, grants, err)
			}
		}
	})
}

func TestCampaigns_AWorkerReadsMoreThanFitIntoOneReply(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		time.Sleep(time.Second)
		worker := r.nodes[3]
		if _, err := worker.Campaigns(journal.CampaignQuery{Partner: 1}); !errors.Is(err, ErrNoCampaigns) {
			t.Errorf("before anything of this version is committed: %v", err)
		}
		const count = campaignsInReply + 2
		for i := range count {
			cmd := noticeOf(worker, i, 1)
			c := cmd.GetNoticeCampaign()
			c.Steps[0].FromMs = int64(worker.Now())
			c.EndMs = c.Steps[0].FromMs + 500
			commit(t, worker, cmd)
			time.Sleep(100 * time.Millisecond)
		}
		all, err := worker.Campaigns(journal.CampaignQuery{Partner: 1})
		if err != nil || len(all) != count {
			t.Fatalf("%d campaigns, %v", len(all), err)
		}
		f := func(q journal.CampaignQuery, want int) {
			t.Helper()
			if got, err := worker.Campaigns(q); err != nil || len(got) != want {
				t.Errorf("%+v: %d campaigns, %v; want %d", q, len(got), err, want)
			}
		}
		f(journal.CampaignQuery{Partner: 1, ID: all[7].ID}, 1)
		f(journal.CampaignQuery{Partner: 2, ID: all[7].ID}, 0)
		f(journal.CampaignQuery{Partner: 1, From: all[7].End, To: all[10].End}, 3)
	})
}
