package ops

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"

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

func (p *port) approvals(w http.ResponseWriter, r *http.Request) {
	o, ok := p.requireOperators(w)
	if !ok {
		return
	}
	out := Approvals{Approval: o.Rule == journal.ApprovalOn, Guarded: o.Guarded(p.Bank.Now()), Requests: []ApprovalRequest{}}
	for _, q := range p.Operators.Requests() {
		out.Requests = append(out.Requests, ApprovalRequest{
			Number: q.Number, Verb: q.Verb, Detail: q.Detail, Operator: q.Operator, Reason: q.Reason, Expires: timeOf(q.Expires),
			MayApprove: o.Two(q.Operator, q.At, caller(r)),
		})
	}
	answer(w, http.StatusOK, out)
}

// planApproval says that an action waits if the rule is on, or refuses a request that could never be approved.
func (p *port) planApproval(r *http.Request, done *Change) error {
	switch o := p.ownOperators(); {
	case o.Rule != journal.ApprovalOn:
		return nil
	case !o.Counts(caller(r), p.Bank.Now()):
		return api.Refuse("problem.not-a-person", "operator", caller(r))
	case len(p.Operators.Requests()) >= journal.RequestsMax:
		return api.Refuse("problem.requests-full", "max", journal.RequestsMax)
	}
	done.Waits = true
	done.Say(phrase.New("effect.if-approved", "command", "netbank approvals list"))
	return nil
}

// findRequest enters the request that a committed command has become, if any.
func (p *port) findRequest(cmd *journal.Command, done *Change) {
	if p.Operators == nil || !p.Operators.CatchUp(cluster.CatchUpMax) {
		return // the preview stands
	}
	done.Waits = false
	for _, q := range p.Operators.Requests() {
		if bytes.Equal(q.Command.Id, cmd.Id) {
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

// unapprovable warns a requester whose target, activation or decision nobody could approve. Released versions have taken such
// requests, so they are not refused.
func (p *port) unapprovable(requester string) sentences {
	if p.ownOperators().Counts(requester, p.Bank.Now()) {
		return nil
	}
	return sentences{phrase.Warning(phrase.New("effect.unapprovable", "operator", requester))}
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
		decide := &command.DecideRequest{Number: number, Approve: approve, Reason: in.Reason, Operator: caller(r)}
		// The verdict may also be that of the stored command.
		overtaken := api.Refuse("problem.request-overtaken", "number", number)
		approved := func() {}
		p.perform(w, r, action{
			name: name, reason: in.Reason, attributes: []any{"request", number}, selfAudited: true, concurrent: true,
			preview: func(*Members) (sentences, error) {
				for _, q := range p.Operators.Requests() {
					if q.Number != number {
						continue
					}
					if err := p.checkApprover(r, q.Operator, q.At); approve && err != nil {
						return nil, err
					}
					what := phrase.Join("join.causes", phrase.Word("word.request", q.Verb), phrase.Untranslated(q.Detail))
					var more sentences
					var err error
					if c := q.Command.GetRecoverCustomer(); approve && c != nil {
						more, approved, err = p.approveRecovery(c)
					}
					if c := q.Command.GetSetBankLimits(); approve && c != nil {
						more, err = p.approveLimits(r.Context(), c)
					}
					if c := q.Command.GetRemoveCustomer(); approve && c != nil {
						more, err = p.approveRemoval(c)
					}
					if approve && q.Command.GetAllowImport() != nil {
						more = sentences{phrase.New("effect.import-mandates"), phrase.Warning(phrase.New("effect.import-compare"))}
					}
					return append(sentences{phrase.New(effect, "number", number, "what", what, "operator", q.Operator, "reason", q.Reason)}, more...), err
				}
				return nil, api.NotFound("problem.request-unknown", "value", api.Quote(r.PathValue("request")))
			},
			do: func(context.Context, *Change) error {
				result, err := p.submit(&journal.Command{Body: &command.Command_DecideRequest{DecideRequest: decide}}, nil)
				if errors.Is(err, unexpectedVerdict(result.Verdict)) {
					return overtaken
				}
				return err
			},
			completed: func(*Change) { approved() },
		})
	}
}

func (p *port) setRule(on bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in ReasonRequest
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
		if on && o.Approvers() < 2 {
			effect = append(effect, phrase.Warning(phrase.New("effect.unguarded")))
		}
		set := &command.SetApprovalRule{On: on, Reason: in.Reason, Operator: caller(r)}
		p.perform(w, r, action{
			name: name, reason: in.Reason, selfAudited: true, concurrent: true, idempotent: true, approval: !on && o.Guarded(p.Bank.Now()),
			preview: says(append(effect, p.guardedUntil(o)...)...),
			command: &journal.Command{Body: &command.Command_SetApprovalRule{SetApprovalRule: set}},
		})
	}
}
