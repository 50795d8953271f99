package partner

import (
	"bytes"

	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
	"netbank/frontend/internal/refusals"
)

// RefusalCounter is a Bank that keeps statistics of refusals. *cluster.Node implements it, and describes the method.
type RefusalCounter = refusals.Counter

// countRefusal counts a refused request in the bank's statistics, if it asked for a payment, a debit or a refund.
func (a *API) countRefusal(ctx *fasthttp.RequestCtx, code string) {
	counter, ok := a.bank.(RefusalCounter)
	if !ok || !ctx.IsPost() {
		return
	}
	kind := journal.KindRedirect
	switch path := ctx.Path(); {
	case bytes.HasSuffix(path, []byte("/debits")):
		kind = journal.KindDebit
	case bytes.HasSuffix(path, []byte("/refunds")):
		kind = journal.KindRefund
	case string(path) != pathPayments:
		return
	}
	if partner := a.callerOf(ctx); partner != 0 { // a stranger's request would have been refused anyway
		counter.CountRefusal(partner, kind, refusalOf(code), journal.PaymentID{})
	}
}

// refusalOf returns under what one of RefusalCodes is counted.
func refusalOf(code string) journal.Refusal {
	switch code {
	case CodeOpenPayments:
		return journal.RefusedQuota
	case CodeBankFull, CodeUpgrading, CodeHeld, CodeUnchecked:
		return journal.RefusedUnavailable
	}
	return refusals.OfGate(code)
}
