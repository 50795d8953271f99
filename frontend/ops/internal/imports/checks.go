package imports

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// warningsOf returns what may keep a record from working, though an operator may mean it.
func (p *Importer) warningsOf(l *Line) (all []error) {
	warn := func(when bool, format string, args ...any) {
		if when {
			all = append(all, fmt.Errorf(format, args...))
		}
	}
	warn(l.compared.GetPartial() && !l.plan.SameRecord, "%s: what the line takes away applies at once, like what is approved; the rest waits", l.name)
	if c := l.command.GetPutCustomer(); c != nil {
		warn(len(c.Accounts) == 0, "customer %d has no account, and cannot pay", c.Id)
		warn(len(c.TotpSealed)+len(c.PhoneSealed) == 0, "customer %d has neither authenticator nor phone until the line is approved and imported again", c.Id)
		warn(c.Locale != "" && c.Locale != localeEnglish && c.Locale != localeChinese,
			"customer %d: locale %.20q is neither %s nor %s, so messages are in the language of the pages", c.Id, c.Locale, localeEnglish, localeChinese)
		return all
	}
	put := l.command.GetPutPartner()
	old, known := p.Bank.Partner(journal.PartnerID(put.Id))
	locked := old.Lock.At != 0
	warn(locked, "partner %d stays locked; only `netbank partners unlock %d --reason TEXT` ends that", put.Id, put.Id)
	warn(locked && len(old.Fingerprints) == 0 && len(put.Fingerprints) > 0 && !l.base.History.GetAwaitsFingerprint(),
		"partner %d stays without fingerprints while it is locked; if its key was stolen, take that out of the file before you unlock it", put.Id)
	warn(!locked && len(put.Fingerprints) == 0,
		"partner %d has no fingerprints, so it is locked out of the partner API until it gets one; `netbank partners lock %d --reason TEXT` outlasts imports",
		put.Id, put.Id)
	warn(!locked && known && len(old.Fingerprints) == 0 && len(put.Fingerprints) > 0,
		"partner %d had no fingerprints, and this line ends its lock-out; to keep it out, run `netbank partners lock %d --reason TEXT`", put.Id, put.Id)
	warn(old.RequireActivation && put.EndActivation, "partner %d loses requireActivation, so its new mandates may come into force without a code", put.Id)
	warn(len(put.Fingerprints) > 0 && len(old.Fingerprints) > 0 && !sharesFingerprint(&old, put),
		"partner %d keeps none of its fingerprints, so it is locked out until it uses a new certificate", put.Id)
	warn(len(old.WebhookSecretSealed) > 0 && len(put.WebhookSecretSealed) == 0,
		"partner %d loses its webhookSecret, so its webhooks lose the signature v1; to keep it, put the field into this line", put.Id)
	warn(len(old.DebitMax) > 0 && len(put.DebitMax) == 0,
		"partner %d loses its debitMax, so all its debits are rejected; to keep it, put the field into this line", put.Id)
	warn(len(put.RedirectUris) == 0, "partner %d has no redirectURIs, so it cannot send customers to the bank", put.Id)
	if warning := p.warnOfWithheldWebhooks(&old, put.NotificationUris); warning != nil {
		all = append(all, warning)
	}
	return all
}

func sharesFingerprint(partner *journal.Partner, put *command.PutPartner) bool {
	return slices.ContainsFunc(put.Fingerprints, func(f []byte) bool { return slices.Contains(partner.Fingerprints, [sha256.Size]byte(f)) })
}

// checkUnique tells in a dry run what the journal would: that another record has the user name or a fingerprint.
func (p *Importer) checkUnique(cmd *journal.Command) error {
	if put := cmd.GetPutPartner(); put != nil && p.Partners != nil {
		for _, other := range p.Partners.Partners() {
			if other.ID != journal.PartnerID(put.Id) && sharesFingerprint(&other, put) {
				return fmt.Errorf("partner %d: partner %d has this fingerprint; first import that one without it", put.Id, other.ID)
			}
		}
	}
	if _, finds := p.Bank.(CustomerFinder); finds && cmd.GetPutCustomer() != nil {
		put := cmd.GetPutCustomer()
		other, ok, err := p.Bank.Customer(put.Username)
		if ok && other.ID != journal.CustomerID(put.Id) {
			return fmt.Errorf("customer %d: customer %d has this user name; choose another, or first import that customer with a new one", put.Id, other.ID)
		}
		return err
	}
	return nil
}
