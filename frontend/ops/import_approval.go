package ops

import (
	"bytes"
	"fmt"
	"net/http"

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
func (p *port) requestWidening(r *http.Request, allow *command.AllowWidening, dry bool) (approved bool, request uint64, err error) {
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
		changed := api.Refuse("problem.import-changed")
		_, err = p.submit(cmd, refusals{journal.ConsentDiffers: changed, journal.BadCommand: changed})
	}
	if err != nil {
		refusal, _ := problemOf(err)
		return false, 0, fmt.Errorf("%s; %s", refusal.Detail, refusal.Remedy)
	}
	p.findRequest(cmd, &done)
	return false, done.Request, nil
}

// previewWidening shows the second operator what a file widens.
func previewWidening(c *command.AllowWidening) (all sentences) {
	for _, shown := range c.Shown {
		if c.Partners {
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
