package journal

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// Bounds of a policy. Like Limits, they are part of the algorithm.
const (
	// PolicyClasses is the number of the gate's classes. Slices and bits follow the gate's order.
	PolicyClasses = 5
	// ShareWhole is the share that means all seats.
	ShareWhole = 1000
	// SharesMax is the most that all classes together may be guaranteed, in thousandths of the seats: with more,
	// priorities would have no effect.
	SharesMax = 900
	// WeightUnit is the weight of 1, in hundredths.
	WeightUnit = 100
	// WeightMax is the highest weight of a partner, in hundredths.
	WeightMax = 100 * WeightUnit
	// WeightsMax is the number of partners that may have a weight other than 1.
	WeightsMax = 1000
	// RedirectShareMin and RedirectShareMax bound the redirect share, in thousandths of the core's capacity.
	RedirectShareMin = 50
	RedirectShareMax = 950
	// LineWaitLeast and LineWaitMost bound the longest wait in line that operators can set.
	LineWaitLeast = minute
	LineWaitMost  = 24 * hour
	// ProviderRateMax is the highest rate that operators can state for the identity provider, in sign-ins a second.
	ProviderRateMax = 100_000
)

// Policy is what operators have set for the gate at run time. It is immutable: each change creates a new one with the
// next version. With version 0 nothing has been set, and each node's configuration applies.
type Policy struct {
	Version uint64 // the next PutPolicy must name it as its fence
	At      Millis
	// Shares are the guaranteed parts of the seats for each class, in thousandths.
	Shares [PolicyClasses]uint16
	// Closed marks the classes that are not admitted.
	Closed [PolicyClasses]bool
	// Seats is the most payments that may be inside the core at the normal level; 0 means as configured.
	Seats uint32
	// RedirectShare is the part of the core's capacity that redirect customers get during a rush of express debits, in
	// thousandths; 0 means that it was never set.
	RedirectShare uint16
	// CoreCapacity is how many payments a second the core can do according to an operator; 0 means that none says.
	CoreCapacity uint32
	// LineWaitMax is the longest expected wait for which a customer may join the line; 0 means any.
	LineWaitMax Millis
	// ProviderRate is how many sign-ins a second the identity provider can spare according to an operator; 0 means that none says.
	ProviderRate uint32
	// Weights are the weights of the partners whose weight is not 1, ordered by partner.
	Weights  []Weight
	Reason   string
	Operator string
}

// Weight is a partner's share of a class, relative to the shares of the other partners.
type Weight struct {
	Partner    PartnerID
	Hundredths uint32 // 1 to WeightMax
}

// Policy returns the policy in force.
func (m *Machine) Policy() *Policy { return m.policy }

func (m *Machine) putPolicy(c *command.PutPolicy, out *Result) {
	next, ok := policyOf(c)
	switch {
	case !ok || !m.redirectShareFits(c.RedirectShare) || m.statedBy(c) > CapacityMax || !m.signed(c.Reason, c.Operator) || !readable(c.Detail, 1, m.limits.ReasonRunes):
		out.Verdict = BadCommand
	case !lineWaitFits(m.lineWaitMaxBy(c)), m.providerRateBy(c) > ProviderRateMax:
		out.Verdict = BadCommand
	case c.Fence != m.policy.Version:
		out.Verdict = NotAllowed
	default:
		if m.lineWaitMaxBy(c) != 0 { // also if it is only stored as a request
			m.needs(VersionLanes)
		}
		if m.providerRateBy(c) != 0 {
			m.needs(VersionProvider)
		}
		act := Act{Verb: VerbPolicy, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason), Detail: strings.Clone(c.Detail)}
		if c.RaisesSeats && m.version >= VersionSafeguards && m.awaitApproval(&act, out) {
			if out.Verdict == Done {
				m.needs(VersionSafeguards)
			}
			return
		}
		next.Version, next.At = m.numberAfter(c.Fence), m.now
		next.Reason, next.Operator = string([]byte(c.Reason)), string([]byte(c.Operator))
		if c.RedirectShare != 0 && m.version >= VersionMandates {
			next.RedirectShare = uint16(c.RedirectShare)
			m.needs(VersionMandates)
		} else {
			next.RedirectShare = m.policy.RedirectShare
		}
		if next.CoreCapacity = m.statedBy(c); next.CoreCapacity > 0 {
			m.needs(VersionStatistics)
		}
		next.LineWaitMax = m.lineWaitMaxBy(c)
		next.ProviderRate = m.providerRateBy(c)
		m.policy = next
		m.audit(act)
	}
}

// lineWaitMaxBy returns the longest wait that a command leads to.
func (m *Machine) lineWaitMaxBy(c *command.PutPolicy) Millis {
	if c.LineWaitMaxMs == nil || m.version < VersionLanes {
		return m.policy.LineWaitMax
	}
	return Millis(*c.LineWaitMaxMs)
}

// providerRateBy returns the identity provider's rate that a command leads to.
func (m *Machine) providerRateBy(c *command.PutPolicy) uint32 {
	if c.ProviderRate == nil || m.version < VersionProvider {
		return m.policy.ProviderRate
	}
	return *c.ProviderRate
}

func lineWaitFits(wait Millis) bool {
	return wait == 0 || wait >= LineWaitLeast && wait <= LineWaitMost
}

// redirectShareFits reports whether a command's redirect share is absent or within its bounds. Batches of earlier
// versions do not have the field.
func (m *Machine) redirectShareFits(share uint32) bool {
	return share == 0 || m.version < VersionMandates || share >= RedirectShareMin && share <= RedirectShareMax
}

// policyOf converts a command to a policy, and reports whether it is within the bounds.
func policyOf(c *command.PutPolicy) (*Policy, bool) {
	if len(c.GetShares()) != PolicyClasses || c.Closed >= 1<<PolicyClasses || c.Seats > LimitMax || len(c.Weights) > WeightsMax {
		return nil, false
	}
	p, sum := &Policy{Seats: c.Seats}, uint32(0)
	for class, share := range c.Shares {
		if share > ShareWhole {
			return nil, false
		}
		p.Shares[class], p.Closed[class] = uint16(share), c.Closed&(1<<class) != 0
		sum += share
	}
	for _, w := range c.Weights {
		p.Weights = append(p.Weights, Weight{PartnerID(w.GetPartner()), w.GetHundredths()})
	}
	return p, sum <= SharesMax && p.inOrder()
}

// inOrder reports whether the weights are within their bounds and in ascending order of partners, without duplicates.
func (p *Policy) inOrder() bool {
	last := PartnerID(0)
	return !slices.ContainsFunc(p.Weights, func(w Weight) bool {
		bad := w.Partner <= last || w.Hundredths < 1 || w.Hundredths > WeightMax
		last = w.Partner
		return bad
	})
}

// writePolicy writes nothing if no policy was ever set, so that earlier versions can read the snapshot.
func writePolicy(w *snapshotWriter, policy *Policy) {
	if policy.Version == 0 {
		return
	}
	b := binary.AppendUvarint(nil, policy.Version)
	b = binary.AppendUvarint(b, uint64(policy.At))
	for class, share := range policy.Shares {
		b = binary.AppendUvarint(b, uint64(share))
		closed := uint64(0)
		if policy.Closed[class] {
			closed = 1
		}
		b = binary.AppendUvarint(b, closed)
	}
	b = binary.AppendUvarint(b, uint64(policy.Seats))
	b = binary.AppendUvarint(b, uint64(len(policy.Weights)))
	for _, v := range policy.Weights {
		b = binary.AppendUvarint(b, uint64(v.Partner))
		b = binary.AppendUvarint(b, uint64(v.Hundredths))
	}
	w.record(kindPolicy, appendText(appendText(b, policy.Reason), policy.Operator))
}

func (t *tables) readPolicy(p *parser) bool {
	n := &Policy{Version: p.uint(), At: p.millis()}
	sum := uint64(0)
	for class := range n.Shares {
		share := p.atMost(ShareWhole)
		sum += share
		n.Shares[class], n.Closed[class] = uint16(share), p.atMost(1) == 1
	}
	n.Seats = uint32(p.atMost(LimitMax))
	for left := p.atMost(WeightsMax); left > 0 && !p.bad; left-- {
		n.Weights = append(n.Weights, Weight{PartnerID(p.atMost(math.MaxUint32)), uint32(p.atMost(WeightMax))})
	}
	n.Reason, n.Operator = p.string(), p.string()
	once := t.policy.Version == 0 && n.Version > 0
	t.policy = n
	return once && sum <= SharesMax && n.inOrder()
}

// writeRedirectShare writes nothing if the share was never set, so that earlier versions can read the snapshot.
func writeRedirectShare(w *snapshotWriter, policy *Policy) {
	if policy.RedirectShare != 0 {
		w.record(kindRedirectShare, binary.AppendUvarint(nil, uint64(policy.RedirectShare)))
	}
}

func (t *tables) readRedirectShare(p *parser) bool {
	once := t.policy.RedirectShare == 0
	t.policy.RedirectShare = uint16(p.atMost(RedirectShareMax))
	return once && t.policy.RedirectShare >= RedirectShareMin && t.policy.Version > 0 && t.newest >= VersionMandates
}

func writeLineWaitMax(w *snapshotWriter, policy *Policy) {
	if policy.LineWaitMax != 0 {
		w.record(kindLineWaitMax, binary.AppendUvarint(nil, uint64(policy.LineWaitMax)))
	}
}

func (t *tables) readLineWaitMax(p *parser) bool {
	once := t.policy.LineWaitMax == 0
	t.policy.LineWaitMax = Millis(p.atMost(uint64(LineWaitMost)))
	return once && t.policy.LineWaitMax >= LineWaitLeast && t.policy.Version > 0 && t.newest >= VersionLanes
}

func writeProviderRate(w *snapshotWriter, policy *Policy) {
	if policy.ProviderRate != 0 {
		w.record(kindProviderRate, binary.AppendUvarint(nil, uint64(policy.ProviderRate)))
	}
}

func (t *tables) readProviderRate(p *parser) bool {
	once := t.policy.ProviderRate == 0
	t.policy.ProviderRate = uint32(p.atMost(ProviderRateMax))
	return once && t.policy.ProviderRate > 0 && t.policy.Version > 0 && t.newest >= VersionProvider
}
