package system

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
)

// change makes an operator's change at a worker or a coordinator.
func (c *testCluster) change(n *testNode, path string, request any) {
	c.T.Helper()
	if err := c.call(n, http.MethodPost, path, request, new(ops.Change)); err != nil {
		c.T.Fatalf("%s: %v", path, err)
	}
}

// feedShows waits until the feed shows what was committed before the call. Figures that say that they are newer than that
// must show it. The delay is logged, not judged.
func (c *testCluster) feedShows(p *flow.Partner, what string, shows func(flow.Capacity) bool) {
	c.T.Helper()
	var committed time.Time // by the bank's clock, at the latest
	began := time.Now()
	c.Await("the feed with "+what, func() bool {
		feed, err := p.Capacity()
		if err != nil || shows(feed) {
			return err == nil
		}
		if committed.IsZero() {
			committed = feed.AsOf
		}
		if made := feed.AsOf.Add(-time.Duration(feed.AgeMs) * time.Millisecond); !feed.Stale && made.Sub(committed) > time.Second {
			c.T.Fatalf("figures from %v after the change do not show %s: %+v", made.Sub(committed), what, feed)
		}
		return false
	})
	c.T.Logf("the feed showed %s after %v", what, time.Since(began).Round(time.Millisecond))
}

func TestCampaign_NoticesAtAllNodesAndTheFeedAtAWorker(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		c := newCluster(t, 10)
		worker := c.works("worker")
		atWorker := c.partnerAt(worker)
		var policy ops.Policy
		must(t, c.call(worker, http.MethodGet, "/api/v1/policy", nil, &policy))
		c.change(worker, "/api/v1/policy",
			ops.PolicyRequest{Fence: policy.Version, Shares: policy.Shares, Seats: policy.Seats, CoreCapacity: new(1000), Reason: "load test"})

		// By mandate only, so that the speed of this machine's password checks limits no grant.
		notice := flow.Notice{Name: "双11", Start: time.Now(), End: time.Now().Add(time.Hour), Expected: []flow.Step{{TPS: 500}}, MandateShare: 1}
		var notices sync.WaitGroup
		for i, p := range []*flow.Partner{atWorker, c.partnerAt(c.nodes[0]), c.partnerAt(c.nodes[1])} {
			notices.Go(func() {
				if _, err := p.Announce(&notice, fmt.Sprint("sale-", i)); err != nil {
					t.Error(err)
				}
			})
		}
		notices.Wait()
		c.feedShows(atWorker, "the one grant that needs no operator", func(f flow.Capacity) bool { return f.GrantedTPS == 500 })
		waiting, _ := atWorker.Campaigns()
		for _, campaign := range waiting {
			if campaign.Status == "PROPOSED" {
				c.change(worker, "/api/v1/campaigns/"+campaign.CampaignID+"/grant", ops.GrantRequest{Anew: true, Reason: "agreed"})
			}
		}
		c.feedShows(atWorker, "the grants", func(f flow.Capacity) bool { return f.GrantedTPS == 800 })
		all, err := atWorker.Campaigns()
		byStatus := map[string]flow.Campaign{}
		for _, campaign := range all {
			byStatus[fmt.Sprint(campaign.Status, " ", campaign.Granted[0].TPS)] = campaign
		}
		if err != nil || len(byStatus) != 3 || byStatus["ACCEPTED 500"].Name == "" || byStatus["PARTIAL 300"].Name == "" || byStatus["REJECTED 0"].Name == "" {
			t.Fatalf("%+v, %v", all, err)
		}
		if again, err := atWorker.Announce(&notice, "sale-1"); err != nil || !again.Replayed {
			t.Errorf("a repeat at another node: %+v, %v", again, err)
		}

		must(t, atWorker.CancelCampaign(byStatus["ACCEPTED 500"].CampaignID))
		c.feedShows(atWorker, "the cancellation", func(f flow.Capacity) bool { return f.GrantedTPS == 300 })
		partial := byStatus["PARTIAL 300"].CampaignID
		c.change(worker, "/api/v1/campaigns/"+partial+"/grant", ops.GrantRequest{Anew: true, Reason: "there is room now"})
		c.feedShows(atWorker, "the operator's grant", func(f flow.Capacity) bool { return f.GrantedTPS == 500 && f.NextChange != nil })
		if now, err := atWorker.Campaign(partial); err != nil || now.Status != "ACCEPTED" {
			t.Errorf("%+v, %v", now, err)
		}
		orders := 0
		c.Await("the partner's rate, and the advice open", func() bool {
			orders++
			_, _ = atWorker.Create(banktest.Order("order"), fmt.Sprint(orders))
			feed, _ := atWorker.Capacity()
			return feed.RecentTPS > 0 && feed.Advice == flow.AdviceOpen
		})

		var plans ops.Plans
		must(t, c.call(worker, http.MethodGet, "/api/v1/plans", nil, &plans))
		c.change(worker, "/api/v1/plans/sign-in-storm/activate", ops.ActivateRequest{Fence: plans.Fence, ForSeconds: 3600, Reason: "sale"})
		c.feedShows(atWorker, "the plan's advice", func(f flow.Capacity) bool { return f.Advice == flow.AdvicePreferMandate && !f.AdviceUntil.IsZero() })
		c.change(worker, fmt.Sprintf("/api/v1/activations/%d/deactivate", plans.Fence+1), ops.ReasonRequest{Reason: "over"})
		c.feedShows(atWorker, "the plan's end", func(f flow.Capacity) bool { return f.AdviceUntil.IsZero() })

		for _, n := range c.nodes[:3] {
			n.Kill()
		}
		c.Await("a stale feed", func() bool {
			feed, err := atWorker.Capacity()
			if feed.Stale && (feed.Advice == flow.AdviceOpen || feed.GrantedTPS != 500) {
				t.Fatalf("without a leader: %+v", feed)
			}
			return err == nil && feed.Stale
		})
	})
}
