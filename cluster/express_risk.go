package cluster

import (
	"sync"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

// refusalLasts is how long after the gate has refused a partner's debit a node refuses its next ones itself, instead of
// asking the risk engine about them. The quota saves up for a second, so the partner loses none of it.
const refusalLasts = 200 * time.Millisecond

// RiskDecision is what the bank's risk check makes of a debit. The zero value allows it.
type RiskDecision struct {
	Denied    bool
	Rule      string // see journal.Denial
	Unchecked bool   // the engine is silent, and the amount too large to pass
}

// RiskCheck decides on the debit with this id. tier is that of the mandate's customer.
type RiskCheck func(id journal.PaymentID, mandate *journal.Mandate, tier uint32) RiskDecision

// lastRefusals has the gate's last refusal of each partner's checked debits.
type lastRefusals struct {
	mu sync.Mutex
	by map[journal.PartnerID]lastRefusal
}

type lastRefusal struct {
	Refusal
	until gate.Time
}

func (l *lastRefusals) put(partner journal.PartnerID, r Refusal, now gate.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.by == nil {
		l.by = make(map[journal.PartnerID]lastRefusal)
	}
	l.by[partner] = lastRefusal{r, now + refusalLasts}
}

func (l *lastRefusals) get(partner journal.PartnerID, now gate.Time) (Refusal, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	last := l.by[partner]
	return last.Refusal, now < last.until
}

// checkedExpress is awaitExpress behind the risk check, which comes before the seat. The engine hears neither of repeats nor of
// debits that would be refused anyway. A denial takes the way of a grant, so the journal decides which request a key belongs to.
func (n *Node) checkedExpress(c *call, x *ExpressRequest) (ExpressResult, error) {
	refusal, shed := n.Refused(gate.Express)
	if !shed {
		refusal, shed = n.debitRefusals.get(x.Partner, n.clock.elapsed())
	}
	if shed {
		if refusal.Reason == gate.NoLeader && !n.Led() {
			return ExpressResult{}, ErrNoLeader
		}
		result, err := n.unlessRepeated(c, ExpressResult{Refusal: &refusal})
		if result.Refusal != nil {
			n.metrics.refused(c.class, refusal.Reason)
		}
		return result, err
	}
	if p, ok, _, _ := n.reader.expressPayment(x.Parent, c.payment); p.Lost() {
		c.cmd.GetExpress().Denied = true // only the journal can settle it, and no new debit may pass unchecked
		return n.awaitExpress(c)
	} else if ok {
		return n.followExpress(c, p)
	}
	decision, err := n.decideRisk(c.payment, x)
	switch {
	case err != nil:
		return ExpressResult{}, n.notOffered()
	case decision.Unchecked:
		return n.unlessRepeated(c, ExpressResult{Unchecked: true, Verdict: journal.NotAllowed})
	}
	c.cmd.GetExpress().Denied, c.cmd.GetExpress().Rule = decision.Denied, decision.Rule
	result, err := n.awaitExpress(c)
	if result.Refusal != nil {
		n.debitRefusals.put(x.Partner, *result.Refusal, n.clock.elapsed())
	}
	return result, err
}

// decideRisk looks up what the check needs, and asks it.
func (n *Node) decideRisk(id journal.PaymentID, x *ExpressRequest) (RiskDecision, error) {
	m, _, err := n.Mandate(x.Parent)
	if err == nil && m.Status == journal.MandateAwaiting { // this node may not have heard of the consent yet
		m, _, err = n.CurrentMandate(x.Parent)
	}
	if err != nil {
		return RiskDecision{}, err
	}
	if m.Status != journal.MandateInForce || m.Partner != x.Partner || m.Currency != x.Amount.Currency {
		// The journal's own reason comes first. The denial counts only if the mandate comes into force in this very moment.
		return RiskDecision{Denied: true, Rule: "netbank: the mandate was not in force at the time of the check"}, nil
	}
	customer, _, err := n.CustomerByID(m.Customer)
	if err != nil {
		return RiskDecision{}, err
	}
	return x.Check(id, &m, customer.Tier), nil
}

// unlessRepeated answers a debit that is not offered to the gate: with the payment that its key leads to, or else with the
// refusal. If an earlier call with the key waits at the leader, it waits for that, as it would there.
func (n *Node) unlessRepeated(c *call, refusal ExpressResult) (ExpressResult, error) {
	for {
		found, current := n.catchUp(c.payment, UnconfirmedWait)
		p, ok, _, err := n.reader.expressPayment(journal.PaymentID(c.cmd.GetExpress().Parent), c.payment)
		switch {
		case ok:
			return n.followExpress(c, p)
		case err == nil && current && !found.Waits:
			return refusal, nil
		case err != nil || !current || n.clock.elapsed() >= c.deadline || !n.sleep(queueAskEvery):
			return ExpressResult{}, n.notOffered()
		}
	}
}
