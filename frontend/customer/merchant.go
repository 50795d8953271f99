package customer

import (
	"strconv"
	"strings"

	"netbank/cluster/journal"
)

// back returns the way back to the shop, or "" if the partner was locked out, or if the order is in another browser. The shop hears
// that a payment was not completed only if no confirmation is known to be under way, and if the state that says so is not out
// of date.
func (c *Pages) back(q *request) string {
	if q.lockedOut || q.scanned() || c.Bank.LockedOut(q.payment.Partner) {
		return ""
	}
	if q.consented() {
		o := c.outcomeOfConsent(q)
		return returnURL(&q.payment, o.failure, o.code)
	}
	return c.wayBack(&q.payment, q.unsure || q.stale || c.paying.any(q.payment.ID) || c.isQueued(&q.payment))
}

// wayBack is merchantURL, unless the core has contradicted the payment.
func (c *Pages) wayBack(p *journal.Payment, unsure bool) string {
	if c.verdictOn(p).marked() {
		return returnURL(p, "pending", "")
	}
	return merchantURL(p, unsure)
}

// merchantURL returns the way back to the shop for a payment's state. unsure means that a confirmation may be under way.
func merchantURL(p *journal.Payment, unsure bool) string {
	failure := ""
	switch {
	case p.State == journal.StateSettled:
	case unsure && !p.State.Final(), p.Reason == journal.ReasonRestored, p.InBacklog():
		failure = "pending"
	case p.State.Final() || p.State == journal.StateReceived:
		failure = failureOf(p)
	default:
		failure = "pending"
	}
	return returnURL(p, failure, "")
}

// returnURL returns the address that the partner gave for this payment, with its own query, the payment's id, and an error or an
// activation code if there is one. It is never proof of payment. If the address is not plain, returnURL returns "", and no page
// leads there.
func returnURL(p *journal.Payment, failure, code string) string {
	base := p.RedirectURI
	if failure != "" && failure != "pending" && p.NokRedirectURI != "" {
		base = p.NokRedirectURI
	}
	if !plain(base) {
		return ""
	}
	// The partner's query is returned byte for byte, because it may be signed.
	separator := "?"
	if strings.Contains(base, "?") {
		separator = "&"
		if strings.HasSuffix(base, "?") || strings.HasSuffix(base, "&") {
			separator = ""
		}
	}
	address := base + separator + "paymentId=" + p.ID.String()
	switch {
	case failure != "":
		return address + "&error=" + failure
	case code != "":
		return address + "&code=" + code
	}
	return address
}

// requestedBy returns the partner's name, or "" if it would only repeat the payee's.
func (c *Pages) requestedBy(id journal.PartnerID, payee string) string {
	if name := partnerName(c.partners, id); name != payee {
		return name
	}
	return ""
}

// partnerName returns the name under which the bank has registered a partner. The payee's name is whatever the partner has
// sent, so pages and messages give both.
func partnerName(bank PartnerBank, id journal.PartnerID) string {
	if bank != nil {
		if p, ok := bank.Partner(id); ok {
			return p.Name
		}
	}
	return "#" + strconv.FormatUint(uint64(id), 10) // a worker may not have a new partner's record yet
}

// plain reports whether an address is safe in a link and in a header: http or https, with only visible ASCII
// characters. The partner API has checked the address already. This check is about what a browser could make of it.
func plain(address string) bool {
	scheme, _, absolute := strings.Cut(address, "://")
	if !absolute || (!strings.EqualFold(scheme, "https") && !strings.EqualFold(scheme, "http")) {
		return false
	}
	for i := 0; i < len(address); i++ {
		if b := address[i]; b <= ' ' || b >= 0x7f || b == '"' || b == '<' || b == '>' || b == '\\' {
			return false
		}
	}
	return true
}

func failureOf(p *journal.Payment) string {
	if p.Reason == journal.ReasonRiskDenied {
		return "rejected"
	}
	switch p.State {
	case journal.StateCancelled:
		return "cancelled"
	case journal.StateExpired:
		return "expired"
	case journal.StateRejected:
		return "rejected"
	}
	return "not-completed"
}
