package ops

import (
	"cmp"
	"slices"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// mandateWords is what to tell the customer about a mandate, by its state and by language.
var mandateWords = map[string]map[string][]string{
	"awaiting": {"en": {"You have not agreed to this mandate yet. Nothing can be taken from your account under it."}, "zh-CN": {"您尚未同意此项代扣授权，商户不能凭此从您的账户扣款。"}},
	"in-force": {"en": {"This mandate is in force. You can see its limits and revoke it under My mandates."}, "zh-CN": {"此项代扣授权已生效。您可以在网上银行查看限额或解除授权。"}},
	"declined": {"en": {"This mandate was not set up. Nothing can be taken from your account under it."}, "zh-CN": {"此项代扣授权未开通，商户不能凭此从您的账户扣款。"}},
	"revoked":  {"en": {"This mandate has been revoked. No new payment can be made under it."}, "zh-CN": {"此项代扣授权已解除，商户不能再凭此发起扣款。"}},
	"expired":  {"en": {"This mandate has expired. No new payment can be made under it."}, "zh-CN": {"此项代扣授权已过期，商户不能再凭此发起扣款。"}},
	awaitingActivation: {
		"en":    {"The merchant has not activated this mandate, so nothing can be taken under it yet. You can revoke it under My mandates."},
		"zh-CN": {"商户尚未激活此项代扣授权，目前不能扣款。您可以在网上银行解除授权。"},
	},
}

func mandateCode(m *Mandate) string { return "mandate-" + m.State }

// explain returns the phrase PREFIX.CODE of cluster/phrase/catalog/explanations.json, or nil. These explain each code to the
// bank's staff, and say where to look; customers are told the sentences of the pages instead.
func explain(prefix, code string) *phrase.Phrase {
	if p := phrase.Word(prefix, code); p.Key != "" {
		return p
	}
	return nil
}

// meaningOf explains the code of a case: a reason of the gate, a reason or state of a payment, or the name of a page. Debits and
// refunds have their own words where the usual ones speak of a confirmation or a charge.
func meaningOf(c *Case) *phrase.Phrase {
	if c.Denial != nil && c.Kind != "" {
		return explain("meaning", journal.ReasonRiskDenied.String())
	}
	if c.Cause != nil {
		return phrase.New("provider-refused-because", "cause", c.Cause)
	}
	usual := explain("meaning", c.Code)
	if usual != nil && c.Code != c.State && ofPage(&c.Explained) && goesAhead(c) { // the words for a refusal would invite a second payment
		present := *c
		present.Code = c.State
		return phrase.New("confirmed-all-the-same", "meaning", meaningOf(&present), "code", c.Code)
	}
	if accepted := meaningOfAccepted(c, usual); accepted != nil {
		return accepted
	}
	ofState := usual == nil || c.Code == c.State
	if ofState && c.State == journal.StateReceived.String() {
		switch {
		case c.Uncertain:
			return explain("meaning", "confirmation-queued")
		case c.Stale:
			return explain("meaning", "received-unsure")
		}
	}
	switch c.Kind {
	case journal.KindMandate.String():
		if !ofPage(&c.Explained) || usual == nil || paymentCode(c.Code) {
			return explain("meaning", mandateCode(c.Mandate))
		}
	case journal.KindDebit.String():
		usual = cmp.Or(explain("debit-meaning", c.Code), usual)
	case journal.KindRefund.String():
		return cmp.Or(explain("refund-meaning", c.Code), usual, explain("refund-meaning", c.State))
	}
	// The core's usual response codes for a declined debit are those of ISO 8583:1987, field 39.
	if why := explain("decline", c.ResponseCode); why != nil && (c.Code == "declined" || c.Code == journal.StateRejected.String()) {
		return phrase.New("declined-because", "meaning", explain("meaning", "declined"), "why", why, "code", cmp.Or(c.InquiryCode, c.DebitCode, c.ResponseCode))
	}
	return cmp.Or(usual, explain("meaning", c.State))
}

// goesAhead reports whether a customer's payment is paid, or is confirmed and has no outcome yet.
func goesAhead(c *Case) bool {
	if c.Kind != journal.KindRedirect.String() {
		return false
	}
	switch c.State {
	case journal.StateReceived.String():
		return c.Uncertain
	case journal.StateSettled.String():
		return !c.Uncertain
	}
	return c.State == journal.StateAuthorised.String() || c.State == journal.StateInDoubt.String()
}

// meaningOfAccepted returns nil unless a payment was accepted and not granted, and the usual words would be wrong for that.
func meaningOfAccepted(c *Case, usual *phrase.Phrase) *phrase.Phrase {
	switch {
	case c.Accepted.IsZero() || !c.Granted.IsZero():
		return nil
	case c.State != journal.StateReceived.String():
		return explain("accepted-meaning", c.Code)
	case usual == nil || c.Code == c.State:
		return explain("meaning", journal.ReasonAccepted.String())
	}
	return usual
}

// paymentCode reports whether the pages of a consent have a code too, but its explanation is about a payment.
func paymentCode(code string) bool {
	for state := range journal.StateReversing + 1 {
		if code == state.String() {
			return true
		}
	}
	return slices.Contains([]string{"cancelled-by-partner", "cancelled-by-customer", "restored", "other", "no-account", "unsent"}, code)
}
