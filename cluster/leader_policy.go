package cluster

import (
	"maps"
	"math"
	"reflect"
	"slices"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/internal/sizing"
)

// DefaultRedirectShare is the redirect share until operators set one.
const DefaultRedirectShare = 0.5

// Policy is what the gate applies: the settings that operators have made at run time, or this node's configuration if
// they have made none.
type Policy struct {
	Version  uint64         // 0 if nothing was ever set
	At       journal.Millis // when it was set
	Shares   [gate.Classes]float64
	Closed   [gate.Classes]bool
	Seats    int // the most payments that may be inside the core at the normal level; 0 if Config.AutoCeiling decides
	Weights  map[uint32]float64
	Reason   string
	Operator string
	// RedirectShare is the part of the core's capacity that the waiting room gives to redirect customers while express
	// debits want all of it.
	RedirectShare float64
	// CoreCapacity is how many payments a second the core can do according to an operator; 0 if none says.
	CoreCapacity int
	// AutoCeiling is that of the Config: Seats may be 0.
	AutoCeiling bool
	// LineWaitMax is the longest expected wait for which a customer may join the line; 0 allows any.
	LineWaitMax time.Duration
	// ProviderRate is how many sign-ins a second the identity provider can spare according to an operator; 0 if none says.
	ProviderRate int
}

// roomShare returns the redirect share for the waiting room. The seats that operators guarantee to express debits come
// first.
func (p Policy) roomShare() float64 { return min(p.RedirectShare, 1-p.Shares[gate.Express]) }

// Policy returns the policy according to this node's copy of the journal. A worker has no copy and returns its
// configuration.
func (n *Node) Policy() Policy { return n.cfg.policy(n.storedPolicy()) }

// PolicyInForce returns Policy under the weights that follow from grants, and under the active plan.
func (n *Node) PolicyInForce() Policy { return n.PolicyUnder(n.Schedule().Active()) }

// PolicyUnder returns what PolicyInForce would be with another activation, or with none if it is nil.
func (n *Node) PolicyUnder(a *journal.Activation) Policy {
	p, schedule := n.Policy(), n.Schedule()
	if a == nil && len(schedule.Grants()) == 0 {
		return p
	}
	var partners int
	_ = n.View(func(m *journal.Machine) { partners = m.Counts().Partners })
	set := schedule.Weighted(p.stored(), partners)
	if a != nil {
		set = a.Plan.Over(set)
		p.At, p.Reason, p.Operator = max(p.At, a.Start), a.Reason, a.Operator
	}
	p.adopt(&set)
	return p
}

// stored returns the settings that plans can change, as the journal would hold them.
func (p *Policy) stored() journal.Policy {
	set := journal.Policy{Closed: p.Closed, RedirectShare: uint16(math.Round(p.RedirectShare * journal.ShareWhole))}
	set.LineWaitMax = journal.Millis(p.LineWaitMax.Milliseconds())
	for class, share := range p.Shares {
		set.Shares[class] = uint16(math.Round(share * journal.ShareWhole))
	}
	for _, partner := range slices.Sorted(maps.Keys(p.Weights)) {
		set.Weights = append(set.Weights, journal.Weight{Partner: journal.PartnerID(partner), Hundredths: uint32(math.Round(p.Weights[partner] * journal.WeightUnit))})
	}
	return set
}

// adopt is the reverse of stored.
func (p *Policy) adopt(set *journal.Policy) {
	if set.RedirectShare != 0 {
		p.RedirectShare = float64(set.RedirectShare) / journal.ShareWhole
	}
	p.LineWaitMax = time.Duration(set.LineWaitMax) * time.Millisecond
	p.Weights = make(map[uint32]float64, len(set.Weights))
	for _, w := range set.Weights {
		p.Weights[uint32(w.Partner)] = float64(w.Hundredths) / journal.WeightUnit
	}
	for class := range p.Shares {
		p.Shares[class], p.Closed[class] = float64(set.Shares[class])/journal.ShareWhole, set.Closed[class]
	}
}

// storedPolicy returns the settings of operators from this node's copy of the journal.
func (n *Node) storedPolicy() *journal.Policy {
	set := new(journal.Policy)
	_ = n.View(func(m *journal.Machine) { set = m.Policy() }) // a worker has only its configuration
	return set
}

func (c *Config) policy(set *journal.Policy) Policy {
	p := Policy{Version: set.Version, At: set.At, Reason: set.Reason, Operator: set.Operator, Shares: c.Gate.Shares, Weights: c.Gate.PartnerWeights}
	p.Seats = c.sizing().Seats(seatsPolicy(set))
	p.RedirectShare, p.CoreCapacity, p.AutoCeiling = DefaultRedirectShare, int(set.CoreCapacity), c.AutoCeiling
	p.ProviderRate = int(set.ProviderRate)
	if set.Version > 0 {
		p.adopt(set)
	} else if p.Shares == [gate.Classes]float64{} {
		p.Shares = gate.Default().Shares
	}
	return p
}

// applyPolicy applies the operators' settings and the level in force to the gate. A new leader does this before it
// grants anything.
func (l *leader) applyPolicy() {
	if l.n.cfg.AdmissionOff {
		return
	}
	set := l.n.storedPolicy()
	if versions := (policyVersions{set.Version, l.n.Schedule().Version}); versions != l.policy {
		l.policy = versions
		l.adoptPolicy(l.n.PolicyInForce())
	}
	l.applySeats(l.n.seatsPolicyInForce(set))
}

// policyVersions are the versions of all that the policy in force depends on.
type policyVersions struct{ policy, schedule uint64 }

func (l *leader) adoptPolicy(p Policy) {
	if reflect.DeepEqual(p, l.adopted) { // most changes of the schedule lie in the future
		return
	}
	l.adopted = p
	if l.linePausedUntil = 0; p.Closed[gate.Confirm] || p.Closed[gate.SignIn] {
		l.linePausedUntil = p.At + journal.Millis(linePauseMax.Milliseconds())
	}
	l.applyShares(p)
	l.decide(l.gate.SetPlan(l.now, p.Closed, l.decisions[:0]))
	l.n.logger.Info("the gate uses a new policy", "version", p.Version, "operator", p.Operator, "reason", p.Reason)
}

// applyShares divides the core as a policy says. Behind a waiting line confirmations queue for as long as a rush lasts, so
// the gate has to guarantee debits all that the redirect share leaves.
func (l *leader) applyShares(p Policy) {
	if room := l.line.room; room != nil {
		l.line.waitMax = p.LineWaitMax
		l.line.providerRate = p.ProviderRate
		room.SetRedirectShare(p.roomShare())
		room.SetStatedCapacity(weightDebit * float64(p.CoreCapacity))
		p.Shares[gate.Express] = 1 - p.roomShare()
	}
	l.decide(l.gate.SetShares(l.now, p.Shares, p.Weights, l.decisions[:0]))
}

func (l *leader) applySeats(p sizing.Policy) {
	was := l.sizing.Ceiling()
	l.decide(l.sizing.Apply(l.now, p, l.decisions[:0]))
	if is := l.sizing.Ceiling(); is != was {
		l.n.logger.Info("the gate's ceiling has changed", "seats", is, "were", was, "level", p.Level)
	}
}
