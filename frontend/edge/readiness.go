package edge

import "github.com/valyala/fasthttp"

// AnswerReadiness makes the listener answer /readyz for balancers: 200 if ready reports true and the listener is not being
// drained, otherwise 503. Anybody can ask, so the answer gives no reason, and ready must be cheap. It must be called before
// the first Accept.
func (l *Listener) AnswerReadiness(ready func() bool) { l.ready = ready }

// servedReadiness answers a health check, and reports whether the request was one. Checks come with any Host and without a
// client's address. They are never shed: a balancer that drops busy nodes overloads the others.
func (l *Listener) servedReadiness(ctx *fasthttp.RequestCtx) bool {
	// OPTIONS is the default of HAProxy's checks.
	if l.ready == nil || string(ctx.Path()) != "/readyz" || !ctx.IsGet() && !ctx.IsHead() && !ctx.IsOptions() {
		return false
	}
	h := &ctx.Response.Header
	h.SetContentType("text/plain; charset=utf-8")
	h.Set(fasthttp.HeaderCacheControl, "no-store")
	h.Set(fasthttp.HeaderXContentTypeOptions, "nosniff")
	if l.ready() && !l.Draining() {
		ctx.SetBodyString("ok\n")
		return true
	}
	h.SetStatusCode(fasthttp.StatusServiceUnavailable)
	h.Set(fasthttp.HeaderRetryAfter, "1")
	ctx.SetBodyString("not ready\n")
	return true
}
