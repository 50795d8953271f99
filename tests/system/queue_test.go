//go:build system

package system

import (
	"net/http"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"
)

// One queue stands for about ten seconds, in which everything happens to it.
func TestQueue_SurvivesItsNodesAndChargesOnlyWhoStays(t *testing.T) {
	t.Parallel()
	const ahead = 14
	c := prepareCluster(t, ahead+8)
	c.SetSeats(1) // so that confirmations queue
	c.Dev.CoreModel = "fixed:700ms"
	c.Dev.CoreFixed = true
	c.open(c.addFounders()...)
	leader := c.leader()
	followers := slices.DeleteFunc(slices.Clone(c.nodes), func(n *testNode) bool { return n == leader })
	killed, stopped := c.works("killed"), c.works("stopped")
	var all []*queuer
	for i := range ahead {
		all = append(all, c.toCode(i, followers[0]))
	}
	for _, n := range []*testNode{followers[0], followers[0], followers[0], followers[0], stopped, killed, leader} {
		all = append(all, c.toCode(len(all), n))
	}
	last := all[ahead:]
	cancels, signsOut, blocked, served, atStopped, atKilled, atLeader := last[0], last[1], last[2], last[3], last[4], last[5], last[6]
	var clicks sync.WaitGroup
	answered := make(chan struct{}, len(all))
	for i, q := range all {
		if i == ahead {
			<-answered // the first has had its turn, so the others wait
		}
		clicks.Go(func() {
			q.sendsCode()
			answered <- struct{}{}
		})
	}
	clicks.Wait()
	for _, q := range last {
		q.reads("Your payment is in the queue")
		q.reads("Expected wait</dt><dd>about")
		*q.site = *c.siteAt(followers[1])
	}

	cancels.submit("/cancel?", nil)
	cancels.reads("Payment cancelled")
	signsOut.submit("/sign-out?", nil)
	must(t, c.call(leader, http.MethodPost, "/api/v1/customers/"+blocked.name+"/block", map[string]string{"reason": "stolen"}, nil))
	c.awaitApplied(followers[1]) // it shows the pages
	stopped.Signal(syscall.SIGTERM)
	killed.Kill()
	leader.Kill()
	c.Node = followers[0].process
	const again = "Please confirm this payment again"
	for q, text := range map[*queuer]string{blocked: "access is blocked", served: ">Paid<", atStopped: ">Paid<", atKilled: again, atLeader: again} {
		clicks.Go(func() {
			began := time.Now()
			q.follows(text)
			t.Logf("%s read %q after %v", q.name, text, time.Since(began).Round(100*time.Millisecond))
		})
	}
	clicks.Wait()
	if code := stopped.Exit(t, endWait); code != 0 || served.browser.Cookie("netbank-device") == "" {
		t.Errorf("the worker's exit code is %d; the device cookie is %q", code, served.browser.Cookie("netbank-device"))
	}
	states := map[*queuer]string{cancels: "CANC", signsOut: "RCVD", blocked: "RCVD", served: "ACSC", atStopped: "ACSC", atKilled: "RCVD", atLeader: "RCVD"}
	for q, want := range states {
		if got, err := c.Partner.Status(q.payment); err != nil || got.Status != want {
			t.Errorf("%s: the payment is %s, want %s (%v)", q.name, got.Status, want, err)
		}
	}
	c.audit()
}
