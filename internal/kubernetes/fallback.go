package kubernetes

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"

	"netbank/deploy/haproxy"
	"netbank/frontend/customer"
	"netbank/frontend/edge"
	"netbank/frontend/partner"
	"netbank/internal/kubeapi"
	"netbank/internal/secretfile"
	"netbank/internal/ticks"
)

// Fallback makes the Services fail open, which Kubernetes cannot: without a ready pod, an Ingress shows its own error, and partners cannot
// connect. While no node is ready, the fallback gives its own pod the label that the Services select.
type Fallback struct {
	Pod         string `help:"Name of this pod, which belongs to the StatefulSet netbank-fallback." required:""`
	PartnerCert string `help:"Certificate of the partner API (PEM file)." required:"" type:"path"`
	PartnerKey  string `help:"Private key of --partner-cert (PEM file)." required:"" type:"path"`

	api      *kubeapi.Client
	logger   *slog.Logger
	selected *bool       // whether the pod has the label; nil: not known
	current  atomic.Bool // the last look at the Service has succeeded
}

type endpointSliceList struct {
	Items []struct {
		Endpoints []struct {
			Conditions struct{ Ready bool }
			TargetRef  struct{ Name string }
		}
	}
}

// Run answers until the process is told to stop.
func (f *Fallback) Run() (err error) {
	f.api, err = kubeapi.New(kubeapi.Config{})
	if err != nil {
		return err
	}
	if _, err := f.certificate(nil); err != nil {
		return fmt.Errorf("--partner-cert and --partner-key: %w", err)
	}
	f.logger = slog.New(slog.NewJSONHandler(os.Stderr, nil))
	customers, customersErr := edge.Listen(":"+customerPort, fallbackLimits(), f.logger)
	partners, partnersErr := edge.Listen(":"+partnerPort, fallbackLimits(), f.logger)
	if err := errors.Join(customersErr, partnersErr); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return f.serve(ctx, customers, partners)
}

func fallbackLimits() edge.Limits { return customer.Limits(edge.Limits{}) }

func (f *Fallback) serve(ctx context.Context, customers, partners *edge.Listener) error {
	page, err := newCustomerPage()
	if err != nil {
		return err
	}
	// A fallback that cannot see the nodes return must not keep a share of their traffic.
	customers.AnswerReadiness(f.current.Load)
	partners.Encrypt(&tls.Config{GetCertificate: f.certificate, MinVersion: tls.VersionTLS13})
	group, ctx := errgroup.WithContext(ctx)
	for listener, handler := range map[*edge.Listener]fasthttp.RequestHandler{customers: page, partners: partner.NewFallback()} {
		// Any balancer may use the PROXY protocol, because no answer depends on the client's address.
		listener.Trust(edge.Proxies{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")})
		listener.AllowUnannounced()
		server := edge.NewServer("fallback", handler, func(ctx *fasthttp.RequestCtx, _ int) { handler(ctx) }, fallbackLimits(), f.logger)
		server.DisableKeepalive = true // the next request may find a node
		group.Go(func() error { return edge.Serve(ctx, server, listener, edge.Drain{}) })
	}
	for range ticks.NowAndEvery(ctx.Done(), pollEvery) {
		if err := f.follow(ctx); err != nil {
			f.logger.Warn("the fallback cannot follow the Service, and is not ready", "error", err)
		}
	}
	return group.Wait()
}

// certificate reads the files for each connection, so that a renewal needs no restart.
func (f *Fallback) certificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	pair, err := secretfile.KeyPair(f.PartnerCert, f.PartnerKey)
	return &pair, err
}

// newCustomerPage answers with the page that HAProxy shows when it reaches no node.
func newCustomerPage() (fasthttp.RequestHandler, error) {
	var page fasthttp.Response
	if err := page.Read(bufio.NewReader(bytes.NewReader(haproxy.Refusal))); err != nil {
		return nil, err
	}
	return func(ctx *fasthttp.RequestCtx) { page.CopyTo(&ctx.Response) }, nil
}

// follow labels the pod if the customers' Service has no ready node, and removes the label if it has one.
func (f *Fallback) follow(ctx context.Context) (err error) {
	defer func() { f.current.Store(err == nil) }()
	path := "/apis/discovery.k8s.io/v1/namespaces/" + f.api.Namespace + "/endpointslices?labelSelector=kubernetes.io/service-name=" + customerService
	list, err := get[endpointSliceList](ctx, f.api, path)
	if err != nil {
		return err
	}
	needed := !list.hasReadyNode()
	if f.selected != nil && *f.selected == needed {
		return nil
	}
	label := "null"
	if needed {
		label = `"netbank"`
	}
	f.selected = nil // a patch whose answer is lost may have been applied
	patch := fmt.Appendf(nil, `{"metadata":{"labels":{"app.kubernetes.io/name":%s}}}`, label)
	if _, err := call(ctx, f.api, http.MethodPatch, podsPath(f.api)+"/"+f.Pod, patch); err != nil {
		return err
	}
	f.selected = &needed
	f.logger.Info("the fallback answers only while no node is ready", "answers", needed)
	return nil
}

func (l *endpointSliceList) hasReadyNode() bool {
	for _, slice := range l.Items {
		for _, e := range slice.Endpoints {
			if e.Conditions.Ready && !strings.HasPrefix(e.TargetRef.Name, "netbank-fallback-") {
				return true
			}
		}
	}
	return false
}
