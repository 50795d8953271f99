package partner

import (
	"bufio"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
)

func BenchmarkReadOrder(b *testing.B) {
	body := []byte(orderJSON)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := readOrder(body, allCurrencies, testNow, 0, 0); err != nil {
			b.Fatal(err)
		}
	}
}

// handle calls the handler as the server would, but without a connection.
func handle(b *testing.B, h *fixture, method, path, body string, want int, header func(*fasthttp.RequestHeader)) {
	who := &caller{fingerprint: fingerprintOf("shop")}
	h.api.fingerprint = func(*fasthttp.RequestCtx) (*caller, error) { return who, nil }
	handler := h.api.handler
	ctx := &fasthttp.RequestCtx{}
	ctx.Init(&fasthttp.Request{}, nil, nil)
	b.ReportAllocs()
	for b.Loop() {
		ctx.ResetUserValues()
		ctx.Response.Reset()
		ctx.Request.Header.SetMethod(method)
		ctx.Request.SetRequestURI(path)
		ctx.Request.SetBodyString(body)
		ctx.Request.Header.Set(headerRequestID, someUUID)
		if header != nil {
			header(&ctx.Request.Header)
		}
		handler(ctx)
		if ctx.Response.StatusCode() != want {
			b.Fatalf("%d %s", ctx.Response.StatusCode(), ctx.Response.Body())
		}
	}
}

// BenchmarkStatus measures the most frequent read: partners poll the status.
func BenchmarkStatus(b *testing.B) {
	bank := newBank(b)
	h := newFixture(b, bank, nil, edge.Limits{})
	id := h.create("k")
	setRates(b, bank, 1_000_000_000)
	h.api.partners.limits.PartnerFresh = 1 << 62
	handle(b, h, "GET", pathPayments+"/"+id+"/status", "", 200, nil)
}

// BenchmarkStatusOverLoopback measures whole requests with mutual TLS, the client's share included: one after the
// other, on one connection.
func BenchmarkStatusOverLoopback(b *testing.B) {
	ca := newAuthority(b)
	shop := ca.leaf(b, 2, x509.ExtKeyUsageClientAuth)
	bank := newBank(b)
	h := newFixture(b, bank, nil, edge.Limits{})
	id := h.create("k")
	bank.put(b, 1, sha256.Sum256(shop.Certificate[0]), 0)
	h.api.fingerprint = tlsCaller
	config, err := ServerTLS(ca.leaf(b, 3, x509.ExtKeyUsageServerAuth), ca.pool())
	if err != nil {
		b.Fatal(err)
	}
	plain, err := edge.Listen("127.0.0.1:0", edge.Limits{}, h.api.logger)
	if err != nil {
		b.Fatal(err)
	}
	ln := NewListener(plain, config)
	served := make(chan error, 1)
	go func() { served <- h.api.Server(edge.Limits{ConnectionAge: time.Hour}).Serve(ln) }()
	defer func() {
		ln.Close()
		<-served
	}()
	conn, err := tls.Dial("tcp", ln.Addr().String(), &tls.Config{RootCAs: ca.pool(), Certificates: []tls.Certificate{shop}})
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	request := []byte("GET " + pathPayments + "/" + id + "/status HTTP/1.1\r\nHost: bank.example\r\nX-Request-ID: " + someUUID + "\r\n\r\n")
	answers := bufio.NewReader(conn)
	var answer fasthttp.Response
	b.ReportAllocs()
	for b.Loop() {
		if _, err := conn.Write(request); err != nil {
			b.Fatal(err)
		}
		if err := answer.Read(answers); err != nil || answer.StatusCode() != 200 {
			b.Fatal(answer.String(), err)
		}
	}
}

// BenchmarkCreate repeats a create. This costs as much as a new one, except for the journal's new payment.
func BenchmarkCreate(b *testing.B) {
	bank := newBank(b)
	setRates(b, bank, 1_000_000_000)
	h := newFixture(b, bank, nil, edge.Limits{})
	handle(b, h, "POST", pathPayments, orderJSON, 201, func(header *fasthttp.RequestHeader) {
		header.SetContentType("application/json")
		header.Set(headerIdempotencyKey, "key-1")
		header.Set(headerRedirectURI, "https://shop.example/back?state=1")
	})
}

// BenchmarkNotFound measures a request for a path that does not exist.
func BenchmarkNotFound(b *testing.B) {
	h := newFixture(b, newBank(b), nil, edge.Limits{})
	handle(b, h, "GET", "/v1/nothing", "", 404, nil)
}

// BenchmarkDebit measures the API's share of a debit: the cluster answers at once.
func BenchmarkDebit(b *testing.B) {
	h := newFixture(b, newBank(b), func(c *Config) { c.Mandates = settlesAtOnce{} }, edge.Limits{})
	handle(b, h, "POST", debitsOf(someUUID), debitJSON("128.00"), 201, func(header *fasthttp.RequestHeader) {
		header.SetContentType("application/json")
		header.Set(headerIdempotencyKey, "key-1")
	})
}

type settlesAtOnce struct{ Mandates }

func (settlesAtOnce) Express(cluster.ExpressRequest) (cluster.ExpressResult, error) {
	return cluster.ExpressResult{Payment: journal.Payment{State: journal.StateSettled, Version: 2}}, nil
}
