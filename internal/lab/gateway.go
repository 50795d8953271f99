package lab

import (
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"netbank/frontend/message"
	"netbank/internal/agent/config"
)

// Bounds of the demo's message gateway.
const (
	gatewayKept      = 256     // messages remembered, of all customers
	gatewayShown     = 5       // of one number
	gatewayBodyBytes = 4 << 10 // of a request
)

// received is a message on a demo customer's phone.
type received struct {
	message.Message
	At time.Time `json:"at"`
}

// gateway is the demo's message gateway. It implements docs/messages.md, but keeps messages for the demo phone
// instead of sending them.
type gateway struct {
	token string
	mu    sync.Mutex
	kept  []received // the oldest first
}

// messagesPath is the path to which messages are posted, and from which the demo phone gets them.
const messagesPath = "/message-gateway/messages"

func (g *gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !hasToken(r, g.token) {
		http.Error(w, "wrong token", http.StatusUnauthorized)
		return
	}
	if r.Method == http.MethodGet {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(g.of(r.URL.Query().Get("to")))
		return
	}
	var m message.Message
	d := json.NewDecoder(http.MaxBytesReader(w, r.Body, gatewayBodyBytes))
	if err := d.Decode(&m); r.Method != http.MethodPost || err != nil || m.ID == "" || m.Text == "" || !strings.HasPrefix(m.To, "+") {
		http.Error(w, `post {"id", "to", "text"}`, http.StatusBadRequest)
		return
	}
	if !g.take(m) {
		http.Error(w, "accepted before", http.StatusConflict)
		return
	}
	w.WriteHeader(http.StatusAccepted)
}

// hasToken reports whether a request carries this bearer token.
func hasToken(r *http.Request, token string) bool {
	return subtle.ConstantTimeCompare([]byte(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")), []byte(token)) == 1
}

// take stores a message unless it is already there.
func (g *gateway) take(m message.Message) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range g.kept {
		if g.kept[i].ID == m.ID {
			return false
		}
	}
	if g.kept = append(g.kept, received{m, time.Now()}); len(g.kept) > gatewayKept {
		g.kept = g.kept[1:]
	}
	return true
}

// of returns the latest messages to a number, newest first.
func (g *gateway) of(to string) []received {
	g.mu.Lock()
	defer g.mu.Unlock()
	found := []received{}
	for i := len(g.kept) - 1; i >= 0 && len(found) < gatewayShown; i-- {
		if g.kept[i].To == to {
			found = append(found, g.kept[i])
		}
	}
	return found
}

// Inboxes is the demo's message gateway without the shop, for loads whose customers read their messages.
type Inboxes struct {
	gateway gateway
	server  http.Server
}

// OpenInboxes takes the bank's messages at ShopAddr. The caller must call Close.
func (d *Dev) OpenInboxes() (*Inboxes, error) {
	token, err := config.ReadToken(d.path(gatewayToken))
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", d.ShopAddr)
	if err != nil {
		return nil, fmt.Errorf("lab: the message gateway: %w", err)
	}
	in := &Inboxes{gateway: gateway{token: token}}
	in.server.Handler, in.server.ReadHeaderTimeout = &in.gateway, 5*time.Second
	go in.server.Serve(l)
	return in, nil
}

// Texts returns the latest messages to a number, newest first. It is a flow.Inbox.
func (in *Inboxes) Texts(phone string) (texts []string, _ error) {
	for _, m := range in.gateway.of(phone) {
		texts = append(texts, m.Text)
	}
	return texts, nil
}

// Close stops the gateway.
func (in *Inboxes) Close() error { return in.server.Close() }
