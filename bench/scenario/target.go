package scenario

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/bench/load"
	"netbank/bench/people"
)

// Target is the system under load.
type Target struct {
	Demo *demo.Demo // the bank's addresses, the partner's certificate, the customers
	// OtherPartner is a second partner for jobs.
	OtherPartner demo.Partner
	// Hello and HelloTLS are the addresses of the hello world server: without TLS, and with the TLS settings of the
	// partner API.
	Hello, HelloTLS string
	// Gateway is the URL to which the bank sends its messages to customers. The scenario may listen there.
	Gateway string
	// NewAuthenticator returns a customer's device for passkeys, behind a browser at an origin.
	NewAuthenticator func(origin string) flow.PasskeyDevice
	// Operate runs an operator's command, such as "policy set", at a bank of one process.
	Operate func(ctx context.Context, words ...string) error
	// SetProviderCapacity changes how many sign-ins a second the simulated identity provider can do.
	SetProviderCapacity func(ctx context.Context, perSecond int) error
	// Bottleneck returns what the bank's status names as such.
	Bottleneck func(ctx context.Context) (string, error)
	// ImportMandates gives each customer a mandate with the demo partner, and returns the mandates' ids. Nil: customers
	// have to consent.
	ImportMandates func(ctx context.Context) ([]string, error)
	// Processes are the ids of processes whose processor time is reported, by name, such as bank, core and generator.
	Processes map[string]int
	// Cluster controls the nodes of a bank with several nodes, which are not in Processes. Nil: the bank is one
	// process.
	Cluster Cluster
}

// pools are the connections of a run. They stay open until it ends.
type pools struct {
	customer, partner, hello, helloTLS *load.Pool
	bank                               *people.Doors
}

func (t *Target) open(ctx context.Context, connections int) (*pools, error) {
	bank, err := people.DoorsOf(t.Demo)
	if err != nil {
		return nil, err
	}
	d := &pools{bank: bank}
	for _, each := range []struct {
		pool **load.Pool
		load.Dialer
	}{
		{&d.customer, bank.Customer},
		{&d.partner, bank.Partner},
		{&d.hello, load.Dialer{Addr: t.Hello}},
		{&d.helloTLS, load.Dialer{Addr: t.HelloTLS, TLS: bank.Partner.TLS}},
	} {
		if *each.pool, err = load.NewPool(ctx, each.Dialer, connections); err != nil {
			d.close()
			return nil, err
		}
	}
	return d, nil
}

func (d *pools) close() {
	for _, p := range []*load.Pool{d.customer, d.partner, d.hello, d.helloTLS} {
		if p != nil {
			p.Close()
		}
	}
}

// answerMax limits the size of an answer, such as a profile.
const answerMax = 64 << 20

// cpu fetches a profile of the bank's processor time, starting now. The duration is rounded down to whole seconds.
func (t *Target) cpu(ctx context.Context, during time.Duration) ([]byte, error) {
	return fetch(ctx, http.MethodGet, fmt.Sprintf("%s/debug/pprof/profile?seconds=%d", t.Demo.Operator.URL, max(1, int(during.Seconds()))), nil)
}

// heap fetches a profile of the bank's allocations. The runtime publishes them two collections late
// (runtime.MemProfile), so it makes two requests.
func (t *Target) heap(ctx context.Context) (text []byte, err error) {
	for range 2 {
		if text, err = fetch(ctx, http.MethodGet, t.Demo.Operator.URL+"/debug/pprof/heap?gc=1", nil); err != nil {
			return nil, err
		}
	}
	return text, nil
}

// fetch makes a request to the bank's operator port or the core's admin port, and returns the answer. body is JSON, or nil.
func fetch(ctx context.Context, method, url string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("scenario: %w", err)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, fmt.Errorf("scenario: %w", err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, answerMax))
	if err != nil {
		return nil, fmt.Errorf("scenario: %s %s: %w", method, url, err)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("scenario: %s %s answered %d: %.300s", method, url, resp.StatusCode, answer)
	}
	return answer, nil
}
