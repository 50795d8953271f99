package console

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"sync"
	"time"

	"netbank/cluster"
	"netbank/cluster/verdict"
	"netbank/frontend/ops/internal/api"
)

// Bounds of the pages Now and Cluster, which answer within a second whatever hangs.
const (
	// LeaderWait is how long these pages wait for what only another node knows.
	LeaderWait = 250 * time.Millisecond
	// NodeWait is how long they then wait for this node's own state.
	NodeWait = 600 * time.Millisecond
	// minutesEvery is how often the figures by the minute are read again.
	minutesEvery = 5 * time.Second
)

// recent holds the last result of a function that may hang. Callers share one call, and the result must not be changed.
type recent[T any] struct {
	lock    sync.Mutex
	value   T
	at      time.Time     // when the call that gave value ended
	pending chan struct{} // closed when the call under way ends; nil: there is none
	began   time.Time     // of that call
}

// get returns a result that is younger than reuse, or else that of a call. If that call has run for longer than wait, get
// returns the last result, and current is false.
func (c *recent[T]) get(reuse, wait time.Duration, f func() T) (value T, current bool) {
	c.lock.Lock()
	defer c.lock.Unlock()
	if time.Since(c.at) < reuse {
		return c.value, true
	}
	if c.pending == nil {
		c.pending, c.began = make(chan struct{}), time.Now()
		go func() {
			value := f()
			c.lock.Lock()
			defer c.lock.Unlock()
			close(c.pending)
			c.value, c.at, c.pending = value, time.Now(), nil
		}()
	}
	done, limit := c.pending, time.NewTimer(wait-time.Since(c.began))
	defer limit.Stop()
	c.lock.Unlock()
	select {
	case <-done:
		current = true
	case <-limit.C:
	}
	c.lock.Lock()
	return c.value, current
}

// sources are what the banner, Now and Cluster read. All visitors share them, so the node does the same work for one as for many.
type sources struct {
	withLeader recent[*api.Status] // nil: no answer
	own        recent[ownStatus]
	acts       recent[[]api.Act]
	minutes    recent[[]verdict.Sample]
	scalable   recent[bool]
}

type ownStatus struct {
	api.Status
	answered bool
}

// getAsConsole reads the API for a page that asks for no token. The caller must show nothing of customers or partners.
func (p *Console) getAsConsole(path string, into any) *api.Problem {
	ctx, cancel := context.WithTimeout(api.WithIdentity(context.Background(), api.Identity{Name: "console", Permission: api.PermissionOperator}),
		api.GlanceTimeout)
	defer cancel()
	return p.get((&http.Request{RemoteAddr: "console"}).WithContext(ctx), path, into)
}

// status returns this node's status, with the leader's figures if they come in time. A stream of updates is
// patient: it shares results with other streams, and waits longer so that a busy node does not flicker.
func (p *Console) status(patient bool) ownStatus {
	reuse, leaderWait, nodeWait := time.Duration(0), LeaderWait, NodeWait
	if patient {
		reuse, leaderWait, nodeWait = UpdateEvery*9/10, UpdateEvery, api.GlanceTimeout
	}
	if p.FollowsAnother() {
		s, current := p.sources.withLeader.get(reuse, leaderWait, func() (s *api.Status) {
			if p.getAsConsole("/api/v1/status", &s) != nil {
				return nil
			}
			return s
		})
		if current && s != nil {
			return ownStatus{*s, true}
		}
	}
	own, current := p.sources.own.get(reuse, nodeWait, func() ownStatus {
		s, ok := p.OwnStatus()
		return ownStatus{s, ok}
	})
	if !current {
		return ownStatus{}
	}
	return own
}

// canScaleOut reports whether the provider has another worker.
func (p *Console) canScaleOut() bool {
	can, _ := p.sources.scalable.get(UpdateEvery, LeaderWait, func() bool {
		var s api.Scale
		return p.getAsConsole("/api/v1/scale", &s) == nil && s.Provider.Name != "" && workersLeft(&s) > 0
	})
	return can
}

// recentActs returns the audit log from this node's journal, or on a worker from the leader's.
func (p *Console) recentActs() []api.Act {
	acts, _ := p.sources.acts.get(UpdateEvery, LeaderWait, func() []api.Act {
		var log api.Audit // after a failure, the charts do without marks
		if p.OwnActs != nil {
			log.Acts, _ = p.OwnActs()
		} else {
			_ = p.getAsConsole("/api/v1/audit", &log)
		}
		return log.Acts
	})
	return acts
}

// recentMinutes returns the last 24 hours from this node's journal, or on a worker from the leader's.
func (p *Console) recentMinutes() []verdict.Sample {
	minutes, _ := p.sources.minutes.get(minutesEvery, LeaderWait, func() []verdict.Sample {
		var s api.Series
		var err error
		after := time.Now().Add(-24 * time.Hour)
		if s.Samples, err = p.Monitor.Minutes(after); errors.Is(err, cluster.ErrWorker) {
			_ = p.getAsConsole("/api/v1/series?step=minute&after="+url.QueryEscape(after.Format(time.RFC3339)), &s) // the charts say that they are empty
		}
		return s.Samples
	})
	return minutes
}
