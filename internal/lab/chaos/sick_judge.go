package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"netbank/frontend/ops"
	"netbank/internal/health"
)

// paymentTimeMax is how long a payment may take and still count towards a recovery.
const paymentTimeMax = 5 * time.Second

type paymentKind int

const (
	plainDebit      paymentKind = iota
	firstDebit                  // after its customer has signed in and consented to the mandate
	shopPayment                 // on the pages
	hospitalPayment             // on the pages, for a second partner
	laterPayment                // on the pages, for the shop and with a bookBy; it counts as settled once its customer is told that it is accepted
)

// attempt is one new payment.
type attempt struct {
	kind       paymentKind
	at         time.Duration // since the fault began
	took       time.Duration
	waited     time.Duration // in line; it is a part of took
	beforeLine time.Duration // another part, if the customer has waited
	settled    bool
	noneReady  bool // so it was not sent
}

func (a attempt) inTime() bool { return a.settled && a.took <= paymentTimeMax }

// recovery returns from when on at most one of any hundred successive payments fails. It sorts the attempts.
func recovery(attempts []attempt) (from time.Duration) {
	slices.SortFunc(attempts, func(a, b attempt) int { return cmp.Compare(a.at, b.at) })
	lastFailed := -1 // as if the one before the first had failed
	from = attempts[0].at
	for i, a := range attempts {
		if a.inTime() {
			continue
		}
		if i-lastFailed < 100 {
			from = a.at
		}
		lastFailed = i
	}
	return from
}

// observed is what the nodes' statuses have shown.
type observed struct {
	sick         uint32
	codes        []health.Code // that fit its fault
	coreWellFrom time.Duration

	term       uint64 // of the newest leader
	handovers  int
	conditions []health.Code // of the sick node, in the leader's last status
	named      bool          // one of them fits
	namedFrom  time.Duration
	blame      string // the first condition or cause that has blamed the core
}

func (t *trial) askStatus(ctx context.Context, n *sickNode) {
	var s ops.Status
	if t.rig.cluster.At(n.member).Get(ctx, "/api/v1/status", &s) == nil {
		t.lock.Lock()
		defer t.lock.Unlock()
		t.seen.add(&s, time.Since(t.began))
	}
}

func (o *observed) add(s *ops.Status, at time.Duration) {
	noteBlame := func(code string) {
		if strings.HasPrefix(code, "core-") && at >= o.coreWellFrom && o.blame == "" {
			o.blame = fmt.Sprintf("%s at node %d after %.1f s", code, s.Node, at.Seconds())
		}
	}
	if s.Health != nil {
		for _, f := range s.Health.Findings() {
			noteBlame(string(f.Cause))
		}
	}
	var conditions []health.Code
	for _, c := range s.Conditions {
		noteBlame(string(c.Code))
		if isAbout(c, s.Node, o.sick) {
			conditions = append(conditions, c.Code)
		}
	}
	if s.Role != atLeader || s.Term < o.term {
		return
	}
	if o.term != 0 && s.Term > o.term {
		o.handovers++
	}
	if !o.named {
		o.namedFrom = at
	}
	o.term = s.Term
	o.conditions = conditions
	o.named = slices.ContainsFunc(conditions, func(c health.Code) bool { return slices.Contains(o.codes, c) })
}

// isAbout reports whether a condition in the status of one node names another, or the same.
func isAbout(c health.Condition, asked, node uint32) bool {
	if c.Scope == health.Node || c.Node != 0 {
		return cmp.Or(c.Node, asked) == node
	}
	return c.Phrase != nil && c.Phrase.Args["n"].String() == fmt.Sprint(node)
}

// judge prints what was measured, and returns the broken promises.
func (t *trial) judge() error {
	var paid, unsent, restarts int
	for _, a := range t.attempts {
		if a.settled {
			paid++
		}
		if a.noneReady {
			unsent++
		}
	}
	for _, n := range t.nodes {
		restarts += n.Starts() - 1
	}
	seen := &t.seen
	say("  %d of %d payments settled; %d found no node ready; %d handovers; %d restarts", paid, len(t.attempts), unsent, seen.handovers, restarts)
	var broken []error
	require := func(kept bool, otherwise string, args ...any) {
		if !kept {
			broken = append(broken, fmt.Errorf(otherwise, args...))
		}
	}
	require(paid > 0, "nothing settled")
	require(seen.blame == "" || t.fault == tenfoldRush, "status blames the core: %s", seen.blame)
	if t.role == asControl {
		require(seen.handovers <= handoversMax, "more than %d handover", handoversMax)
		require(unsent == 0, "all nodes were unready at once")
		return errors.Join(broken...)
	}
	if paid > 0 {
		from := recovery(t.attempts)
		if from <= recoveryMax {
			say("  99 %% of new payments settle after %.1f s", from.Seconds())
		}
		require(from <= recoveryMax, "payments still failed after %.1f s", from.Seconds())
	}
	if seen.named {
		say("  status shows %v for node %d, after %.1f s", seen.conditions, seen.sick, seen.namedFrom.Seconds())
	}
	require(seen.named || t.codes == nil, "status shows %v for node %d, and none of %v", seen.conditions, seen.sick, t.codes)
	require(t.role == atLeader || t.fault == pausedStepped || seen.handovers == 0, "a healthy leader was unseated")
	return errors.Join(broken...)
}
