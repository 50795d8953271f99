package customer

import (
	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
)

// head answers the HEAD requests with which chat apps and scanners check a link. Opening a page can take a place in line, a turn
// or a part of the link's rate, so this only says whether the bank has issued the address.
func (c *Pages) head(ctx *fasthttp.RequestCtx) {
	c.hardening.Set(ctx)
	ctx.SetContentType("text/html; charset=utf-8")
	pageName{step: "unopened"}.set(ctx)
	if id, ok := ctx.UserValue("id").(string); ok {
		if payment, err := journal.ParsePaymentID(id); err != nil || !c.Sessions.CheckLink(payment, ctx.QueryArgs().Peek("s")) {
			pageName{step: "not-found"}.set(ctx)
			ctx.SetStatusCode(fasthttp.StatusNotFound)
		}
	}
}
