package shop

import (
	"cmp"
	"crypto/ed25519"
	"errors"
	"fmt"
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

// fakeBank keeps payments by key, as the bank does. The browser tests use the real one.
type fakeBank struct {
	outcome  flow.Status             // of the next new payment; settled by default
	failures []error                 // of the next calls, one each; nil lets a call pass
	payments map[string]*flow.Status // by id, which is made from the key
	sent     []string                // the keys of all calls that create a payment
	orders   []flow.Order            // the bodies of all creates
	mandates []flow.Mandate
	keys     []ed25519.PublicKey

	capacity  flow.Capacity
	feedErr   error
	feedReads int
}

var (
	errBusy    = &flow.Problem{HTTP: http.StatusServiceUnavailable}
	errUnknown = &flow.Problem{HTTP: http.StatusNotFound, Code: "RESOURCE_UNKNOWN"}
	errLost    = errors.New("the answer was lost")
)

func (b *fakeBank) fail() (err error) {
	if len(b.failures) > 0 {
		err, b.failures = b.failures[0], b.failures[1:]
	}
	return err
}

func (b *fakeBank) create(key string, state flow.Status) (flow.Express, error) {
	b.sent = append(b.sent, key)
	err, id := b.fail(), "id-"+key
	if b.payments[id] == nil && (err == nil || err == errLost) {
		b.payments[id] = &state
	}
	if err != nil {
		return flow.Express{}, err
	}
	return flow.Express{PaymentID: id, Status: *b.payments[id]}, nil
}

func (b *fakeBank) Create(o *flow.Order, key string) (flow.Created, error) {
	b.orders = append(b.orders, *o)
	x, err := b.create(key, cmp.Or(b.outcome, flow.Status{Status: received, Version: 1}))
	created := flow.Created{PaymentID: x.PaymentID, Status: x.Status}
	if x.Version > 0 {
		created.Link = "https://bank.example/pay/" + x.PaymentID
	}
	return created, err
}

func (b *fakeBank) Status(id string) (flow.Status, error) {
	if err := b.fail(); err != nil {
		return flow.Status{}, err
	}
	return *b.payments[id], nil
}

// Cancel is uncertain after errLost.
func (b *fakeBank) Cancel(id string) (bool, error) {
	switch err := b.fail(); {
	case err == errLost:
		return false, nil
	case err != nil:
		return false, err
	}
	*b.payments[id] = flow.Status{Status: cancelled, Reason: "cancelled-by-partner", Version: b.payments[id].Version + 1}
	return true, nil
}

func (b *fakeBank) Debit(_ string, _ *flow.Debit, key string) (flow.Express, error) {
	return b.create(key, cmp.Or(b.outcome, flow.Status{Status: settled, Version: 2}))
}

func (b *fakeBank) DebitStatus(_, id string) (flow.Express, error) {
	state, err := b.Status(id)
	return flow.Express{PaymentID: id, Status: state}, err
}

func (b *fakeBank) Refund(_ string, _ *flow.Refund, key string) (flow.Express, error) {
	return b.Debit("", nil, key)
}

func (b *fakeBank) RefundStatus(_, id string) (flow.Express, error) { return b.DebitStatus("", id) }

func (b *fakeBank) CreateMandate(*flow.Terms, string) (flow.Mandate, error) {
	if err := b.fail(); err != nil {
		return flow.Mandate{}, err
	}
	id := fmt.Sprint("mandate-", len(b.mandates))
	b.mandates = append(b.mandates, flow.Mandate{MandateStatus: flow.MandateStatus{MandateID: id, Status: awaiting, Version: 1}, Link: "https://bank.example/pay/" + id})
	return b.Mandate(id)
}

func (b *fakeBank) Mandate(id string) (flow.Mandate, error) {
	for _, m := range b.mandates {
		if m.MandateID == id {
			return m, nil
		}
	}
	return flow.Mandate{}, errUnknown
}

// Activate takes the code "right" for the latest mandate.
func (b *fakeBank) Activate(id, code string) (flow.Mandate, error) {
	if err := b.fail(); err != nil {
		return flow.Mandate{}, err
	}
	if code != "right" {
		return flow.Mandate{}, &flow.Problem{HTTP: http.StatusBadRequest}
	}
	b.change(inForce, "")
	return b.Mandate(id)
}

func (b *fakeBank) Revoke(string) (bool, error) {
	err := b.fail()
	if err == nil {
		b.change(revoked, "partner")
	}
	return err == nil, err
}

// change changes the latest mandate.
func (b *fakeBank) change(status, by string) {
	m := &b.mandates[len(b.mandates)-1]
	m.Status, m.EndedBy, m.Version = status, by, m.Version+1
}

func (b *fakeBank) Keys() ([]ed25519.PublicKey, error) { return b.keys, b.fail() }

// browser is a visitor with a cookie, at a shop whose clock stands still.
type browser struct {
	t       *testing.T
	shop    *Shop
	bank    *fakeBank
	now     *time.Time
	cookies map[string]*http.Cookie
}

func newBrowser(t *testing.T) *browser {
	bank, now := &fakeBank{payments: map[string]*flow.Status{}}, time.Unix(1_800_000_000, 0)
	s := New(bank, Links{Bank: "https://bank.example"}, slog.New(slog.DiscardHandler))
	s.now = func() time.Time { return now }
	return &browser{t, s, bank, &now, map[string]*http.Cookie{}}
}

// linked returns a browser whose mandate is in force.
func linked(t *testing.T) *browser {
	b := newBrowser(t)
	b.post("/link", b.form())
	b.bank.change(inForce, "")
	return b
}

// other returns another browser at the same shop.
func (b *browser) other() *browser {
	return &browser{b.t, b.shop, b.bank, b.now, map[string]*http.Cookie{}}
}

type answer struct{ *httptest.ResponseRecorder }

func (b *browser) do(r *http.Request) answer {
	for _, c := range b.cookies {
		r.AddCookie(c)
	}
	w := httptest.NewRecorder()
	b.shop.Handler().ServeHTTP(w, r)
	for _, c := range w.Result().Cookies() {
		b.cookies[c.Name] = c
	}
	return answer{w}
}

func (b *browser) get(path string) answer { return b.do(httptest.NewRequest("GET", path, nil)) }

func formRequest(path string, form url.Values) *http.Request {
	r := httptest.NewRequest("POST", path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return r
}

func (b *browser) post(path string, form url.Values) answer { return b.do(formRequest(path, form)) }

var tokenField = regexp.MustCompile(`name="token" value="([^"]+)"`)

// form returns the fields of a form on a new page: its token, and further names and values alternately.
func (b *browser) form(fields ...string) url.Values {
	form := url.Values{"token": {tokenField.FindStringSubmatch(b.get("/").Body.String())[1]}}
	for i := 0; i < len(fields); i += 2 {
		form.Set(fields[i], fields[i+1])
	}
	return form
}

// oneClick buys a lamp, and returns the order's path.
func (b *browser) oneClick() string { return b.post("/buy/one-click", b.form("item", "lamp")).to() }

func (a answer) to() string { return a.Header().Get("Location") }

// shows checks that a page has all the parts, except those that begin with an exclamation mark, which it must not have.
func (b *browser) shows(a answer, parts ...string) {
	b.t.Helper()
	page := strings.ReplaceAll(html.UnescapeString(a.Body.String()), "\u00a0", " ")
	for _, part := range parts {
		if text, not := strings.CutPrefix(part, "!"); strings.Contains(page, text) == not {
			b.t.Errorf("want %q in the answer %d:\n%s", part, a.Code, page)
		}
	}
}
