package imports

import (
	"errors"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/partner/webhook"
)

// WebhookSealer is Credentials that can also seal partners' secrets.
type WebhookSealer interface {
	// WebhookSecret seals the secret for a partner's signatures v1.
	WebhookSecret(id journal.PartnerID, secret []byte) []byte
}

// sealWebhookSecret adds the secret in a partner's record to its command, if there is one.
func (p *Importer) sealWebhookSecret(put *command.PutPartner, text string) error {
	if text == "" {
		return nil
	}
	secret, err := webhook.ParseSecret(text)
	if err != nil {
		return err
	}
	sealer, ok := p.Credentials.(WebhookSealer)
	if !ok {
		return errors.New("this node cannot seal it; leave the field out")
	}
	put.WebhookSecretSealed = sealer.WebhookSecret(journal.PartnerID(put.Id), secret)
	return nil
}
