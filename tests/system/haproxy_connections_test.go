//go:build system

package system

import (
	"context"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/internal/banktest"
)

// announcedListener counts its connections, and drops their PROXY headers.
type announcedListener struct {
	net.Listener
	accepted *atomic.Int64
}

func (l announcedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.accepted.Add(1)
	var header [16]byte // ends with the length of the rest; the server notices a broken connection itself
	_, _ = io.ReadFull(c, header[:])
	_, _ = io.CopyN(io.Discard, c, int64(binary.BigEndian.Uint16(header[14:])))
	return c, nil
}

// A handshake costs as much as dozens of requests. If each request needed one, or if slow ones were begun again, a busy
// machine would do nothing else, and customers would get 503 from nodes that are all ready.
func TestDeployedHAProxy_ACustomerNeedsOneHandshakeEvenIfItIsSlow(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	authority := filepath.Join(dir, "ca.pem")
	port := ports.ForTest(t, 2).First
	env := []string{"NETBANK_CUSTOMER_CA=" + authority, fmt.Sprint("NETBANK_OPERATOR_PORT=", port+1)}
	node := func(host string, port int) *httptest.Server {
		l, err := net.Listen("tcp", net.JoinHostPort(host, fmt.Sprint(port)))
		must(t, err)
		s := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "[+]serving ok\n") })}}
		t.Cleanup(s.Close)
		return s
	}
	var accepted atomic.Int64
	for i := 1; i <= 3; i++ {
		host := fmt.Sprint("127.0.1.", i)
		env = append(env, fmt.Sprintf("NETBANK_COORDINATOR_%d=%s", i, host))
		node(host, port+1).Start()
		pages := node(host, port)
		pages.Listener = busyListener{Listener: announcedListener{pages.Listener, &accepted}, takes: 1100 * time.Millisecond}
		pages.StartTLS()
		if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pages.Certificate().Raw}), 0o600); err != nil { // all have the same
			t.Fatal(err)
		}
	}
	sockets := socketDir(t)
	balance(t, sockets, fmt.Sprint(port), env...)
	(&banktest.Bank{T: processes{t}}).Await("HAProxy to see three nodes",
		func() bool { return len(servingLine.FindAll(statistics(filepath.Join(sockets, "admin")), -1)) == 6 })

	browser := &http.Client{Transport: &http.Transport{MaxConnsPerHost: 1, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(sockets, "customers"))
	}}}
	defer browser.CloseIdleConnections()
	for i := range 10 {
		resp, err := browser.Get("http://bank/")
		must(t, err)
		_, _ = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
		if n := accepted.Load(); resp.StatusCode != http.StatusOK || n != 1 {
			t.Fatalf("request %d: status %d after %d connections to nodes; want 200 after one", i+1, resp.StatusCode, n)
		}
	}
}
