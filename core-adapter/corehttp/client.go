package corehttp

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	coreadapter "netbank/core-adapter"
)

// Errors that Answer.Err and the errors of Balance and Ping may wrap, beside those of package coreadapter.
var (
	ErrBusy           = errors.New("corehttp: every connection is in use; nothing was written")
	ErrTooLate        = errors.New("corehttp: the time to send by had passed before the write; nothing was written")
	ErrBadRequest     = errors.New("corehttp: the request is not valid; nothing was written")
	ErrNoAnswer       = errors.New("corehttp: the core did not answer in time")
	ErrConnectionLost = errors.New("corehttp: the connection to the core was lost before the answer")
	ErrClosed         = errors.New("corehttp: the client was closed")
	// ErrCredentials means that the core, its gateway or the token endpoint has refused the API key, the token or the client secret.
	ErrCredentials = errors.New("check this node's credentials")
)

// Client is a connector to one core. It is safe for concurrent use.
type Client struct {
	cfg           Config
	url           *url.URL
	healthRequest []byte
	ctx           context.Context // ends with Close
	cancel        context.CancelFunc
	slots         chan struct{} // a token for each connection that a call holds or is opening
	turned        chan struct{} // capacity 1
	waiters       atomic.Int64  // calls in acquire
	open          atomic.Int64  // connections
	dialFailed    atomic.Bool   // for a call, since the last health check
	tokens        tokens

	mu      sync.Mutex // guards the fields below; tasks start, and ctx ends, only under it
	tasks   sync.WaitGroup
	idle    []*conn // the one used last stands last
	late    int     // connections that wait for a late answer
	up      bool
	cameUp  chan struct{} // closed and replaced when up becomes true
	trouble error
}

var (
	_ coreadapter.Connector = (*Client)(nil)
	_ coreadapter.Refunder  = (*Client)(nil)
)

// Open checks the configuration and begins to check the core's health. It does not wait for the core: see WaitUp. The
// caller must Close the client.
func Open(cfg Config) (*Client, error) {
	base, err := cfg.complete()
	if err != nil {
		return nil, err
	}
	c := &Client{cfg: cfg, url: base, slots: make(chan struct{}, cfg.ConnsMax), turned: make(chan struct{}, 1), cameUp: make(chan struct{})}
	if c.healthRequest, err = c.encode(http.MethodGet, PathHealth, nil); err != nil {
		return nil, fmt.Errorf("%w: --core-url: %w", ErrConfig, err)
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	if cfg.OAuth != nil {
		c.tokens.fetched = make(chan struct{})
		c.tasks.Go(c.keepToken)
	}
	c.tasks.Go(c.watch)
	return c, nil
}

// Close ends every connection and waits for them. Calls under way return at once: NotSent if nothing of them was
// written, otherwise InDoubt. Close may be called again.
func (c *Client) Close() error {
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	c.tasks.Wait()
	return nil
}

// Debit implements coreadapter.Core.
func (c *Client) Debit(ctx context.Context, d coreadapter.Debit, sendBefore time.Time) coreadapter.Answer {
	if d.IsRefund() {
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: coreadapter.ErrWrongCall}
	}
	return c.sendOnce(ctx, PathDebit, d, sendBefore)
}

// Refunds implements coreadapter.Refunder.
func (c *Client) Refunds() bool { return c.cfg.Refunds }

// Refund implements coreadapter.Refunder. Inquiries about a refund and its reversal do not need Config.Refunds, so that any
// node can end one that is in doubt.
func (c *Client) Refund(ctx context.Context, d coreadapter.Debit, sendBefore time.Time) coreadapter.Answer {
	switch {
	case !d.IsRefund():
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: coreadapter.ErrWrongCall}
	case !c.Refunds():
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: coreadapter.ErrNoRefunds}
	}
	return c.sendOnce(ctx, PathRefund, d, sendBefore)
}

// sendOnce sends a debit or a refund. From here on the client treats them alike.
func (c *Client) sendOnce(ctx context.Context, path string, d coreadapter.Debit, sendBefore time.Time) coreadapter.Answer {
	call := call{isDebit: true, sendBefore: sendBefore}
	if c.cfg.OnLate != nil {
		call.late = func(r *response, elapsed time.Duration) {
			a := interpret(path, &d, r)
			a.Elapsed = elapsed
			c.cfg.OnLate(coreadapter.LateAnswer{Reference: d.Reference, Answer: a})
		}
	}
	return ask(ctx, c, call, path, &d, c.debitRequest(&d, false))
}

// Inquire implements coreadapter.Core.
func (c *Client) Inquire(ctx context.Context, d coreadapter.Debit) coreadapter.Answer {
	return ask(ctx, c, call{}, PathInquire, &d, InquiryRequest{Envelope: c.envelope(d.RRN), PaymentID: d.PaymentID})
}

// Reverse implements coreadapter.Core.
func (c *Client) Reverse(ctx context.Context, d coreadapter.Debit, repeat bool) coreadapter.Answer {
	return ask(ctx, c, call{}, PathReverse, &d, c.debitRequest(&d, repeat))
}

// Balance implements coreadapter.Core.
func (c *Client) Balance(ctx context.Context, account, currency string) (int64, error) {
	// No payment's reference begins with Q.
	req := BalanceRequest{Envelope: c.envelope("Q" + rand.Text()[:referenceLength-1]), Account: account, Currency: currency}
	request, err := post(c, PathBalance, req)
	if err != nil {
		return 0, err
	}
	r, _, err := c.exchange(ctx, call{request: request})
	if err != nil {
		return 0, err
	}
	return balanceOf(&req, &r)
}

// Ping implements coreadapter.Core: a health check.
func (c *Client) Ping(ctx context.Context) error {
	r, _, err := c.exchange(ctx, call{request: c.healthRequest})
	if err != nil {
		return err
	}
	return healthOf(&r)
}

func (c *Client) envelope(reference string) Envelope {
	return Envelope{
		Reference: reference, SentAt: c.cfg.Now().UTC().Truncate(time.Millisecond),
		Acquirer: c.cfg.Acquirer, Terminal: c.cfg.Terminal, Acceptor: c.cfg.Acceptor,
	}
}

func (c *Client) debitRequest(d *coreadapter.Debit, repeat bool) DebitRequest {
	return DebitRequest{
		InquiryRequest: InquiryRequest{Envelope: c.envelope(d.RRN), PaymentID: d.PaymentID},
		Account:        d.Account, AmountMinor: d.Minor, Currency: d.Currency,
		Creditor:   Creditor{Account: d.CreditorAccount, Name: d.CreditorName},
		EndToEndID: d.EndToEndID, Remittance: d.Remittance, Transmission: d.Transmission, STAN: d.STAN, Repeat: repeat,
		Partner: d.Partner, Channel: d.Channel, Factor: d.Factor,
		Original: Original{Reference: d.Original.RRN, PaymentID: d.Original.PaymentID, Transmission: d.Original.Transmission, STAN: d.Original.STAN},
	}
}

// ask performs a call about a payment.
func ask[R Request](ctx context.Context, c *Client, call call, path string, d *coreadapter.Debit, body R) coreadapter.Answer {
	var err error
	if call.request, err = post(c, path, body); err != nil {
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: err}
	}
	r, written, err := c.exchange(ctx, call)
	switch {
	case written.IsZero():
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: err}
	case err != nil:
		return coreadapter.Answer{Word: coreadapter.InDoubt, Elapsed: time.Since(written), Err: err}
	}
	a := interpret(path, d, &r)
	a.Elapsed = r.at.Sub(written)
	return a
}

// post checks a request and returns its bytes.
func post[R Request](c *Client, path string, body R) ([]byte, error) {
	var request []byte
	text, err := json.Marshal(body)
	if err == nil && len(text) > BodyMax {
		err = fmt.Errorf("its body has %d bytes; at most %d are allowed", len(text), BodyMax)
	}
	if err = errors.Join(err, body.Validate()); err == nil {
		request, err = c.encode(http.MethodPost, path, text)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	return request, nil
}

// encode returns the bytes of an HTTP request, so that it takes one write.
func (c *Client) encode(method, path string, body []byte) ([]byte, error) {
	req, err := http.NewRequest(method, c.url.JoinPath(path).String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{"User-Agent": {"netbank"}, "Accept": {"application/json"}, "Accept-Encoding": {"identity"}}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	var out bytes.Buffer
	err = req.Write(&out)
	return out.Bytes(), err
}

// call is one request, and how to wait for it.
type call struct {
	request    []byte
	isDebit    bool
	sendBefore time.Time                      // of a debit
	late       func(*response, time.Duration) // gets a response that comes after the call has returned; may be nil
}

// exchange writes a request at most once and waits for its response. written is zero only if no byte can have left.
func (c *Client) exchange(ctx context.Context, call call) (r response, written time.Time, err error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, answerTimeout)
		defer cancel()
	}
	sending, patience := ctx, upWait
	if call.isDebit {
		// A debit waits for the core as long as it may: a granted payment that is not sent is rejected for good.
		var cancel context.CancelFunc
		sending, cancel = context.WithDeadline(ctx, call.sendBefore)
		defer cancel()
		patience = time.Until(call.sendBefore)
	}
	if expired(sending) {
		return r, written, ErrTooLate
	}
	request, token, err := c.authorise(sending, call.request)
	if err != nil {
		return r, written, err
	}
	k, err := c.acquire(sending, patience)
	if err != nil {
		return r, written, err
	}
	if expired(sending) {
		c.release(k, true)
		return r, written, ErrTooLate
	}
	written = time.Now()
	if err := k.send(request); err != nil {
		c.release(k, false)
		return r, written, err
	}
	r, ok := k.receive(ctx)
	switch {
	case ok:
		c.tokens.observe(token, &r)
		c.release(k, r.reusable)
		return r, written, r.lost
	case call.late != nil:
		c.awaitLate(k, func(r *response) { call.late(r, r.at.Sub(written)) })
	default:
		c.release(k, false)
	}
	return r, written, ErrNoAnswer
}

// expired reads the clock too, because the timer of a context may fire late.
func expired(ctx context.Context) bool {
	deadline, _ := ctx.Deadline()
	return ctx.Err() != nil || !time.Now().Before(deadline)
}
