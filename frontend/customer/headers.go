package customer

import (
	"bytes"
	"net/url"
	"strings"

	"github.com/valyala/fasthttp"

	"netbank/frontend/edge"
	"netbank/frontend/web"
)

// policy is the content security policy: our own style sheet and images, no scripts, no frames. On pages that need
// it, allowScript adds our one script, by a nonce. Forms can be sent only to this site. The way to the merchant is
// a link, to which the rule for forms does not apply.
const policy = "default-src 'none'; style-src 'self'; img-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'"

// svgPolicy lets a logo have its own styles and embedded images. Opened by itself, it runs no script and is not of this
// site's origin.
const svgPolicy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; font-src data:; frame-ancestors 'none'; sandbox"

// permissions turns off access to things outside the page. Our script needs none of them.
const permissions = "camera=(), display-capture=(), geolocation=(), hid=(), microphone=(), midi=(), payment=(), serial=(), usb=()"

// securityHeaders returns the headers that every answer has. Left out on purpose are Clear-Site-Data (a known device's cookie
// must outlive a session), Cross-Origin-Embedder-Policy (the pages embed nothing), Pragma and X-XSS-Protection (obsolete), and
// max-age=0 (no-store covers it).
func securityHeaders(secure bool) edge.Headers {
	all := []string{
		"Content-Security-Policy", policy,
		"X-Content-Type-Options", "nosniff",
		"X-Frame-Options", "DENY",
		// Not no-referrer: the browser would then send "Origin: null" with our own forms, and fromOurPage would refuse
		// them.
		"Referrer-Policy", "same-origin",
		"Cross-Origin-Opener-Policy", "same-origin",
		"Cross-Origin-Resource-Policy", "same-origin",
		"Permissions-Policy", permissions,
		"X-Permitted-Cross-Domain-Policies", "none",
		"X-DNS-Prefetch-Control", "off", // so that the merchant's name is not looked up before the customer goes there
		"Cache-Control", "no-store",
	}
	if secure {
		all = append(all, "Strict-Transport-Security", "max-age=31536000; includeSubDomains")
	}
	return edge.NewHeaders(all...)
}

// allowPolling lets this page run our script, and lets that send requests to this site.
func (c *Pages) allowPolling(q *request, f *web.Frame) {
	if f.Script == "" {
		c.allowScript(q, f)
	}
	q.Response.Header.Set("Content-Security-Policy", scriptPolicy(f.Script)+"; connect-src 'self'")
}

// originOf returns the origin of an address in the form in which browsers send it: in lower case, and without the port
// that the scheme implies.
func originOf(u *url.URL) string {
	return u.Scheme + "://" + strings.TrimSuffix(strings.ToLower(u.Host), map[string]string{"https": ":443", "http": ":80"}[u.Scheme])
}

// fromOurPage reports whether a form was sent by a page of this site. Browsers say so in Sec-Fetch-Site, older ones in
// Origin. An API client that sends neither has no other person's cookies that could be abused.
func (c *Pages) fromOurPage(ctx *fasthttp.RequestCtx) bool {
	h := &ctx.Request.Header
	if site := h.Peek("Sec-Fetch-Site"); len(site) > 0 {
		return bytes.Equal(site, []byte("same-origin")) || bytes.Equal(site, []byte("none"))
	}
	if origin := h.Peek("Origin"); len(origin) > 0 {
		return string(origin) == c.origin
	}
	return true
}

// hidesOrigin reports whether the browser does not say from which site a form comes. Some old and embedded browsers never do, so
// trying again would not help. A hostile page can cause the same, so the form is still refused.
func hidesOrigin(ctx *fasthttp.RequestCtx) bool {
	h := &ctx.Request.Header
	return len(h.Peek("Sec-Fetch-Site")) == 0 && string(h.Peek("Origin")) == "null"
}
