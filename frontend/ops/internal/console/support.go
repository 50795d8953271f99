package console

import (
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/api"
)

// supportView is the data of the page Support.
type supportView struct {
	Reference    string
	By, For, Day string // the search
	Keys         []string
	Staff        bool // the visitor may look a customer up
	MayAct       bool
	Username     string

	Problem  *api.Problem
	Notice   string // the problem in the visitor's language, if it is a usual one
	Case     *caseView
	Customer *api.CustomerState
	Found    *api.Found
	Older    string // the address that goes on with the search
}

// caseView is an explanation in the order in which staff read it out.
type caseView struct {
	api.Case
	Said     template.HTML // the meaning, in the visitor's language
	Then     bool          // the meaning is that of what the page said, not of the present state
	Account  string        // the key of what has happened to the customer's account
	Tone     string
	Times    []momentView
	Words    []wordsView
	Operator bool // the visitor may open the partner's page
}

type momentView struct {
	Key string
	At  time.Time
}

type wordsView struct {
	Key  string
	Said []saidView
}

type saidView struct {
	Language  string
	Sentences []string
}

// supportPage explains a reference, searches for payments, or looks a customer up.
func (p *Console) supportPage(w http.ResponseWriter, r *http.Request) {
	l, query := p.locale(r), r.URL.Query()
	v := supportView{Reference: strings.TrimSpace(query.Get("reference")), For: strings.TrimSpace(query.Get("q")), Day: query.Get("day"), Keys: api.SearchKeys}
	v.By = api.SearchKeys[max(slices.Index(api.SearchKeys, query.Get("by")), 0)]
	v.Staff, v.MayAct, v.Username = p.visitor(r).Staff(), p.visitor(r).MayAct, strings.TrimSpace(query.Get("username"))
	switch {
	case v.Username != "":
		v.Problem = p.get(r, "/api/v1/customers/"+segment(v.Username), &v.Customer)
	case v.Reference != "":
		var c api.Case
		if v.Problem = p.get(r, "/api/v1/support/"+segment(v.Reference), &c); v.Problem == nil {
			v.Case = l.caseView(&c)
			v.Case.Operator = p.visitor(r).Permission == api.PermissionOperator
		}
	case v.For != "":
		var found api.Found
		search := url.Values{v.By: {v.For}, "day": {v.Day}, "next": {query.Get("next")}}
		if v.Problem = p.get(r, "/api/v1/support?"+search.Encode(), &found); v.Problem == nil {
			v.Found, v.Older = &found, withParameter(r.URL, "next", found.Next)
		}
	}
	for _, usual := range []string{"mistyped", "unknown-reference", "no-customer"} {
		if v.Problem != nil && v.Problem.DetailPhrase.Is("problem."+usual) {
			v.Notice = "support." + usual
		}
	}
	p.render(w, r, statusCode(v.Problem), "support", &v)
}

func (l locale) caseView(c *api.Case) *caseView {
	v := &caseView{Case: *c, Account: effectOnAccount(c), Said: l.phrase(c.MeaningPhrase.Or(c.Meaning)), Tone: "info"}
	v.Then = c.Told != nil && l.has("meaning."+c.Code) && c.Code != c.State && c.Meaning != ""
	switch {
	case v.Account == "not-yet-known":
		v.Tone = "warn"
	case c.State == journal.StateSettled.String():
		v.Tone = "good"
	}
	v.Times = []momentView{
		{"shown", c.Shown},
		{"created", c.Created},
		{"accepted", c.Accepted},
		{strings.ToLower(c.GrantedAs()), c.Granted},
		{"changed", c.Changed},
		{"expires", c.Expires},
	}
	if m := c.Mandate; m != nil && c.Payment == "" {
		consented := "consented"
		if m.Agreement != "" {
			consented = "imported"
		}
		for _, at := range []struct {
			key string
			ms  int64
		}{{"created", m.Created}, {consented, m.Consented}, {"last-used", m.LastUsed}, {"ended", m.Ended}} {
			if at.ms != 0 {
				v.Times = append(v.Times, momentView{at.key, time.UnixMilli(at.ms)})
			}
		}
	}
	v.Times = slices.DeleteFunc(v.Times, func(m momentView) bool { return m.At.IsZero() })
	l.addWords(v, "tell", c.Tell)
	l.addWords(v, "told", c.Told)
	return v
}

// addWords adds sentences for the customer in both languages, the visitor's first.
func (l locale) addWords(v *caseView, key string, all map[string][]string) {
	words := wordsView{Key: key}
	order := []string{english, chinese}
	if l.language == chinese {
		slices.Reverse(order)
	}
	for _, language := range order {
		if len(all[language]) > 0 {
			words.Said = append(words.Said, saidView{language, all[language]})
		}
	}
	if words.Said != nil {
		v.Words = append(v.Words, words)
	}
}

// effectOnAccount is the key of what has happened to the customer's account (invariant UnknownIsNotFailed).
func effectOnAccount(c *api.Case) string {
	verb := "charged"
	if c.Original != "" {
		verb = "credited"
	}
	switch c.State {
	case "":
		return ""
	case journal.StateSettled.String():
		return verb + "-once"
	case journal.StateReceived.String(), journal.StateRejected.String(), journal.StateExpired.String(), journal.StateCancelled.String():
		if !c.Uncertain {
			return "not-" + verb
		}
	}
	return "not-yet-known"
}
