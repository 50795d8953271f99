package ops

import (
	"net/http"
	"time"

	"netbank/cluster/verdict"
	"netbank/frontend/ops/internal/api"
)

func healthOf(v verdict.Verdict) *Health { return &Health{Verdict: v, Text: v.Text(verdict.English)} }

// health returns the verdict; nil: there is no monitor. Without a leader, it finds out whether a quorum is missing.
func (p *port) health() *Health {
	if p.Monitor == nil {
		return nil
	}
	v := p.Monitor.Verdict()
	if v.Cause == verdict.NoLeader && p.Peers != nil {
		if quorum := p.checkQuorum(); quorum.voters > 0 && quorum.needed() > 0 {
			v.Cause, v.Nodes = verdict.NoQuorum, nil
			for _, m := range quorum.missing {
				v.Nodes = append(v.Nodes, m.Node)
			}
		}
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
	s.Health = p.health()
	answer(w, http.StatusOK, s)
}
