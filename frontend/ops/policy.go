package ops

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// policyNow converts the policy in force.
func (p *port) policyNow() Policy { return p.policyOf(p.Levers.Policy()) }

func (p *port) policyOf(now cluster.Policy) Policy {
	out := Policy{
		Version: now.Version, Shares: make(map[string]float64), Weights: make(map[string]float64), Seats: now.Seats, SeatsMax: p.Levers.SeatsMax(), Closed: []string{},
		At: timeOrNil(now.At), Reason: now.Reason, Operator: now.Operator, RedirectShare: now.RedirectShare, CoreCapacity: now.CoreCapacity,
		LineWaitMaxSeconds: int(now.LineWaitMax.Seconds()), ProviderRate: now.ProviderRate,
	}
	if now.Seats == 0 {
		out.SeatsDerived = p.Levers.Ceilings()[0]
	}
	for class := range gate.Class(gate.Classes) {
		out.Shares[class.String()] = now.Shares[class]
		if now.Closed[class] {
			out.Closed = append(out.Closed, class.String())
		}
	}
	for partner, weight := range now.Weights {
		out.Weights[strconv.FormatUint(uint64(partner), 10)] = weight
	}
	return out
}

func (p *port) policy(w http.ResponseWriter, _ *http.Request) {
	if p.requireSettings(w) {
		answer(w, http.StatusOK, p.policyNow())
	}
}

func (p *port) setPolicy(w http.ResponseWriter, r *http.Request) {
	var in PolicyRequest
	if !body(w, r, &in) || !p.requireSettings(w) {
		return
	}
	before := p.Levers.Policy()
	most := p.Levers.SeatsMax()
	keepsSeats := in.Seats == before.Seats // the client sends back the seats in force, which may have been set under higher settings
	derivesSeats := in.Seats == 0 && before.AutoCeiling
	seatsFit := in.Seats >= 1 && in.Seats <= most
	if !keepsSeats && !derivesSeats && !seatsFit {
		failWith(w, api.Invalid("problem.seats", "n", in.Seats, "max", most))
		return
	}
	put, err := policyCommand(&in, func(partner uint32) bool {
		// The client sends back the weights in force. One that was set for a partner that does not exist must not keep an
		// operator from closing a class.
		_, weighed := before.Weights[partner]
		_, exists := p.Bank.Partner(journal.PartnerID(partner))
		return exists || weighed
	})
	if err != nil {
		failWith(w, err)
		return
	}
	if keepsSeats {
		// Seats that come from the nodes' settings must go on following them. Without a journal to look at, the number is stored.
		_ = p.view(func(m *journal.Machine) { put.Seats = m.Policy().Seats })
	}
	now := p.policyNow()
	changes := policyDifferences(&now, &in)
	detail := phrase.Join("join.clauses", changes...).String()
	if redirectShareOf(&in, &now) == now.RedirectShare {
		put.RedirectShare = 0 // a share that was never set stays unset
	}
	put.RaisesSeats = mayRaiseSeats(&now, &in) && p.Levers.Approval()
	cmd := &journal.Command{Body: &command.Command_PutPolicy{PutPolicy: put}}
	p.perform(w, r, action{
		name: "policy", reason: in.Reason, standalone: true, selfAudited: true, approval: put.RaisesSeats, attributes: []any{"changes", detail},
		preview: func(m *Members) (sentences, error) { return p.previewPolicy(m, &now, &in, changes) },
		do: func(_ context.Context, done *Change) error {
			if len(changes) == 0 {
				return nil
			}
			text := []rune(detail)
			put.Operator, put.Detail = caller(r), string(text[:min(len(text), ReasonRunesMax)])
			verdict, err := p.Levers.Move(cmd)
			switch {
			case err != nil:
				return err
			case verdict == journal.NotAllowed:
				return stalePolicy(p.Levers.Policy())
			case verdict == journal.NotUpgraded:
				return errUpgrade
			case verdict != journal.Done:
				return phrase.Error("error.verdict-policy", "verdict", verdict)
			case put.RaisesSeats:
				p.findRequest(cmd, done)
			}
			return nil
		},
	})
}

// stalePolicy is the error for an operator whose fence is out of date because somebody else has changed the policy.
func stalePolicy(now cluster.Policy) error {
	return api.Refuse("problem.policy-changed", "operator", now.Operator, "reason", now.Reason)
}

// mayRaiseSeats reports whether a request can lead to more seats, by their number or by the capacity that they follow from.
func mayRaiseSeats(now *Policy, in *PolicyRequest) bool {
	if in.Seats == 0 {
		return now.Seats > 0 || in.CoreCapacity != nil && *in.CoreCapacity > now.CoreCapacity
	}
	return in.Seats > max(now.Seats, now.SeatsDerived)
}

// previewPolicy describes the effect of a policy, or returns why it is refused.
func (p *port) previewPolicy(m *Members, now *Policy, in *PolicyRequest, changes sentences) (sentences, error) {
	switch {
	case in.Fence != now.Version:
		return nil, stalePolicy(p.Levers.Policy())
	case mayRaiseSeats(now, in) && p.Levers.Approval() && p.ownOperators().Rule != journal.ApprovalOn: // the journal would not make it wait
		return nil, api.Refuse("problem.seats-need-approval")
	}
	effect := append(elsewhere(m), changes...)
	if len(changes) == 0 {
		return append(effect, phrase.New("effect.policy-same")), nil
	}
	for class := range gate.Class(gate.Classes) {
		if name := class.String(); slices.Contains(in.Closed, name) && !slices.Contains(now.Closed, name) {
			effect = append(effect, closes[class])
		}
	}
	if express := in.Shares[gate.Express.String()]; redirectShareOf(in, now)+express > 1+1e-9 {
		effect = append(effect, phrase.New("effect.express-share", "express", fmt.Sprintf("%.3g", 100*express), "rest", fmt.Sprintf("%.3g", 100*(1-express))))
	}
	if now.Seats == 0 && in.Seats > 0 {
		effect = append(effect, phrase.Warning(phrase.New("effect.levels-not-derived")))
	}
	if is := in.CoreCapacity; is != nil && *is > 0 && *is != now.CoreCapacity {
		effect = append(effect, phrase.New("effect.stated-capacity"))
		if in.Seats == 0 {
			effect = append(effect, phrase.New("effect.seats-follow"))
		}
	}
	if p.Plans != nil {
		if a := p.Plans.Schedule().Active(); a != nil {
			effect = append(effect, phrase.New("effect.plan-first", "time", timeOf(a.End), "plan", a.Plan.Name))
		}
	}
	return append(effect, phrase.New("effect.policy-stays")), nil
}

// approvePolicy shows the second operator every change of a request, whose detail may be cut short.
func (p *port) approvePolicy(c *command.PutPolicy) sentences {
	in := PolicyRequest{Seats: int(c.Seats), Shares: map[string]float64{}, Weights: map[string]float64{}}
	for class := range gate.Class(gate.Classes) {
		in.Shares[class.String()] = float64(c.Shares[class]) / journal.ShareWhole
		if c.Closed&(1<<class) != 0 {
			in.Closed = append(in.Closed, class.String())
		}
	}
	for _, w := range c.Weights {
		in.Weights[fmt.Sprint(w.Partner)] = float64(w.Hundredths) / journal.WeightUnit
	}
	if c.RedirectShare != 0 {
		in.RedirectShare = new(float64(c.RedirectShare) / journal.ShareWhole)
	}
	if c.CoreCapacity != nil {
		in.CoreCapacity = new(int(*c.CoreCapacity))
	}
	if c.LineWaitMaxMs != nil {
		in.LineWaitMaxSeconds = new(int(*c.LineWaitMaxMs / 1000))
	}
	if c.ProviderRate != nil {
		in.ProviderRate = new(int(*c.ProviderRate))
	}
	return policyDifferences(new(p.policyNow()), &in)
}

// closes describes the effect of closing each class.
var closes = [gate.Classes]*phrase.Phrase{
	gate.Confirm: phrase.New("effect.no-confirming"),
	gate.Express: phrase.New("effect.no-debits"),
	gate.SignIn:  phrase.New("effect.no-signing-in"),
	gate.Inquiry: phrase.New("effect.no-balances"),
}

// policyDifferences lists the changes between two policies, in words.
func policyDifferences(now *Policy, in *PolicyRequest) (all sentences) {
	for class := range gate.Class(gate.Classes) {
		name := class.String()
		if was, is := now.Shares[name], in.Shares[name]; was != is {
			all = append(all, phrase.New("effect.share", "class", phrase.Word("word.class", name),
				"after", fmt.Sprintf("%.3g", 100*is), "before", fmt.Sprintf("%.3g", 100*was)))
		}
		switch was, is := slices.Contains(now.Closed, name), slices.Contains(in.Closed, name); {
		case is && !was:
			all = append(all, phrase.New("effect.class-closed", "class", phrase.Word("word.class", name)))
		case was && !is:
			all = append(all, phrase.New("effect.class-open", "class", phrase.Word("word.class", name)))
		}
	}
	if is := redirectShareOf(in, now); is != now.RedirectShare {
		all = append(all, phrase.New("effect.redirect-share", "after", fmt.Sprintf("%.3g", 100*is), "before", fmt.Sprintf("%.3g", 100*now.RedirectShare)))
	}
	switch is := in.CoreCapacity; {
	case is == nil || *is == now.CoreCapacity:
	case *is == 0:
		all = append(all, phrase.New("effect.capacity-measured", "before", now.CoreCapacity))
	case now.CoreCapacity == 0:
		all = append(all, phrase.New("effect.capacity-stated", "after", *is))
	default:
		all = append(all, phrase.New("effect.capacity", "after", *is, "before", now.CoreCapacity))
	}
	switch is := in.LineWaitMaxSeconds; {
	case is == nil || *is == now.LineWaitMaxSeconds:
	case *is == 0:
		all = append(all, phrase.New("effect.line-wait-any", "before", now.LineWaitMaxSeconds))
	default:
		all = append(all, phrase.New("effect.line-wait-max", "after", *is))
	}
	switch is := in.ProviderRate; {
	case is == nil || *is == now.ProviderRate:
	case *is == 0:
		all = append(all, phrase.New("effect.provider-unpaced", "before", now.ProviderRate))
	default:
		all = append(all, phrase.New("effect.provider-rate", "after", *is))
	}
	switch in.Seats {
	case now.Seats:
	case 0:
		all = append(all, phrase.New("effect.seats-derived", "before", now.Seats))
	default:
		all = append(all, phrase.New("effect.seats", "after", in.Seats, "before", max(now.Seats, now.SeatsDerived)))
	}
	partners := maps.Clone(now.Weights)
	maps.Copy(partners, in.Weights)
	weight := func(of map[string]float64, partner string) float64 {
		if w, listed := of[partner]; listed {
			return w
		}
		return 1
	}
	for _, partner := range slices.Sorted(maps.Keys(partners)) {
		if was, is := weight(now.Weights, partner), weight(in.Weights, partner); was != is {
			all = append(all, phrase.New("effect.weight", "partner", partner, "after", fmt.Sprintf("%.4g", is), "before", fmt.Sprintf("%.4g", was)))
		}
	}
	return all
}

// redirectShareOf returns the redirect share that the request leads to.
func redirectShareOf(in *PolicyRequest, now *Policy) float64 {
	if in.RedirectShare == nil {
		return now.RedirectShare
	}
	return math.Round(*in.RedirectShare*journal.ShareWhole) / journal.ShareWhole
}

// policyCommand checks the request, but for its seats, and converts it to a command for the journal. known reports whether a partner may have a
// weight.
func policyCommand(in *PolicyRequest, known func(partner uint32) bool) (*command.PutPolicy, error) {
	put := &command.PutPolicy{Fence: in.Fence, Seats: uint32(in.Seats), Reason: in.Reason, Shares: make([]uint32, gate.Classes)}
	if share := in.RedirectShare; share != nil {
		var ok bool
		if put.RedirectShare, ok = whole(*share, journal.ShareWhole, journal.RedirectShareMin, journal.RedirectShareMax); !ok {
			return nil, api.Invalid("problem.redirect-share", "value", *share)
		}
	}
	if capacity := in.CoreCapacity; capacity != nil {
		if *capacity < 0 || *capacity > journal.CapacityMax {
			return nil, api.Invalid("problem.core-capacity", "n", *capacity, "max", journal.CapacityMax)
		}
		put.CoreCapacity = new(uint32(*capacity))
	}
	if seconds := in.LineWaitMaxSeconds; seconds != nil {
		millis, ok := whole(float64(*seconds), 1000, uint32(journal.LineWaitLeast), uint32(journal.LineWaitMost))
		if !ok && *seconds != 0 {
			return nil, api.Invalid("problem.line-wait-max", "value", *seconds)
		}
		put.LineWaitMaxMs = &millis
	}
	if rate := in.ProviderRate; rate != nil {
		if *rate < 0 || *rate > journal.ProviderRateMax {
			return nil, api.Invalid("problem.provider-rate", "n", *rate, "max", journal.ProviderRateMax)
		}
		put.ProviderRate = new(uint32(*rate))
	}
	classes := make(map[string]gate.Class)
	for class := range gate.Class(gate.Classes) {
		classes[class.String()] = class
	}
	unknown := func(name string) error {
		return api.Invalid("problem.no-class", "value", api.Quote(name), "classes", strings.Join(slices.Sorted(maps.Keys(classes)), ", "))
	}
	sum := uint32(0)
	for name, share := range in.Shares {
		class, known := classes[name]
		if !known {
			return nil, unknown(name)
		}
		thousandths, ok := whole(share, journal.ShareWhole, 0, journal.ShareWhole)
		if !ok {
			return nil, api.Invalid("problem.share", "class", name, "value", share)
		}
		put.Shares[class] = thousandths
		sum += thousandths
	}
	if sum > journal.SharesMax {
		return nil, api.Invalid("problem.shares", "sum", float64(sum)/journal.ShareWhole)
	}
	for _, name := range in.Closed {
		class, known := classes[name]
		switch {
		case !known:
			return nil, unknown(name)
		case class == gate.Resolve:
			return nil, api.Invalid("problem.close-resolve")
		}
		put.Closed |= 1 << class
	}
	return put, addWeights(in, put, known)
}

// addWeights adds the partners' weights to the command, except those that are 1.
func addWeights(in *PolicyRequest, put *command.PutPolicy, known func(partner uint32) bool) error {
	for name, weight := range in.Weights {
		partner, err := strconv.ParseUint(name, 10, 32)
		if err != nil || !known(uint32(partner)) {
			return api.Invalid("problem.weight-partner", "value", api.Quote(name))
		}
		hundredths, ok := whole(weight, journal.WeightUnit, 1, journal.WeightMax)
		if !ok {
			return api.Invalid("problem.weight", "partner", name, "value", weight)
		}
		if hundredths != journal.WeightUnit {
			put.Weights = append(put.Weights, &command.Weight{Partner: uint32(partner), Hundredths: hundredths})
		}
	}
	if n := len(put.Weights); n > journal.WeightsMax {
		return api.Invalid("problem.weights", "n", n, "max", journal.WeightsMax)
	}
	slices.SortFunc(put.Weights, func(a, b *command.Weight) int { return int(int64(a.Partner) - int64(b.Partner)) })
	for i := 1; i < len(put.Weights); i++ {
		if put.Weights[i].Partner == put.Weights[i-1].Partner { // 7 and 07
			return api.Invalid("problem.two-weights", "partner", put.Weights[i].Partner)
		}
	}
	return nil
}

// whole converts v to a whole number of 1/unit, and reports whether it is one and lies between two bounds.
func whole(v float64, unit, least, most uint32) (uint32, bool) {
	parts := v * float64(unit)
	rounded := math.Round(parts)
	if !(math.Abs(parts-rounded) < 1e-6 && rounded >= float64(least) && rounded <= float64(most)) {
		return 0, false
	}
	return uint32(rounded), true
}
