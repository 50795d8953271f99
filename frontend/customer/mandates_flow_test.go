package customer

import (
	"encoding/base32"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/cluster/journal"
	"netbank/session/passkeytest"
)

// The benchmarks and the chaos runs consent and revoke with package flow, so it must understand these pages.
func TestFlow_ConsentsAndRevokesThroughThePages(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	public := "http://" + strings.Replace(l.Addr().String(), "127.0.0.1", "localhost", 1)
	h := newFixture(t).serve(public) // in real time, because package flow needs a socket
	h.addMandates()
	server := &fasthttp.Server{Handler: h.handler}
	go server.Serve(l)
	defer server.Shutdown()
	site, err := flow.NewSite(&demo.Demo{Customer: demo.Customer{URL: public}, Partner: demo.Partner{RedirectURI: "https://shop.example/"}}, flow.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer site.Close()
	c, err := site.NewCustomer(demo.Identity{Username: "anna", Password: password, TOTP: base32.StdEncoding.EncodeToString(seed)})
	if err != nil {
		t.Fatal(err)
	}
	f := func() {
		t.Helper()
		id, link := h.mandate()
		if told, err := c.Consent(public + link); told != flow.ToldSettled || h.status(id) != journal.MandateInForce {
			t.Fatalf("told %s, %v at %s; the mandate is %v", told, err, c.Last, h.status(id))
		}
		c.Forget()
		if err := errors.Join(c.Revoke(id.String()), c.Revoke(id.String())); err != nil || h.status(id) != journal.MandateRevoked {
			t.Fatalf("%v; the mandate is %v", err, h.status(id))
		}
	}
	id, link := h.mandate()
	if _, err := c.Consent(public + link); !errors.Is(err, flow.ErrNoFactor) {
		t.Errorf("without a telephone: %v", err)
	}
	if err := c.Revoke(id.String()); !errors.Is(err, flow.ErrNotRevoked) {
		t.Errorf("a mandate that was never given: %v", err)
	}
	c.Inbox = func(string) (texts []string, _ error) {
		h.phone.mu.Lock()
		defer h.phone.mu.Unlock()
		for _, m := range slices.Backward(h.phone.got) {
			texts = append(texts, m.Text)
		}
		return texts, nil
	}
	f()
	if err := c.AddPasskey(passkeytest.New(public)); err != nil {
		t.Fatal(err)
	}
	c.Inbox = nil
	f()
}
