package people

import (
	"cmp"
	"encoding/binary"
	"strconv"
	"time"

	"netbank/bench/load"
)

// deviceSuffix is appended to the name of the session cookie. The result is the name of the cookie by which a bank
// recognises a customer's browser.
const deviceSuffix = "-device"

// PasskeyCookie is the name of the cookie by which a bank without TLS recognises a browser in which a passkey was used.
const PasskeyCookie = SessionCookie + passkeySuffix

const passkeySuffix = "-passkey"

// tripSuffix is that of the cookie which ties a trip to the identity provider to its browser.
const tripSuffix = "-trip"

// passCookie is the name of the cookie with a customer's pass or ticket for the waiting line.
const passCookie = "netbank-pass"

// passPrefix returns what a bank with TLS puts before passCookie. Its session cookie has a prefix too.
func (m *Maker) passPrefix() string {
	if m.Cookie == SessionCookie {
		return ""
	}
	return "__Secure-"
}

const acceptPage = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

const payments = "/v1/payments/domestic-transfers"

// appendRequestID appends the nth UUID (version 4) of a seed.
func appendRequestID(b []byte, seed uint64, n int64) []byte {
	const digits = "0123456789abcdef"
	high, low := load.Mix(seed, uint64(n)), load.Mix(^seed, uint64(n))
	var raw [16]byte
	binary.BigEndian.PutUint64(raw[:], high)
	binary.BigEndian.PutUint64(raw[8:], low)
	raw[6], raw[8] = raw[6]&0x0f|0x40, raw[8]&0x3f|0x80
	for i, c := range raw {
		if i == 4 || i == 6 || i == 8 || i == 10 {
			b = append(b, '-')
		}
		b = append(b, digits[c>>4], digits[c&15])
	}
	return b
}

// Maker writes the requests of one run. It is safe for concurrent use.
type Maker struct {
	Seed                      uint64
	Run                       string // prefix of idempotency keys
	CustomerHost, PartnerHost string
	Redirect                  string // where the bank sends customers back to the shop
	Cookie                    string // name of the session cookie
	Notify                    string // where the bank sends the webhooks of payments; empty: they have none

	terms Terms
}

// Terms say what each payment of a job moves, and to whom. They must have no character that JSON escapes.
type Terms struct {
	Amount    string `json:"amount"` // decimal, such as 0.01
	Currency  string `json:"currency"`
	Payee     string `json:"payee"` // an account; that of a debit is its mandate's
	PayeeName string `json:"payeeName"`
}

// Status requests a payment's status.
func (m *Maker) Status(b []byte, id string, n int64) []byte {
	b = append(b, "GET "+payments+"/"...)
	b = append(b, id...)
	b = append(b, "/status HTTP/1.1\r\nHost: "...)
	b = append(b, m.PartnerHost...)
	b = append(b, "\r\nAccept: application/json\r\nX-Request-ID: "...)
	b = appendRequestID(b, m.Seed, n)
	return append(b, "\r\n\r\n"...)
}

// Create creates payment n.
func (m *Maker) Create(b []byte, n int64) []byte { return m.create(b, n, time.Time{}, time.Time{}) }

// create is Create with the payment's expiresAt and bookBy. A time that is zero is left out.
func (m *Maker) create(b []byte, n int64, expires, bookBy time.Time) []byte {
	var room [320]byte
	body := m.appendOrder(room[:0], n, 100+int64(load.Mix(m.Seed, uint64(n))%50_000))
	if !expires.IsZero() {
		body = append(expires.UTC().AppendFormat(append(body, `,"expiresAt":"`...), time.RFC3339Nano), '"')
	}
	if !bookBy.IsZero() {
		body = append(bookBy.UTC().AppendFormat(append(body, `,"bookBy":"`...), time.RFC3339), '"')
	}
	body = append(append(body, `,"creditorAccount":{"other":{"identification":"`...), cmp.Or(m.terms.Payee, "6228480000000000017")...)
	body = append(append(body, `"}},"creditorName":"`...), cmp.Or(m.terms.PayeeName, "Demo Shop")...)
	body = append(body, `","remittanceInformationUnstructured":"Order `...)
	body = append(strconv.AppendInt(body, n, 10), `"}`...)
	b = m.post(append(b, "POST "+payments...), n)
	b = strconv.AppendInt(append(b, m.Run...), n, 10)
	b = append(append(b, "\r\nTPP-Redirect-URI: "...), m.Redirect...)
	if m.Notify != "" {
		b = append(append(b, "\r\nTPP-Notification-URI: "...), m.Notify...)
	}
	return appendBody(b, body)
}

// appendOrder begins a JSON object with the id and the amount of order n.
func (m *Maker) appendOrder(b []byte, n, minor int64) []byte {
	b = append(append(b, `{"endToEndIdentification":"`...), m.Run...)
	b = strconv.AppendInt(b, n, 10)
	b = append(append(b, `","instructedAmount":{"currency":"`...), cmp.Or(m.terms.Currency, "CNY")...)
	b = append(b, `","amount":"`...)
	if m.terms.Amount != "" {
		return append(append(b, m.terms.Amount...), `"}`...)
	}
	b = strconv.AppendInt(b, minor/100, 10)
	return append(b, '.', byte('0'+minor/10%10), byte('0'+minor%10), '"', '}')
}

// post continues a POST to the partner API after its path, up to the value of the idempotency key.
func (m *Maker) post(b []byte, n int64) []byte {
	b = append(append(b, " HTTP/1.1\r\nHost: "...), m.PartnerHost...)
	b = append(b, "\r\nAccept: application/json\r\nContent-Type: application/json\r\nX-Request-ID: "...)
	return append(appendRequestID(b, m.Seed, n), "\r\nIdempotency-Key: "...)
}

// appendBody ends the last header line and the request.
func appendBody(b, body []byte) []byte {
	b = strconv.AppendInt(append(b, "\r\nContent-Length: "...), int64(len(body)), 10)
	return append(append(b, "\r\n\r\n"...), body...)
}

// Page requests a customer page.
func (m *Maker) Page(b []byte, path, cookie string) []byte {
	return m.page(b, path, &cookies{session: cookie})
}

// Form sends a form to the customer pages. fields are names and values in turn.
func (m *Maker) Form(b []byte, path, cookie string, fields ...string) []byte {
	return m.form(b, path, &cookies{session: cookie}, fields)
}

func (m *Maker) page(b []byte, path string, c *cookies) []byte { return m.get(b, path, acceptPage, c) }

func (m *Maker) get(b []byte, path, accept string, c *cookies) []byte {
	b = append(b, "GET "...)
	b = append(b, path...)
	b = append(b, " HTTP/1.1\r\n"...)
	b = m.browser(b, accept, c)
	return append(b, "\r\n"...)
}

func (m *Maker) form(b []byte, path string, c *cookies, fields []string) []byte {
	b = append(b, "POST "...)
	b = append(b, path...)
	b = append(b, " HTTP/1.1\r\n"...)
	b = m.browser(b, acceptPage, c)
	var room [512]byte
	body := room[:0]
	for i := 0; i+1 < len(fields); i += 2 {
		if i > 0 {
			body = append(body, '&')
		}
		body = appendEscaped(body, fields[i])
		body = append(body, '=')
		body = appendEscaped(body, fields[i+1])
	}
	b = append(b, "Content-Type: application/x-www-form-urlencoded\r\nSec-Fetch-Site: same-origin\r\nContent-Length: "...)
	b = strconv.AppendInt(b, int64(len(body)), 10)
	b = append(b, "\r\n\r\n"...)
	return append(b, body...)
}

// appendEscaped appends a value with form encoding: %XX for all but plain characters.
func appendEscaped(b []byte, value string) []byte {
	const digits = "0123456789ABCDEF"
	for i := range len(value) {
		switch c := value[i]; {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '-', c == '_', c == '.', c == '~':
			b = append(b, c)
		default:
			b = append(b, '%', digits[c>>4], digits[c&15])
		}
	}
	return b
}

// browser appends the headers that browsers send with every request and that a server has to parse.
func (m *Maker) browser(b []byte, accept string, c *cookies) []byte {
	b = append(b, "Host: "...)
	b = append(b, m.CustomerHost...)
	b = append(b, "\r\nUser-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/142.0.0.0 Safari/537.36\r\nAccept: "...)
	b = append(append(b, accept...), "\r\nAccept-Language: zh-CN,zh;q=0.9,en;q=0.8\r\n"...)
	if accept != acceptPage { // pages are read, so a proxy must not compress them
		b = append(b, "Accept-Encoding: gzip, deflate, br, zstd\r\n"...)
	}
	before := "Cookie: "
	for _, k := range [...]struct{ name, suffix, value string }{
		{m.Cookie, "", c.session}, {m.Cookie, deviceSuffix, c.device}, {m.passPrefix(), passCookie, c.pass}, {m.Cookie, passkeySuffix, c.passkey}, {m.Cookie, tripSuffix, c.trip},
	} {
		if k.value == "" {
			continue
		}
		b = append(b, before...)
		b = append(b, k.name...)
		b = append(b, k.suffix...)
		b = append(b, '=')
		b = append(b, k.value...)
		before = "; "
	}
	if before == "; " {
		b = append(b, "\r\n"...)
	}
	return b
}
