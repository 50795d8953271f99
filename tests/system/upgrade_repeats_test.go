//go:build system

package system

import (
	"fmt"
	"testing"

	"netbank/bench/flow"
	"netbank/internal/banktest"
	"netbank/tests/programs"
)

// The worker stays old. It knows only the hash of a request's bytes, also when the coordinators have begun to store another digest.
func TestUpgrade_OldAndNewNodesKnowEachOthersCreates(t *testing.T) {
	u := newUpgrade(t, "0.4.0")
	leader, followers, worker := u.roles()
	ids := map[string]string{}
	create := func(n *testNode, key string) (created flow.Created) {
		p := u.partnerAt(n)
		defer p.Close()
		u.Await("an answer to "+key+" at "+n.Name, func() bool {
			created, _ = p.Create(banktest.Order(key), key)
			return created.Link != ""
		}, n.process)
		return created
	}
	oldAndNew := []*testNode{worker, followers[0]}
	for _, upgraded := range append(followers, leader) {
		u.restart(programs.Bank, upgraded)
		u.awaitReady(u.nodes...)
		for _, n := range oldAndNew {
			key := fmt.Sprint("key-", len(ids))
			ids[key] = create(n, key).PaymentID
		}
		for _, n := range oldAndNew {
			for key, id := range ids {
				if again := create(n, key); again.PaymentID != id || !again.Replayed {
					t.Fatalf("%s answers the repeat of %s with %+v", n.Name, id, again)
				}
			}
		}
	}
}
