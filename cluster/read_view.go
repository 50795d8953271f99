package cluster

import (
	"context"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/ticks"
)

// View calls f with this node's copy of the journal. A worker has none: there it returns ErrWorker, and does not call f.
//
// No entry is applied meanwhile. So f must be brief and only read, and must neither keep the Machine nor call the Node. The
// copy may lag behind the leader's, unless Current is called first.
func (n *Node) View(f func(*journal.Machine)) error {
	if n.Worker() {
		return ErrWorker
	}
	n.log.View(f)
	return nil
}

// Current waits until this node's copy of the journal has everything that was committed before the call. The errors are
// ErrWorker and ErrNoLeader.
func (n *Node) Current() error {
	if n.Worker() {
		return ErrWorker
	}
	if n.upToDateWithin(max(CatchUpMax, n.leaderless())) {
		return nil
	}
	return ErrNoLeader
}

// The methods below are released shorthands for View. Add none: new code calls View.

// CustomersPage is how many customers Customers returns at once.
const CustomersPage = 200

// Customers returns the next customers with ids above after, without their passkeys; none: there are no more. The error is ErrWorker.
func (n *Node) Customers(after journal.CustomerID) (page []journal.Customer, err error) {
	err = n.View(func(m *journal.Machine) { page = m.Customers(after, CustomersPage) })
	return page, err
}

// BlockedPage is how many blocked customers Blocked returns at once.
const BlockedPage = 1000

// Blocked returns the next blocked customers with ids above after, whether there are more, and the number of all. The error is ErrWorker.
func (n *Node) Blocked(after journal.CustomerID) (page []journal.Blocked, more bool, all int, err error) {
	err = n.View(func(m *journal.Machine) { page, more, all = m.Blocked(after, BlockedPage) })
	return page, more, all, err
}

// Contradictions returns the reconciliation list, and how many further contradictions it had no room for. The error is ErrWorker.
func (n *Node) Contradictions() (all []journal.Contradiction, dropped uint64, err error) {
	err = n.View(func(m *journal.Machine) {
		all, dropped = m.Contradictions(journal.DefaultLimits().Contradictions), m.Counts().ContradictionsDropped
	})
	return all, dropped, err
}

// InDoubt returns at most max payments that are in doubt or being reversed, in the order of their grants. The error is ErrWorker.
func (n *Node) InDoubt(max int) (oldest []journal.Payment, err error) {
	err = n.View(func(m *journal.Machine) { oldest = m.InDoubt(max) })
	return oldest, err
}

// PartnerLoad returns how much of its limits a partner uses. The error is ErrWorker.
func (n *Node) PartnerLoad(id journal.PartnerID) (load journal.PartnerLoad, err error) {
	err = n.View(func(m *journal.Machine) { load = m.PartnerLoad(id) })
	return load, err
}

// PresentNotice is journal.Machine.PresentNotice. The error is ErrWorker.
func (n *Node) PresentNotice(partner journal.PartnerID, id journal.PaymentID) (notice journal.Notice, verdict journal.Verdict, err error) {
	err = n.View(func(m *journal.Machine) { notice, verdict = m.PresentNotice(partner, id) })
	return notice, verdict, err
}

// ImportAllowed returns until when a file of mandates may be imported. The error is ErrWorker.
func (n *Node) ImportAllowed(file journal.ImportLink) (until journal.Millis, err error) {
	err = n.View(func(m *journal.Machine) { until = m.ImportAllowed(file) })
	return until, err
}

// Removed reports whether the customer with this id was removed and not readmitted. The error is ErrWorker.
func (n *Node) Removed(id journal.CustomerID) (removed bool, err error) {
	err = n.View(func(m *journal.Machine) { removed = m.Removed(id) })
	return removed, err
}

// Denial returns the risk check's denial of a payment, a debit, a mandate or a passkey. The error is ErrWorker.
func (n *Node) Denial(id journal.PaymentID) (d journal.Denial, ok bool, err error) {
	err = n.View(func(m *journal.Machine) { d, ok = m.Denial(id) })
	return d, ok, err
}

// LatestDenials returns at most max denials, the latest first. The error is ErrWorker.
func (n *Node) LatestDenials(max int) (all []journal.Denial, err error) {
	err = n.View(func(m *journal.Machine) { all = m.LatestDenials(max) })
	return all, err
}

// Statistics calls f with the statistics. No entry is applied meanwhile, so f must be brief. The error is ErrWorker.
func (n *Node) Statistics(f func(journal.Statistics)) error {
	return n.View(func(m *journal.Machine) { f(m.Statistics()) })
}

// Agreements returns what an import would make of each agreement of a page, taken by itself. The error is ErrWorker.
func (n *Node) Agreements(page []*command.Agreement, offset journal.UTCOffset) (all []journal.AgreementStatus, err error) {
	if n.Worker() { // also for an empty page
		return nil, ErrWorker
	}
	for _, a := range page { // one at a time, so that entries are applied in between
		err = n.View(func(m *journal.Machine) { all = append(all, m.Agreement(a, offset)) })
	}
	return all, err
}

// Acts returns the newest max audit events, oldest first. On a worker the error is ErrUnavailable.
func (n *Node) Acts(max int) (acts []journal.Act, err error) {
	if n.View(func(m *journal.Machine) { acts = m.Acts(max) }) != nil {
		return nil, ErrUnavailable
	}
	return acts, nil
}

// The remaining shorthands cannot return ErrWorker. On a worker their results are empty, so callers must rule that out first.

// Notices returns at most max undelivered notices of a partner whose sequence numbers are above after, oldest first. The leading node
// delivers them.
func (n *Node) Notices(partner journal.PartnerID, after uint64, max int) (all []journal.Notice) {
	_ = n.View(func(m *journal.Machine) { all = m.Notices(partner, after, max) })
	return all
}

// SurplusNotices returns how many of a partner's oldest notices must be dropped to leave room for other partners.
func (n *Node) SurplusNotices(partner journal.PartnerID) (surplus int) {
	_ = n.View(func(m *journal.Machine) { surplus = m.SurplusNotices(partner) })
	return surplus
}

// PrunedReference returns the highest reference of a payment that the journal has dropped, or "".
func (n *Node) PrunedReference() (reference string) {
	_ = n.View(func(m *journal.Machine) { reference = m.PrunedReference() })
	return reference
}

// Proposals returns the decisions about payments that wait for a second operator.
func (n *Node) Proposals() (all []journal.Proposal) {
	now := n.Now()
	_ = n.View(func(m *journal.Machine) { all = m.Proposals(now) })
	return all
}

// Retention returns how long finished payments are kept.
func (n *Node) Retention() (kept journal.Retention) {
	_ = n.View(func(m *journal.Machine) { kept = m.Retention() })
	return kept
}

// Hold returns the hold after a restore.
func (n *Node) Hold() (h journal.Hold, held bool) {
	_ = n.View(func(m *journal.Machine) { h, held = m.Hold() })
	return h, held
}

// BankLimits returns the bank's limits on payments.
func (n *Node) BankLimits() (all journal.BankLimits) {
	_ = n.View(func(m *journal.Machine) { all = m.BankLimits() })
	return all
}

// After a start, the customers are counted in pages, during each of which the journal waits.
const (
	tiersPage  = 256
	tiersPause = 2 * time.Millisecond
)

// CountTiers returns how many customers each tier has. If ctx ends before a node that has just started knows that, whole is false.
func (n *Node) CountTiers(ctx context.Context) (counts [journal.Tiers]int, whole bool) {
	for !whole && ctx.Err() == nil {
		counts, whole = n.countTiersPage()
	}
	return counts, whole
}

func (n *Node) countTiersPage() (counts [journal.Tiers]int, whole bool) {
	n.countingTiers.Lock()
	defer n.countingTiers.Unlock()
	whole = true // on a worker, and once the node is closed
	_ = n.View(func(m *journal.Machine) { counts, whole = m.TierCounts(tiersPage) })
	return counts, whole
}

// countTiersAtStart spares the first caller of CountTiers the wait.
func (n *Node) countTiersAtStart() {
	for range ticks.Every(n.stop, tiersPause) {
		if _, whole := n.countTiersPage(); whole {
			return
		}
	}
}

// NoticesSent returns up to where a queue of customers' notices has been sent, or false if that was never recorded.
func (n *Node) NoticesSent(queue uint32) (cursor journal.Cursor, ok bool) {
	_ = n.View(func(m *journal.Machine) { cursor, ok = m.NoticesSent(queue) })
	return cursor, ok
}

// Operators returns the holders of personal tokens and the approval rule.
func (n *Node) Operators() *journal.Operators {
	o := new(journal.Operators)
	_ = n.View(func(m *journal.Machine) { o = m.Operators() })
	return o
}

// Requests returns the commands that wait for a second operator.
func (n *Node) Requests() (all []journal.Request) {
	now := n.Now()
	_ = n.View(func(m *journal.Machine) { all = m.Requests(now) })
	return all
}

// SignedOut reports whether a session in the console has been ended.
func (n *Node) SignedOut(s journal.ConsoleSession) (ended bool) {
	_ = n.View(func(m *journal.Machine) { ended = m.SignOuts(s.Token).Has(s) })
	return ended
}

// NeedsApproval reports whether changes need a second operator. flag counts while the journal has no rule.
func (n *Node) NeedsApproval(flag bool) bool {
	rule := n.Operators().Rule
	return rule == journal.ApprovalOn || rule == journal.ApprovalUnset && flag
}

// CampaignDecided is journal.Machine.Decided.
func (n *Node) CampaignDecided(id journal.CampaignID, grants []uint32) (c journal.Campaign, ok bool) {
	_ = n.View(func(m *journal.Machine) { c, ok = m.Decided(id, grants) })
	return c, ok
}

// CampaignRoom is journal.Machine.Room.
func (n *Node) CampaignRoom(id journal.CampaignID) (room []uint32) {
	_ = n.View(func(m *journal.Machine) { room = m.Room(id) })
	return room
}

// CoreCapacity is journal.Machine.CoreCapacity.
func (n *Node) CoreCapacity() (perSecond uint32) {
	_ = n.View(func(m *journal.Machine) { perSecond = m.CoreCapacity() })
	return perSecond
}

// Wishes returns the targets that operators have chosen for the settings, or nil on a worker.
func (n *Node) Wishes() (w *journal.Wishes) {
	_ = n.View(func(m *journal.Machine) { w = m.Wishes() })
	return w
}

// Schedule returns the plans and campaigns.
func (n *Node) Schedule() *journal.Schedule {
	s := new(journal.Schedule)
	_ = n.View(func(m *journal.Machine) { s = m.Schedule() })
	return s
}

// Epoch returns how often the journal was restored from a backup.
func (n *Node) Epoch() (epoch uint16) {
	_ = n.View(func(m *journal.Machine) { epoch = m.Counts().ReferenceEpoch })
	return epoch
}

// Membership returns the cluster's membership.
func (n *Node) Membership() *journal.Membership {
	members := &journal.Membership{NextNode: 1}
	_ = n.View(func(m *journal.Machine) { members = m.Membership() })
	return members
}
