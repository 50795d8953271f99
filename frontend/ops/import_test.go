package ops

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/textproto"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
)

// slowCredentials are credentials that hash the passwords of the first ten customers at once, and others when they may.
type slowCredentials struct {
	plainCredentials
	may chan struct{}
}

func (s slowCredentials) Password(id journal.CustomerID, plain string) ([]byte, error) {
	if id > 10 {
		<-s.may
	}
	return s.plainCredentials.Password(id, plain)
}

func customerLines(n int) string {
	var all strings.Builder
	for id := 1; id <= n; id++ {
		fmt.Fprintln(&all, strings.Replace(customerLine, `"id":7`, fmt.Sprintf(`"id":%d`, id), 1))
	}
	return all.String()
}

// Thousands of passwords take minutes. Meanwhile an operator must see that it goes on, and may change his mind.
func TestImport_TellsHowFarItIsAndStopsWhenItsClientHasGone(t *testing.T) {
	b, may := &fakeBank{}, make(chan struct{})
	server := httptest.NewServer(changedPort(t, io.Discard, b, nil, func(c *Config) { c.Credentials = slowCredentials{may: may} }))
	defer server.Close()
	ctx, leave := context.WithCancel(t.Context())
	told := ""
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{Got1xxResponse: func(code int, header textproto.MIMEHeader) error {
		told = fmt.Sprint(code, " ", header.Get(HeaderImported), " ", header.Get(HeaderFailed))
		leave()
		return nil
	}})
	const all = 2 * ImportParallel // so many are read before any is done
	lines := customerLines(all)
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, server.URL+"/api/v1/customers?progress=1&reason=new", strings.NewReader("{}\n"+lines))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+token)
	if _, err := http.DefaultClient.Do(r); err == nil || told != "102 10 1" {
		t.Fatalf("told %q, %v", told, err)
	}
	for limit := time.Now().Add(10 * time.Second); time.Now().Before(limit); {
		select {
		case may <- struct{}{}:
		case <-time.After(time.Millisecond):
		}
		time.Sleep(time.Millisecond)
		b.lock.Lock()
		notes, commands := b.notes, len(b.commands)
		b.lock.Unlock()
		if len(notes) == 1 {
			if want := fmt.Sprintf("imported %d, failed 1, interrupted true", commands); notes[0].Detail != want || commands == all {
				t.Errorf("%d of %d customers were imported, and entered is %q", commands, all, notes[0].Detail)
			}
			return
		}
	}
	t.Fatal("the import did not end")
}

// Checking a file must not take as long as importing it.
func TestImportDryRun_HashesNoPassword(t *testing.T) {
	h := changedPort(t, io.Discard, &fakeBank{}, nil, func(c *Config) { c.Credentials = slowCredentials{} }) // which never end
	var out Imported
	w := send(h, "POST", "/api/v1/customers?dryRun=1", token, customerLines(20)+strings.Replace(customerLine, "lotus-river-42", "short", 1))
	if err := json.Unmarshal(w.Body.Bytes(), &out); err != nil || out.Imported != 20 || out.Failed != 1 || !strings.Contains(out.Errors[0], "line 21: customer 7: ") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// pipeListener is a listener whose connections are pipes, so that hours pass in a moment.
type pipeListener struct{ conns chan net.Conn }

func (p pipeListener) Accept() (net.Conn, error) {
	c, ok := <-p.conns
	if !ok {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (p pipeListener) Close() error   { close(p.conns); return nil }
func (p pipeListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

func (p pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	p.conns <- server
	return client, nil
}

// minuteCredentials are credentials that take a minute for each password.
type minuteCredentials struct{ plainCredentials }

func (m minuteCredentials) Password(id journal.CustomerID, plain string) ([]byte, error) {
	time.Sleep(time.Minute)
	return m.plainCredentials.Password(id, plain)
}

func TestImport_MayTakeLongerThanARequestMayTakeToArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, l := &fakeBank{}, pipeListener{make(chan net.Conn)}
		server := Serve(l, nil, slog.New(slog.DiscardHandler))
		defer server.Close()
		server.Handle(changedPort(t, io.Discard, b, nil, func(c *Config) { c.Credentials = minuteCredentials{} }))
		client := &http.Client{Transport: &http.Transport{DialContext: l.dial}}
		defer client.CloseIdleConnections()
		const minutes = 3 * int(ReadTimeout/time.Minute)
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://127.0.0.1/api/v1/customers", strings.NewReader(customerLines(minutes*ImportParallel)))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer "+token)
		began := time.Now()
		w, err := client.Do(r)
		if err != nil {
			t.Fatalf("after %v: %v", time.Since(began), err)
		}
		defer w.Body.Close()
		if text, err := io.ReadAll(w.Body); err != nil || w.StatusCode != http.StatusOK || len(b.commands) != minutes*ImportParallel {
			t.Errorf("after %v: %d, %v, %s; %d customers", time.Since(began), w.StatusCode, err, text, len(b.commands))
		}
	})
}

func TestImport_EndsWhenADiskFillsMeanwhile(t *testing.T) {
	looks := 0
	h := changedPort(t, io.Discard, &fakeBank{}, nil, func(c *Config) {
		c.FullDisks = func() []journal.NodeID {
			if looks++; looks > 2 { // those before the first line
				return []journal.NodeID{2}
			}
			return nil
		}
	})
	said := send(h, "POST", "/api/v1/customers", token, customerLines(1500)).Body.String()
	if !strings.Contains(said, `"imported":1000`) || !strings.Contains(said, "all after it are left out: the disk of node 2") {
		t.Error(said)
	}
}
