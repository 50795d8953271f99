package customer

import (
	"cmp"
	"strings"

	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
)

// pageHeader tells programs which page an answer is, because most refusals have status 200. Its values are released API:
// docs/reference/pages.md lists them. They follow from the keys of the sentences that the page shows, so they tell no more than it does.
const pageHeader = "Netbank-Page"

// pageName is the value of pageHeader.
type pageName struct {
	step string
	why  string // code of the refusal or the failed try; empty if the page shows none
}

func (n pageName) set(ctx *fasthttp.RequestCtx) {
	value := n.step
	if n.why != "" {
		value += "; why=" + n.why
	}
	ctx.Response.Header.Set(pageHeader, value)
}

// pageNames has the pages whose name is not simply the key of their heading.
var pageNames = map[string]pageName{
	"enter":             {step: "sign-in"},
	"touch":             {step: "one-touch"},
	"message":           {step: "message-code"},
	"passkey-new":       {step: "new-passkey"},
	"unseen":            {step: "unavailable"},
	"factors-unseen":    {step: "unavailable"},
	"payments-unseen":   {step: "unavailable"},
	"mandates-unseen":   {step: "unavailable"},
	"not-yours":         {step: "not-found"},
	"mandate-not-yours": {step: "not-found"},
	"blocked":           {step: "blocked", why: "blocked"},
	pageLineFull:        {step: "refused", why: codeLineTooLong},
	pageLineLate:        {step: "refused", why: codeLineTooLong},
	"bad-request":       {step: "refused", why: "bad-request"},
	"method":            {step: "refused", why: "method"},
	"forbidden":         {step: "refused", why: "forbidden"},
	"stale":             {step: "refused", why: "stale"},
	"other":             {step: "refused", why: "other-customer"},
	"merchant-out":      {step: "refused", why: "merchant-stopped"},
	"no-account":        {step: "refused", why: "no-account"},
	"no-way":            {step: "refused", why: "no-factor"},
	"over-limit":        {step: "refused", why: "own-limit"},
	"bank-limit":        {step: "refused", why: "bank-limit"},
	"mandates-full":     {step: "refused", why: "mandates-full"},
	"passkey-denied":    {step: "refused", why: "passkey-denied"},
	"provider-refused":  {step: "refused", why: "provider-refused"},
	"sign-out-failed":   {step: "refused", why: "sign-out-failed"},
}

// nameOfPage returns the name of the page with this heading, about a payment of this kind.
func nameOfPage(heading string, kind journal.Kind) pageName {
	switch { // whoever counts "settled" counts payments
	case heading == "settled" && kind == journal.KindMandate:
		return pageName{step: "linked"}
	case heading == "settled" && kind == journal.KindRefund:
		return pageName{step: "refunded"}
	}
	if name, listed := pageNames[heading]; listed {
		return name
	}
	return pageName{step: heading}
}

// whyOf returns the code for the key of a sentence, or "" if the sentence does not say why something has failed.
func whyOf(sentence string) string {
	switch sentence {
	case "alert-sign-in-busy":
		return CodeBusy
	case "alert-reset-soon": // the same words
		return "message-soon"
	case "alert-reset-unsent": // the same words as for a mandate
		return "message-down"
	case "limit-unseen":
		return CodeUnseen
	}
	switch family, code, _ := strings.Cut(sentence, "-"); family {
	case "alert", "rejected", "locked":
		return code
	}
	return ""
}

// pageName returns the name of the page that is being written.
func (q *request) pageName() pageName {
	name := nameOfPage(q.heading, q.payment.Kind)
	name.why = cmp.Or(q.why, name.why)
	return name
}
