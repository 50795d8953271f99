package console

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"netbank/frontend/ops/internal/api"
)

// calendarDays are the periods that the page Calendar offers, besides the one that holds everything.
var calendarDays = []int{1, 7, 31}

type calendarView struct {
	Problem *api.Problem
	MayAct  bool
	api.Campaigns
	Proposed    int
	Activations []activationView
	Periods     []link
	Chosen      *api.Campaign // whose steps are shown
	Chart       *calendarChart
}

// calendarPage shows campaigns and plans on a time axis, against the core's capacity.
func (p *Console) calendarPage(w http.ResponseWriter, r *http.Request) {
	var plans api.Plans
	l, query := p.locale(r), r.URL.Query()
	v := calendarView{MayAct: p.accountOf(r).MayAct}
	if v.Problem = p.get(r, "/api/v1/campaigns", &v.Campaigns); v.Problem == nil {
		v.Problem = p.get(r, "/api/v1/plans", &plans)
	}
	if id := query.Get("campaign"); id != "" && v.Problem == nil {
		v.Chosen = new(api.Campaign)
		v.Problem = p.get(r, "/api/v1/campaigns/"+url.PathEscape(id), v.Chosen)
	}
	if v.Problem != nil {
		p.render(w, r, statusCode(v.Problem), "calendar", &v)
		return
	}
	for _, a := range plans.Activations() {
		v.Activations = append(v.Activations, activationView{Activation: a, State: plans.StateOf(&a)})
	}
	for _, c := range v.Campaigns.Campaigns {
		if c.Open() && c.Status == "PROPOSED" {
			v.Proposed++
		}
	}
	days, _ := strconv.Atoi(query.Get("days"))
	if !slices.Contains(calendarDays, days) || v.Chosen != nil {
		days = 0
	}
	v.Periods = []link{{Href: "/calendar", Text: l.text("calendar.all"), Current: days == 0 && v.Chosen == nil}}
	for _, n := range calendarDays {
		v.Periods = append(v.Periods, link{Href: "/calendar?days=" + strconv.Itoa(n), Text: l.text("calendar.days", "n", n), Current: n == days})
	}
	v.Chart = newCalendarChart(l, &v, v.span(days))
	p.render(w, r, http.StatusOK, "calendar", &v)
}

// span returns what the time axis covers: the chosen campaign, so many days, or else all that has not ended.
func (v *calendarView) span(days int) span {
	from, to := v.Now, v.Now.Add(time.Duration(days)*24*time.Hour)
	include := func(start, end time.Time) {
		from, to = slices.MinFunc([]time.Time{from, start}, time.Time.Compare), slices.MaxFunc([]time.Time{to, end}, time.Time.Compare)
	}
	switch {
	case v.Chosen != nil:
		from, to = v.Chosen.Start, v.Chosen.End
	case days == 0:
		for _, c := range v.Campaigns.Campaigns {
			if c.Open() {
				include(c.Start, c.End)
			}
		}
		for _, a := range v.Activations {
			include(a.Start, a.End)
		}
		if to.Equal(from) {
			to = from.Add(24 * time.Hour)
		}
	}
	margin := max(to.Sub(from)/20, time.Second)
	return span{from.Add(-margin), to.Add(margin)}
}
