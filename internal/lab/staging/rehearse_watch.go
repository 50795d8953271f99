package staging

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"strconv"
	"strings"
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
				first = s.processorTimes(ctx)
			}
		}
	}
	last := s.processorTimes(ctx)
	elapsed := max(last.at.Sub(first.at).Seconds(), 1)
	seen.Coordinators, seen.MachineBusy = len(last.coordinators), (last.machine-first.machine)/elapsed
	for node, before := range first.coordinators {
		seen.LeaderBusy = max(seen.LeaderBusy, (last.coordinators[node]-before)/elapsed)
	}
	return seen
}

// processorTimes are in seconds for each processor. The bank's status has only the mean of the nodes that serve customers.
type processorTimes struct {
	at           time.Time
	coordinators map[string]float64
	machine      float64 // only if the whole bank is on it
}

// processorTimes leaves out what cannot be read.
func (s *sale) processorTimes(ctx context.Context) processorTimes {
	times := processorTimes{at: time.Now(), coordinators: map[string]float64{}}
	if stat, err := os.ReadFile("/proc/stat"); err == nil && s.target.local() {
		times.machine = machine.Busy().Seconds() / float64(max(1, bytes.Count(stat, []byte("\ncpu"))))
	}
	for _, port := range s.operators {
		metrics, _ := port.Send(ctx, http.MethodGet, "/metrics", "", nil)
		value := func(name string) float64 {
			_, rest, _ := strings.Cut(string(metrics), "\n"+name+" ")
			text, _, _ := strings.Cut(rest, "\n")
			number, _ := strconv.ParseFloat(text, 64)
			return number
		}
		if processors := value("go_sched_gomaxprocs_threads"); processors > 0 {
			times.coordinators[port.URL] = value("process_cpu_seconds_total") / processors
		}
	}
	return times
}
