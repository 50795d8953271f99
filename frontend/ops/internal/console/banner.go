package console

import (
	"fmt"
	"html/template"
	"slices"
	"strings"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/phrase"
	"netbank/cluster/verdict"
	"netbank/frontend/ops/internal/api"
	"netbank/internal/health"
)

// banner is the answer to "are payments getting through?" at the top of every page.
type banner struct {
	Level           verdict.Level
	Title           string // the headline as plain text
	Headline, Cause template.HTML
	Button          *link     // nil: nothing that the console can change would help
	Lasted          string    // for how long, and since when; empty: not known
	AsOf            time.Time // zero: the page is live
	Advises         bool      // it links to the advice on Now
}

// Tone returns the class that colours the banner.
func (b *banner) Tone() string {
	return map[verdict.Level]string{verdict.Good: "good", verdict.Degraded: "warn", verdict.Failing: "bad"}[b.Level]
}

// verdictOf returns the verdict on the cluster, even if the node has not told its state.
func (p *Console) verdictOf(s *ownStatus) verdict.Verdict {
	switch {
	case s.Health != nil:
		return s.Health.Verdict
	case p.Monitor != nil:
		return p.Monitor.Verdict()
	}
	return verdict.Verdict{Finding: verdict.Finding{Level: verdict.Good, Cause: verdict.None}}
}

// bannerOf shows the verdict that the status puts first: that on this node, or that on the cluster.
func (p *Console) bannerOf(l locale, s *ownStatus) *banner {
	v := p.verdictOf(s)
	own := func(level verdict.Level, headline, cause *phrase.Phrase) *banner {
		return &banner{Level: level, Title: l.plain(headline), Headline: l.phrase(headline), Cause: l.phrase(withoutNames(cause)), Advises: s.answered}
	}
	switch {
	case !s.answered && v.Level != verdict.Failing:
		return own(verdict.Unknown, phrase.New("verdict.silent"), phrase.New("advice.silent"))
	case s.answered && s.VerdictScope == health.Node && !s.Well():
		return own(s.VerdictLevel, s.VerdictPhrase, s.fault())
	}
	text := v.Finding.Text(verdict.Language(l.language))
	b := &banner{
		Level: v.Level, Title: strings.ReplaceAll(text.Headline, "`", ""), Headline: sentenceHTML(text.Headline), Cause: sentenceHTML(text.Cause),
		Button: p.buttonFor(l, s, v.Finding), Lasted: v.Lasted(verdict.Language(l.language), time.Now().In(l.zone)), Advises: text.Remedy != "",
	}
	if len(health.With(s.Conditions, health.Warning)) > 0 {
		b.Advises = true
	}
	if s.Drill && b.Cause == "" { // nobody must take it for the bank
		b.Cause = l.phrase(phrase.New("node.drill"))
	}
	return b
}

// fault returns the cause of the verdict on this node, without its remedy; nil: the headline says all.
func (s *ownStatus) fault() *phrase.Phrase {
	if s.VerdictLevel == verdict.Unknown {
		return phrase.New("advice.leader-lost")
	}
	for _, c := range s.Checks {
		if c.Phrase.Is("join.clauses") && len(c.Phrase.Parts) > 0 {
			return c.Phrase.Parts[0]
		} else if !c.OK {
			return c.Phrase.Or(c.What)
		}
	}
	return nil
}

// buttonFor leads to the change that helps against a finding; nil: the console has none, or it has been made.
func (p *Console) buttonFor(l locale, s *ownStatus, f verdict.Finding) *link {
	switch f.Cause {
	case verdict.CoreSlow:
		if !slices.ContainsFunc(s.Classes, func(c api.ClassStatus) bool {
			return c.Class == gate.Inquiry.String() && c.Refused == gate.Plan.String()
		}) {
			return &link{Href: "/actions/close-class?class=inquiry", Text: l.text("banner.close-inquiry")}
		}
	case verdict.ClassClosed, verdict.Maintenance:
		byOperator := func(c health.Condition) bool {
			return c.Code == health.ClassClosed && c.Phrase.Args["name"].String() == f.Name
		}
		if slices.ContainsFunc(s.Conditions, byOperator) {
			return &link{Href: "/actions/open-class?class=" + f.Name, Text: l.text("banner.open-class")}
		}
		return &link{Href: "/plans", Text: l.text("action.end-plan")}
	case verdict.SignInStorm, verdict.NodesOverloaded:
		if p.canScaleOut() {
			return &link{Href: "/actions/scale-out", Text: l.text("action.scale-out")}
		}
	case verdict.AtCeiling, verdict.AtCapacity:
		if f.Name == verdict.ByCapacity {
			return &link{Href: "/actions/capacity", Text: l.text("action.capacity")}
		}
		if slices.Contains(api.Levels[:], f.Name) {
			return &link{Href: "/actions/level?level=" + f.Name, Text: l.text("banner.raise-level")}
		}
	case verdict.SignInsStarved, verdict.ProxyUntrusted, verdict.ProxyMissing:
		if len(f.Nodes) == 1 && canDrain(s.Cluster, f.Nodes[0]) {
			return &link{Href: fmt.Sprint("/actions/drain/preview?node=", f.Nodes[0]), Text: l.text("banner.drain", "n", f.Nodes[0])}
		}
	case verdict.InDoubt:
		return &link{Href: "/doubts", Text: l.text("banner.resolve")}
	case verdict.Held:
		return &link{Href: "/doubts", Text: l.text("banner.hold")}
	}
	return nil
}

// canDrain reports whether a node is not drained yet, and others would take its customers.
func canDrain(m *api.Members, node uint32) bool {
	if m == nil {
		return false
	}
	others, _ := api.Without(m, node)
	return others > 0 && slices.ContainsFunc(m.Nodes, func(n api.Node) bool { return n.Node == node && n.Draining == nil })
}
