package system

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/cluster"
	"netbank/internal/banktest"
)

const bookLaterFlag = "--book-later=1h"

// createWithBookBy creates a payment that may be booked later, and reports whether the bank has taken its bookBy.
func (r *rig) createWithBookBy(at *flow.Partner, key string) (created flow.Created, taken bool) {
	r.T.Helper()
	order := banktest.Order(key)
	order.BookBy = time.Now().Add(30 * time.Minute)
	var p flow.Payment
	r.Await("the payment "+key, func() bool {
		var err error
		if created, err = at.Create(order, key); err != nil || created.Link == "" {
			return false
		}
		p, err = at.Get(created.PaymentID)
		return err == nil
	})
	return created, !p.BookBy.IsZero()
}

// backlogCluster is three coordinators with a backlog that stands, because confirmations are closed.
type backlogCluster struct {
	*testCluster
	waiting []string // the payments in the backlog
}

func newBacklogCluster(t banktest.Machine) *backlogCluster {
	const customers = 8
	c := &backlogCluster{testCluster: prepareCluster(t, customers)}
	c.SetSeats(1)
	must(t, os.Mkdir(c.Dev.Archive, 0o700))
	for _, n := range c.addFounders(bookLaterFlag) {
		n.args = append(n.args, "--archive", mountOf(n))
	}
	c.mountArchive(c.nodes...)
	c.open(c.nodes...)
	time.Sleep(cluster.ArchiveAgeMax / 2) // until the archive is current
	c.Faults(`{"extraLatencyMillis":4000}`)
	ids := make([]string, customers)
	told := make([]flow.Told, customers)
	var paying sync.WaitGroup
	for i := range customers {
		created, _ := c.createWithBookBy(c.Partner, fmt.Sprint("later-", i))
		ids[i] = created.PaymentID
		paying.Go(func() { told[i], _ = c.Customer(i).Pay(created.Link, false) })
	}
	paying.Wait()
	c.Operate(0, []string{"policy", "set", "--close=confirm", "--reason=test", "--yes"})
	c.Faults(`{}`)
	c.Await("the core's answer", func() bool { return !slices.Contains(c.statuses(ids), "ACSP") })
	for i, status := range c.statuses(ids) {
		if told[i] == flow.ToldAccepted && status == "ACCP" {
			c.told.add(audit.Told{Payment: ids[i], Source: audit.ByPage, Status: status})
			c.waiting = append(c.waiting, ids[i])
		}
	}
	if len(c.waiting) != customers-1 {
		t.Fatalf("with one seat, the customers are told %v, and their payments are %v", told, c.statuses(ids))
	}
	return c
}

// mountOf is where a coordinator finds the shared archive. It is a link, so that one alone can lose it.
func mountOf(n *testNode) string { return n.Dir + "-archive" }

func (c *backlogCluster) mountArchive(at ...*testNode) {
	for _, n := range at {
		must(c.T, os.Symlink(c.Dev.Archive, mountOf(n)))
	}
}

func (c *backlogCluster) unmountArchive(at ...*testNode) {
	for _, n := range at {
		must(c.T, os.Remove(mountOf(n)))
	}
}

func (c *backlogCluster) statuses(ids []string) (all []string) {
	c.T.Helper()
	for _, id := range ids {
		s, _ := c.Partner.Status(id) // no answer is no status
		all = append(all, s.Status)
	}
	return all
}

func (c *backlogCluster) allAre(status string) bool {
	return slices.Equal(c.statuses(c.waiting), slices.Repeat([]string{status}, len(c.waiting)))
}

func (c *backlogCluster) openConfirmations() {
	c.T.Helper()
	c.operatesAt(c.leader(), 0, []string{"policy", "set", "--open=confirm", "--reason=test", "--yes"})
}

// awaitBooked waits until the whole backlog is settled, and audits the bank.
func (c *backlogCluster) awaitBooked() {
	c.T.Helper()
	c.Await("the booking of the backlog", func() bool { return c.allAre("ACSC") })
	c.Node = c.leader().process
	c.audit()
}
