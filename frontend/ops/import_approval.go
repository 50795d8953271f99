package ops

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// importsNeedApproval reports whether lines that widen access wait for a second operator.
func (p *port) importsNeedApproval() (on bool) {
	_ = p.view(func(m *journal.Machine) { on = m.ImportsNeedApproval() }) // without a journal there is no rule
	return on
}

// requestWidening reports whether the widening lines of a file are approved. Otherwise it returns the number of their request,
// which it makes if there is none, except in a dry run.
func (p *port) requestWidening(r *http.Request, allow *command.AllowWidening, values [][]byte, dry bool) (approved bool, request uint64, err error) {
	now := p.Bank.Now()
	err = p.view(func(m *journal.Machine) {
		approved = m.WideningApprover(allow.Digest, now) != ""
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
		err = p.listWidenings(allow, values)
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

// valuesPerCommand fill about half an entry of the log.
const valuesPerCommand = 1000

// listWidenings makes the approval hold for each value by itself, unless a coordinator is still to be upgraded.
func (p *port) listWidenings(allow *command.AllowWidening, values [][]byte) error {
	for page := range slices.Chunk(values, valuesPerCommand) {
		list := &command.ListWidenings{Digest: allow.Digest, Values: page}
		result, err := p.submit(&journal.Command{Body: &command.Command_ListWidenings{ListWidenings: list}}, wideningRefusals)
		if result.Verdict == journal.NotUpgraded {
			for _, shown := range allow.Shown {
				shown.Scope = 0
			}
			return nil
		}
		if err != nil {
			return err
		}
	}
	allow.Listed = true
	return nil
}

// previewWidening shows the second operator what a file widens.
func (p *port) previewWidening(c *command.AllowWidening) (all sentences) {
	for _, shown := range c.Shown {
		var scope uint64
		_ = p.view(func(m *journal.Machine) { scope = m.ApprovalScope(c.Partners, shown.Id) }) // the request has come from this journal
		if c.Listed && shown.Scope != scope {
			all = append(all, phrase.Warning(phrase.New("effect.widens-ended", "id", shown.Id)))
		} else if c.Partners {
			all = append(all, phrase.New("effect.widens-partner", "id", shown.Id, "what", shown.Text))
		} else {
			all = append(all, phrase.New("effect.widens-customer", "id", shown.Id, "what", shown.Text))
		}
	}
	if rest := int(c.Count) - len(c.Shown); rest > 0 {
		all = append(all, phrase.Warning(phrase.New("effect.widens-more", "n", rest)))
	}
	return append(all, phrase.Warning(phrase.New("effect.widens-compare")))
}
