package agent

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/frontend/edge"
	"netbank/internal/health"
	"netbank/session/derive"
)

// watchShedding registers the metric of load shedding.
func (a *Agent) watchShedding() error {
	err := a.registry.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "netbank_partner_shed_ratio", Help: "Part of new payments, 0 to 1, that this node refuses because its processors are needed for customers who are already there.",
	}, a.shedder.Part))
	if err != nil {
		return fmt.Errorf("bank: register the metric of refused payments: %w", err)
	}
	return nil
}

// sheddingConditions says that new payments are refused, if they are.
func (a *Agent) sheddingConditions() []health.Condition {
	if part := a.shedder.Part(); part > 0 {
		return []health.Condition{health.New("node.shedding", "percent", fmt.Sprintf("%.0f", 100*part))}
	}
	return nil
}

// contention says how other programs affect the checking of passwords.
func (a *Agent) contention() derive.Contention {
	if a.hashing == nil || a.config.Lab.AllowCheapHash {
		return derive.Contention{}
	}
	return a.hashing.Contention()
}

// contentionConditions says that other programs take this node's processors, if they do.
func (a *Agent) contentionConditions() []health.Condition {
	if a.contention().Lasting {
		return []health.Condition{health.New("node.contention")}
	}
	return nil
}

// runLoadShedding sheds new payments when admitted customers need the processors, until ctx is done.
func (a *Agent) runLoadShedding(ctx context.Context) {
	if a.hashing == nil || a.config.Lab.AllowCheapHash {
		return // it is not known how long sign-ins wait for a processor, or they need next to none
	}
	own, _ := ownCPUTime()
	pid := a.hashing.PID()
	signIns := schedStatOf(pid)
	for range ticks(ctx, edge.ShedEvery) {
		lastOwn, last, lastPID := own, signIns, pid
		own, _ = ownCPUTime()
		pid = a.hashing.PID()
		if signIns = schedStatOf(pid); pid != lastPID {
			continue
		}
		// Threads that have ended take their times with them.
		u := edge.Used{All: time.Duration(processors.Load()) * edge.ShedEvery, Own: own - lastOwn, SignIns: max(signIns.ran-last.ran, 0), Waits: max(signIns.waited-last.waited, 0)}
		if !a.signingIn() { // only an import has passwords hashed
			u.Waits = 0
		}
		a.shedder.Observe(u)
	}
}

// schedStat says how the kernel has treated the threads of a process since they were started.
type schedStat struct {
	ran    time.Duration
	waited time.Duration // for a processor
}

// schedStatOf returns the schedule of a process, or the zero value if the kernel does not tell it.
func schedStatOf(process int) (s schedStat) {
	threads, _ := filepath.Glob("/proc/" + strconv.Itoa(process) + "/task/*/schedstat")
	for _, thread := range threads {
		if text, err := os.ReadFile(thread); err == nil {
			t := parseSchedStat(string(text))
			s.ran, s.waited = s.ran+t.ran, s.waited+t.waited
		}
	}
	return s
}

// parseSchedStat parses a thread's schedstat, whose first two numbers are nanoseconds (Documentation/scheduler/sched-stats.rst
// in the kernel's source).
func parseSchedStat(text string) schedStat {
	fields := strings.Fields(text)
	if len(fields) < 2 {
		return schedStat{}
	}
	ran, errRan := strconv.ParseInt(fields[0], 10, 64)
	waited, errWaited := strconv.ParseInt(fields[1], 10, 64)
	if errRan != nil || errWaited != nil {
		return schedStat{}
	}
	return schedStat{time.Duration(ran), time.Duration(waited)}
}
