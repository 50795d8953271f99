package ops

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/ops/internal/imports"
)

// importRule reports whether lines that widen access wait for a second operator, and whether new records do.
func (p *port) importRule() (widenings, newRecords bool) {
	_ = p.view(func(m *journal.Machine) { // without a journal there is no rule
		widenings = m.ImportsNeedApproval()
		newRecords = m.NewRecordsNeedApproval()
	})
	return widenings, newRecords
}

// previewImportRule says what the rule will mean for imports once it is set.
func (p *port) previewImportRule(set *command.SetApprovalRule) sentences {
	widenings, newRecords := p.importRule()
	switch {
	case newRecords || set.NewRecords:
		return sentences{phrase.New("effect.approval-imports"), phrase.New("effect.approval-new-records")}
	case widenings || set.Imports:
		return sentences{phrase.New("effect.approval-imports"), phrase.New("effect.approval-no-new-records")}
	}
	return sentences{phrase.New("effect.approval-no-imports")}
}

// requestWidening reports whether the widening lines of a file are approved. Otherwise it returns the number of their request,
// which it makes if there is none, except in a dry run.
func (p *port) requestWidening(r *http.Request, allow *command.AllowWidening, changes []imports.Change, dry bool) (approved bool, request uint64, err error) {
	now := p.Bank.Now()
	err = p.view(func(m *journal.Machine) {
		approved = m.ApprovesWholeFile(allow.Digest, now)
		// Another person asks anew, because nobody may be able to approve the first one's request.
		asks := !dry && m.Operators().Counts(allow.Operator, now)
		for _, q := range m.Requests(now) {
			if bytes.Equal(q.Command.GetAllowWidening().GetDigest(), allow.Digest) && (q.Operator == allow.Operator || !asks) {
				request = q.Number
			}
		}
	})
	if err != nil || approved || request != 0 || dry {
		return approved, request, err
	}
	var done Change
	cmd := &journal.Command{Body: &command.Command_AllowWidening{AllowWidening: allow}}
	if err = p.planApproval(r, cmd, &done); err == nil {
		err = p.listWidenings(allow, changes)
	}
	if err == nil {
		_, err = p.submit(cmd, wideningRefusals)
	}
	if err != nil {
		refusal, _ := problemOf(err)
		return false, 0, fmt.Errorf("%s; %s", refusal.Detail, refusal.Remedy)
	}
	p.findRequest(cmd, &done)
	return false, done.Request, nil
}

var wideningRefusals = refusals{
	journal.ConsentDiffers: api.Refuse("problem.import-changed"),
	journal.BadCommand:     api.Refuse("problem.import-changed"),
	journal.TooMany:        api.Refuse("problem.import-requests"),
}

// changesPerCommand fill about half an entry of the log.
const changesPerCommand = 200

// listWidenings makes the approval hold for each value by itself.
func (p *port) listWidenings(allow *command.AllowWidening, changes []imports.Change) error {
	for page := range slices.Chunk(changes, changesPerCommand) {
		list := &command.ListWidenings{Digest: allow.Digest}
		for _, c := range page {
			list.Values = append(list.Values, c.Value)
			list.Changes = append(list.Changes, c.Listed)
		}
		_, err := p.submit(&journal.Command{Body: &command.Command_ListWidenings{ListWidenings: list}}, wideningRefusals)
		if err != nil {
			return err
		}
	}
	allow.Listed = true
	return nil
}

// isSpent reports whether all changes of a request have been used or have ended. Of one that lists none, that is not known.
func (p *port) isSpent(digest []byte) (spent bool) {
	for c := range p.importer.Changes(digest, p.Bank.Now()) {
		if !c.Ended {
			return false
		}
		spent = true
	}
	return spent
}

// previewWidening shows the second operator what a file widens.
func (p *port) previewWidening(number uint64, c *command.AllowWidening) (all sentences, err error) {
	if p.isSpent(c.Digest) {
		return nil, api.Refuse("problem.request-spent", "number", number)
	}
	ended := map[uint64][]string{} // fields by id
	for change := range p.importer.Changes(c.Digest, p.Bank.Now()) {
		if change.Ended && !slices.Contains(ended[change.Id], change.Field) {
			ended[change.Id] = append(ended[change.Id], change.Field)
		}
	}
	key := "effect.widens-customer"
	if c.Partners {
		key = "effect.widens-partner"
	}
	for _, shown := range c.Shown {
		var scope uint64
		_ = p.view(func(m *journal.Machine) { scope = m.ApprovalScope(c.Partners, shown.Id) }) // the request has come from this journal
		if c.Listed && shown.Scope != scope {
			all = append(all, phrase.Warning(phrase.New("effect.widens-ended", "id", shown.Id)))
			continue
		}
		all = append(all, phrase.New(key, "id", shown.Id, "what", shown.Text))
		for _, field := range ended[shown.Id] {
			all = append(all, phrase.Warning(phrase.New("effect.widens-changed", "id", shown.Id, "field", field)))
		}
	}
	if rest := int(c.Count) - len(c.Shown); rest > 0 {
		all = append(all, phrase.Warning(phrase.New("effect.widens-more", "n", rest)))
	}
	return append(all, phrase.Warning(phrase.New("effect.widens-compare", "number", number))), nil
}

// importApprovals returns the approvals of imports that are in force, including used ones.
func (p *port) importApprovals() (all []journal.ImportApproval) {
	now := p.Bank.Now()
	_ = p.view(func(m *journal.Machine) { all = m.ImportApprovals(now) }) // without a journal there are none
	return all
}

func unusedApprovalOf(a journal.ImportApproval) UnusedApproval {
	detail := cmp.Or(a.Detail, fmt.Sprintf("digest %x", a.Digest[:16]))
	return UnusedApproval{Number: a.Number, Detail: detail, Operator: a.Operator, Reason: a.Reason, Approver: a.Approver, Expires: timeOf(a.Expires)}
}

// unusedApprovals returns those that a file can still use. It remembers the others, because a large one takes seconds to read.
func (p *port) unusedApprovals() (all []UnusedApproval) {
	known := p.spentApprovals.Load()
	var spent []uint64
	for _, a := range p.importApprovals() {
		remembered := known != nil && slices.Contains(*known, a.Number)
		if remembered || p.isSpent(a.Digest) {
			spent = append(spent, a.Number)
		} else {
			all = append(all, unusedApprovalOf(a))
		}
	}
	p.spentApprovals.Store(&spent)
	return all
}

// unusedApproval returns the approval of a request, if a file can still use it.
func (p *port) unusedApproval(number uint64) (UnusedApproval, bool) {
	for _, a := range p.importApprovals() {
		if a.Number == number {
			return unusedApprovalOf(a), !p.isSpent(a.Digest)
		}
	}
	return UnusedApproval{}, false
}

func sayEnded(a UnusedApproval) *phrase.Phrase {
	return phrase.New("effect.approval-withdrawn", "number", a.Number, "approver", a.Approver, "what", phrase.Untranslated(a.Detail))
}

// withdrawal returns the action that withdraws an unused approval.
func withdrawal(r *http.Request, a UnusedApproval, reason string) action {
	decide := &command.DecideRequest{Number: a.Number, Withdraw: true, Reason: reason, Operator: caller(r)}
	return action{
		name: journal.VerbRequestReject, reason: reason, attributes: []any{"request", a.Number}, selfAudited: true, concurrent: true,
		preview:  says(sayEnded(a), phrase.New("effect.values-rejected")),
		command:  &journal.Command{Body: &command.Command_DecideRequest{DecideRequest: decide}},
		refusals: refusals{journal.NotFound: api.Refuse("problem.request-overtaken", "number", a.Number)},
	}
}

// previewEndedApprovals names the approvals that end with an operator's removal. That is urgent, so it does not sort out the used ones.
func (p *port) previewEndedApprovals(name string) (all sentences) {
	for _, a := range p.importApprovals() {
		if a.Approver == name {
			all = append(all, sayEnded(unusedApprovalOf(a)))
		}
	}
	var files []journal.ImportLink
	now := p.Bank.Now()
	_ = p.view(func(m *journal.Machine) { files = m.ImportsAllowedBy(name, now) }) // without a journal there are none
	if len(files) > 0 {
		all = append(all, phrase.New("effect.mandate-files-ended", "name", name, "n", len(files)))
	}
	return all
}
