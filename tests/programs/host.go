package programs

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/internal/lab/harness"
)

const hostPackage = "netbank/tests/testhost"

// sharedHost returns the test host that all tests of the package use. Test sets it.
var sharedHost func() (string, error)

// lazyHost finds the test host in dir, or else builds it in scratch, on the first call.
func lazyHost(dir, scratch string) func() (string, error) {
	return sync.OnceValues(func() (string, error) {
		if path, err := exec.LookPath(filepath.Join(dir, "testhost")); err == nil {
			return path, nil
		}
		return filepath.Join(scratch, "testhost"), build(scratch, hostPackage)
	})
}

// Host is a running tests/testhost, whose package comment describes its flags and switches.
type Host struct {
	Addr  string // for ISO 8583
	Admin string // URL of the admin port

	t       testing.TB
	program string
	args    []string
	process *harness.Process
}

// StartHost starts a test host with an empty book, on free ports unless args name others. It ends with the test.
// In a package whose TestMain calls Test, the program is built only once.
func StartHost(t testing.TB, args ...string) *Host {
	t.Helper()
	dir := t.TempDir()
	find := sharedHost
	if find == nil {
		find = lazyHost(dir, dir)
	}
	program, err := find()
	if err != nil {
		t.Fatal(err)
	}
	addrs := ports.ForTest(t, 2).Addrs
	args = append([]string{"--book", filepath.Join(dir, "book"), "--listen", addrs[0], "--admin", addrs[1]}, args...)
	h := &Host{t: t, program: program, args: args}
	h.Start()
	return h
}

// Start starts the host again after Kill, with its book, its addresses and the flags of StartHost.
func (h *Host) Start() {
	h.t.Helper()
	h.process = Start(h.t, harness.Command{Program: h.program, Args: h.args})
	var admin string
	err := harness.Poll(h.t.Context(), func() (bool, error) {
		text, _ := os.ReadFile(h.process.Log)
		_, err := fmt.Sscanln(string(text), &h.Addr, &admin)
		return err == nil, h.process.Err()
	})
	if err != nil {
		h.t.Fatalf("the test host did not print its addresses: %v", err)
	}
	h.Admin = "http://" + admin
}

// Kill ends the host with SIGKILL, and waits.
func (h *Host) Kill() { h.process.Kill() }

// Behave replaces the host's switches; "{}" makes it correct.
func (h *Host) Behave(json string) {
	h.t.Helper()
	h.call(http.MethodPut, "/behaviour", json)
}

// Post has the host do what the admin port has at a path, such as /sign-off.
func (h *Host) Post(path string) {
	h.t.Helper()
	h.call(http.MethodPost, path, "")
}

// Get returns what the admin port has at a path, such as /end-of-day.
func (h *Host) Get(path string) []byte {
	h.t.Helper()
	return h.call(http.MethodGet, path, "")
}

func (h *Host) call(method, path, body string) []byte {
	h.t.Helper()
	// A kept connection would not survive Kill.
	admin := harness.Client{URL: h.Admin, Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	text, err := admin.Send(context.Background(), method, path, "", strings.NewReader(body))
	if err != nil {
		h.t.Fatalf("the test host, sent %q: %v", body, err)
	}
	return text
}

// HostStatus is what the host has counted since its process started.
type HostStatus struct {
	Connections, SignOns                   int
	Debits, Balances, Inquiries, Reversals int // requests
	Refunds                                int // requests
	LaterInquiries                         int // about references that were reversed
	Echoes                                 int // approved
	Sessionless                            int // requests that were declined because their session had ended
	Lost                                   int // requests and answers
	NetworkAnswered                        int // the host's own requests that were acknowledged
	Complaints                             []string
}

// Status returns the host's counters, and its complaints about wrong requests.
func (h *Host) Status() (s HostStatus) {
	h.t.Helper()
	if err := json.Unmarshal(h.Get("/status"), &s); err != nil {
		h.t.Fatal(err)
	}
	return s
}

// HostEntry is what the host's book says about a reference.
type HostEntry struct {
	Reference    string `json:"reference"`
	PaymentID    string `json:"paymentId"` // only on wires that carry it
	Status       string `json:"status"`    // debited, refunded, declined, reversed or voided
	Reversed     bool   `json:"reversed"`  // or voided
	Account      string `json:"account"`
	DebitedMinor int64  `json:"debitedMinor"` // by each posting
	Currency     string `json:"currency"`
	PayeeAccount string `json:"payeeAccount"`
	PayeeName    string `json:"payeeName"`
	Debits       int    `json:"debits"`  // postings
	Credits      int    `json:"credits"` // reversal postings

	RefundOf      string `json:"refundOf"` // the reference of a refund's original
	RefundedMinor int64  `json:"refundedMinor"`
	Refunds       int    `json:"refunds"` // postings
}

// Taken is what the reference has cost its account, in minor units.
func (e HostEntry) Taken() int64 {
	return int64(e.Debits-e.Credits)*e.DebitedMinor - int64(e.Refunds-e.Credits)*e.RefundedMinor
}

// Book returns the host's entries by reference.
func (h *Host) Book() map[string]HostEntry {
	h.t.Helper()
	book := make(map[string]HostEntry)
	for line := range bytes.Lines(h.Get("/ledger/references")) {
		var e HostEntry
		if err := json.Unmarshal(line, &e); err != nil {
			h.t.Fatal(err)
		}
		book[e.Reference] = e
	}
	return book
}
