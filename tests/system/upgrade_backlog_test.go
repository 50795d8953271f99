//go:build system

package system

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/tests/programs"
)

func TestUpgrade_PaymentsAreAcceptedWhenTheLastNodeIsNew(t *testing.T) {
	u := newUpgrade(t, "0.6.0")
	first, others, worker := u.roles()
	orders := 0
	create := func(at *testNode) (flow.Created, bool) {
		t.Helper()
		orders++
		return u.createWithBookBy(u.partnerAt(at), fmt.Sprint("later-", orders))
	}
	// pay returns the payment's last version, which is 4 after an acceptance and 3 without.
	pay := func(created flow.Created) uint32 {
		t.Helper()
		u.CloseIdleConnections()
		payer := u.people.take(t.Context())
		if told, err := payer.Pay(created.Link, false); told != flow.ToldSettled && told != flow.ToldAccepted {
			t.Fatalf("order %d ends with %q at %s: %v", orders, told, payer.Last, err)
		}
		var s flow.Status
		u.Await("the booking", func() bool {
			s, _ = u.Partner.Status(created.PaymentID)
			return s.Status == "ACSC"
		})
		return s.Version
	}
	isIgnored := func() {
		t.Helper()
		for _, n := range u.nodes {
			created, taken := create(n)
			if version := pay(created); taken || version != 3 {
				t.Fatalf("order %d at %s: bookBy taken %t, settled with version %d", orders, n.Name, taken, version)
			}
		}
	}
	upgrade := func(n *testNode) {
		t.Helper()
		if n != worker {
			n.args = append(n.args, bookLaterFlag)
		}
		u.restart(programs.Bank, n)
		u.awaitReady(u.nodes...)
	}

	upgrade(others[0]) // it follows an old leader
	isIgnored()
	u.handOver(others[0]) // it leads old coordinators
	isIgnored()
	upgrade(others[1])
	upgrade(first) // only the worker is old
	isIgnored()
	u.handOver(first) // the old worker loses its leader for a moment, and still counts
	isIgnored()
	upgrade(worker)
	u.Await("a payment that is accepted and booked", func() bool {
		created, taken := create(worker)
		return taken && pay(created) == 4
	})

	number := u.number(worker)
	u.restart(u.old, worker)
	u.awaitUpgrade(u.leader, ops.Upgrade{Refused: []uint32{number}})
	u.Operate(0, []string{"status"}, fmt.Sprint("their version is too old for this bank: node ", number))
	u.Await("the reason in a log", func() bool {
		return slices.ContainsFunc(u.nodes, func(n *testNode) bool {
			return strings.Contains(read(t, n.Output), "payments that can be booked later")
		})
	})
	if u.Answers(worker.ReadyURL()) {
		t.Error("the old worker is ready")
	}
	if _, taken := create(first); !taken {
		t.Error("a refused worker has turned bookBy off")
	}
	worker.Kill()
	u.run(programs.Bank, worker)
	u.awaitReady(worker)
	u.awaitUpgrade(u.leader, ops.Upgrade{})
	u.Node = u.leader().process
	if report := u.audit(); report.Accepted["ACSC"] != 1 {
		t.Errorf("the audit counts these accepted payments: %v", report.Accepted)
	}
}
