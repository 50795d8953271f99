package console

import (
	"cmp"
	"net/http"
	"slices"

	"netbank/cluster/scaling/expansion"
	"netbank/cluster/verdict"
	"netbank/frontend/ops/internal/api"
)

type scaleView struct {
	Problem *api.Problem
	MayAct  bool
	SignIn  string // the address of the form; empty: it is not offered
	NoHelp  string // what would not help according to the verdict

	Scale          *api.Scale // nil: not known
	Headline, Tone string     // the end of a message's key, or nothing, and a class
	Workers, Level settingView
	Left           int    // workers that can be added
	ScaleOut       string // where the button leads; empty: there is none
	Fewer          uint32 // workers to remove, to begin with: those of a temporary change
	Classes        []classView

	Policy      *api.Policy // nil: not known
	Capacity    string      // of Policy, in words
	LongestWait string      // of Policy, in words
}

type settingView struct {
	Name, Value, Lasting string
	Wish, Pending        *api.Wish
	Asked                string // the value that waits for approval
	MayApprove           bool
	Names                bool // the visitor may see operators' names and reasons
}

type classView struct {
	Name   string
	Share  float64
	Closed bool
}

// scalePage shows the bottleneck, and what operators can change about it. It names no customer, and needs no token.
func (p *Console) scalePage(w http.ResponseWriter, r *http.Request) {
	who, l := p.accountOf(r), p.locale(r)
	v := scaleView{MayAct: who.MayAct, SignIn: who.SignIn}
	var (
		s      api.Scale
		policy api.Policy
	)
	if v.Problem = p.getAsConsole("/api/v1/scale", &s); v.Problem == nil {
		v.Problem = p.getAsConsole("/api/v1/policy", &policy)
	}
	if v.Problem == nil {
		v.Scale, v.Workers, v.Level = &s, settingOf(&s, "workers").view(l, who.visitor), settingOf(&s, "level").view(l, who.visitor)
		v.Headline, v.Tone = scaleHeadline(&s, &policy)
		if h := s.Health; h != nil {
			v.NoHelp = h.Verdict.Text(verdict.Language(l.language)).NoHelp
		}
		v.Policy = &policy
		v.Capacity = capacityText(policy.CoreCapacity)(l)
		v.LongestWait = longestWaitText(policy.LineWaitMaxSeconds)(l)
		v.Left = workersLeft(&s)
		if v.Left > 0 {
			v.ScaleOut = who.wayTo("/actions/scale-out")
		}
		v.Fewer = max(s.Workers.Value-min(s.Workers.Base, s.Workers.Value), 1)
		for _, class := range closableClasses {
			v.Classes = append(v.Classes, classView{class, policy.Shares[class], slices.Contains(policy.Closed, class)})
		}
	}
	p.render(w, r, http.StatusOK, "scale", &v)
}

func (s setting) view(l locale, who visitor) settingView {
	v := settingView{Name: s.name, Value: s.value(s.lever.Value)(l), Lasting: s.lasting(s.lever.Wish)(l), Wish: s.lever.Wish, Pending: s.lever.Pending}
	if v.Names = who.Opens(false); !v.Names && v.Wish != nil && v.Wish.Operator != expansion.Operator && v.Wish.Operator != "" {
		v.Wish = &api.Wish{Until: v.Wish.Until, Operator: l.text("withheld.operator"), Reason: l.text("withheld.reason")}
	}
	if v.Pending != nil {
		v.Asked, v.MayApprove = s.value(v.Pending.Value)(l), who.MayAct && v.Pending.Operator != who.Name
	}
	return v
}

// scaleHeadline chooses what matters most. Unless the verdict is good, it alone names the bottleneck: two judgements might
// contradict each other.
func scaleHeadline(s *api.Scale, policy *api.Policy) (key, tone string) {
	r, limit := &s.Provider, cmp.Or(s.Limit, &api.Limit{What: expansion.LimitUnknown.String()})
	switch {
	case !s.Leading:
		return "stale", "warn"
	case r.Problem != "":
		return "provider", "bad"
	case s.Balancers != "":
		return "balancers", "bad"
	case r.Known && s.Workers.Wished && (r.Wanted != int(s.Workers.Value) || r.Running >= 0 && r.Running != r.Wanted || r.Leaving > 0):
		return "changing", ""
	case s.Health != nil, limit.Advice() != "":
		return "", ""
	case len(policy.Closed) > 0:
		return "closed", "warn"
	case s.Level.Value > 0:
		return "level", ""
	case limit.What == expansion.LimitUnknown.String():
		return "unknown", ""
	}
	return "reached", "good"
}
