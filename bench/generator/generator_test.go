package generator

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"netbank/bench/demo"
	"netbank/bench/load"
	"netbank/bench/people"
)

// asChild is the environment variable that turns this test program into a generator process.
const asChild = "NETBANK_TEST_GENERATOR"

func TestMain(m *testing.M) {
	switch os.Getenv(asChild) {
	case "serve":
		if Serve(context.Background(), os.Stdin, os.Stdout) != nil {
			os.Exit(1)
		}
		return
	case "die":
		os.Exit(3)
	}
	os.Exit(m.Run())
}

func job() people.Job {
	return people.Job{
		Name: "flow", Kind: people.Flow, Seed: 1, Curve: load.Constant(10), Measure: time.Second, Connections: 8, Customers: people.Range{To: 10},
	}
}

func children(t *testing.T, n int, as string) *Processes {
	t.Helper()
	p, err := Start(n, func() *exec.Cmd {
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), asChild+"="+as)
		return cmd
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

// noBank writes a demo.json with addresses at which nobody listens.
func noBank(t *testing.T) *demo.Demo {
	t.Helper()
	dir := t.TempDir()
	d := &demo.Demo{Version: demo.Version, Customer: demo.Customer{URL: "http://127.0.0.1:1"}, Partner: demo.Partner{URL: "https://127.0.0.1:1", CA: "none.pem"}}
	if err := d.Write(dir); err != nil {
		t.Fatal(err)
	}
	d, err := demo.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestServe_EndsWithItsInputAndReportsErrors(t *testing.T) {
	text, err := json.Marshal(order{Demo: noBank(t).Path("."), Jobs: []people.Job{job()}})
	if err != nil {
		t.Fatal(err)
	}
	f := func(in, want string, ok bool) {
		t.Helper()
		out := new(bytes.Buffer)
		err := Serve(t.Context(), strings.NewReader(in), out)
		if (err == nil) != ok || !strings.Contains(out.String(), want) {
			t.Errorf("%.60q: %v, said %q; want %q", in, err, out, want)
		}
	}
	f("", "", true)
	f("{", "", false)
	f("nonsense", "", false)
	f(`{"demo":"/nowhere","jobs":[]}`, "/nowhere", true)
	f(string(text), "none.pem", true)
	// After an order that fails, the process must still accept the next.
	f(string(text)+"\n"+string(text), "none.pem", true)
}

// debits returns a bank that needs no files and knows no request, and a minute of debits for it.
func debits(t *testing.T) (*demo.Demo, people.Job) {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	t.Cleanup(server.Close)
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	text := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	bank := &demo.Demo{
		Customer: demo.Customer{URL: server.URL}, Partner: demo.Partner{URL: server.URL, CA: "cert", Cert: "cert", Key: "key"},
		Files: map[string]string{"cert": text("CERTIFICATE", server.Certificate().Raw), "key": text("PRIVATE KEY", key)},
	}
	j := job()
	j.Kind = people.Debit
	j.Mandates = []string{"mandate"}
	j.Measure = time.Minute
	return bank, j
}

func TestServe_ARemoteLoadStopsWhenItsInputEnds(t *testing.T) {
	bank, j := debits(t)
	f := func(end, want error) {
		t.Helper()
		var in, out bytes.Buffer
		_ = json.NewEncoder(&in).Encode(order{Bank: bank, Jobs: []people.Job{j}})
		_ = json.NewEncoder(&in).Encode(order{Start: time.Now()})
		err := Serve(t.Context(), io.MultiReader(&in, iotest.ErrReader(end)), &out)
		if !errors.Is(err, want) || !strings.Contains(out.String(), context.Canceled.Error()) {
			t.Errorf("after %v: %v, said %.200q", end, err, &out)
		}
	}
	f(io.EOF, nil)
	f(io.ErrClosedPipe, io.ErrClosedPipe)
}

func TestProcesses_EndEarlyOnlyTheRunThatIsToldTo(t *testing.T) {
	bank, j := debits(t)
	p := children(t, 2, "serve")
	f := func(measure time.Duration, early bool) {
		t.Helper()
		j.Measure = measure
		end := make(chan struct{})
		if early {
			close(end)
		}
		o, err := p.Run(t.Context(), bank, []people.Job{j}, func() {}, end)
		if err != nil {
			t.Fatal(err)
		}
		if r := o[0].Load; r.Offered == 0 || (r.Elapsed < measure) != early {
			t.Errorf("early %v: %d offered in %v of %v", early, r.Offered, r.Elapsed, measure)
		}
	}
	f(time.Second/2, false)
	f(time.Minute, true)
	f(time.Second/2, false)
}

func TestProcesses_ErrorsNameTheProcess(t *testing.T) {
	if _, err := children(t, 2, "serve").Run(t.Context(), noBank(t), []people.Job{job()}, func() {}, nil); err == nil ||
		!strings.Contains(err.Error(), "process 1 of 2") || !strings.Contains(err.Error(), "process 2 of 2") || !strings.Contains(err.Error(), "none.pem") {
		t.Errorf("%v", err)
	}
	if _, err := children(t, 1, "die").Run(t.Context(), noBank(t), []people.Job{job()}, func() {}, nil); err == nil || !strings.Contains(err.Error(), "process 1 of 1") {
		t.Errorf("%v", err)
	}
}

func TestProcesses_EndWhenTheRunIsCancelled(t *testing.T) {
	p := children(t, 2, "serve")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := p.Run(ctx, noBank(t), []people.Job{job()}, func() {}, nil); err == nil {
		t.Error("a cancelled run returned no error")
	}
}

func TestStart_RefusesInvalidNumbersOfProcesses(t *testing.T) {
	for _, n := range []int{0, ProcessesMax + 1} {
		if _, err := Start(n, func() *exec.Cmd { return nil }); err == nil {
			t.Errorf("%d processes are taken", n)
		}
	}
}
