package shop

import (
	"crypto/ed25519"
	"crypto/rand"
	"log/slog"
	"net/http"
	"time"

	"netbank/bench/flow"
)

// CallTimeout is how long to wait for the bank, which answers a debit within 10 seconds.
const CallTimeout = 12 * time.Second

// Name is the shop's name at the bank.
const Name = "Demo Shop 示例商店"

const (
	account  = "6228480000000000017"
	currency = "CNY"
	bodyMax  = 64 << 10
)

// Bank is the partner API, as flow.Partner calls it. Visitors must be sent back to /return, and webhooks to /webhook.
type Bank interface {
	Create(o *flow.Order, key string) (flow.Created, error)
	Status(paymentID string) (flow.Status, error)
	Cancel(paymentID string) (certain bool, err error)
	CreateMandate(t *flow.Terms, key string) (flow.Mandate, error)
	Mandate(id string) (flow.Mandate, error)
	Activate(id, code string) (flow.Mandate, error)
	Revoke(mandateID string) (certain bool, err error)
	Debit(mandateID string, d *flow.Debit, key string) (flow.Express, error)
	DebitStatus(mandateID, paymentID string) (flow.Express, error)
	Refund(paymentID string, r *flow.Refund, key string) (flow.Express, error)
	RefundStatus(paymentID, refundID string) (flow.Express, error)
	Keys() ([]ed25519.PublicKey, error)
	Capacity() (flow.Capacity, error)
}

// Links are the URLs of the demo's other parts, to which the shop's pages lead.
type Links struct {
	Bank  string // the customer pages
	Phone string // may be empty
}

// Shop is the demo shop.
type Shop struct {
	bank     Bank
	links    Links
	logger   *slog.Logger
	now      func() time.Time
	secret   []byte // signs forms; new at each start, so that a form is not accepted once its order is forgotten
	visitors *visitors
	keys     keyCache
	feed     feedCache
}

// New returns a shop without visitors.
func New(bank Bank, links Links, logger *slog.Logger) *Shop {
	return &Shop{bank: bank, links: links, logger: logger, now: time.Now, secret: []byte(rand.Text()), visitors: newVisitors()}
}

// Handler returns the shop's pages and its receiver of webhooks.
func (s *Shop) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /{$}", s.page(s.front))
	mux.Handle("GET /orders/{number}", s.page(func(q *request) { s.showOrder(q, q.PathValue("number")) }))
	mux.Handle("GET /return", s.page(s.back))
	mux.Handle("GET /", s.page(func(q *request) { s.showNotice(q, http.StatusNotFound, "no-page") }))
	mux.Handle("POST /buy", s.form(func(q *request) { s.buy(q, false) }))
	mux.Handle("POST /buy/one-click", s.form(func(q *request) { s.buy(q, true) }))
	mux.Handle("POST /orders/{number}/retry", s.form(s.retry))
	mux.Handle("POST /orders/{number}/cancel", s.form(s.cancel))
	mux.Handle("POST /orders/{number}/refunds", s.form(s.refund))
	mux.Handle("POST /link", s.form(s.link))
	mux.Handle("POST /unlink", s.form(s.unlink))
	mux.HandleFunc("POST /webhook", s.webhook)
	mux.HandleFunc("GET /style.css", func(w http.ResponseWriter, r *http.Request) { http.ServeFileFS(w, r, files, "style.css") })
	origins := http.NewCrossOriginProtection()
	origins.SetDenyHandler(s.page(func(q *request) { s.showNotice(q, http.StatusForbidden, "bad-form") }))
	protected := origins.Handler(mux)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// There is no form-action, because browsers would apply it to the redirect to the bank that follows a form.
		w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; frame-ancestors 'none'; base-uri 'none'")
		w.Header().Set("Referrer-Policy", "same-origin") // with no-referrer, the shop's own forms would have no Origin
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Cache-Control", "no-store")
		r.Body = http.MaxBytesReader(w, r.Body, bodyMax)
		protected.ServeHTTP(w, r)
	})
}

// back is the page to which the bank returns a visitor. The address only says what to ask the bank about.
func (s *Shop) back(q *request) {
	if state := q.URL.Query().Get("state"); state == linkState {
		s.activate(q)
	} else {
		s.showOrder(q, state)
	}
}
