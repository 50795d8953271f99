package cluster_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/replica"
)

// A cluster of one node elects itself, and commits a command to its journal.
func ExampleOpen() {
	dir, err := os.MkdirTemp("", "netbank-example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	node, err := cluster.Open(cluster.Config{
		Replica: replica.Config{Dir: dir, Node: 1, OnFatal: func(err error) { log.Fatal(err) }},
		Core:    absentCore{},
		Logger:  slog.New(slog.DiscardHandler),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	policy := &command.PutPolicy{CoreCapacity: new(uint32(500)), Shares: []uint32{0, 0, 100, 50, 0}, Operator: "ann", Reason: "load test", Detail: "500 a second"}
	put := &journal.Command{Body: &command.Command_PutPolicy{PutPolicy: policy}}
	deadline := time.Now().Add(time.Minute)
	result, err := node.Submit(put, deadline)
	for cluster.NothingDone(err) && time.Now().Before(deadline) { // as before the election
		time.Sleep(10 * time.Millisecond)
		result, err = node.Submit(put, deadline)
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("verdict:", result.Verdict)
	fmt.Println("capacity:", node.Policy().CoreCapacity)

	// Output:
	// verdict: done
	// capacity: 500
}

// absentCore stands in for a connector, and sends nothing.
type absentCore struct{}

func (absentCore) Debit(context.Context, cluster.Debit, time.Time) cluster.Answer {
	return cluster.Answer{Word: cluster.NotSent}
}

func (absentCore) Inquire(context.Context, cluster.Debit) cluster.Answer {
	return cluster.Answer{Word: cluster.NotSent}
}

func (absentCore) Reverse(context.Context, cluster.Debit, bool) cluster.Answer {
	return cluster.Answer{Word: cluster.NotSent}
}

func (absentCore) Balance(context.Context, string, string) (journal.Money, error) {
	return journal.Money{}, cluster.ErrNoBalance
}
