package customer

import (
	"strings"

	"netbank/cluster/journal"
)

// back returns the way back to the shop, or "" if no page may lead there, because the partner was locked out. The shop hears
// that a payment was not completed only if no confirmation is known to be under way, and if the state that says so is not out
// of date.
func (c *Pages) back(q *request) string {
	if q.lockedOut || c.Bank.LockedOut(q.payment.Partner) {
		return ""
	}
	return merchantURL(&q.payment, q.unsure || q.stale || c.paying.any(q.payment.ID) || c.isQueued(&q.payment))
}

// merchantURL returns the way back to the shop: the address that the partner gave for this payment, with its own query,
// the payment's id and, if the payment failed, an error. It is never proof of payment, and contains nothing else.
// unsure means that a confirmation may be under way. If the address is not plain, merchantURL returns "", and no page
// leads there.
func merchantURL(p *journal.Payment, unsure bool) string {
	base, failure := p.RedirectURI, ""
	switch {
	case p.State == journal.StateSettled:
	case unsure && !p.State.Final(), p.Reason == journal.ReasonRestored:
		failure = "pending"
	case p.State.Final() || p.State == journal.StateReceived:
		failure = failureOf(p)
		if p.NokRedirectURI != "" {
			base = p.NokRedirectURI
		}
	default:
		failure = "pending"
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
	if failure == "" {
		return base + separator + "paymentId=" + p.ID.String()
	}
	return base + separator + "paymentId=" + p.ID.String() + "&error=" + failure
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

// mask returns the last four characters of an account number.
func mask(number string) string {
	if len(number) <= 4 {
		return "••••"
	}
	return "•••• " + number[len(number)-4:]
}
