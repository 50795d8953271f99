package console

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/shell"
)

// action is a change that operators make in the console. All go the same way:
//
//	GET  /actions/NAME?FIELDS            the form, filled in from the query
//	GET  /actions/NAME/preview?FIELDS    before and after, the API's dry run, the command; asks for the reason
//	POST /actions/NAME/preview?FIELDS    calls the API, once for each preview
//	GET  /actions/NAME/results/ID        the result
//
// Its messages are action.NAME, action.NAME.lead, and those of its fields.
type action struct {
	name   string
	page   string // the section that has its button
	danger bool   // it cannot be undone, or refuses customers
	button bool   // the layout shows its button, and not the page
	staff  bool   // a personal token with the role support is enough
	fields []field
	// plan reads the present state through the API, and describes the change. It changes nothing.
	plan func(in *actionInput) (*actionPlan, *api.Problem)
}

// actionInput is a filled-in form, whose values are valid for their fields.
type actionInput struct {
	url.Values
	get    func(path string, into any) *api.Problem // calls the API as the visitor
	locale locale
}

// actionPlan is a change as a call of the API, as a command, and in words.
type actionPlan struct {
	path    string                  // is posted to; it must know ?dryRun
	body    func(reason string) any // should have a fence, if the API has one
	command []string                // the arguments of netbank, without the reason
	// changes and warnings must not depend on the time of day: if they differ when the operator confirms, the preview is
	// shown again.
	changes  []beforeAfter
	warnings []localized
	subject  localized // what is changed, such as a node; may be nil
	waits    bool      // for a second operator

	foreseen api.Change // the answer of the dry run, and later that of the change; not set by plan
}

// localized is a text that is put into the language of whoever reads it.
type localized func(locale) string

// localize returns a message as a phrase. Its arguments may be phrases.
func localize(key string, args ...any) localized {
	return func(l locale) string {
		filled := slices.Clone(args)
		for i, arg := range filled {
			if inner, ok := arg.(localized); ok {
				filled[i] = inner(l)
			}
		}
		return l.text(key, filled...)
	}
}

// verbatim returns a text that is the same in all languages.
func verbatim(text string) localized { return func(locale) string { return text } }

type beforeAfter struct{ what, before, after localized }

// commandLine returns the command that does the same.
func (a *actionPlan) commandLine(reason string) string {
	flag := []string{"--reason", reason}
	if strings.HasPrefix(reason, "-") { // it would be taken for a flag
		flag = []string{"--reason=" + reason}
	}
	end := slices.Index(append(slices.Clip(a.command), "--"), "--") // flags come before it
	return shell.Line(slices.Concat([]string{"netbank"}, a.command[:end], flag, a.command[end:])...)
}

// digest identifies what the operator agrees to.
func (a *actionPlan) digest(l locale) string {
	l.language = english
	v := actionView{}
	v.describe(l, a, "")
	if a.changes != nil { // without them, the dry run is all that the operator has seen
		v.Effect = nil
	}
	shown, _ := json.Marshal([]any{a.path, a.body(""), v.Changes, v.Effect, v.Warnings, a.waits})
	return fmt.Sprintf("%x", sha256.Sum256(shown))
}

// actionView is the data of an action's three pages.
type actionView struct {
	Name, Title, Lead string
	Page, PageName    string
	Danger            bool
	Operator          bool // the visitor may open Events
	Problem           *api.Problem
	Unknown           bool   // whether the change was made, after a Problem
	Notice            string // why a form or a preview is shown again

	Fields []fieldView
	Form   string // the address of the form with its present values; empty: it has nothing to fill in
	Again  string // that of the preview

	Subject  string
	Changes  []changeView
	Warnings []template.HTML
	Waits    bool
	NoEffect bool
	Effect   []*phrase.Phrase // as the API says it
	Command  string
	Recovery *api.Recovery

	Reason, CSRF, Submission, Digest string
	ReasonMax                        int
}

// section tells the navigation where the action belongs.
func (v *actionView) section() string { return v.Page }

type changeView struct{ What, Before, After string }

func (a *action) view(l locale, values url.Values) *actionView {
	v := &actionView{
		Name: a.name, Title: l.text("action." + a.name), Lead: l.text("action." + a.name + ".lead"), Page: a.page, Danger: a.danger,
		Again: "/actions/" + a.name + "/preview?" + values.Encode(), ReasonMax: api.ReasonRunesMax,
	}
	if i := slices.IndexFunc(sections, func(s section) bool { return s.Path == a.page }); i >= 0 {
		v.PageName = l.text(sections[i].Key)
	}
	for _, f := range a.fields {
		if v.Fields = append(v.Fields, f.view(l, values.Get(f.name))); f.kind != fieldHidden {
			v.Form = "/actions/" + a.name + "?" + values.Encode()
		}
	}
	return v
}

func (v *actionView) describe(l locale, plan *actionPlan, reason string) {
	if plan.subject != nil {
		v.Subject = plan.subject(l)
	}
	for _, c := range plan.changes {
		v.Changes = append(v.Changes, changeView{c.what(l), c.before(l), c.after(l)})
	}
	for _, warning := range plan.warnings {
		v.Warnings = append(v.Warnings, sentenceHTML(warning(l)))
	}
	for _, line := range plan.foreseen.EffectPhrases {
		if line.Is(phrase.KeyWarning) {
			v.Warnings = append(v.Warnings, l.phrase(line.Args["text"]))
		} else {
			v.Effect = append(v.Effect, line)
		}
	}
	if v.Waits, v.Reason = plan.waits || plan.foreseen.Waits, reason; reason == "" {
		reason = "…"
	}
	v.NoEffect = plan.foreseen.NoEffect
	v.Command = plan.commandLine(reason)
}

// actionRequest is one request for a page of an action.
type actionRequest struct {
	*Console
	w      http.ResponseWriter
	r      *http.Request
	l      locale
	action *action
	values url.Values // of its fields
}

// acting makes the handler of one step of all actions.
func (p *Console) acting(step func(*actionRequest)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		who := p.visitor(r)
		i := slices.IndexFunc(p.actions, func(a action) bool { return a.name == r.PathValue("action") })
		if !who.MayAct && (i < 0 || !who.may(&p.actions[i])) {
			p.Refused(r)
			p.askToSignIn(w, r)
			return
		}
		r = r.WithContext(api.WithIdentity(r.Context(), who.Identity))
		if i < 0 {
			p.showNotice(w, r, http.StatusNotFound, "actions.unknown")
			return
		}
		a := &p.actions[i]
		step(&actionRequest{p, w, r, p.locale(r), a, valuesOf(a.fields, r.URL.Query())})
	}
}

func (q *actionRequest) form() {
	v := q.action.view(q.l, q.values)
	if v.Form == "" {
		q.preview()
		return
	}
	for i, f := range q.action.fields {
		if now := new(api.Scale); f.most != nil && q.get(q.r, "/api/v1/scale", now) == nil && f.most(now) < numberMax {
			v.Fields[i].Max, v.Fields[i].Hint = f.most(now), q.l.text("actions.at-most", "max", f.most(now))
		}
	}
	q.render(q.w, q.r, http.StatusOK, "action-form", v)
}

func (q *actionRequest) preview() {
	if plan := q.planned(); plan != nil {
		q.showPreview(plan, http.StatusOK, "", "")
	}
}

// planned checks the form, plans the change and makes its dry run. If it returns nil, the request has been answered.
func (q *actionRequest) planned() *actionPlan {
	for _, f := range q.action.fields {
		if wrong := f.check(q.values.Get(f.name)); wrong != nil {
			v := q.action.view(q.l, q.values)
			v.Notice = wrong(q.l)
			q.render(q.w, q.r, http.StatusBadRequest, "action-form", v)
			return nil
		}
	}
	plan, wrong := q.action.plan(&actionInput{q.values, func(path string, into any) *api.Problem { return q.get(q.r, path, into) }, q.l})
	if wrong == nil {
		wrong = q.call(q.r, http.MethodPost, plan.path+"?dryRun=1", plan.body(api.NoReason), &plan.foreseen)
	}
	if wrong != nil {
		q.showRefusal(wrong)
		return nil
	}
	return plan
}

// showRefusal leads back to the form.
func (q *actionRequest) showRefusal(wrong *api.Problem) {
	v := q.action.view(q.l, q.values)
	if v.Problem = wrong; wrong.Code == codeCannot {
		v.Problem, v.Notice = nil, wrong.Detail
	}
	q.render(q.w, q.r, wrong.Status, "action-form", v)
}

// codeCannot marks the problem of a plan, whose Detail is in the visitor's language.
const codeCannot = "cannot"

// cannot returns the problem of a plan that finds nothing to change, or no way to.
func (in *actionInput) cannot(key string, args ...any) *api.Problem {
	return &api.Problem{Status: http.StatusConflict, Code: codeCannot, Detail: in.locale.text(key, args...)}
}

func (q *actionRequest) showPreview(plan *actionPlan, status int, notice, reason string) {
	v := q.action.view(q.l, q.values)
	v.describe(q.l, plan, reason)
	v.Notice, v.CSRF, v.Submission, v.Digest = notice, q.sessions.csrfToken(q.r), rand.Text(), plan.digest(q.l)
	q.render(q.w, q.r, status, "action-preview", v)
}

// confirm makes the change that a preview has shown. A preview that is sent again leads to its first result.
func (q *actionRequest) confirm() {
	if !q.readOwnForm(q.w, q.r) {
		return
	}
	id := q.r.PostForm.Get("submission")
	if !submissionID.MatchString(id) {
		q.showNotice(q.w, q.r, http.StatusBadRequest, "form.foreign")
		return
	}
	if q.submissions.claim(id) && !q.submit(id) {
		return
	}
	http.Redirect(q.w, q.r, "/actions/"+q.action.name+"/results/"+id, http.StatusSeeOther)
}

// submit calls the API for a submission that this request has claimed. If it returns false, it has not, and the request has
// been answered.
func (q *actionRequest) submit(id string) bool {
	var result *actionResult
	defer func() { q.submissions.finish(id, result) }()
	// The second click of a double click cancels the request of the first, and then waits for its result.
	q.r = q.r.WithContext(context.WithoutCancel(q.r.Context()))
	plan, reason := q.planned(), strings.TrimSpace(q.r.PostForm.Get("reason"))
	switch {
	case plan == nil:
	case plan.digest(q.l) != q.r.PostForm.Get("digest"):
		q.showPreview(plan, http.StatusConflict, q.l.text("actions.changed"), reason)
	case api.CheckReason(reason) != nil:
		q.showPreview(plan, http.StatusBadRequest, q.l.text("actions.bad-reason", "max", api.ReasonRunesMax), reason)
	default:
		var done api.Change
		result = &actionResult{q.action, q.values, plan, reason, q.call(q.r, http.MethodPost, plan.path, plan.body(reason), &done), q.sessions.csrfToken(q.r)}
		plan.foreseen = done // it may have a warning that is newer than the dry run
	}
	return result != nil
}

func (q *actionRequest) result() {
	done := q.submissions.result(q.r.PathValue("id"))
	if done == nil || done.owner != q.sessions.csrfToken(q.r) || !q.visitor(q.r).may(done.action) {
		q.showNotice(q.w, q.r, http.StatusNotFound, "actions.forgotten")
		return
	}
	v := done.action.view(q.l, done.values)
	v.describe(q.l, done.plan, done.reason)
	if v.Problem = done.problem; done.plan.foreseen.Waits {
		v.Page, v.PageName = "/approvals", q.l.text("nav.approvals")
	}
	v.Operator, v.Recovery = q.visitor(q.r).MayAct, done.plan.foreseen.Recovery
	v.Unknown = v.Problem != nil && slices.Contains([]int{http.StatusInternalServerError, http.StatusGatewayTimeout}, v.Problem.Status)
	q.render(q.w, q.r, http.StatusOK, "action-result", v)
}
