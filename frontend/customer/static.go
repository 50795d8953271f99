package customer

import "github.com/valyala/fasthttp"

// static sends the style sheet, the icon, the logo and the script.
func (c *Pages) static(ctx *fasthttp.RequestCtx) {
	c.hardening.Set(ctx)
	a, ok := c.site.Asset(ctx.Path())
	// While nodes are upgraded one after another, a page may come from a node with another version of netbank. It would
	// look like a forgery without a style sheet, so it gets the present one. Browsers must not keep that.
	if ok {
		ctx.Response.Header.Set("Cache-Control", "public, max-age=31536000, immutable")
	} else if a, ok = c.site.Present(ctx.Path()); !ok {
		ctx.SetStatusCode(fasthttp.StatusNotFound)
		return
	}
	ctx.SetContentType(a.ContentType)
	if a.ContentType == "image/svg+xml" {
		ctx.Response.Header.Set("Content-Security-Policy", svgPolicy)
	}
	ctx.Response.Header.Set("Vary", "Accept-Encoding")
	body := a.Body
	// Pages are not compressed. They are small enough to be sent at once, and they contain secrets next to text that
	// others have chosen (the BREACH attack).
	if ctx.Request.Header.HasAcceptEncoding("gzip") {
		ctx.Response.Header.Set("Content-Encoding", "gzip")
		body = a.Packed
	}
	ctx.Response.SetBodyRaw(body)
}
