//go:build external

package postgres

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/corehttp"
)

// shared is the server on which each test has a database of its own.
var shared struct {
	url       string
	ledger    *ledger
	databases atomic.Int64
}

var quiet = slog.New(slog.DiscardHandler)

// childDir names the variable that turns the test program into a core that can be killed.
const childDir = "NETBANK_TEST_POSTGRES_DIR"

func TestMain(m *testing.M) {
	if dir := os.Getenv(childDir); dir != "" {
		runChild(dir)
		return
	}
	dir, err := os.MkdirTemp("", "netbank-postgres-")
	if err == nil {
		err = withPrivateServer(context.Background(), dir, quiet, func(ctx context.Context, url string) (err error) {
			shared.url = url
			if shared.ledger, err = connect(ctx, url); err == nil {
				m.Run()
				shared.ledger.close()
			}
			return err
		})
		os.RemoveAll(dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

const (
	customer = "6222021234567890123" // has CNY 100.00, and a limit of 500.00
	opening  = 10000
)

// core is a server on an empty database with one account, and a connector to it.
type core struct {
	*server
	t        *testing.T
	url      string // of the database
	apiURL   string
	adminURL string
	client   *corehttp.Client
}

// newCore starts a core. wrap, if given, sees all requests to its API.
func newCore(t *testing.T, wrap func(http.Handler) http.Handler) *core {
	t.Helper()
	name := fmt.Sprintf("test%d", shared.databases.Add(1))
	if _, err := shared.ledger.pool.Exec(t.Context(), "CREATE DATABASE "+name); err != nil {
		t.Fatal(err)
	}
	url := strings.Replace(shared.url, "/postgres?", "/"+name+"?", 1)
	l, err := connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.close)
	if err := l.createSchema(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := &core{server: newServer(l, quiet), t: t, url: url}
	handler := c.api()
	if wrap != nil {
		handler = wrap(handler)
	}
	api, admin := httptest.NewServer(handler), httptest.NewServer(c.admin())
	t.Cleanup(api.Close)
	t.Cleanup(admin.Close)
	c.reach(api.URL, admin.URL)
	c.openAccount()
	return c
}

// reach connects to a core's ports.
func (c *core) reach(apiURL, adminURL string) {
	c.t.Helper()
	client, err := corehttp.Open(corehttp.Config{URL: apiURL, Refunds: true, Acquirer: "1", Terminal: "NETBANK1", Acceptor: "NETBANK"})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { client.Close() })
	c.client, c.apiURL, c.adminURL = client, apiURL, adminURL
	c.awaitTurn()
}

// awaitTurn waits until the connector says that the core has come up or gone down.
func (c *core) awaitTurn() {
	c.t.Helper()
	select {
	case <-c.client.Turned():
	case <-time.After(time.Minute):
		c.t.Fatalf("the core's health does not change: %q", c.client.Trouble())
	}
}

func (c *core) openAccount() {
	c.t.Helper()
	c.wantAdmin("POST", "/accounts", `{"number":"`+customer+`","currency":"CNY","balanceMinor":10000,"debitLimitMinor":50000}`, 200, `"opened":1`)
}

func call(t *testing.T, method, url, body string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

func (c *core) wantAdmin(method, path, body string, status int, part string) {
	c.t.Helper()
	if got, text := call(c.t, method, c.adminURL+path, body); got != status || !strings.Contains(text, part) {
		c.t.Errorf("%s %s: %d %s\nwant %d %s", method, path, got, text, status, part)
	}
}

func debitOf(n int, minor int64) coreadapter.Debit {
	return coreadapter.Debit{
		Reference: coreadapter.Reference{RRN: fmt.Sprintf("A%011d", n), PaymentID: fmt.Sprintf("019ab0c4-5b7e-7c3a-9d2f-%012d", n), Transmission: "1111020000", STAN: uint32(n)},
		Account:   customer, Minor: minor, Currency: "CNY", CreditorAccount: "6228480000000000017", CreditorName: "示例商店", EndToEndID: "ORDER-1", Remittance: "Bob's tea; --",
	}
}

func (c *core) debit(d coreadapter.Debit) coreadapter.Answer {
	return c.client.Debit(c.t.Context(), d, time.Now().Add(time.Minute))
}

func (c *core) inquire(d coreadapter.Debit) coreadapter.Answer {
	return c.client.Inquire(c.t.Context(), d)
}

func (c *core) reverse(d coreadapter.Debit) coreadapter.Answer {
	return c.client.Reverse(c.t.Context(), d, true)
}

func (c *core) want(a coreadapter.Answer, want string) {
	c.t.Helper()
	if got := a.Word.String() + " " + a.ResponseCode; got != want {
		c.t.Errorf("got %q (%v), want %q", got, a.Err, want)
	}
}

func (c *core) wantBalance(want int64) {
	c.t.Helper()
	if got, err := c.client.Balance(c.t.Context(), customer, "CNY"); got != want || err != nil {
		c.t.Errorf("the balance is %d (%v), want %d", got, err, want)
	}
	c.wantAdmin("GET", "/ledger", "", 200, fmt.Sprintf(`{"customersMinor":%d,"clearingMinor":%d,"equityMinor":%d,"totalMinor":0}},"balanced":true`, want, opening-want, -opening))
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for limit := time.Now().Add(time.Minute); !ok(); time.Sleep(pollEvery) {
		if time.Now().After(limit) {
			t.Fatal("never: " + what)
		}
	}
}
