package customer

import (
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/makiuchi-d/gozxing"
	"github.com/makiuchi-d/gozxing/qrcode/decoder"
	"github.com/makiuchi-d/gozxing/qrcode/encoder"
	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/web"
)

// Paying by scanning. A computer shows the payment's link as a QR code, a phone pays, and the computer returns to the merchant.
// The two share nothing but the payment, so each may be at any node.
const (
	// qrEvery is the rate at which a node makes QR codes: 500 a second, which take about half a processor.
	qrEvery = 2 * time.Millisecond
	// qrBurstMax is how many QR codes a node makes at once.
	qrBurstMax = 200
	// qrLinkEvery is the rate at which a node makes the QR code of one payment.
	qrLinkEvery = time.Second
	// qrLinkBurstMax is how many QR codes of one payment a node makes at once.
	qrLinkBurstMax = 8

	// scanParameter marks the addresses of the phone. In the QR code, its value is the computer's pass of the waiting room, or 1.
	scanParameter = "scan"
	// quietZone is the white margin that ISO/IEC 18004 demands, in modules.
	quietZone = 4
	// qrMask is fixed, because trying all eight takes most of an encoder's time. Masks break up regular patterns, and a link is
	// mostly random. This is the one that the standard's rules choose most often for links.
	qrMask = 2
)

// scanned reports whether this browser has come by a QR code. The merchant knows only the browser that has shown the code.
func (q *request) scanned() bool {
	return q.link != "" && q.payment.Kind == journal.KindRedirect && q.QueryArgs().Has(scanParameter)
}

// scanOffer returns the part of the sign-in page with the QR code, or nil. It costs two addresses: only wide screens fetch the code.
func (q *request) scanOffer() *web.Scan {
	if q.payment.Kind != journal.KindRedirect || q.scanned() {
		return nil
	}
	return &web.Scan{Image: q.step("qr"), Return: q.step("return")}
}

// qrCode sends the payment's link as a picture. It looks nothing up; the sign-in page has just done that.
func (c *Pages) qrCode(q *request) {
	id, err := journal.ParsePaymentID(q.id())
	mac := q.QueryArgs().Peek("s")
	if err != nil || !c.Sessions.CheckLink(id, mac) {
		q.SetStatusCode(fasthttp.StatusNotFound)
		return
	}
	if c.qrLinks.Take(id[:]) > 0 || c.qrCodes.Take(nil) > 0 {
		q.Response.Header.Set("Retry-After", "1")
		q.SetStatusCode(fasthttp.StatusTooManyRequests)
		return
	}
	value := "1"
	q.payment.ID = id
	if pass, ok := c.pass(q); ok && pass.In {
		value = string(q.cookie(passCookie))
	}
	image, err := qrSVG(with(c.origin+"/pay/"+id.String()+"?s="+url.QueryEscape(string(mac)), scanParameter, value))
	if err != nil {
		c.Logger.Error("customer: a QR code cannot be made", "reference", edge.Reference(q.RequestCtx), "error", err)
		q.SetStatusCode(fasthttp.StatusInternalServerError)
		return
	}
	q.SetContentType("image/svg+xml")
	q.SetBody(image)
}

// qrSVG draws a QR code, with one stroke for each run of dark modules. A screen has no dirt, so the lowest error correction
// is enough, and gives the largest modules.
func qrSVG(text string) ([]byte, error) {
	encoded, err := encoder.Encoder_encode(text, decoder.ErrorCorrectionLevel_L, map[gozxing.EncodeHintType]any{gozxing.EncodeHintType_QR_MASK_PATTERN: qrMask})
	if err != nil {
		return nil, err
	}
	code := encoded.GetMatrix()
	size := code.GetWidth()
	svg := fmt.Appendf(make([]byte, 0, 8<<10),
		`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %[1]d %[1]d" shape-rendering="crispEdges">`+
			`<path fill="#fff" d="M0 0h%[1]dv%[1]dH0z"/><path stroke="#000" d="`,
		size+2*quietZone)
	for y := range size {
		for x := 0; x < size; x++ {
			from := x
			for x < size && code.Get(x, y) == 1 {
				x++
			}
			if x > from {
				svg = fmt.Appendf(svg, "M%d %d.5h%d", quietZone+from, quietZone+y, x-from)
			}
		}
	}
	return append(svg, `"/></svg>`...), nil
}

// adoptPass gives the phone the pass in the QR code. So it neither waits nor counts as a second visit, even if the computer was
// let in without a place and the line has closed since.
func (c *Pages) adoptPass(q *request) {
	if !c.Line || !q.scanned() {
		return
	}
	if own, ok := c.pass(q); ok && own.In {
		return
	}
	token := q.QueryArgs().Peek(scanParameter)
	if pass, ok := c.openPass(q, token); ok && pass.In {
		c.setCookieFor(q, q.place, passCookie, string(token), PassIdle)
		q.Request.Header.SetCookie(q.cookieNameFor(passCookie), string(token)) // for the rest of this request
	}
}

// sendToComputer ends the phone's way.
func (c *Pages) sendToComputer(q *request, view *web.Message) {
	view.Elsewhere = c.text(q, "scan-back")
	if view.Tone == "good" && q.payment.State == journal.StateSettled {
		view.Elsewhere = c.text(q, "scan-done")
	}
	if view.Primary == nil && view.Also == nil {
		view.Also = &web.Link{Href: "/", Text: c.text(q, "home-go")}
	}
}

// returnAfterScan leads the computer on, and tells the page's script when to come. A payment that was paid, accepted, refused or
// cancelled leads straight to the merchant: the customer has read the outcome on the phone, and others may see this screen.
func (c *Pages) returnAfterScan(q *request) {
	if q.wantsJSON() {
		c.pollAfterScan(q)
		return
	}
	if !c.find(q) {
		return
	}
	c.awaitSeen(q)
	if q.payment.Kind != journal.KindRedirect || q.payment.AwaitsConfirmation() {
		c.redirectToStep(q, "", "not-paid")
		return
	}
	switch c.verdictOn(&q.payment).page {
	case "settled", "accepted", "rejected", "cancelled":
		if back := c.back(q); back != "" {
			q.Response.Header.Set("Location", back)
			q.SetStatusCode(fasthttp.StatusSeeOther)
			return
		}
	}
	c.redirectToStep(q, "result", "")
}

// pollAfterScan answers the script from memory. Unlike a look at the line, it takes no place and renews no pass, and a poll that
// fails is no refused customer.
func (c *Pages) pollAfterScan(q *request) {
	answer := placeJSON{State: "waiting"}
	switch found := c.locate(q, q.id()); {
	case q.rateLimitWait > 0 || q.lookupFailed:
		answer.State = "unknown"
	case !found: // that page says so
		answer = placeJSON{State: "over", Open: c.sameLink(q, q.id())}
	case c.phoneIsDone(&q.payment):
		answer = placeJSON{State: "over", Open: with(q.step("return"), "seen", strconv.FormatUint(uint64(q.payment.Version), 10))}
	}
	c.writePlaceJSON(q, answer, 0)
	pageName{step: "scan"}.set(q.RequestCtx) // the answer has the line's format, but is about no place
}

// phoneIsDone reports whether the phone shows the outcome, or has stopped waiting for the receipt of an accepted payment.
func (c *Pages) phoneIsDone(p *journal.Payment) bool {
	if p.InBacklog() {
		return c.Bank.Now() >= p.Acceptance.At+journal.ReceiptWait
	}
	return p.State != journal.StateReceived && p.State != journal.StateAuthorised
}
