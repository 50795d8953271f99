package flow

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"
)

// Notification is a webhook whose signature was verified.
type Notification struct {
	ID            string // the same for all deliveries of one event
	Type          string // such as payment.settled or mandate.authorised
	Timestamp     time.Time
	PaymentID     string // empty for a mandate's event
	Status               // of a mandate's event, only Version is set
	MandateID     string // of a mandate's event, or of a debit's
	MandateStatus string // of a mandate's event: AUTH RJCT CANC EXPD
	OriginalID    string // of a refund's event: the payment that it refunds
}

// WebhookAgeMax is how far a webhook's timestamp may differ from the local clock. Standard Webhooks proposes five
// minutes.
const WebhookAgeMax = 5 * time.Minute

// ErrSignature means that a notification has no valid signature of the bank, or is too old.
var ErrSignature = errors.New("flow: the notification is not signed by the bank, or is too old")

// Receiver is a partner's server for webhooks.
type Receiver struct {
	server   *fasthttp.Server
	listener net.Listener
	path     string
	ask      func() ([]ed25519.PublicKey, error)
	told     func(Notification)

	lock sync.Mutex
	keys []ed25519.PublicKey
}

// Listen receives webhooks at an address such as the notificationURI of demo.json. It calls told for each webhook with
// a valid signature; told must be safe for concurrent use. It calls keys, usually Partner.Keys, for the bank's public
// keys: before the first webhook, and again when no known key fits a signature.
func Listen(notificationURI string, keys func() ([]ed25519.PublicKey, error), told func(Notification)) (*Receiver, error) {
	u, err := url.Parse(notificationURI)
	if err != nil || u.Scheme != "http" || u.Host == "" {
		return nil, fmt.Errorf("flow: webhooks are received at http://host:port/path, not at %q", notificationURI)
	}
	listener, err := net.Listen("tcp", u.Host)
	if err != nil {
		return nil, fmt.Errorf("flow: %w", err)
	}
	return Receive(listener, u.Path, keys, told), nil
}

// Receive is Listen for a listener that is open.
func Receive(listener net.Listener, path string, keys func() ([]ed25519.PublicKey, error), told func(Notification)) *Receiver {
	r := &Receiver{listener: listener, path: path, ask: keys, told: told}
	r.server = &fasthttp.Server{
		Handler: r.handle, ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second, IdleTimeout: time.Minute,
		MaxRequestBodySize: 64 << 10, Concurrency: 4096, CloseOnShutdown: true, NoDefaultServerHeader: true,
	}
	go r.server.Serve(listener)
	return r
}

// Close stops the server.
func (r *Receiver) Close() error {
	defer r.listener.Close() // the server knows the listener only once it has begun to serve
	return r.server.Shutdown()
}

func (r *Receiver) handle(ctx *fasthttp.RequestCtx) {
	if string(ctx.Path()) != r.path || !ctx.IsPost() {
		ctx.SetStatusCode(fasthttp.StatusNotFound)
		return
	}
	h := &ctx.Request.Header
	n, err := r.read(string(h.Peek("webhook-id")), string(h.Peek("webhook-timestamp")), string(h.Peek("webhook-signature")), ctx.PostBody())
	switch {
	case errors.Is(err, ErrSignature):
		ctx.SetStatusCode(fasthttp.StatusUnauthorized)
	case err != nil: // the keys are not available now; without Retry-After, the bank may come again only after five minutes
		ctx.Response.Header.Set("Retry-After", "1")
		ctx.SetStatusCode(fasthttp.StatusServiceUnavailable)
	default:
		r.told(n)
		ctx.SetStatusCode(fasthttp.StatusNoContent)
	}
}

func (r *Receiver) read(id, stamp, signatures string, body []byte) (Notification, error) {
	r.lock.Lock()
	keys := r.keys
	r.lock.Unlock()
	err := ErrSignature
	if keys != nil {
		err = Verify(keys, id, stamp, signatures, body, time.Now())
	}
	if err != nil {
		// The bank may have started to use a new key.
		if keys, err = r.ask(); err != nil {
			return Notification{}, err
		}
		if err = Verify(keys, id, stamp, signatures, body, time.Now()); err != nil {
			return Notification{}, err
		}
		r.lock.Lock()
		r.keys = keys
		r.lock.Unlock()
	}
	var j struct {
		Type      string    `json:"type"`
		Timestamp time.Time `json:"timestamp"`
		Data      struct {
			Status
			PaymentID     string `json:"paymentId"`
			MandateID     string `json:"mandateId"`
			MandateStatus string `json:"status"`
			OriginalID    string `json:"originalPaymentId"`
		} `json:"data"`
	}
	if err := json.Unmarshal(body, &j); err != nil {
		return Notification{}, fmt.Errorf("%w: %w", ErrSignature, err)
	}
	return Notification{
		ID: id, Type: j.Type, Timestamp: j.Timestamp, PaymentID: j.Data.PaymentID, Status: j.Data.Status,
		MandateID: j.Data.MandateID, MandateStatus: j.Data.MandateStatus, OriginalID: j.Data.OriginalID,
	}, nil
}

// Verify checks an asymmetric signature of Standard Webhooks, version 1a: Ed25519 over id, timestamp and body, joined
// by dots. It is enough that one of the signatures is valid for one of the keys.
func Verify(keys []ed25519.PublicKey, id, stamp, signatures string, body []byte, now time.Time) error {
	seconds, err := strconv.ParseInt(stamp, 10, 64)
	if age := now.Sub(time.Unix(seconds, 0)); err != nil || id == "" || age > WebhookAgeMax || age < -WebhookAgeMax {
		return ErrSignature
	}
	signed := make([]byte, 0, len(id)+len(stamp)+len(body)+2)
	signed = append(append(append(append(append(signed, id...), '.'), stamp...), '.'), body...)
	for signature := range strings.FieldsSeq(signatures) {
		encoded, ok := strings.CutPrefix(signature, "v1a,")
		raw, err := base64.StdEncoding.DecodeString(encoded)
		if !ok || err != nil {
			continue
		}
		for _, key := range keys {
			if len(key) == ed25519.PublicKeySize && ed25519.Verify(key, signed, raw) {
				return nil
			}
		}
	}
	return ErrSignature
}
