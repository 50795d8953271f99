package customer

import (
	"fmt"

	"netbank/cluster/journal"
	"netbank/frontend/message"
)

// securityText returns the key of the message for an event with a journal.SecurityNotice.
func securityText(e *journal.Event) string {
	switch e.Subject + "." + e.Action {
	case "customer.frozen":
		return "text-frozen"
	case "customer.recovered":
		return "text-recovered-provider"
	case "customer.reset-code-issued":
		return "text-reset-issued"
	case "credential.added":
		return "text-added"
	case "credential.removed":
		return "text-dropped"
	case "limit.set":
		return "text-limit-changed"
	case "limit.removed":
		return "text-limit-changed-removed"
	}
	switch e.Factor + " by " + e.Reason {
	case "password by customer":
		return "text-password-changed"
	case "password by reset":
		return "text-password-reset"
	case "password by recovery":
		return "text-recovered"
	}
	return "text-replaced-" + e.Factor
}

func (n *Notifier) composeSecurity(e *journal.Event, notice *journal.SecurityNotice) (message.Message, error) {
	phone, err := n.config.Sessions.OpenPhone(e.Customer, notice.PhoneSealed)
	language := n.site.Match([]byte(notice.Locale), []byte(notice.Locale))
	args := []string{"Name", notice.Passkey}
	if e.Subject == "limit" {
		args = []string{"Limit", show(language, e.Amount), "Currency", e.Amount.Currency}
	}
	id := fmt.Sprintf("notice-%d-%v", e.At, e.Cursor) // with the time, because a staging bank at the same gateway has the same cursors
	return textMessage(n.site, language, n.config.Brand.Name(language, n.config.BankName), securityText(e), args).For(id, phone), err
}
