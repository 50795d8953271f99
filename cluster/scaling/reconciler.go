package scaling

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// Limits for a provider.
const (
	// CallTimeout is the time limit for each call.
	CallTimeout = 30 * time.Second
	// CallPatience is how long a call may take before operators are told that the provider has not answered.
	CallPatience = 5 * time.Second
	// OrdersPatience is how often it may be told a number without reporting it before operators are told.
	OrdersPatience = 5
)

// Leader is what the reconciler needs from a node. Its methods must not block for long.
type Leader interface {
	// Leads returns the term in which this node certainly leads, because a majority has just confirmed it, or 0.
	Leads() uint64
	// Leading reports the same without asking other nodes. A deposed leader may not have noticed yet.
	Leading() bool
	// Wish returns the target number of workers.
	Wish() journal.Wanted
	// Alone reports whether no node is known to take customers except the provider's workers, of which there are so many.
	Alone(workers int) bool
}

// Reconciler keeps the number of running workers at the target while its node leads.
type Reconciler struct {
	leader   Leader
	provider Provider
	logger   *slog.Logger
	wake     chan struct{}

	lock  sync.Mutex
	state State
}

// State is the reconciler's state in the present leadership. It is empty while the node does not lead.
type State struct {
	Known    bool // the provider has answered in this leadership
	Standing Standing
	At       time.Time // when the provider last answered
	Problem  string    // why the provider's last call failed; empty if it succeeded
	Remedy   string
	Failures int       // see Seen.Failures
	Again    time.Time // time of the next attempt, if the provider has failed

	ProblemPhrase, RemedyPhrase *phrase.Phrase // Problem and Remedy for translation
}

// NewReconciler creates a Reconciler, which does nothing until Run is called. A nil logger logs nothing.
func NewReconciler(leader Leader, provider Provider, logger *slog.Logger) *Reconciler {
	if logger == nil {
		logger = slog.New(slog.NewTextHandler(io.Discard, nil))
	}
	return &Reconciler{leader: leader, provider: provider, logger: logger, wake: make(chan struct{}, 1)}
}

// Provider returns the provider that runs the workers.
func (r *Reconciler) Provider() Provider { return r.provider }

// State returns the reconciler's present state.
func (r *Reconciler) State() State {
	r.lock.Lock()
	defer r.lock.Unlock()
	return r.state
}

// Needed reports whether payments would stop without the provider's workers, because nobody else takes customers.
func (r *Reconciler) Needed() bool {
	n := r.State().Standing.Present()
	return n > 0 && r.leader.Alone(n)
}

// Wake makes the reconciler check at once, because a target has been committed.
func (r *Reconciler) Wake() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Run runs the reconciler until ctx is done.
func (r *Reconciler) Run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var seen *Seen
	var fence uint64
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		case <-timer.C:
		}
		pause := LookSoon
		switch {
		case !r.leader.Leading():
			if seen != nil {
				seen = nil
				r.publish(nil)
			}
		default:
			if seen == nil {
				seen = new(Seen)
			}
			if seen.Wish = r.leader.Wish(); seen.Wish.Fence != fence {
				// The cause of the last failure may not affect the new target, and somebody waits for it.
				fence, seen.Failures, seen.Told, seen.Orders = seen.Wish.Fence, 0, time.Time{}, 0
			}
			seen.Alone = seen.ends() && r.leader.Alone(seen.Standing.Present())
			if r.step(ctx, seen) {
				pause = 0
			}
		}
		timer.Reset(pause)
	}
}

// step takes the next step, and reports whether there may be another one to take at once.
func (r *Reconciler) step(ctx context.Context, s *Seen) bool {
	step, order, _ := Next(s, time.Now())
	if step == Rest {
		return false
	}
	if ctx.Err() != nil {
		return false
	}
	calling, cancel := context.WithTimeout(ctx, CallTimeout)
	defer cancel()
	since := time.Now()
	slow := time.AfterFunc(CallPatience, func() {
		r.recordProblem(phrase.New("scaling.slow", "time", since),
			phrase.New("scaling.do.wait-for-provider", "timeout", CallTimeout))
	})
	defer slow.Stop()
	var err error
	switch step {
	case Look:
		var standing Standing
		if standing, err = r.provider.Status(calling); err == nil {
			s.Standing, s.At = standing, time.Now()
		}
	case Scale:
		term := r.leader.Leads()
		if term == 0 {
			return false // another node leads, and carries out the target
		}
		order.Holds = func() bool { return r.leader.Leads() == term && r.leader.Wish().Fence == order.Fence }
		r.logger.Info("the number of workers is being changed", "workers", order.Workers, "were", s.Standing.Wanted, "provider", r.provider.Name(), "fence", order.Fence)
		if err = r.provider.Scale(calling, order); err == nil {
			s.At, s.Told, s.Orders = time.Time{}, time.Now(), s.Orders+1 // check the result at once
		}
	}
	slow.Stop()
	if ctx.Err() != nil {
		return false
	}
	r.trackFailures(s, step, err)
	r.publish(s)
	return err == nil
}

// trackFailures counts failures, and logs each new problem once. A successful Status ends a problem only if it shows the wished
// number, because a provider that merely answers has not shown that it carries out orders.
func (r *Reconciler) trackFailures(s *Seen, step Step, err error) {
	if err == nil {
		switch {
		case s.Alone:
			r.recordProblem(phrase.New("scaling.last-workers"), phrase.New("scaling.do.start-another"))
		case s.fulfilled() && s.Standing.Stuck != nil:
			s.Orders = 0
			r.recordProblem(describeError(s.Standing.Stuck))
		case s.fulfilled():
			s.Orders = 0
			r.report(nil, nil)
		case s.Orders >= OrdersPatience:
			r.recordProblem(phrase.New("scaling.other-target", "n", s.Wish.Now.Value, "reported", s.Standing.Wanted), phrase.New("scaling.do.check-target"))
		case step == Scale:
			r.report(nil, nil)
		}
		if step == Look && s.Failures > 0 && s.fulfilled() && time.Since(s.Told) >= SettledAfter {
			r.logger.Info("the provider of workers works again", "provider", r.provider.Name())
			s.Failures = 0
		}
		return
	}
	s.Failures, s.Failed, s.Jitter = s.Failures+1, time.Now(), rand.Float64()
	r.recordProblem(describeError(err))
}

// recordProblem reports a problem, and logs it if it is new.
func (r *Reconciler) recordProblem(problem, remedy *phrase.Phrase) {
	if r.State().Problem != problem.String() {
		r.logger.Warn("the number of workers cannot be changed; trying again", "provider", r.provider.Name(),
			"problem", problem.String(), "remedy", remedy.String())
	}
	r.report(problem, remedy)
}

func (r *Reconciler) report(problem, remedy *phrase.Phrase) {
	r.lock.Lock()
	defer r.lock.Unlock()
	r.state.Problem, r.state.Remedy, r.state.ProblemPhrase, r.state.RemedyPhrase = problem.String(), remedy.String(), problem, remedy
}

func describeError(err error) (problem, remedy *phrase.Phrase) {
	var f *Fault
	switch {
	case errors.As(err, &f):
		return f.WhatPhrase.Or(f.What), f.RemedyPhrase.Or(f.Remedy)
	case errors.Is(err, ErrOvertaken):
		return phrase.New("scaling.overtaken"), phrase.New("scaling.do.overtaken")
	case errors.Is(err, context.DeadlineExceeded):
		return phrase.New("scaling.timeout", "timeout", CallTimeout), phrase.New("scaling.do.check-provider")
	}
	return phrase.Quote(err), phrase.New("scaling.do.check-provider")
}

// publish updates the state. A nil s means that this node does not lead.
func (r *Reconciler) publish(s *Seen) {
	r.lock.Lock()
	defer r.lock.Unlock()
	if s == nil {
		r.state = State{}
		return
	}
	next := State{
		Known: !s.At.IsZero() || r.state.Known, Standing: s.Standing, At: s.At, Problem: r.state.Problem, Remedy: r.state.Remedy, Failures: s.Failures,
		ProblemPhrase: r.state.ProblemPhrase, RemedyPhrase: r.state.RemedyPhrase,
	}
	if s.At.IsZero() {
		next.At = r.state.At
	}
	if next.Problem != "" && s.Failures > 0 {
		next.Again = s.Failed.Add(backoff(s.Failures, s.Jitter))
	}
	r.state = next
}
