package customer

import (
	"cmp"
	"slices"
	"strings"

	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/web"
)

// A payment's reference contains what its page said, as a position in shownPages and one in shownCodes. Customers keep
// references for years, so both lists only grow at their ends. Position 0 stands for what is not listed.
const shownCodeBits = 4

// shownCodes are the codes of refusals.
var shownCodes = []string{
	"", "rate", "busy", "address", "unseen", "capacity", "queue-full", "too-late", "quota", "stalled", "breaker", "plan", "no-leader", "unchecked",
	"line-too-long",
}

// shownPages are the headings and sentences of a trace, as "page/text". A text of "-" is the page's own.
var shownPages = strings.Fields(`/
	sign-in/ confirm/ code/ passkey/ message/ session/ mandate/
	settled/- settled/settled-by-mandate cancelled/- cancelled/cancelled-restored expired/- processing/- doubt/- unsent/- other/- link-ended/-
	rejected/rejected-declined rejected/rejected-funds rejected/rejected-limit rejected/rejected-frequency rejected/rejected-amount
	rejected/rejected-account rejected/rejected-lapsed rejected/rejected-restricted rejected/rejected-not-permitted rejected/rejected-fault
	rejected/rejected-not-sent rejected/rejected-reversed rejected/rejected-unavailable rejected/rejected-no-mandate
	rejected/rejected-mandate-limit rejected/rejected-own-limit rejected/rejected-refund
	line/- line-late/- busy/- busy/unavailable-unsure unavailable/- unavailable/unavailable-unsure unseen/- hasty/-
	locked/locked-sign-in locked/locked-code locked/locked-password blocked/- merchant-out/- no-account/- over-limit/- mandates-full/-
	no-way/- no-way/no-way-none no-way/no-way-left forbidden/- stale/- bad-request/- bad-request/bad-request-cookies error/-
	signed-out/- signed-out/alert-replaced signed-out/alert-new-password sign-out-failed/- factors-unseen/-
	sign-in/alert-address sign-in/alert-sign-in-busy sign-in/alert-away confirm/balances-unknown
	/alert-wrong /alert-malformed /alert-address /alert-sign-in-busy /alert-cookies /alert-cancel-unknown /alert-account /alert-consent-old
	/alert-code-wrong /alert-code-used /alert-code-malformed /alert-code-old /alert-code-spent /alert-message-wrong /alert-message-soon
	/alert-message-elsewhere /alert-message-down /alert-passkey-wrong /alert-passkey-gone /alert-way /alert-totp-max /alert-later
	/alert-over-limit /alert-revoke-later /alert-revoke-unknown /alert-idle /alert-expired-session /alert-new-password /alert-replaced /alert-ended
	forbidden/forbidden-browser
	touch/ /alert-passkey-refused /alert-passkey-old /alert-passkey-whose /alert-passkey-later
	queued/- again/- again/again-unsure
	reset/ new-password/ password-set/- /alert-reset-wrong /alert-reset-malformed /alert-reset-old /alert-reset-address /alert-reset-later
	/alert-reset-again /alert-passkey-unknown /alert-password-repeat /alert-password-short /alert-password-long /alert-password-characters
	/alert-password-own /alert-password-breached
	link-elsewhere/- link-return/- link-late/-
	restored/cancelled-restored disputed/-
	link-stopped/-
	contradicted/-
	bank-limit/- bank-limit/bank-limit-day rejected/rejected-bank-limit
	rejected/rejected-risk no-way/no-way-step-up /alert-step-up /alert-unchecked
	no-way/no-way-browser
	reset-factor/ /alert-reset-factor-wrong /alert-reset-factor-old /alert-reset-soon /alert-reset-unsent /alert-reset-call
	/alert-message-unsent
	line/line-paused queued/queued-paused
	line-full/-
	provider-down/- provider-busy/- provider-refused/- /alert-provider-again /alert-provider-down /alert-provider-only
	accepted/- rejected/rejected-late-limit rejected/rejected-access-ended rejected/rejected-merchant-stopped restored/restored-accepted
`)

// shownPositions has the position of each entry of shownPages, by heading and sentence.
var shownPositions = func() map[[2]string]int {
	positions := make(map[[2]string]int)
	for i := range shownPages {
		t := traceOf(uint16(i << shownCodeBits))
		positions[[2]string{t.page, t.text}] = i
	}
	return positions
}()

// shown returns what a reference keeps of the trace.
func (t *trace) shown() uint16 {
	code := 0
	if t.refusal {
		code = max(slices.Index(shownCodes, t.code), 0)
	}
	return uint16(shownPositions[[2]string{t.page, t.text}]<<shownCodeBits | code)
}

// traceOf is the reverse of shown. It leaves out what only a newer version knows.
func traceOf(shown uint16) (t trace) {
	if i := int(shown >> shownCodeBits); i < len(shownPages) {
		if t.page, t.text, _ = strings.Cut(shownPages[i], "/"); t.text == "-" {
			t.text = t.page + "-text"
		}
	}
	if i := int(shown % (1 << shownCodeBits)); i < len(shownCodes) {
		t.code = shownCodes[i]
	}
	t.code = cmp.Or(t.code, t.page, strings.TrimPrefix(t.text, "alert-"))
	return t
}

// subject returns the payment or the mandate that the page is about, or the zero id.
func (q *request) subject() journal.PaymentID {
	if q.mandate != nil {
		return q.mandate.ID
	}
	if q.rateLimitWait > 0 || q.lookupFailed {
		return q.linked
	}
	return q.payment.ID
}

// reference returns the reference of a page that says this: that of its payment, or else that of the request.
func (q *request) reference(t *trace) string {
	id := q.subject()
	if id == (journal.PaymentID{}) {
		return edge.Reference(q.RequestCtx)
	}
	return edge.PaymentReference{ID: id.Short(), Shown: t.shown()}.String()
}

// referenceOf returns the reference of a payment's page with this heading and sentence.
func referenceOf(id journal.PaymentID, page, text string) string {
	t := trace{page: page, text: cmp.Or(text, page+"-text")}
	return edge.PaymentReference{ID: id.Short(), Shown: t.shown()}.String()
}

// noteShown gives a page the reference for what it says, and remembers when it did. The code of a refusal appears next to
// the reference.
func (c *Pages) noteShown(q *request, f *web.Frame, t trace) {
	f.Reference = q.reference(&t)
	c.recordTrace(q, f.Reference, t)
	if t.page == "error" { // the fault is logged under the request's reference
		c.Logger.Error("customer: the error page was shown", "shown", f.Reference, "reference", edge.Reference(q.RequestCtx))
	}
	if t.refusal {
		f.Reference += " " + t.code
		q.why = cmp.Or(q.why, t.code)
	}
}
