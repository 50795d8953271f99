package ops

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/ops/internal/console"
)

func (p *port) approvalRoutes() []route {
	form := func(verb string) *console.Form {
		return &console.Form{Name: verb + "-request", Page: "/approvals", Fields: []string{"request"}, Command: "approvals " + verb, Inline: true}
	}
	return []route{
		{pattern: "GET /api/v1/approvals", handle: p.approvals, token: true},
		{pattern: "POST /api/v1/approvals/on", handle: p.setRule(true), token: true},
		{pattern: "POST /api/v1/approvals/off", handle: p.setRule(false), token: true},
		{pattern: "POST /api/v1/approvals/{request}/approve", handle: p.decideRequest(true), token: true, form: form("approve")},
		{pattern: "POST /api/v1/approvals/{request}/reject", handle: p.decideRequest(false), token: true, form: form("reject")},
	}
}

// requests returns those of all kinds that wait. A Bank without View has only the stored commands.
func (p *port) requests() (all []journal.Request) {
	if p.Operators == nil {
		return nil
	}
	if now := p.Bank.Now(); p.view(func(m *journal.Machine) { all = m.AllRequests(now) }) != nil {
		return p.Operators.Requests()
	}
	return all
}

// requestNumbers returns the numbers of the waiting requests by their subjects.
func (p *port) requestNumbers() map[string]uint64 {
	numbers := make(map[string]uint64)
	for _, q := range p.requests() {
		numbers[q.Subject()] = q.Number
	}
	return numbers
}

// approveCommand returns what a second operator runs; number is 0 if it is not known.
func approveCommand(number uint64) string {
	if number == 0 {
		return "netbank approvals list"
	}
	return fmt.Sprintf(`netbank approvals approve %d --reason "checked"`, number)
}

func (p *port) approvals(w http.ResponseWriter, r *http.Request) {
	o, ok := p.requireOperators(w)
	if !ok {
		return
	}
	out := Approvals{Approval: o.Rule == journal.ApprovalOn, Guarded: o.Guarded(p.Bank.Now()), Requests: []ApprovalRequest{}, Unused: p.unusedApprovals()}
	out.Imports, out.NewRecords = p.importRule()
	for _, q := range p.requests() {
		out.Requests = append(out.Requests, ApprovalRequest{
			Number: q.Number, Verb: q.Verb, Detail: q.Detail, Operator: q.Operator, Reason: q.Reason, Expires: timeOf(q.Expires),
			MayApprove: o.Two(q.Operator, q.At, caller(r)),
		})
	}
	answer(w, http.StatusOK, out)
}

// planApproval says that an action waits if the rule is on or its command asks for that, or refuses a request that could never be approved.
func (p *port) planApproval(r *http.Request, cmd *journal.Command, done *Change) error {
	switch o := p.ownOperators(); {
	case o.Rule != journal.ApprovalOn && !cmd.GetResolveLost().GetApproval():
		return nil
	case !o.Counts(caller(r), p.Bank.Now()):
		return api.Refuse("problem.not-a-person", "operator", caller(r))
	case p.Operators != nil && len(p.Operators.Requests()) >= journal.RequestsMax:
		return api.Refuse("problem.requests-full", "max", journal.RequestsMax)
	}
	done.Waits = true
	done.Say(phrase.New("effect.if-approved", "command", "netbank approvals list"))
	if note := certificateNote(caller(r)); note != nil {
		done.Say(phrase.Warning(note))
	}
	return nil
}

// certificateNote tells a requester without a personal token who can approve. It is nil for any other.
func certificateNote(requester string) *phrase.Phrase {
	if !strings.HasPrefix(requester, journal.NameCertificate) {
		return nil
	}
	return phrase.New("effect.needs-certificate", "operator", requester)
}

// findRequest enters the request that a committed command has become, if any.
func (p *port) findRequest(cmd *journal.Command, done *Change) {
	p.enterRequest(done, func(q *journal.Request) bool { return bytes.Equal(q.Command.Id, cmd.Id) })
}

func (p *port) enterRequest(done *Change, match func(*journal.Request) bool) {
	if p.Operators == nil || !p.Operators.CatchUp(cluster.CatchUpMax) {
		return // the preview stands
	}
	done.Waits = false
	for _, q := range p.requests() {
		if match(&q) {
			done.Waits, done.Request = true, q.Number
			done.Say(phrase.New("effect.request-waits", "number", q.Number))
		}
	}
}

var errOwnRequest = api.Refuse("problem.own-request")

// checkApprover returns why the caller is no second operator for a request, or nil.
func (p *port) checkApprover(r *http.Request, requester string, at journal.Millis) error {
	switch o, approver := p.ownOperators(), caller(r); {
	case o.Two(requester, at, approver):
		return nil
	case requester == approver:
		return errOwnRequest
	case !o.Counts(approver, p.Bank.Now()):
		return api.Refuse("problem.not-a-person", "operator", approver)
	case !o.Counts(requester, at):
		return api.Refuse("problem.no-requester", "operator", requester)
	case strings.HasPrefix(requester, journal.NameCertificate):
		return api.Refuse("problem.needs-certificate", "operator", requester)
	}
	return api.Refuse("problem.needs-personal-token", "operator", requester)
}

// planProposal says that a target, an activation or a decision waits, and warns if nobody could approve it. Released versions
// have taken such requests, so they are not refused.
func (p *port) planProposal(requester string) sentences {
	effect := sentences{phrase.New("effect.needs-approval")}
	if !p.ownOperators().Counts(requester, p.Bank.Now()) {
		effect = append(effect, phrase.Warning(phrase.New("effect.unapprovable", "operator", requester)))
	} else if note := certificateNote(requester); note != nil {
		effect = append(effect, phrase.Warning(note))
	}
	return effect
}

// whyDropped returns the cause if a request was dropped, and else the given error.
func (p *port) whyDropped(number uint64, otherwise error) error {
	_ = p.view(func(m *journal.Machine) {
		if act, ok := m.Dropped(number); ok {
			otherwise = api.NotFound("problem.request-dropped", "number", number, "time", timeOf(act.At), "cause", phrase.Untranslated(act.Reason))
		}
	})
	return otherwise
}

func (p *port) decideRequest(approve bool) http.HandlerFunc {
	name, effect := journal.VerbRequestReject, "effect.request-rejected"
	if approve {
		name, effect = journal.VerbRequestApprove, "effect.request-approved"
	}
	return func(w http.ResponseWriter, r *http.Request) {
		var in ReasonRequest
		if !body(w, r, &in) {
			return
		}
		if _, ok := p.requireOperators(w); !ok {
			return
		}
		number, _ := strconv.ParseUint(r.PathValue("request"), 10, 64)
		if !approve {
			if unused, ok := p.unusedApproval(number); ok {
				p.perform(w, r, withdrawal(r, unused, in.Reason))
				return
			}
		}
		var q journal.Request
		p.perform(w, r, action{
			name: name, reason: in.Reason, attributes: []any{"request", number}, selfAudited: true, concurrent: true,
			preview: func(*Members) (more sentences, err error) {
				all := p.requests()
				i := slices.IndexFunc(all, func(q journal.Request) bool { return q.Number == number })
				if i < 0 {
					return nil, p.whyDropped(number, api.NotFound("problem.request-unknown", "value", api.Quote(r.PathValue("request"))))
				}
				if q = all[i]; approve {
					more, err = p.previewApproval(r, &q)
				} else if q.Verb == journal.VerbAllowWidening {
					more = sentences{phrase.New("effect.values-rejected")}
				}
				what := phrase.Join("join.causes", phrase.Word("word.request", q.Verb), phrase.Untranslated(q.Detail))
				return append(sentences{phrase.New(effect, "number", number, "what", what, "operator", q.Operator, "reason", q.Reason)}, more...), err
			},
			do: func(context.Context, *Change) error {
				return p.commitDecision(&q, q.Decision(approve, caller(r), in.Reason))
			},
		})
	}
}

func (p *port) commitDecision(q *journal.Request, decision *journal.Command) error {
	var result journal.Result
	var err error
	if q.Command.GetApproveWish() != nil && p.Levers != nil { // Move also wakes the provider
		result.Verdict, err = p.Levers.Move(decision)
	} else {
		result, err = p.Bank.Submit(decision, time.Now().Add(submitTimeout))
	}
	switch {
	case err != nil, result.Verdict == journal.Done, result.Verdict == journal.Repeated:
		return err
	case result.Verdict == journal.NotUpgraded:
		return errUpgrade
	}
	// The verdict may also be that of the request's own command.
	return p.whyDropped(q.Number, api.Refuse("problem.request-overtaken", "number", q.Number))
}

func (p *port) setRule(on bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in ApprovalRuleRequest
		if !body(w, r, &in) {
			return
		}
		o, ok := p.requireOperators(w)
		if !ok {
			return
		}
		name, effect := journal.VerbApprovalOff, sentences{phrase.New("effect.approval-off")}
		if on {
			name, effect = journal.VerbApprovalOn, sentences{phrase.New("effect.approval-on")}
		}
		set := &command.SetApprovalRule{On: on, Imports: on && in.Imports, NewRecords: on && in.NewRecords, Reason: in.Reason, Operator: caller(r)}
		if on {
			effect = append(effect, p.previewImportRule(set)...)
		}
		if on && o.Approvers() < 2 {
			effect = append(effect, phrase.Warning(phrase.New("effect.unguarded")))
		}
		p.perform(w, r, action{
			name: name, reason: in.Reason, selfAudited: true, concurrent: true, idempotent: true, approval: !on && o.Guarded(p.Bank.Now()),
			preview: says(append(effect, p.guardedUntil(o)...)...),
			command: &journal.Command{Body: &command.Command_SetApprovalRule{SetApprovalRule: set}},
		})
	}
}
