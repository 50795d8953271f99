package webhook

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"netbank/frontend/egress"
)

// Bounds of one delivery.
const (
	deliveryTimeout = 20 * time.Second // from the dial to the header of the answer
	connectTimeout  = 5 * time.Second  // for the dial, and again for the TLS handshake
	answerBytesMax  = 4 << 10          // bytes of an answer's body that are read, to use the connection again
	answerHeaderMax = 16 << 10         // size of an answer's header; if it is longer, the delivery has failed
	idleConnections = 1024             // unused connections to all hosts
	idleTimeout     = 60 * time.Second // how long an unused connection stays open
)

// NewTransport returns the transport for deliveries. proxy may be nil. It follows no redirects, and requires TLS 1.2 or
// newer with the given root certificates (nil means the system's). It uses plain HTTP only to loopback addresses,
// whatever a host name resolves to. The dispatcher bounds the time of a request.
func NewTransport(roots *x509.CertPool, proxy *egress.Proxy) http.RoundTripper {
	return egress.NewTransport(&http.Transport{
		TLSClientConfig:        &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(0)},
		TLSHandshakeTimeout:    connectTimeout,
		MaxResponseHeaderBytes: answerHeaderMax,
		MaxIdleConnsPerHost:    widthMax,
		MaxIdleConns:           idleConnections,
		IdleConnTimeout:        idleTimeout,
		DisableCompression:     true,
	}, allowedSecure, proxy)
}

// allowedSecure refuses addresses that cannot be a partner's, such as the link-local address of a cloud's metadata
// service.
func allowedSecure(ip netip.Addr) bool {
	return !ip.IsUnspecified() && !ip.IsMulticast() && !ip.IsLinkLocalUnicast()
}

// deliveryOutcome is how a delivery ended.
type deliveryOutcome uint8

const (
	accepted  deliveryOutcome = iota // 2xx
	gone                             // 410
	throttled                        // 429 or 503 with Retry-After
	failed                           // anything else
)

// send posts one message once. If the partner throttles, the duration is how long it has asked us to wait. The error
// says why a delivery has failed. It notes the answer's status in of.
func (d *Dispatcher) send(ctx context.Context, of *result, uri string, message []byte) (deliveryOutcome, time.Duration, error) {
	partner, id := of.notice.Partner, messageID(of.notice)
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, uri, bytes.NewReader(message))
	if err != nil {
		return failed, 0, egress.ErrAddress // err quotes the address, whose query may be secret
	}
	at := d.outbox.RealTime()
	// In lower case, as Standard Webhooks writes them. Header names are case-insensitive.
	r.Header["webhook-id"] = []string{id}
	r.Header["webhook-timestamp"] = []string{strconv.FormatInt(at.Unix(), 10)}
	r.Header["webhook-signature"] = []string{d.sign(of.secret, partner, signedContent(id, at, message))}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "netbank-webhook/1")
	// Not sent, but tells the transport that it may repeat the request if the partner closes an unused connection just
	// then. The webhook-id makes that safe.
	r.Header["Idempotency-Key"] = nil
	answer, err := d.transport.RoundTrip(r) // a RoundTripper follows no redirects
	if err != nil {
		return failed, 0, err
	}
	defer answer.Body.Close()
	of.status = answer.StatusCode
	if answer.StatusCode != http.StatusSwitchingProtocols {
		// After a 101, the body is the connection itself, which no deadline ends any more.
		io.CopyN(io.Discard, answer.Body, answerBytesMax)
	}
	switch code := answer.StatusCode; {
	case code >= 200 && code < 300:
		return accepted, 0, nil
	case code == http.StatusGone:
		return gone, 0, nil
	case code == http.StatusTooManyRequests || code == http.StatusServiceUnavailable:
		if wait := retryAfter(answer.Header.Get("Retry-After"), at); wait > 0 {
			return throttled, wait, nil
		}
	}
	return failed, 0, fmt.Errorf("webhook: the partner answered with status %d", answer.StatusCode)
}
