package ops

import (
	"net/http"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// Bounds of what the status says about phone numbers in doubt.
const (
	phonesNamedMax   = 10
	phonesCountedMax = 1000
)

// phoneAdvice names the customers whose number a file has changed to a revoked one.
func (p *port) phoneAdvice() (advice sentences) {
	var ids []journal.CustomerID
	_ = p.view(func(m *journal.Machine) { ids = m.PhonesInDoubt(phonesCountedMax) }) // a worker has the leader's conditions
	for _, id := range ids[:min(len(ids), phonesNamedMax)] {
		advice = append(advice, phrase.New("advice.phone-in-doubt", "customer", id, "number", id))
	}
	if rest := len(ids) - phonesNamedMax; rest > 0 {
		advice = append(advice, phrase.New("advice.phones-in-doubt", "n", rest))
	}
	return advice
}

// decidePhone is the recovery of a phone number in doubt, and of nothing else.
func (p *port) decidePhone(w http.ResponseWriter, r *http.Request, c *command.RecoverCustomer, customer *journal.Customer, in *RecoverRequest) {
	notInDoubt := api.Refuse("problem.phone-not-in-doubt", "customer", customer.ID)
	c.PhoneOnly = true
	p.perform(w, r, action{
		name: journal.VerbRecover, reason: in.Reason, attributes: []any{"customer", customer.ID},
		selfAudited: true, concurrent: true, approval: true,
		preview: func(*Members) (sentences, error) {
			if in.Authenticator != "" || len(in.KeepMandates) > 0 || in.Unblock || in.Block != nil {
				return nil, api.Invalid("problem.phone-only")
			}
			inDoubt := false
			_ = p.view(func(m *journal.Machine) { // without a journal, nobody is listed
				access, _ := m.Access(customer.ID)
				c.SessionEpoch = uint64(access.Epoch)
				inDoubt = m.PhoneInDoubt(customer.ID)
			})
			if !inDoubt {
				return nil, notInDoubt
			}
			if err := p.replaceFactors(c, nil, customer, in); err != nil {
				return nil, err
			}
			if p.phoneOf(customer.ID, c.PhoneSealed) == p.phoneOf(customer.ID, customer.PhoneSealed) {
				c.Replaces = 0
			}
			return p.previewPhone(c, customer), nil
		},
		command:  &journal.Command{Body: &command.Command_RecoverCustomer{RecoverCustomer: c}},
		refusals: refusals{journal.NotFound: errNoCustomer, journal.KeyConflict: errOtherPerson, journal.ConsentDiffers: notInDoubt},
	})
}

func (p *port) previewPhone(c *command.RecoverCustomer, customer *journal.Customer) sentences {
	effect := sentences{phrase.New("effect.phone-only", "customer", customer.ID, "username", customer.Username)}
	if c.Replaces != 0 {
		effect = append(effect, p.stoppedOfCustomer(customer.ID)...)
	}
	return append(effect, p.previewFactors(c, customer)...)
}
