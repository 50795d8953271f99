//go:build benchmarks

package external

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"netbank/bench/demo"
	"netbank/bench/ports"
	"netbank/tests/programs"
)

// bank returns the data directory of a running demo bank: that of $NETBANK_DEMO, or else of one that it starts for the
// test.
func bank(t *testing.T) string {
	t.Helper()
	if data := os.Getenv("NETBANK_DEMO"); data != "" {
		return data
	}
	return newBank(t, "--core-model", "fixed:0", "--no-line") // wrk's thousands of pages would close the line for the next tool
}

// newBank starts a demo bank, and returns its data directory.
func newBank(t *testing.T, flags ...string) string {
	t.Helper()
	data := filepath.Join(t.TempDir(), "data")
	args := append([]string{"dev", "--alone", "--data-dir", data, "--customers", "40", "--password-hash", "cheap"}, flags...)
	start(t, exec.Command(programs.Lab, append(args, freeAddresses(t)...)...))
	return data
}

// freeAddresses returns flags that move each address of a demo bank to a free port.
func freeAddresses(t *testing.T) (flags []string) {
	t.Helper()
	names := []string{"--customer-addr", "--partner-addr", "--operator-addr", "--shop-addr", "--notify-addr", "--core-addr", "--core-admin"}
	for i, addr := range ports.ForTest(t, len(names)).Addrs {
		flags = append(flags, names[i], addr)
	}
	return flags
}

// start starts a demo bank, waits until it is ready, and stops it when the test ends.
func start(t *testing.T, lab *exec.Cmd) {
	t.Helper()
	said, err := os.Create(filepath.Join(t.TempDir(), "said"))
	if err != nil {
		t.Fatal(err)
	}
	defer said.Close()
	lab.Stdout, lab.Stderr = said, said
	lab.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := lab.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		_ = lab.Wait()
		close(ended)
	}()
	t.Cleanup(func() {
		_ = lab.Process.Signal(syscall.SIGTERM)
		select {
		case <-ended:
		case <-time.After(30 * time.Second):
			_ = syscall.Kill(-lab.Process.Pid, syscall.SIGKILL)
			<-ended
		}
	})
	for limit := time.After(time.Minute); ; {
		text, err := os.ReadFile(said.Name())
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(text, []byte("Ctrl-C")) {
			return
		}
		select {
		case <-ended:
			t.Fatalf("netbank-lab ended:\n%s", text)
		case <-limit:
			t.Fatalf("netbank-lab did not come up:\n%s", text)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// call runs a script and returns its output.
func call(t *testing.T, line string, args ...string) []byte {
	t.Helper()
	cmd := exec.Command("bash", append([]string{"-o", "pipefail", "-c", line, "bash"}, args...)...)
	var failure bytes.Buffer
	cmd.Stderr = &failure
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", line, err, out, failure.String())
	}
	return out
}

func decode(t *testing.T, text []byte, into any) {
	t.Helper()
	if err := json.Unmarshal(text, into); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
}

// Each script runs for about a second.
func TestScriptsDriveABank(t *testing.T) {
	needs(t, "bash", "jq", "curl", "wrk", "vegeta")
	data := bank(t)
	t.Run("wrk", func(t *testing.T) {
		out := bytes.TrimSpace(call(t, `./wrk.sh "$1" -t1 -c2 -d1s`, data))
		var said struct{ Requests, Refused, SocketErrors int64 }
		decode(t, out[bytes.LastIndexByte(out, '\n')+1:], &said)
		if said.Requests == 0 || said.Refused+said.SocketErrors != 0 { // timeouts are the machine's fault
			t.Errorf("%+v", said)
		}
	})
	t.Run("vegeta", func(t *testing.T) {
		for _, script := range []string{"status", "create", "page"} {
			var said struct {
				Requests    int64
				Success     float64
				StatusCodes map[string]int64 `json:"status_codes"`
			}
			decode(t, call(t, `"./vegeta-$2.sh" "$1" -rate=20 -duration=1s | vegeta report -type=json`, data, script), &said)
			if said.Requests == 0 || said.Success != 1 {
				t.Errorf("%s: %+v", script, said)
			}
		}
	})
	t.Run("k6", func(t *testing.T) {
		needs(t, "k6")
		summary := filepath.Join(t.TempDir(), "summary.json")
		var said struct {
			Metrics map[string]struct{ Count, Fails int64 }
		}
		call(t, `./k6.sh "$1" k6-flow.js -e RATE=4 -e DURATION=1s -e THINK=0 --summary-export "$2"`, data, summary)
		decode(t, []byte(read(t, summary)), &said)
		if m := said.Metrics; m["flows_paid"].Count == 0 || m["flows_lost"].Count+m["flows_refused"].Count != 0 {
			t.Errorf("%+v", m)
		}
		call(t, `./k6.sh "$1" k6-page.js -e RATE=20 -e DURATION=1s --summary-export "$2"`, data, summary)
		clear(said.Metrics)
		decode(t, []byte(read(t, summary)), &said)
		if m := said.Metrics; m["iterations"].Count == 0 {
			t.Errorf("%+v", m)
		}
	})
	t.Run("own", func(t *testing.T) {
		out := string(call(t, `RATE=20 DURATION=1s ./own.sh "$1" open`, data))
		if !strings.Contains(out, " 0 lost") {
			t.Error(out)
		}
	})
	t.Run("stall", func(t *testing.T) {
		if out := call(t, `./stall.sh "$1" 0 0.1 echo ran`, data); string(out) != "ran\n" {
			t.Errorf("%q", out)
		}
		call(t, `./payments.sh "$1" 1`, data) // the bank must still work
	})
}

// Three times as many customers come as the core can serve.
func TestFlowWaitsInTheLineAndInTheQueue(t *testing.T) {
	needs(t, "bash", "jq", "curl", "k6")
	data := newBank(t, "--core-seats", "1", "--core-fixed", "--core-model", "fixed:1s")
	summary := filepath.Join(t.TempDir(), "summary.json")
	call(t, `./k6.sh "$1" k6-flow.js -e RATE=3 -e DURATION=12s -e THINK=0 -e VUS=40 --summary-export "$2"`, data, summary)
	var said struct {
		Metrics map[string]struct{ Count int64 }
	}
	decode(t, []byte(read(t, summary)), &said)
	if m := said.Metrics; m["line_wait"].Count == 0 || m["queue_wait"].Count == 0 || m["flows_paid"] != m["iterations"] {
		t.Errorf("%+v", m)
	}
}

// The output of targets.sh is validated against the OpenAPI document like a real request. This needs jq.
func TestTargetsAreValidAndDifferentCreates(t *testing.T) {
	needs(t, "bash", "jq", "curl")
	d := demo.Demo{Version: demo.Version, Partner: demo.Partner{URL: "https://bank.example", RedirectURI: "http://127.0.0.1:1/return?a=b&c='d'"}}
	dir := t.TempDir()
	if err := d.Write(dir); err != nil {
		t.Fatal(err)
	}
	spec := document(t)
	item := spec.Paths.Value(createsAt)
	once := map[string]bool{}
	for range 2 {
		out, err := exec.Command("./targets.sh", dir, "3").Output()
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(out)) {
			var target struct {
				Method, URL string
				Header      http.Header
				Body        []byte
			}
			if err := json.Unmarshal([]byte(line), &target); err != nil {
				t.Fatalf("%v: %s", err, line)
			}
			r, err := http.NewRequestWithContext(t.Context(), target.Method, target.URL, strings.NewReader(string(target.Body)))
			if err != nil {
				t.Fatal(err)
			}
			for name, values := range target.Header {
				r.Header.Set(name, strings.Join(values, ","))
			}
			if err := openapi3filter.ValidateRequest(t.Context(), &openapi3filter.RequestValidationInput{
				Request: r,
				Route:   &routers.Route{Spec: spec, Path: createsAt, PathItem: item, Method: target.Method, Operation: item.GetOperation(target.Method)},
				Options: &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc},
			}); err != nil || target.URL != d.Partner.URL+createsAt || r.Header.Get("TPP-Redirect-URI") != d.Partner.RedirectURI {
				t.Errorf("%v: %s", err, line)
			}
			once[r.Header.Get("Idempotency-Key")], once[r.Header.Get("X-Request-ID")] = true, true
		}
	}
	if len(once) != 2*6 {
		t.Errorf("6 creates of two runs have %d keys and ids of 12", len(once))
	}
}

// needs fails the test if a program is missing. Only k6 is optional, and in short runs wrk and vegeta.
func needs(t *testing.T, programs ...string) {
	t.Helper()
	for _, p := range programs {
		_, err := exec.LookPath(p)
		onlyInLongRuns := p == "wrk" || p == "vegeta"
		switch {
		case err == nil:
		case p == "k6":
			t.Skip("k6 is not installed; bench/README.md says how to get it")
		case onlyInLongRuns && testing.Short():
			t.Skipf("%s is not installed; `make test-long` installs and runs it", p)
		default:
			t.Fatalf("%s is not installed; run `make needs`, or for JMeter, vegeta and wrk `make needs SWEEP=`", p)
		}
	}
}
