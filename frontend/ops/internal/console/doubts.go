package console

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"time"

	"netbank/frontend/ops/internal/api"
)

// disagreementsPerPage is how many disagreements one page shows.
const disagreementsPerPage = 100

type doubtsView struct {
	Problem *api.Problem
	MayAct  bool

	Hold api.Hold

	InDoubt  *api.InDoubt // nil: not known
	Payments []doubtView

	Listed        bool // the disagreements are known
	All           bool // closed ones are listed too
	Open          uint64
	Unlisted      uint64
	SearchedUntil time.Time
	Disagreements []disagreementView
	More          string // the address of the next page; empty: there is none
}

type doubtView struct {
	doubtful
	Amount string
	Since  time.Time
	Own    bool // the proposal is the visitor's
}

type disagreementView struct {
	api.Disagreement
	CoreSaid string
}

// doubtsPage shows the payments in doubt, and those whose final state the core has contradicted.
func (p *Console) doubtsPage(w http.ResponseWriter, r *http.Request) {
	who := p.visitor(r)
	v := doubtsView{MayAct: who.MayAct, All: r.URL.Query().Has("all")}
	var doubts api.InDoubt
	if v.Problem = p.get(r, "/api/v1/in-doubt", &doubts); v.Problem == nil {
		v.InDoubt = &doubts
	}
	for _, d := range withProposals(&doubts) {
		v.Payments = append(v.Payments,
			doubtView{d, api.AmountText(d.Minor, d.Currency), time.UnixMilli(cmp.Or(d.Granted, d.Created)), d.Proposal != nil && d.Proposal.Operator == who.Name})
	}
	var found api.Disagreements
	wrong := p.get(r, "/api/v1/disagreements?all="+strconv.FormatBool(v.All), &found)
	if wrong == nil {
		v.list(p.locale(r), r, &found)
	}
	v.Problem = cmp.Or(v.Problem, wrong)
	p.get(r, "/api/v1/hold", &v.Hold)
	p.render(w, r, statusCode(v.Problem), "doubts", &v)
}

// list takes the page of disagreements that ?skip= asks for.
func (v *doubtsView) list(l locale, r *http.Request, found *api.Disagreements) {
	v.Listed, v.Unlisted, v.Open = true, found.Unlisted, found.Unlisted
	v.SearchedUntil = found.SearchedUntil
	all := found.Disagreements
	for i := range all {
		if all[i].Closed == nil {
			v.Open++
		}
	}
	if v.All { // what was closed last matters most
		slices.Reverse(all)
	}
	skip, _ := strconv.Atoi(r.URL.Query().Get("skip"))
	skip = min(max(skip, 0), len(all))
	if all = all[skip:]; len(all) > disagreementsPerPage {
		all, v.More = all[:disagreementsPerPage], withParameter(r.URL, "skip", strconv.Itoa(skip+disagreementsPerPage))
	}
	for i := range all {
		v.Disagreements = append(v.Disagreements, disagreementView{all[i], l.coreSaid(&all[i])})
	}
}

// coreSaid says how the core has contradicted a payment.
func (l locale) coreSaid(d *api.Disagreement) string {
	said := l.word("doubts.said", d.Said)
	switch {
	case d.FromFile && d.Currency != "":
		return l.text("doubts.in-file", "said", said+" "+api.AmountText(d.DebitedMinor, d.Currency))
	case d.FromFile:
		return l.text("doubts.in-file", "said", said)
	case d.ResponseCode != "":
		return l.text("doubts.with-code", "said", said, "code", d.ResponseCode)
	}
	return said
}
