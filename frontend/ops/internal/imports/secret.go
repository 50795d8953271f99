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
func (p *Importer) sealWebhookSecret(l *Line, put *command.PutPartner, text string) error {
	if text == "" {
		return nil
	}
	key, err := webhook.ParseSecret(text)
	if err != nil {
		return err
	}
	sealer, ok := p.Credentials.(WebhookSealer)
	if !ok {
		return errors.New("this node cannot seal it; leave the field out")
	}
	put.WebhookSecretSealed, err = p.recognise(l, uint64(put.Id), l.base.Partner.WebhookSecretSealed, secret{kind: command.Secret_SECRET_WEBHOOK, value: string(key)})
	if put.WebhookSecretSealed == nil {
		put.WebhookSecretSealed = sealer.WebhookSecret(journal.PartnerID(put.Id), key)
	}
	return err
}
