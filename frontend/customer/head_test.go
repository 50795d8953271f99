package customer

import (
	"strings"
	"testing"
)

// Chat apps and scanners check a link before the customer opens it.
func TestHEADSaysWhetherALinkIsOursAndChangesNothing(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		_, link := h.pay()
		bank := h.pages.Bank
		h.pages.Line, h.pages.Bank = true, nil // any use of it panics
		f := func(address string, want int) {
			t.Helper()
			ctx := h.browser().request("HEAD", address, "")
			h.handler(ctx)
			if header := ctx.Response.Header.String(); ctx.Response.StatusCode() != want || strings.Contains(header, "Set-Cookie") ||
				!strings.Contains(header, "no-store") {
				t.Fatalf("%s: want %d, got %s", address, want, header)
			}
		}
		for range 1000 { // more than the link's rate
			f(link+"&lang=zh-CN", 200)
		}
		f(stepOf(link, "wait"), 200)
		f("/", 200)
		f("/sign-out", 200)
		f(link+"x", 404)
		f("/pay/x", 404)
		h.pages.Line, h.pages.Bank = false, bank
		h.browser().get(link).want(t, 200)
	})
}
