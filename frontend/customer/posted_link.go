package customer

import (
	"net/url"
	"strings"

	"github.com/valyala/fasthttp"
)

// isPostedLink reports whether a partner's link is opened by POST, as when a shop redirects its own form with 307. None of our
// forms has that address.
func isPostedLink(ctx *fasthttp.RequestCtx) bool {
	id, paying := strings.CutPrefix(string(ctx.Path()), "/pay/")
	return ctx.IsPost() && paying && id != "" && !strings.Contains(id, "/")
}

// redirectPostedLink lets the browser open the link by GET, with which it also sends its cookies. Nothing is looked up or
// changed, so the request may come from any site.
func (c *Pages) redirectPostedLink(ctx *fasthttp.RequestCtx) {
	c.hardening.Set(ctx)
	link := url.URL{Path: string(ctx.Path()), RawQuery: ctx.QueryArgs().String()}
	ctx.Response.Header.Set("Location", link.String())
	ctx.SetStatusCode(fasthttp.StatusSeeOther)
}
