package main

import (
	"context"
	"errors"
	"fmt"
	"html"
	"net"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/valyala/fasthttp"
)

// Limits and timeouts of the proxy.
const (
	liveConnections = 16_384                     // to the bank and from customers
	liveAnswer      = 20 * time.Second           // for the bank's answer; longer than the bank lets anybody wait
	liveHeader      = 16 << 10                   // bytes of the header of a request or an answer
	liveBody        = 64 << 10                   // bytes of a form
	liveStop        = 2 * time.Second            // for requests that are still running when the proxy ends
	liveAgain       = 1                          // seconds until a refused customer may try again
	retryAfter      = "Retry-After"              // name of the header
	htmlType        = "text/html; charset=utf-8" // of the page for refused customers
)

// What is limited: only the calls that reach the core, or all steps of a payment.
const (
	limitCore = "core"
	limitFlow = "flow"
)

// live is a proxy with one limiter, as an operator would put it in front of a bank without admission control.
type live struct {
	Limiter string        `help:"The limiter: ${limiters}." required:""`
	Tuned   bool          `help:"Use the setting of tuned.json instead of the defaults."`
	Listen  string        `help:"Address on which to listen for customers." required:""`
	Bank    string        `help:"The bank's address for customers, HTTP." required:""`
	Limit   string        `help:"core: limit only confirmations, because they reach the core; flow: also limit sign-ins and confirm pages." enum:"core,flow" default:"core"`
	Late    time.Duration `help:"Time after which an answer counts as late, for limiters that use this." default:"2s"`
}

// liveLimiters returns the names of the limiters that can protect a real bank. Sentinel cannot, because this program
// gives it the clock of the simulation.
func liveLimiters() []string {
	var names []string
	for _, p := range peers() {
		if p.arrangement == asBare && p.name != "Sentinel" && p.name != "no limit" {
			names = append(names, p.name)
		}
	}
	return names
}

// limiter returns the selected limiter, the same as in virtual time.
func (l *live) limiter() (limiter, error) {
	all := peers()
	i := slices.IndexFunc(all, func(p peer) bool { return p.name == l.Limiter && p.arrangement == asBare })
	if i < 0 || !slices.Contains(liveLimiters(), l.Limiter) {
		return nil, fmt.Errorf("--limiter is %q; there are %s", l.Limiter, strings.Join(liveLimiters(), ", "))
	}
	chosen := all[i].settings[0]
	if l.Tuned {
		var err error
		if chosen, err = all[i].tuned(); err != nil {
			return nil, err
		}
	}
	return chosen.begin().(*direct).limiter, nil
}

// Run forwards requests until the process is asked to end.
func (l *live) Run() error {
	of, err := l.limiter()
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", l.Listen)
	if err != nil {
		return fmt.Errorf("cannot listen on %s: %w; choose another address with --listen", l.Listen, err)
	}
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	return serve(ctx, listener, l.before(l.client(), of))
}

// serve handles requests until ctx ends.
func serve(ctx context.Context, listener net.Listener, handler fasthttp.RequestHandler) error {
	server := &fasthttp.Server{
		Handler: handler, Concurrency: liveConnections, ReadBufferSize: liveHeader, MaxRequestBodySize: liveBody, NoDefaultServerHeader: true, CloseOnShutdown: true,
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(listener) }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	stop, cancel := context.WithTimeout(context.Background(), liveStop)
	defer cancel()
	if err := server.ShutdownWithContext(stop); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}

// client returns a client for the bank.
func (l *live) client() *fasthttp.HostClient {
	return &fasthttp.HostClient{
		Addr: l.Bank, MaxConns: liveConnections, ReadTimeout: liveAnswer, ReadBufferSize: liveHeader, NoDefaultUserAgentHeader: true, DisablePathNormalizing: true,
		RetryIfErr: func(*fasthttp.Request, int, error) (reset, retry bool) { return false, false }, // a request that has reached the bank must not be sent twice
	}
}

// before returns a handler that asks the limiter and then forwards the request to the bank. A seat is released when the
// bank answers, even if the customer has left before, because the call is in the core until then.
func (l *live) before(bank *fasthttp.HostClient, of limiter) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) {
		if l.limited(string(ctx.Method()), string(ctx.Path())) {
			began := time.Now()
			release, ok := of.acquire()
			if !ok {
				refuse(ctx)
				return
			}
			defer func() { release(time.Since(began) > l.Late) }()
		}
		ctx.Request.Header.Del(fasthttp.HeaderConnection)
		if err := bank.Do(&ctx.Request, &ctx.Response); err != nil {
			ctx.Error("the bank did not answer", fasthttp.StatusBadGateway)
			return
		}
		ctx.Response.Header.Del(fasthttp.HeaderConnection)
	}
}

// limited reports whether a request needs a seat.
func (l *live) limited(method, path string) bool {
	step, pays := strings.CutPrefix(path, "/pay/")
	_, step, _ = strings.Cut(step, "/")
	switch {
	case !pays:
		return false
	case method == fasthttp.MethodPost && step == "code":
		return true
	case l.Limit == limitCore:
		return false
	}
	return method == fasthttp.MethodPost && step == "sign-in" || method == fasthttp.MethodGet && step == "confirm"
}

// refuse sends the only refusal that a proxy can give. The proxy knows nothing about the payment, so the page does not
// say whether it was charged. A link leads back to the same step.
func refuse(ctx *fasthttp.RequestCtx) {
	here := html.EscapeString(string(ctx.RequestURI()))
	ctx.Response.Header.SetContentType(htmlType)
	ctx.Response.Header.Set(retryAfter, fmt.Sprint(liveAgain))
	ctx.SetStatusCode(fasthttp.StatusServiceUnavailable)
	fmt.Fprintf(ctx, "<!doctype html><title>Busy</title><p>The bank is busy. Please try again in a moment.</p><p><a class=\"go\" href=\"%s\">Try again</a></p>", here)
}
