package cluster

import (
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

// Line is what every node knows of the waiting room's line. All of it is committed or was measured by the leader.
type Line struct {
	Closed    bool           // New customers must wait. The manual calls such a line active.
	Watermark journal.Millis // All places before this time have been called.
	Waiting   int            // The number of places that have not been called.
	Pace      pacing.Pace
	Passkeys  bool          // The line waits for password checks, and the core has room for customers who need none.
	WaitMax   time.Duration // The longest wait for which a newcomer may join; 0 means no limit.
	Fair      bool          // Each partner has its own lanes.
	// Lanes is nil unless the line is fair and closed. The Turns of Pace then hold only for visitors without a payment.
	Lanes *waiting.Lanes

	Passwords    bool // The line waits for the identity provider, and there is room for customers who have a password.
	ProviderFull bool // As many have been sent to the identity provider as its pace allows, whether the line is closed or not.

	BookLater time.Duration // How far away a payment's bookBy may be; 0 means that it is ignored.
	Accepts   bool          // Confirmations may join the backlog now, as far as the forecast allows.
	Bypass    bool          // The line is closed, but not to deferrable customers.
	// Forecast is how long an accepted payment is expected to wait at most, in whole seconds. It includes Stopped.
	Forecast time.Duration
	Stopped  time.Duration // For how long the backlog has not moved, in whole seconds.
	incoming time.Duration // What the deferrable customers who have come in will add to Forecast.
	paused   pausedPartners
}

// pausedPartners are the first of BacklogStatus.Paused, followed by zeros. An array keeps Line comparable.
type pausedPartners [16]journal.PartnerID

// Pauses reports whether the core approves none of a partner's accepted payments, although it is well. Forecast does not
// hold for that partner, and no more of its confirmations are accepted.
func (l *Line) Pauses(partner journal.PartnerID) bool {
	return partner != 0 && slices.Contains(l.paused[:], partner)
}

func (l *Line) forecast() *pacing.Forecast {
	return &pacing.Forecast{Wait: l.Forecast, Stopped: l.Stopped, Incoming: l.incoming}
}

// Outlook returns what customers can expect in a lane. The zero lane is that of visitors without a payment.
func (l *Line) Outlook(id journal.LineLane) waiting.Outlook {
	if l.Lanes == nil || id == (journal.LineLane{}) {
		return waiting.Outlook{Places: l.Waiting, Pace: l.Pace}
	}
	lane := l.Lanes.Lane(id)
	return lane.Outlook(&l.Pace)
}

// Line returns the state of the waiting line as far as this node knows it. It costs one atomic read.
func (n *Node) Line() Line { return *n.lineState.Load() }

// FlowBegan counts a flow that was let in while the line was open. The leader learns of it with the next heartbeat, so
// that it can close the line in time.
func (n *Node) FlowBegan() { n.flows.Add(1) }

// DeferrableFlowBegan is FlowBegan for a flow that was let in without a turn because of Deferrable, also past a closed line.
func (n *Node) DeferrableFlowBegan() { n.deferrableFlows.Add(1) }

// flowsCounted returns how many of these flows a new leader need not count. Those that began since the last leader was
// lost are still inside, unless that was long ago.
func (n *Node) flowsCounted() uint64 {
	if n.leaderless() > 0 {
		return n.flowsLost.Load()
	}
	return n.flows.Load()
}

// Place returns a payment's place in the waiting line. It returns false if the payment has none as far as this node
// knows or, with certain, according to the leader. The error is ErrUnavailable.
func (n *Node) Place(id journal.PaymentID, certain bool) (p journal.Place, ok bool, err error) {
	p, ok, err = n.reader.place(id)
	if !ok && err == nil && certain {
		if !n.upToDate() {
			return p, false, ErrUnavailable
		}
		p, ok, err = n.reader.place(id)
	}
	return p, ok, err
}

// Ahead returns how many uncalled places lie before a time, as far as this node knows. It is for visitors who wait with
// a ticket instead of a payment. A node without a journal that can ask nobody returns the number of all who wait.
func (n *Node) Ahead(at journal.Millis) (ahead int) {
	return n.reader.ahead(at)
}
