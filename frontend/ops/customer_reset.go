package ops

import (
	"net/http"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

const (
	resetCodeMinutes = int(time.Duration(journal.ResetCodeFor) * time.Millisecond / time.Minute)
	factorAgeDays    = int(time.Duration(journal.FactorAgeMin) * time.Millisecond / (24 * time.Hour))
)

// issueResetCode helps a customer who has only forgotten the password.
func (p *port) issueResetCode(w http.ResponseWriter, r *http.Request) {
	customer, reason, ok := p.customerRequest(w, r)
	if !ok {
		return
	}
	id := customer.ID
	c := &command.IssueResetCode{Customer: uint64(id), Reason: reason, Operator: caller(r)}
	secrets := new(Recovery)
	refused := refusals{
		journal.NotFound:      errNoCustomer,
		journal.KeyConflict:   errNoCustomer,
		journal.Locked:        api.Refuse("problem.reset-blocked", "number", id),
		journal.FactorRefused: api.Refuse("problem.reset-no-factor", "number", id),
		journal.NotAllowed:    api.Refuse("problem.reset-changed", "number", id, "days", factorAgeDays),
		journal.Held:          api.Refuse("problem.reset-upgraded", "number", id, "days", factorAgeDays),
		journal.OverLimit:     api.Refuse("problem.reset-attempts", "number", id, "n", journal.LockAfter),
	}
	p.perform(w, r, action{
		name: journal.VerbResetCode, reason: reason, attributes: []any{"customer", id}, selfAudited: true, concurrent: true, idempotent: true,
		preview: func(*Members) (sentences, error) {
			if customer.ByProvider {
				return nil, passwordAtProvider(id)
			}
			var refusal error
			_ = p.view(func(m *journal.Machine) { refusal = refused[m.ResetCodeVerdict(id)] }) // the command checks it too
			if refusal != nil {
				return nil, refusal
			}
			access, _, err := p.Bank.Access(id)
			if err != nil {
				return nil, readFailed(err)
			}
			c.SessionEpoch = uint64(access.Epoch)
			c.CodeDigest, err = p.newResetCode(id, secrets)
			return sentences{phrase.New("effect.reset-code", "customer", id, "username", customer.Username), phrase.New("effect.reset-code-keeps")}, err
		},
		command:   &journal.Command{Body: &command.Command_IssueResetCode{IssueResetCode: c}},
		refusals:  refused,
		completed: func(done *Change) { done.Recovery = secrets },
	})
}

// passwordAtProvider refuses to help with the password of a customer who has none in netbank.
func passwordAtProvider(id journal.CustomerID) error {
	return api.Refuse("problem.password-at-provider", "number", id)
}

// newResetCode puts a code into secrets, and returns its digest.
func (p *port) newResetCode(id journal.CustomerID, secrets *Recovery) (digest []byte, err error) {
	if p.ResetCode == nil {
		return nil, api.Refuse("problem.no-recovery")
	}
	secrets.ValidMinutes = resetCodeMinutes
	secrets.Page = p.ResetPage
	if secrets.Code, digest, err = p.ResetCode(id); err != nil {
		return nil, unavailable(err, phrase.New("remedy.repeat"))
	}
	return digest, nil
}
