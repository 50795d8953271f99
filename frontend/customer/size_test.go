package customer

import (
	"bytes"
	"compress/gzip"
	"regexp"
	"strings"
	"testing"

	"netbank/cluster/journal/command"
)

// Limits of a confirm page.
const (
	confirmBytesMax = 10_000 // size of the compressed page
	// roundTripBytes is how much a server may send before it hears from the client: ten segments (RFC 6928) of 1,460
	// bytes each over IPv4 and Ethernet, less 500 bytes for TLS.
	roundTripBytes = 10*1460 - 500
)

// The page has the longest texts that a payment may have, in both languages, and four accounts with balances.
func TestConfirmPage_FitsTheFirstRoundTrip(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		long := func(c *command.CreatePayment) {
			c.CreditorName, c.Remittance = strings.Repeat("店", 70), strings.Repeat("灯", 140)
			c.RedirectUri, c.NokRedirectUri = "https://shop.example/"+strings.Repeat("a", 1000), "https://shop.example/"+strings.Repeat("b", 1000)
		}
		for _, language := range []string{"en", "zh-CN"} {
			_, link := h.pay(long)
			v := h.browser()
			v.signIn(link, "anna")
			p := v.open(stepOf(link, "confirm") + "&balances=1&lang=" + language)
			p.want(t, 200, `name="account"`)
			var packed bytes.Buffer
			w := gzip.NewWriter(&packed)
			if _, err := w.Write([]byte(p.body)); err != nil {
				t.Fatal(err)
			}
			if err := w.Close(); err != nil {
				t.Fatal(err)
			}
			sent := len(p.header.String()) + len(p.body)
			t.Logf("%s: %d bytes with %d of headers, %d compressed", language, sent, len(p.header.String()), packed.Len())
			if packed.Len() > confirmBytesMax || sent > roundTripBytes {
				t.Errorf("the confirm page in %s has %d bytes compressed, and %d are sent; %d and %d are allowed", language, packed.Len(), sent,
					confirmBytesMax, roundTripBytes)
			}
		}
	})
}

// While nodes are upgraded one after another, a page and its style sheet come from different versions.
func TestStyleOfAnotherVersion_IsThePresentOneAndIsNotKept(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		address := regexp.MustCompile(`rel="stylesheet" href="([^"]+)"`).FindStringSubmatch(v.get("/").body)[1]
		present, other := v.get(address), v.get("/static/style.0123456789ab.css")
		if other.status != 200 || other.body != present.body || string(other.header.Peek("Content-Type")) != "text/css; charset=utf-8" {
			t.Errorf("status %d, %d bytes of %q", other.status, len(other.body), other.header.Peek("Content-Type"))
		}
		for _, address := range []string{"/static/none.0123456789ab.css", "/static/style.css", "/static/style..css", "/static/style.0123456789ab"} {
			if p := v.get(address); p.status != 404 {
				t.Errorf("%s gives %d", address, p.status)
			}
		}
	})
}
