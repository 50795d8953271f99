package audit

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"netbank/bench/demo"
)

// Timeouts of a collection.
const (
	fetchTimeout = 30 * time.Minute
	pollEvery    = 100 * time.Millisecond
)

// fetchers is how many mandates are requested at once.
const fetchers = 8

var errNotFound = errors.New("404")

// Bank is a running bank with its core, as an auditor can reach them.
type Bank struct {
	operator, token, core string
	client                *http.Client
}

// NewBank returns the bank that a demo.json describes.
func NewBank(d *demo.Demo) (*Bank, error) {
	token, err := os.ReadFile(d.Path(d.Operator.TokenFile))
	if err != nil {
		return nil, fmt.Errorf("audit: %w", err)
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost = fetchers
	return &Bank{
		operator: d.Operator.URL, token: strings.TrimSpace(string(token)), core: d.Core.Admin,
		client: &http.Client{Timeout: fetchTimeout, Transport: transport},
	}, nil
}

// SetTransport replaces the way to the operator port and the core. Call it before any other method.
func (b *Bank) SetTransport(t http.RoundTripper) { b.client.Transport = t }

func (b *Bank) get(ctx context.Context, url, token string) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, fmt.Errorf("audit: %w", err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := b.client.Do(req)
	if err != nil {
		return nil, fmt.Errorf("audit: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		resp.Body.Close()
		if resp.StatusCode == http.StatusNotFound {
			return nil, fmt.Errorf("audit: %s answered %w", url, errNotFound)
		}
		return nil, fmt.Errorf("audit: %s answered %d", url, resp.StatusCode)
	}
	return resp.Body, nil
}

// Standing is what the bank's operator port reports.
type Standing struct {
	Seats         int `json:"seats"`
	Open          int `json:"open"`
	InDoubt       int `json:"inDoubt"`
	LeftInDoubt   int `json:"leftInDoubt"` // those of InDoubt that a restore has left; no wait ends them
	Outbox        int `json:"outbox"`
	Disagreements int `json:"disagreements"`
	Backlog       struct {
		Length int `json:"length"`
	} `json:"backlog"`
}

// Standing requests the status from the operator's port.
func (b *Bank) Standing(ctx context.Context) (Standing, error) {
	var s Standing
	body, err := b.get(ctx, b.operator+"/api/v1/status", b.token)
	if err != nil {
		return s, err
	}
	defer body.Close()
	return s, json.NewDecoder(body).Decode(&s)
}

// unresolved returns the number of payments that may or may not have been charged, or wait in the backlog.
func (b *Bank) unresolved(ctx context.Context) (int, error) {
	body, err := b.get(ctx, b.operator+"/api/v1/payments?since=9000-01-01T00:00:00Z&earlierOpen=true", b.token) // only open ones
	if err != nil {
		return 0, err
	}
	defer body.Close()
	n := 0
	err = lines(body, func(p *payment) {
		if p.State == "authorised" || p.State == "in-doubt" || p.State == "reversing" || p.Status == statusAccepted {
			n++
		}
	})
	return n, err
}

// Settled calls f for each settled payment, with the time of its outcome by the journal's clock.
func (b *Bank) Settled(ctx context.Context, f func(at time.Time, byMandate bool)) error {
	return b.SettledPayments(ctx, func(_ string, at time.Time, byMandate bool) { f(at, byMandate) })
}

// SettledPayments is Settled with each payment's ID.
func (b *Bank) SettledPayments(ctx context.Context, f func(payment string, at time.Time, byMandate bool)) error {
	body, err := b.get(ctx, b.operator+"/api/v1/payments", b.token)
	if err != nil {
		return err
	}
	defer body.Close()
	return lines(body, func(p *payment) {
		if p.State == "settled" {
			f(p.ID, time.UnixMilli(p.Changed), p.Mandate != "")
		}
	})
}

// ErrUnresolved means that, when the time was over, payments were still in doubt or webhooks had not been delivered.
var ErrUnresolved = errors.New("audit: not everything was resolved and told in time")

// Await waits until no payment is in the backlog, being processed, in doubt or being reversed. With webhooks, it also waits
// until the outbox is empty. If ctx ends first, it returns ErrUnresolved with what is left.
func (b *Bank) Await(ctx context.Context, webhooks bool) error {
	left := "the bank did not answer"
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		if s, err := b.Standing(ctx); err == nil {
			left = b.remaining(ctx, s, webhooks)
		}
		if left == "" {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %s", ErrUnresolved, left)
		case <-tick.C:
		}
	}
}

// remaining says what Await still waits for, given the status; empty: nothing. It lists payments only if the status shows nothing.
func (b *Bank) remaining(ctx context.Context, s Standing, webhooks bool) string {
	undelivered := webhooks && s.Outbox > 0
	if s.InDoubt > s.LeftInDoubt || undelivered {
		return fmt.Sprintf("in doubt %d, notifications %d", s.InDoubt, s.Outbox)
	}
	if s.Backlog.Length > 0 {
		return fmt.Sprintf("accepted %d", s.Backlog.Length)
	}
	if n, err := b.unresolved(ctx); err != nil || n > 0 {
		return fmt.Sprintf("accepted, under way or in doubt %d (%v)", n, err)
	}
	if !webhooks {
		return ""
	}
	// A payment that has ended between the two requests has added a webhook.
	if s, err := b.Standing(ctx); err != nil || s.Outbox > 0 {
		return fmt.Sprintf("notifications %d (%v)", s.Outbox, err)
	}
	return ""
}

// Drain is like Await, but waits for as long as the bank makes progress. It returns ErrUnresolved if no payment was resolved
// and no webhook delivered during one period of patience.
func (b *Bank) Drain(ctx context.Context, webhooks bool, patience time.Duration) error {
	var before []int
	for {
		waiting, cancel := context.WithTimeout(ctx, patience)
		unresolved := b.Await(waiting, webhooks)
		cancel()
		if unresolved == nil {
			return nil
		}
		payments, err := b.unresolved(ctx)
		if err != nil {
			return errors.Join(unresolved, err)
		}
		s, err := b.Standing(ctx)
		left := []int{payments, s.Outbox} // payments first, because each that ends adds a webhook
		if err != nil || before != nil && slices.Compare(left, before) >= 0 {
			return errors.Join(unresolved, err)
		}
		before = left
	}
}

// Collect audits a running bank. Call it after the load has ended and Await has returned.
func (b *Bank) Collect(ctx context.Context, told []Told, webhooks bool) (*Report, error) {
	return b.CollectExpress(ctx, told, Express{}, webhooks)
}

// CollectExpress is Collect with what partners know of their debits, refunds and revocations. Collect audits those too,
// but only from the journal and the core.
func (b *Bank) CollectExpress(ctx context.Context, told []Told, express Express, webhooks bool) (*Report, error) {
	// The journal is read before the ledger, so that anything the core still does in between is found, not missed.
	journal, err := b.get(ctx, b.operator+"/api/v1/payments", b.token)
	if err != nil {
		return nil, err
	}
	named, payments := make(map[string]bool), 0
	for _, v := range express.Revocations {
		named[v.Mandate] = true
	}
	listing, err := split(journal, 1, func(p *listedPayment) uint8 {
		if payments++; p.Mandate != "" {
			named[p.Mandate] = true
		}
		return 0
	})
	journal.Close()
	defer listing.close()
	if err != nil {
		return nil, fmt.Errorf("audit: the journal's payments: %w", err)
	}
	mandates, err := b.mandates(ctx, slices.Collect(maps.Keys(named)))
	if err != nil {
		return nil, err
	}
	references, err := b.get(ctx, b.core+"/ledger/references", "")
	if err != nil {
		return nil, err
	}
	defer references.Close()
	ledger, err := b.get(ctx, b.core+"/ledger", "")
	if err != nil {
		return nil, err
	}
	defer ledger.Close()
	return Check(Input{
		Payments: listing[0], Mandates: mandates, References: references, Ledger: ledger, Told: told, Express: express, Webhooks: webhooks,
		Parts: min(1+payments/paymentsInPart, PartsMax),
	})
}

// mandates fetches those of the mandates that the bank knows.
func (b *Bank) mandates(ctx context.Context, ids []string) (io.Reader, error) {
	var texts [fetchers]bytes.Buffer
	var errs [fetchers]error
	var running sync.WaitGroup
	parts := make([]io.Reader, fetchers)
	for i := range fetchers {
		parts[i] = &texts[i]
		running.Go(func() {
			for n := i; n < len(ids) && errs[i] == nil; n += fetchers {
				body, err := b.get(ctx, b.operator+"/api/v1/mandates/"+url.PathEscape(ids[n]), b.token)
				if err == nil {
					_, err = texts[i].ReadFrom(body)
					body.Close()
				}
				if !errors.Is(err, errNotFound) {
					errs[i] = err
				}
			}
		})
	}
	running.Wait()
	return io.MultiReader(parts...), cmp.Or(errs[:]...)
}
