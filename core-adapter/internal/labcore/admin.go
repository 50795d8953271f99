package labcore

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"time"
)

// Bounds of an admin port.
const (
	SettingsBodyMax = 64 << 10        // bytes of a model or of faults
	AccountsBodyMax = 1 << 30         // bytes of POST /accounts; enough for four million lines
	adminTimeout    = 5 * time.Minute // for sending a request
	adminCallsMax   = 64              // at once; more are answered 503
)

// Account is a line of POST /accounts.
type Account struct {
	Number          string `json:"number"`
	Currency        string `json:"currency"`
	BalanceMinor    int64  `json:"balanceMinor"`
	DebitLimitMinor int64  `json:"debitLimitMinor,omitempty"`
}

// Reference is a line of GET /ledger/references. A refund has a line of its own, with RefundOf. Its DebitedMinor and Debits
// are 0, and it changes nothing in the line of its original.
type Reference struct {
	Reference    string `json:"reference"` // RRN, field 37
	PaymentID    string `json:"paymentId"`
	DebitedMinor int64  `json:"debitedMinor"` // 0 unless the money moved; a reversal does not reduce it
	Currency     string `json:"currency"`
	Status       string `json:"status"` // debited, refunded, declined, reversed, voided
	Reversed     bool   `json:"reversed"`
	Debits       int    `json:"debits"` // debit postings: 0 or 1
	Code         string `json:"code"`   // first answer
	Minor        int64  `json:"-"`      // the amount asked for, whether or not it moved

	RefundOf      string `json:"refundOf,omitempty"`      // RRN of the original debit, whatever became of the refund
	RefundedMinor int64  `json:"refundedMinor,omitempty"` // 0 unless the money was credited; a reversal does not reduce it
	Refunds       int    `json:"refunds,omitempty"`       // refund postings: 0 or 1
}

// References calls each for every reference of a ledger, and stops at the first error.
type References func(each func(*Reference) error) error

// byPaymentID puts the payment's ID in the place of the reference, wherever the core was told one.
func (all References) byPaymentID(each func(*Reference) error) error {
	return all(func(r *Reference) error {
		line := *r
		line.Reference = cmp.Or(r.PaymentID, r.Reference)
		return each(&line)
	})
}

// HandleReferences adds GET /ledger/references and GET /end-of-day to an admin port.
func HandleReferences(mux *http.ServeMux, all References) {
	mux.HandleFunc("GET /ledger/references", func(w http.ResponseWriter, r *http.Request) {
		only := r.URL.Query().Get("paymentId")
		w.Header().Set("Content-Type", "application/x-ndjson")
		out := bufio.NewWriterSize(w, 64<<10)
		lines := json.NewEncoder(out)
		abortOn(all(func(line *Reference) error {
			if only != "" && line.PaymentID != only {
				return nil
			}
			return lines.Encode(line)
		}))
		abortOn(out.Flush())
	})
	mux.HandleFunc("GET /end-of-day", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/csv")
		lines, both := all, r.URL.Query().Get("ids") == "both"
		if r.URL.Query().Has("ids") && !both {
			lines = all.byPaymentID
		}
		abortOn(writeEndOfDay(w, lines, both))
	})
}

// abortOn ends the connection after an error, so that the client does not mistake a part for the whole.
func abortOn(err error) {
	if err != nil {
		panic(http.ErrAbortHandler)
	}
}

// AdminServer returns the server of an admin port.
func AdminServer(h http.Handler) *http.Server {
	return &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: adminTimeout, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10}
}

// GuardAdmin protects the handler of an admin port from browsers and from too many calls.
func GuardAdmin(next http.Handler) http.Handler { return NoBrowsers(AtMost(adminCallsMax, next)) }

// NoBrowsers rejects requests from browsers. Otherwise a page of any site could make a browser send a request to the
// loopback address, by a form or by a name of its own that resolves to it.
func NoBrowsers(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := r.Host
		if _, _, err := net.SplitHostPort(host); err != nil {
			host = net.JoinHostPort(host, "80")
		}
		if !Loopback(host) || r.Header.Get("Origin") != "" {
			http.Error(w, "this port is for programs on this machine: call it as 127.0.0.1, without an Origin", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// AtMost serves at most this many calls at once.
func AtMost(calls int, next http.Handler) http.Handler {
	seats := make(chan struct{}, calls)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case seats <- struct{}{}:
			defer func() { <-seats }()
			next.ServeHTTP(w, r)
		default:
			http.Error(w, fmt.Sprintf("%d calls are under way at this port; ask again", calls), http.StatusServiceUnavailable)
		}
	})
}

// AnswerJSON answers with one JSON value.
func AnswerJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(v)
}

// Refuse answers a request that is wrong or too large.
func Refuse(w http.ResponseWriter, err error) {
	status := http.StatusBadRequest
	if large := new(http.MaxBytesError); errors.As(err, &large) {
		status = http.StatusRequestEntityTooLarge
	}
	http.Error(w, err.Error(), status)
}

// DecodeOne decodes one JSON object without unknown fields.
func DecodeOne(from io.Reader, body any) error {
	in := json.NewDecoder(from)
	in.DisallowUnknownFields()
	if err := in.Decode(body); err != nil {
		return fmt.Errorf("the body is no such JSON object: %w", err)
	}
	if _, err := in.Token(); err != io.EOF {
		return errors.New("something follows the JSON object")
	}
	return nil
}

// Loopback reports whether an address belongs to this machine only. Names other than localhost are not looked up.
func Loopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && (host == "localhost" || net.ParseIP(host).IsLoopback())
}

// Listen listens on a TCP address. what names the port in an error.
func Listen(addr, what string) (net.Listener, error) {
	l, err := net.Listen("tcp", addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("%s cannot listen on %s: another process has that port; stop it or choose another address (%w)", what, addr, syscall.EADDRINUSE)
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot listen on %s: %w", what, addr, err)
	}
	return l, nil
}
