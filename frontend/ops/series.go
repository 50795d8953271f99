package ops

import (
	"net/http"
	"time"

	"netbank/cluster/monitor"
	"netbank/cluster/verdict"
	"netbank/frontend/ops/internal/api"
)

func healthOf(v verdict.Verdict) *Health { return &Health{Verdict: v, Text: v.Text(verdict.English)} }

// quorumWatcher is a Monitor that can tell a lost quorum. Monitor itself is released, and cannot gain the method.
type quorumWatcher interface {
	WatchQuorum(findMissing func() []uint32)
}

var _ quorumWatcher = (*monitor.Monitor)(nil)

// health returns the verdict; nil: there is no monitor. local is what the same answer says about the node, if it says anything.
// The monitor has read that up to a moment earlier, and one answer must not contradict itself.
func (p *port) health(local *verdict.Local) *Health {
	if p.Monitor == nil {
		return nil
	}
	v := p.Monitor.Verdict()
	if v.Cause == verdict.NoLeader || v.Cause == verdict.NoQuorum {
		local = &verdict.Local{Missing: p.missingForQuorum()}
	}
	if local != nil {
		v = v.Complete(*local)
	}
	return healthOf(v)
}

// series answers from this node, so it works without a leader. Only a worker has to ask the leader for the minutes.
func (p *port) series(w http.ResponseWriter, r *http.Request) {
	if p.worker() && r.URL.Query().Get("step") == "minute" {
		p.forwarding(route{}, p.ownSeries)(w, r)
		return
	}
	p.ownSeries(w, r)
}

func (p *port) ownSeries(w http.ResponseWriter, r *http.Request) {
	var after time.Time
	if text := r.URL.Query().Get("after"); text != "" {
		var err error
		if after, err = time.Parse(time.RFC3339, text); err != nil {
			fail(w, api.Invalid("problem.series-after", "value", api.Quote(text)))
			return
		}
	}
	s := Series{StepSeconds: 1, Samples: []verdict.Sample{}, Health: healthOf(verdict.Verdict{}.AsOf(time.Now().UTC()))}
	switch step := r.URL.Query().Get("step"); step {
	case "", "second":
	case "minute":
		s.StepSeconds = 60
	default:
		fail(w, api.Invalid("problem.series-step", "value", api.Quote(step)))
		return
	}
	switch {
	case p.Monitor == nil:
		answer(w, http.StatusOK, s)
		return
	case s.StepSeconds == 1:
		s.Samples = append(s.Samples, p.Monitor.Seconds(after)...)
	default:
		minutes, err := p.Monitor.Minutes(after)
		if err != nil {
			fail(w, readFailed(err))
			return
		}
		s.Samples = append(s.Samples, minutes...)
	}
	s.Health = p.health(nil)
	answer(w, http.StatusOK, s)
}
