package people

import (
	"bytes"
	"html"
	"net/url"
	"strconv"
	"strings"
	"time"

	"netbank/bench/flow"
	"netbank/bench/load"
)

// kind is what a page asks the customer for.
type kind uint8

const (
	tells     kind = iota // nothing: it shows the payment's state or leads to another page
	signIn                // user name and password
	choose                // the account to pay from
	oneTime               // the code
	sendsCode             // a click that sends the code by message
	touch                 // the passkey, to confirm
)

// known is what a page says about the payment. It is read from the link back to the shop.
type known uint8

const (
	unsaid    known = iota // the page has no link to a shop
	settled                // charged
	rejected               // not charged, final
	cancelled              // not charged, final
	expired                // not charged, final
	uncharged              // this try was not charged; the customer can try again
	unknown                // a confirmation was sent, and its outcome is not known yet
	accepted               // confirmed, and the bank will book it later; only the page's name says so
)

// sheet is the part of a page that a customer needs.
type sheet struct {
	kind   kind
	known  known
	status int
	step   string // name of the step in the address
	why    string // reason in the address, if it has one

	action             string // where the page's form goes
	csrf, account      string // its fields
	sends              bool   // the button under the accounts sends a code
	options, challenge string // of a form for a passkey
	again              string // where the page's main link leads, within the bank
	wait               time.Duration
	late               bool   // in the line: the turn would come too late
	follows            string // where the page goes by itself after wait, within the bank

	provider    string     // the sign-in page's link to the identity provider
	passwordWay string     // the waiting page's link for customers with a password
	held        bool       // the page reloads itself until the provider can take the customer
	foreign     *flow.Form // the provider's form

	resources []string // what a browser fetches to show the page
	poll      string   // what its script requests again and again; empty: nothing
}

// pageWaitMax limits the wait that a page can ask for.
const pageWaitMax = 10 * time.Minute

// readSheet reads an answer that is not a redirect. shop is the prefix of links back to the shop. It uses only what a
// browser without JavaScript has: it finds forms by the autocomplete tokens of their fields, and the outcome by the
// link back to the shop.
func readSheet(at string, r *load.Response, shop string) sheet {
	p := readPage(at, r.Status, r.Body, shop)
	if seconds, err := strconv.Atoi(string(r.Header("Retry-After"))); err == nil {
		p.pause(seconds)
	}
	p.refresh(string(r.Header("Refresh")))
	name, _, _ := bytes.Cut(r.Header("Netbank-Page"), []byte(";"))
	p.held = string(name) == "provider-busy" || string(name) == "provider-down"
	if string(name) == "accepted" {
		p.known = accepted
	}
	if p.known == unsaid && p.step == "result" && p.follows != "" { // the page of the queue has no link to the shop
		p.known = unknown
	}
	return p
}

func readPage(at string, status int, body []byte, shop string) sheet {
	p := sheet{status: status}
	p.step, p.why = stepOf(at)
	for rest := body; p.kind == tells; {
		_, after, _ := bytes.Cut(rest, []byte("<form "))
		form, after, ended := bytes.Cut(after, []byte("</form>"))
		if !ended {
			break
		}
		rest = after
		switch {
		case bytes.Contains(form, []byte(`autocomplete="current-password"`)):
			p.kind = signIn
		case bytes.Contains(form, []byte(`autocomplete="one-time-code"`)):
			p.kind = oneTime
		case bytes.Contains(form, []byte(`type="radio"`)):
			p.kind = choose
			p.sends = bytes.Contains(form, []byte(`name="send"`))
			p.account = text(between(form, `name="account" value="`, `"`))
		case bytes.Contains(form, []byte("/message?")):
			p.kind = sendsCode
		default:
			continue
		}
		p.action = local(text(between(form, `action="`, `"`)))
		p.csrf = text(between(form, `name="csrf" value="`, `"`))
	}
	p.late = p.waits() && bytes.Contains(body, []byte(`class="state bad"`))
	p.known = wayBack(body, shop)
	p.again = local(text(between(body, `<a class="go" href="`, `"`)))
	return p
}

// findPasskey looks for a form that confirms with a passkey, which only a browser with JavaScript shows.
func (p *sheet) findPasskey(body []byte) {
	if form := between(body, `data-passkey="get"`, "</form>"); form != nil && p.kind == tells {
		p.kind, p.action, p.options = touch, formTo(body, "code"), text(between(form, `data-options="`, `"`))
		p.csrf, p.challenge = text(between(form, `name="csrf" value="`, `"`)), text(between(form, `name="challenge" value="`, `"`))
	}
}

// formTo returns the address of a page's form that goes to the given step, or "".
func formTo(body []byte, step string) string {
	for form := range bytes.SplitSeq(body, []byte("<form ")) {
		action := local(text(between(form, `action="`, `"`)))
		if name, _ := stepOf(action); name == step {
			return action
		}
	}
	return ""
}

// refresh parses where and when the page goes by itself. Redirects to the shop are ignored.
func (p *sheet) refresh(header string) {
	seconds, address, _ := strings.Cut(header, "; url=")
	n, err := strconv.Atoi(seconds)
	if err != nil || local(address) == "" {
		return
	}
	p.follows = address
	p.pause(n)
}

func (p *sheet) pause(seconds int) {
	p.wait = time.Duration(min(max(seconds, 0), int(pageWaitMax/time.Second))) * time.Second
}

// waits reports whether the page shows a place in the waiting line, or waits for the identity provider.
func (p *sheet) waits() bool {
	inLine := p.step == "wait" && p.status == 200 && p.kind == tells
	return inLine || p.held
}

// turnedAway reports whether the page says that the bank is too busy.
func (p *sheet) turnedAway() bool { return !p.held && (p.status == 503 || p.status == 429) }

// bounces reports whether a page that follows a confirmation refuses the payment, or asks for it again.
func (p *sheet) bounces() bool {
	taken := p.known == settled || p.known == accepted
	endsUnpaid := p.follows == "" && !taken
	return p.kind != tells || endsUnpaid || p.turnedAway()
}

// text unescapes the value of an attribute.
func text(b []byte) string {
	if bytes.IndexByte(b, '&') < 0 {
		return string(b)
	}
	return html.UnescapeString(string(b))
}

// local returns the address if it leads to the bank itself, and otherwise "": during a payment, the customer leaves the
// bank only for the shop. An address that cannot be part of a request line is dropped too.
func local(address string) string {
	if !strings.HasPrefix(address, "/") || strings.HasPrefix(address, "//") {
		return ""
	}
	for i := range len(address) {
		if address[i] <= ' ' || address[i] >= 0x7f {
			return ""
		}
	}
	return address
}

// wayBack returns what the link back to the shop says about the payment.
func wayBack(body []byte, shop string) known {
	const href = `href="`
	for {
		i := bytes.Index(body, []byte(href))
		if i < 0 || shop == "" {
			return unsaid
		}
		body = body[i+len(href):]
		end := bytes.IndexByte(body, '"')
		if end < 0 {
			return unsaid
		}
		// Most links lead elsewhere, which their first letter already shows.
		if end == 0 || body[0] != shop[0] {
			continue
		}
		link := text(body[:end])
		if !strings.HasPrefix(link, shop) {
			continue
		}
		_, raw, _ := strings.Cut(link, "?")
		query, err := url.ParseQuery(raw)
		if err != nil || query.Get("paymentId") == "" {
			continue
		}
		switch query.Get("error") {
		case "":
			return settled
		case "rejected":
			return rejected
		case "cancelled":
			return cancelled
		case "expired":
			return expired
		case "not-completed":
			return uncharged
		case "pending":
			return unknown
		}
	}
}
