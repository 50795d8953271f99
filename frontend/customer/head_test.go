package customer

import (
	"strings"
	"testing"

	"github.com/valyala/fasthttp"
)

// Chat apps and scanners check a link before the customer opens it.
func TestHEADSaysWhetherALinkIsOursAndChangesNothing(t *testing.T) {
	h := newFixture(t)
	_, link := h.pay()
	bank := h.pages.Bank
	h.pages.Line, h.pages.Bank = true, nil // any use of it panics
	f := func(address string, want int) {
		t.Helper()
		var ctx fasthttp.RequestCtx
		ctx.Init(&fasthttp.Request{}, nil, nil)
		ctx.Request.Header.SetMethod("HEAD")
		ctx.Request.SetRequestURI(address)
		h.handler(&ctx)
		if header := ctx.Response.Header.String(); ctx.Response.StatusCode() != want || strings.Contains(header, "Set-Cookie") || !strings.Contains(header, "no-store") {
			t.Fatalf("%s: want %d, got %s", address, want, header)
		}
	}
	for range 1000 { // more than the link's rate
		f(link+"&lang=zh-CN", 200)
	}
	f(strings.Replace(link, "?", "/wait?", 1), 200)
	f("/", 200)
	f("/sign-out", 200)
	f(link+"x", 404)
	f("/pay/x", 404)
	h.pages.Line, h.pages.Bank = false, bank
	h.browser().get(link).want(t, 200)
}
