package ops

import (
	"math"
	"net/http"
	"strconv"
	"strings"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// removeCustomer erases a customer for good, so it needs the second operator.
func (p *port) removeCustomer(w http.ResponseWriter, r *http.Request) {
	customer, reason, ok := p.customerRequest(w, r)
	if !ok {
		return
	}
	c := &command.RemoveCustomer{Customer: uint64(customer.ID), Reason: reason, Operator: caller(r)}
	p.perform(w, r, action{
		name: journal.VerbRemoveCustomer, reason: reason, attributes: []any{"customer", customer.ID},
		selfAudited: true, concurrent: true, idempotent: true, approval: true,
		preview: func(*Members) (sentences, error) {
			access, _, err := p.Bank.Access(customer.ID)
			if err != nil {
				return nil, readFailed(err)
			}
			c.SessionEpoch = uint64(access.Epoch)
			return p.previewRemoval(&customer)
		},
		command:  &journal.Command{Body: &command.Command_RemoveCustomer{RemoveCustomer: c}},
		refusals: refusals{journal.NotFound: errNoCustomer, journal.KeyConflict: errNoCustomer},
	})
}

// previewRemoval says what ends, what is erased, and what is kept for how long.
func (p *port) previewRemoval(customer *journal.Customer) (sentences, error) {
	mandates, err := p.mandatesOf(customer.ID)
	if err != nil {
		return nil, readFailed(err)
	}
	kept, err := p.currentRetention()
	if err != nil {
		return nil, err
	}
	effect := sentences{phrase.New("effect.remove-customer", "customer", customer.ID, "username", customer.Username)}
	effect = append(effect, p.stoppedOfCustomer(customer.ID)...)
	for _, m := range mandates.Mandates {
		effect = append(effect, mandateRevoked(&m))
	}
	if customer.ByProvider {
		effect = append(effect, phrase.Warning(phrase.New("effect.provider-names-id", "customer", customer.ID)))
	}
	archive := phrase.New("effect.remove-no-archive")
	if p.ArchiveKeep > 0 {
		archive = phrase.New("effect.remove-archive", "hours", int(math.Ceil(p.ArchiveKeep.Hours())))
	}
	return append(effect,
		phrase.New("effect.remove-payments"),
		phrase.New("effect.remove-receipts", "payments", kept.PaymentDays, "receipts", kept.ReceiptDays),
		archive,
		phrase.New("effect.remove-events", "days", int(math.Ceil(p.EventsKeep.Hours()/24))),
		phrase.New("effect.remove-imports", "number", customer.ID),
	), nil
}

// approveRemoval tells the second operator what a removal would do.
func (p *port) approveRemoval(c *command.RemoveCustomer) (sentences, error) {
	customer, err := p.findCustomer(ByID + strconv.FormatUint(c.Customer, 10))
	if err != nil {
		return nil, err
	}
	return p.previewRemoval(&customer)
}

// readmit lets the next import bring a removed customer's id back.
func (p *port) readmit(w http.ResponseWriter, r *http.Request) {
	var in CustomerRequest
	if !body(w, r, &in) {
		return
	}
	id, _ := strconv.ParseUint(strings.TrimPrefix(r.PathValue("name"), ByID), 10, 64)
	notRemoved := api.NotFound("problem.not-removed", "value", api.Quote(r.PathValue("name")))
	c := &command.ReadmitCustomer{Customer: id, Reason: in.Reason, Operator: caller(r)}
	p.perform(w, r, action{
		name: journal.VerbReadmit, reason: in.Reason, attributes: []any{"customer", id}, selfAudited: true, concurrent: true, idempotent: true,
		preview: func(*Members) (sentences, error) {
			switch removed, err := p.importer.Removed(journal.CustomerID(id)); {
			case err != nil:
				return nil, readFailed(err)
			case !removed || !strings.HasPrefix(r.PathValue("name"), ByID):
				return nil, notRemoved
			}
			effect := sentences{phrase.New("effect.readmit", "customer", id)}
			if p.HasIdentityProvider { // the erased record does not tell where the customer signed in
				effect = append(effect, phrase.Warning(phrase.New("effect.provider-names-id", "customer", id)))
			}
			return effect, nil
		},
		command:  &journal.Command{Body: &command.Command_ReadmitCustomer{ReadmitCustomer: c}},
		refusals: refusals{journal.NotFound: notRemoved},
	})
}
