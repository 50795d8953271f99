package traffic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"netbank/cluster/phrase"
	"netbank/cluster/scaling"
	"netbank/internal/dialer"
)

// Bounds of the communication with a balancer.
const (
	// AnswerBytesMax is the greatest size of an answer. The state of a thousand servers takes 150 KiB.
	AnswerBytesMax = 1 << 20
	// CommandTimeout is the time limit for one command and its answer.
	CommandTimeout = 2 * time.Second
	// RoutesMax is the greatest number of workers that a balancer is told.
	RoutesMax = scaling.WorkersMax
)

// HAProxy directs traffic with the runtime API of HAProxy 2.4 or later. In HAProxy's configuration, the backend of each
// listener must have a `server-template worker N …` whose servers are disabled. These servers are the slots for
// workers. Servers with other names are not changed.
type HAProxy struct {
	Network string // unix or tcp
	Address string // of its stats socket, which must have the level admin
	// Customers and Partners are the names of the backends for the two listeners. Empty means that this HAProxy does
	// not serve that listener.
	Customers, Partners string
}

// The names of backends and slots in deploy/haproxy.
const (
	CustomerBackend = "customers"
	PartnerBackend  = "partners"
	SlotPrefix      = "worker"
)

var _ scaling.Traffic = (*HAProxy)(nil)

// ErrHAProxy means that HAProxy did not do what it was told.
var ErrHAProxy = errors.New("traffic: HAProxy")

// fault returns an ErrHAProxy with a phrase. The phrase names HAProxy, so %.0w wraps the class without printing it.
func fault(key string, args ...any) error {
	return fmt.Errorf("traffic: %w%.0w", phrase.Error(key, args...), ErrHAProxy)
}

// ParseHAProxy parses unix:/run/haproxy/admin.sock or tcp:127.0.0.1:9999. The runtime API has no password, so only unix
// sockets and loopback addresses are allowed.
func ParseHAProxy(text string) (*HAProxy, error) {
	h := &HAProxy{Customers: CustomerBackend, Partners: PartnerBackend}
	h.Network, h.Address, _ = strings.Cut(text, ":")
	switch h.Network {
	case "unix":
		if strings.HasPrefix(h.Address, "/") && len(h.Address) <= 100 {
			return h, nil
		}
	case "tcp":
		if a, err := netip.ParseAddrPort(h.Address); err == nil {
			if !a.Addr().IsLoopback() {
				return nil, fmt.Errorf("%w's runtime API at %s: it has no password, and is used on loopback only; name its unix socket, or forward its port over SSH", ErrHAProxy, h.Address)
			}
			return h, nil
		}
	}
	return nil, fmt.Errorf("%w's runtime API at %.100q: write unix:/run/haproxy/admin.sock or tcp:127.0.0.1:9999", ErrHAProxy, text)
}

// Steer implements scaling.Traffic.
func (h *HAProxy) Steer(ctx context.Context, routes []scaling.Route) error {
	if len(routes) > RoutesMax {
		return fault("scaling.haproxy.too-many", "n", len(routes), "max", RoutesMax)
	}
	var errs []error
	for _, listener := range []struct {
		backend string
		addr    func(*scaling.Route) string
	}{
		{h.Customers, func(r *scaling.Route) string { return r.Customer }},
		{h.Partners, func(r *scaling.Route) string { return r.Partner }},
	} {
		if listener.backend == "" {
			continue
		}
		// An invalid worker must not keep the others out.
		wanted, err := wantedOf(routes, listener.addr)
		errs = append(errs, err, h.steer(ctx, listener.backend, wanted))
	}
	// If the API cannot be reached, both backends say the same.
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	return errors.Join(slices.CompactFunc(errs, func(a, b error) bool { return a.Error() == b.Error() })...)
}

// wanted is the state that a worker's slot should have in one backend.
type wanted struct {
	addr     netip.AddrPort
	check    netip.AddrPort // where its readiness is checked; invalid: as configured in HAProxy
	draining bool
}

// wantedOf parses the workers' addresses. They become parts of commands, so only an IP address with a port is accepted.
func wantedOf(routes []scaling.Route, addrOf func(*scaling.Route) string) (all []wanted, err error) {
	var errs []error
	for i := range routes {
		r := &routes[i]
		text := addrOf(r)
		if text == "" {
			continue // the worker has no such listener
		}
		addr, err := addrPort(text)
		w := wanted{addr: addr, draining: r.Draining}
		if err == nil && r.Operator != "" {
			w.check, err = addrPort(r.Operator)
		}
		if err != nil {
			errs = append(errs, fault("scaling.haproxy.node", "n", r.Node, "error", err))
			continue
		}
		all = append(all, w)
	}
	return all, errors.Join(errs...)
}

func addrPort(text string) (netip.AddrPort, error) {
	a, err := netip.ParseAddrPort(text)
	if err != nil || a.Port() == 0 || a.Addr().IsUnspecified() || a.Addr().Zone() != "" {
		return netip.AddrPort{}, phrase.Error("scaling.haproxy.address", "address", fmt.Sprintf("%.100q", text))
	}
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()), nil
}

// steer brings the slots of one backend into the wanted state, and verifies the result. HAProxy's answers to commands
// are meant for people and differ between versions, so only the resulting state of its servers counts.
func (h *HAProxy) steer(ctx context.Context, backend string, want []wanted) error {
	have, err := h.servers(ctx, backend)
	if err != nil {
		return err
	}
	orders, err := plan(backend, have, want)
	if err != nil || len(orders) == 0 {
		return err
	}
	var said []string
	for _, order := range orders {
		answer, err := h.command(ctx, order)
		if err != nil {
			return err
		}
		if answer = strings.TrimSpace(answer); answer != "" {
			said = append(said, answer)
		}
	}
	if have, err = h.servers(ctx, backend); err != nil {
		return err
	}
	if left, err := plan(backend, have, want); err != nil || len(left) > 0 {
		remedy := phrase.New("scaling.do.check-level")
		if slices.ContainsFunc(said, func(answer string) bool { return strings.HasPrefix(answer, "invalid addr") }) {
			remedy = phrase.New("scaling.do.same-address")
		}
		return errors.Join(err, fault("scaling.haproxy.not-done", "address", h.Address, "n", len(left), "backend", backend,
			"first", strconv.Quote(first(left)), "said", fmt.Sprintf("%.300q", strings.Join(said, "; ")), "remedy", remedy))
	}
	return nil
}

func first(all []string) string {
	if len(all) == 0 {
		return ""
	}
	return all[0]
}

// servers returns the state of a backend's servers.
func (h *HAProxy) servers(ctx context.Context, backend string) ([]server, error) {
	text, err := h.command(ctx, "show servers state "+backend)
	if err != nil {
		return nil, err
	}
	all, err := parseServers(text, backend)
	if err != nil {
		return nil, fault("scaling.haproxy.servers", "address", h.Address, "backend", backend, "error", err)
	}
	return all, nil
}

// command sends one command and returns the answer.
func (h *HAProxy) command(ctx context.Context, line string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, CommandTimeout)
	defer cancel()
	c, err := dialer.DialContext(ctx, h.Network, h.Address)
	if err != nil {
		return "", fault("scaling.haproxy.unreachable", "address", h.Address, "error", err)
	}
	defer c.Close()
	deadline, _ := ctx.Deadline()
	_ = c.SetDeadline(deadline)
	if _, err := io.WriteString(c, line+"\n"); err != nil {
		return "", fault("scaling.haproxy.failed", "address", h.Address, "error", err)
	}
	text, err := io.ReadAll(io.LimitReader(c, AnswerBytesMax+1))
	switch {
	case err != nil:
		return "", fault("scaling.haproxy.failed", "address", h.Address, "error", err)
	case len(text) > AnswerBytesMax:
		return "", fault("scaling.haproxy.too-long", "address", h.Address, "max", AnswerBytesMax)
	}
	return string(text), nil
}
