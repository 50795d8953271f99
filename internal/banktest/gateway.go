package banktest

import (
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"netbank/frontend/message"
)

// Gateway is a message gateway that keeps what it accepts.
type Gateway struct {
	Refusal   atomic.Int64 // the HTTP status of every answer; 0: messages are accepted
	LatencyMs atomic.Int64

	lock     sync.Mutex
	accepted []message.Message
}

func (g *Gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	time.Sleep(time.Duration(g.LatencyMs.Load()) * time.Millisecond)
	var m message.Message
	switch err, refusal := json.NewDecoder(r.Body).Decode(&m), g.Refusal.Load(); {
	case err != nil || m.ID != r.Header.Get("Idempotency-Key"):
		w.WriteHeader(http.StatusBadRequest)
	case refusal != 0:
		w.WriteHeader(int(refusal))
	case !g.Has(m.ID):
		g.lock.Lock()
		defer g.lock.Unlock()
		g.accepted = append(g.accepted, m)
	}
}

// Has reports whether the message with an ID was accepted.
func (g *Gateway) Has(id string) bool {
	g.lock.Lock()
	defer g.lock.Unlock()
	return slices.ContainsFunc(g.accepted, func(m message.Message) bool { return m.ID == id })
}

// Texts returns the messages to a number, newest first. It is a flow.Inbox.
func (g *Gateway) Texts(phone string) (texts []string, _ error) {
	g.lock.Lock()
	defer g.lock.Unlock()
	for _, m := range slices.Backward(g.accepted) {
		if m.To == phone {
			texts = append(texts, m.Text)
		}
	}
	return texts, nil
}
