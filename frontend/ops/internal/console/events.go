package console

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/api"
)

// eventsPerPage is how many audit events one page shows.
const eventsPerPage = 100

type eventsView struct {
	Problem *api.Problem
	Search  string
	Events  []eventView  // newest first
	Older   string       // the address of the next page; empty: there is none
	Denials []api.Denial // on the first page, unless it shows a search
	Capped  bool         // the API has left out older events
}

type eventView struct {
	api.Act
	What   string
	Change string
}

// eventsPage shows the audit log.
func (p *Console) eventsPage(w http.ResponseWriter, r *http.Request) {
	var log api.Audit
	l, query := p.locale(r), r.URL.Query()
	v := eventsView{Problem: p.get(r, "/api/v1/audit", &log), Search: strings.TrimSpace(query.Get("q"))}
	before, _ := strconv.ParseUint(query.Get("before"), 10, 64)
	for _, a := range slices.Backward(log.Acts) {
		e := eventView{Act: a, What: l.verb(a.Verb), Change: l.change(&a)}
		if before > 0 && a.Number >= before || !e.mentions(v.Search) {
			continue
		}
		if len(v.Events) == eventsPerPage {
			v.Older = withParameter(r.URL, "before", strconv.FormatUint(v.Events[eventsPerPage-1].Number, 10))
			break
		}
		v.Events = append(v.Events, e)
	}
	v.Capped = v.Older == "" && len(log.Acts) >= api.ActsMax
	if v.Problem == nil && before == 0 && v.Search == "" {
		var latest api.Denials
		v.Problem = p.get(r, "/api/v1/denials", &latest)
		v.Denials = latest.Denials
	}
	p.render(w, r, statusCode(v.Problem), "events", &v)
}

func (e *eventView) mentions(text string) bool {
	all := strings.Join([]string{e.Verb, e.What, e.Change, e.Detail, e.Operator, e.Approver, e.Reason}, "\n")
	return strings.Contains(strings.ToLower(all), strings.ToLower(text))
}

// verb names the verb of an audit event.
func (l locale) verb(verb string) string {
	for _, suffix := range []string{journal.VerbProposed, journal.VerbDropped, journal.VerbLapsed} {
		if base, ok := strings.CutSuffix(verb, suffix); ok {
			return l.text("events.verb"+suffix, "verb", l.word("verb", base))
		}
	}
	return l.word("verb", verb)
}

// change says which node or setting an audit event changed; empty: none. It holds nothing that an operator has typed.
func (l locale) change(a *api.Act) string {
	var text string
	switch {
	case a.Node > 0:
		return l.text("common.node", "n", a.Node)
	case a.Detail != "", a.From == a.To && a.Until == nil:
		return ""
	case strings.HasPrefix(a.Verb, "level"):
		text = l.word("common.level", api.LevelName(a.From)) + " → " + l.word("common.level", api.LevelName(a.To))
	default:
		text = strconv.Itoa(int(a.From)) + " → " + strconv.Itoa(int(a.To))
	}
	if a.Until != nil {
		return l.text("events.until", "change", text, "time", l.time(*a.Until))
	}
	return text
}
