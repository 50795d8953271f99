package scaling

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"netbank/cluster"
	"netbank/internal/dialer"
	"netbank/internal/ticks"
)

// Settings with which the leader tests whether balancers send customers to new workers.
const (
	// probeEvery is the time between two rounds of probes, while a worker that is ready has answered nobody.
	probeEvery = 100 * time.Millisecond
	// probesMax is the number of requests in a round. Balancers give a new node only a small share at first.
	probesMax = 8
	// probeFor is how long the probes go on for the same workers, since some may be unknown to every balancer.
	probeFor     = 30 * time.Second
	probeTimeout = time.Second
)

// ProbeBalancers sends requests to the customers' URL while the node leads and unused lists a worker: one that is ready
// and has answered nobody yet. So operators see within moments whether balancers know the worker, even when no customers
// come. It returns when ctx is done.
func ProbeBalancers(ctx context.Context, node *cluster.Node, unused func() (names []string), customerURL string, logger *slog.Logger) {
	client := newProbeClient()
	var waiting, logged string
	var since time.Time
	for range ticks.Every(ctx.Done(), probeEvery) {
		if !node.Leading() {
			continue
		}
		if now := strings.Join(unused(), " "); now != waiting {
			waiting, since = now, time.Now()
		}
		if waiting == "" || time.Since(since) > probeFor {
			continue
		}
		var all sync.WaitGroup
		errs := make([]error, probesMax)
		for i := range errs {
			all.Go(func() { errs[i] = probe(ctx, client, customerURL+"/") })
		}
		all.Wait()
		if waiting != logged && !slices.Contains(errs, nil) && ctx.Err() == nil {
			logged = waiting
			logger.Warn("new workers wait for a first customer, and this node cannot come as one: see that --customer-url leads from here to the balancers",
				"workers", waiting, "url", customerURL, "error", errs[0])
		}
	}
}

// newProbeClient returns a client for the probes. It sends no secret and does not use the answers, because workers
// report themselves whether they serve. So the bank's certificate need not be trusted on this machine.
func newProbeClient() *http.Client {
	return &http.Client{
		Timeout: probeTimeout, Transport: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

func probe(ctx context.Context, client *http.Client, address string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
