package harness

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	// ReadyLimit is how long a program may take to start.
	ReadyLimit = 60 * time.Second
	// probeTimeout bounds a question that is repeated until it is answered.
	probeTimeout = 2 * time.Second
	answerMax    = 64 << 20 // bytes
)

// ErrSilent means that an address did not answer in time.
var ErrSilent = errors.New("no answer")

// Client calls an operator port, or another port that speaks JSON. The zero value takes whole URLs as paths.
type Client struct {
	URL       string            // precedes each path
	Token     string            // sent as a bearer token; empty: none
	Timeout   time.Duration     // of each request; 0: none
	Transport http.RoundTripper // nil: the default
}

// StatusError is an answer other than 200.
type StatusError struct {
	Status int    `json:"-"`
	Code   string `json:"code"` // of the operator API's problem; empty: the body is none
	Body   string `json:"-"`
}

func (e *StatusError) Error() string { return fmt.Sprintf("answered %d: %.4096s", e.Status, e.Body) }

// Send makes a request and returns the body of the answer. Any status but 200 is a *StatusError.
func (c Client) Send(ctx context.Context, method, path, contentType string, body io.Reader) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.URL+path, body)
	if err != nil {
		return nil, err
	}
	if c.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	resp, err := (&http.Client{Transport: c.Transport, Timeout: c.Timeout}).Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, answerMax))
	if err == nil && resp.StatusCode != http.StatusOK {
		refusal := &StatusError{Status: resp.StatusCode, Body: string(bytes.TrimSpace(answer))}
		_ = json.Unmarshal(answer, refusal)
		err = fmt.Errorf("%s %s %w", method, req.URL, refusal)
	}
	return answer, err
}

// Call sends a request as JSON, and decodes the answer. Either may be nil.
func (c Client) Call(ctx context.Context, method, path string, request, into any) error {
	body, contentType := new(bytes.Buffer), ""
	if request != nil {
		contentType = "application/json"
		if err := json.NewEncoder(body).Encode(request); err != nil {
			return err
		}
	}
	answer, err := c.Send(ctx, method, path, contentType, body)
	if err != nil || into == nil {
		return err
	}
	return json.Unmarshal(answer, into)
}

// Get is Call for GET.
func (c Client) Get(ctx context.Context, path string, into any) error {
	return c.Call(ctx, http.MethodGet, path, nil, into)
}

// Await requests a path until it answers 200, the limit has passed (ErrSilent), or failed returns an error.
func (c Client) Await(ctx context.Context, path string, limit time.Duration, failed func() error) error {
	c.Timeout = probeTimeout
	deadline := time.Now().Add(limit)
	return Poll(ctx, func() (bool, error) {
		if c.Get(ctx, path, nil) == nil {
			return true, nil
		}
		err := failed()
		if err == nil && time.Now().After(deadline) {
			err = fmt.Errorf("%w: %s within %v", ErrSilent, c.URL+path, limit)
		}
		return false, err
	})
}
