package console

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"netbank/frontend/ops/internal/api"
)

const (
	byReference = "reference"
	byCustomer  = "customer"
)

// searchKeys are what the text in the search box is taken for, in turn, until something is found. Its form does not tell: a
// user name can look like a reference, and an order number like anything. The two that need no scan come first.
var searchKeys = []string{byReference, byCustomer, "order", "rrn"}

// supportView is the data of the page Support.
type supportView struct {
	Text, Day string // the search
	MayAct    bool
	supportResult
	Problem *api.Problem
	Notice  string // the problem in the visitor's language, if it is a usual one
}

// supportResult is what a text has led to when it was taken for one of searchKeys.
type supportResult struct {
	By       string
	Case     *caseView
	Customer *api.CustomerState
	Found    *api.Found
}

// hit reports whether a payment, a mandate, a page or a customer was found.
func (s *supportResult) hit() bool {
	knownCustomer := s.By == byCustomer && s.Found != nil
	return s.Case != nil || s.Customer != nil || knownCustomer || len(s.Rows()) > 0
}

// Rows lists the payments that were found.
func (s *supportResult) Rows() []matchView {
	if s.Found == nil {
		return nil
	}
	return matchViews(s.Found.Payments, s.Found.Stale)
}

// OtherKeys are what else the text of a list can be taken for.
func (s *supportResult) OtherKeys() []string {
	return slices.DeleteFunc(slices.Clone(api.SearchKeys), func(key string) bool { return key == s.By })
}

// searchOf returns the text to search for, and what to take it for. Links name that, and the search box does not.
func searchOf(query url.Values) (text string, keys []string) {
	if name := strings.TrimSpace(query.Get("username")); name != "" {
		return name, []string{byCustomer}
	}
	if reference := strings.TrimSpace(query.Get("reference")); reference != "" {
		return reference, []string{byReference}
	}
	text = strings.TrimSpace(query.Get("q"))
	switch by := query.Get("by"); {
	case text == "":
		return "", nil
	case slices.Contains(api.SearchKeys, by):
		return text, []string{by}
	}
	return text, searchKeys
}

// supportPage explains a reference, searches for payments, or looks a customer up.
func (p *Console) supportPage(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	text, keys := searchOf(query)
	v := supportView{Text: text, Day: query.Get("day"), MayAct: p.visitor(r).MayAct}
	for _, key := range keys {
		result, problem := p.lookUp(r, key, text)
		if result.hit() {
			v.supportResult = result
			v.Problem = problem
			break
		}
		if v.Found == nil { // an empty list says how far the search has come
			v.supportResult = result
		}
		if weightOf(problem) > weightOf(v.Problem) {
			v.Problem = problem
		}
	}
	for _, usual := range []string{"mistyped", "unknown-reference", "no-customer"} {
		if hasRemedyOf(v.Problem, usual) {
			v.Notice = "support." + usual
		}
	}
	status := http.StatusOK
	if !v.hit() {
		status = statusCode(v.Problem)
	}
	if status >= http.StatusInternalServerError { // an empty list would read as the answer
		v.Found = nil
	}
	if v.Customer != nil { // the buttons of the page take the customer from its address
		query.Set("username", text)
		r = r.Clone(r.Context())
		r.URL.RawQuery = query.Encode()
	}
	p.render(w, r, status, "support", &v)
}

// weightOf ranks the reasons why nothing was found. A look-up that has failed weighs most, because it leaves the question open.
func weightOf(problem *api.Problem) int {
	isMiss := func(name string) bool { return hasRemedyOf(problem, name) }
	switch {
	case problem == nil:
		return 0
	case slices.ContainsFunc([]string{"unknown-reference", "no-customer", "search-order", "search-rrn"}, isMiss):
		return 1
	case problem.Status < http.StatusInternalServerError:
		return 2
	}
	return 3
}

func hasRemedyOf(problem *api.Problem, name string) bool {
	return problem != nil && problem.RemedyPhrase.Is("problem."+name+".remedy")
}

// lookUp takes a text for one of searchKeys. It calls the API as the visitor, who thus sees only what the role allows.
func (p *Console) lookUp(r *http.Request, key, text string) (result supportResult, problem *api.Problem) {
	result.By = key
	if key == byReference {
		result.Case, problem = p.explain(r, text)
		return result, problem
	}
	query := r.URL.Query()
	wantsAccess := p.visitor(r).Staff() || query.Get("username") != ""
	if key == byCustomer && wantsAccess {
		problem = p.get(r, "/api/v1/customers/"+segment(text), &result.Customer)
		if problem != nil {
			return result, problem
		}
	}
	search := url.Values{key: {text}, "day": {query.Get("day")}, "next": {query.Get("next")}}
	problem = p.get(r, "/api/v1/support?"+search.Encode(), &result.Found)
	// A customer's only listed payment need not be the one that the call is about.
	if problem == nil && key != byCustomer && len(result.Found.Payments) == 1 {
		result.Case, problem = p.explain(r, result.Found.Payments[0].ID)
	}
	return result, problem
}

func (p *Console) explain(r *http.Request, reference string) (*caseView, *api.Problem) {
	var c api.Case
	if problem := p.get(r, "/api/v1/support/"+segment(reference), &c); problem != nil {
		return nil, problem
	}
	v := p.locale(r).caseView(&c)
	v.Operator = p.visitor(r).Permission == api.PermissionOperator
	return v, nil
}
