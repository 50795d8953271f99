package generator

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"netbank/bench/demo"
	"netbank/bench/people"
)

// lead is how long in advance the processes are told the common start time.
const lead = 100 * time.Millisecond

// Local runs jobs in this process.
type Local struct{}

// Number returns 1.
func (Local) Number() int { return 1 }

// Run prepares all jobs, calls ready, starts the jobs together, and returns an outcome for each. If end is closed, open
// loops end early.
func (Local) Run(ctx context.Context, d *demo.Demo, jobs []people.Job, ready func(), end <-chan struct{}) ([]*people.Outcome, error) {
	return carryOut(ctx, d, jobs, end, func() (time.Time, error) {
		ready()
		return time.Now().Add(lead), nil
	})
}

// carryOut prepares the jobs, calls start for the start time, and runs them together.
func carryOut(ctx context.Context, d *demo.Demo, jobs []people.Job, end <-chan struct{}, start func() (time.Time, error)) ([]*people.Outcome, error) {
	prepared := make([]*people.Prepared, 0, len(jobs))
	defer func() {
		for _, p := range prepared {
			p.Close()
		}
	}()
	for _, j := range jobs {
		p, err := people.Prepare(ctx, d, j)
		if err != nil {
			return nil, fmt.Errorf("generator: preparing %s: %w", j.Name, err)
		}
		prepared = append(prepared, p)
	}
	at, err := start()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes, errs := make([]*people.Outcome, len(jobs)), make([]error, len(jobs))
	var group sync.WaitGroup
	for i, p := range prepared {
		p.Start, p.End = at, end
		group.Go(func() {
			if outcomes[i], errs[i] = p.Run(ctx); errs[i] != nil {
				errs[i] = fmt.Errorf("generator: %s: %w", jobs[i].Name, errs[i])
				cancel()
			}
		})
	}
	group.Wait()
	return outcomes, errors.Join(errs...)
}
