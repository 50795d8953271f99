package shop

import (
	"cmp"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"netbank/bench/flow"
)

// keysEvery is how often the bank's keys are fetched at most: anybody can send a webhook that fits none.
const keysEvery = time.Second

var errKeysLater = errors.New("shop: no known key fits, and the keys were asked for a moment ago")

// keyCache has the keys with which the bank signs webhooks.
type keyCache struct {
	lock  sync.Mutex
	keys  []ed25519.PublicKey
	asked time.Time
}

// event is the data of a webhook about a payment or a mandate.
type event struct {
	flow.Status
	PaymentID     string `json:"paymentId"`
	MandateID     string `json:"mandateId"`
	MandateStatus string `json:"status"`
}

func (s *Shop) webhook(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, "the body is incomplete or too large", http.StatusBadRequest)
		return
	}
	var message struct {
		Data event `json:"data"`
	}
	switch err := s.verify(r.Header, body); {
	case errors.Is(err, flow.ErrSignature):
		s.logger.Warn("shop: a webhook was refused", "error", err)
		http.Error(w, err.Error(), http.StatusUnauthorized)
	case err != nil:
		w.Header().Set("Retry-After", "1")
		http.Error(w, "the bank's keys are not available now", http.StatusServiceUnavailable)
	case json.Unmarshal(body, &message) != nil:
		http.Error(w, "not the JSON of a webhook", http.StatusBadRequest)
	default:
		s.apply(&message.Data)
		w.WriteHeader(http.StatusNoContent)
	}
}

// verify checks that a webhook is signed by the bank, which takes a new key every day.
func (s *Shop) verify(h http.Header, body []byte) error {
	c := &s.keys
	c.lock.Lock()
	defer c.lock.Unlock()
	check := func() error {
		return flow.Verify(c.keys, h.Get("webhook-id"), h.Get("webhook-timestamp"), h.Get("webhook-signature"), body, s.now())
	}
	if check() == nil {
		return nil
	}
	if s.now().Sub(c.asked) < keysEvery {
		return errKeysLater
	}
	c.asked = s.now()
	keys, err := s.bank.Keys()
	if err != nil {
		return err
	}
	c.keys = keys
	return check()
}

// apply takes an event about something that the shop knows by the bank's id. It may come twice, or after a newer one.
func (s *Shop) apply(e *event) {
	id := cmp.Or(e.PaymentID, e.MandateID)
	v := s.visitors.owner(id)
	if v == nil {
		return
	}
	v.lock.Lock()
	defer v.lock.Unlock()
	if l := v.link; l != nil && l.MandateID == id && e.Version > l.Version {
		l.Status, l.Version = e.MandateStatus, e.Version
	}
	for _, o := range v.orders {
		for _, p := range append([]*payment{&o.payment}, o.refunds...) {
			if p.id == id {
				p.learn(e.Status)
				p.notified = p.notified || e.Final()
			}
		}
	}
}
