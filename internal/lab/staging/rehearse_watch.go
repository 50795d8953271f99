package staging

import (
	"bytes"
	"context"
	"os"
	"time"

	"netbank/bench/machine"
	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
	"netbank/internal/lab/rehearsal"
)

// progressSeconds is how often a step prints what the bank does.
const progressSeconds = 10

// watch shows the progress of a step, and observes the bank each second after the warm-up.
func (s *sale) watch(ctx context.Context, rate int) (seen rehearsal.Observation) {
	var first processorTimes
	began := time.Now()
	for second := 1; second < s.seconds; second = int(time.Since(began).Seconds()) + 1 {
		if !harness.Sleep(ctx, time.Duration(second)*time.Second-time.Since(began)) {
			break
		}
		status, err := fetch[ops.Status](ctx, s.staging, "status")
		if err == nil && second%progressSeconds == 0 {
			say("%6d  %d of %d s: %s", rate, second, s.seconds, status.Verdict)
		}
		if err == nil && second >= rehearsal.WarmUp(s.seconds) {
			if seen.Statuses = append(seen.Statuses, status); first.at.IsZero() {
				first = s.processorTimes()
			}
		}
	}
	last := s.processorTimes()
	elapsed := max(last.at.Sub(first.at).Seconds(), 1)
	seen.MachineBusy = (last.machine - first.machine) / elapsed
	return seen
}

// processorTimes are in seconds for each processor. The bank's status does not count other programs.
type processorTimes struct {
	at      time.Time
	machine float64 // only if the whole bank is on it
}

// processorTimes leaves out what cannot be read.
func (s *sale) processorTimes() processorTimes {
	times := processorTimes{at: time.Now()}
	if stat, err := os.ReadFile("/proc/stat"); err == nil && s.target.local() {
		times.machine = machine.Busy().Seconds() / float64(max(1, bytes.Count(stat, []byte("\ncpu"))))
	}
	return times
}
