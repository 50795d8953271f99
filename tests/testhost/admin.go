package main

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
)

const bodyMax = 64 << 20 // bytes of a request to the admin port

func (h *host) admin() http.Handler {
	mux := http.NewServeMux()
	// The answer is built under the lock and sent without it, so that a slow reader does not stop the host.
	get := func(path string, write func(io.Writer, *http.Request) error) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
			var out bytes.Buffer
			h.mu.Lock()
			err := write(&out, r)
			h.mu.Unlock()
			if err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
				return
			}
			w.Write(out.Bytes())
		})
	}
	get("/status", func(w io.Writer, _ *http.Request) error { return json.NewEncoder(w).Encode(h.status) })
	get("/behaviour", func(w io.Writer, _ *http.Request) error { return json.NewEncoder(w).Encode(h.behaviour) })
	get("/ledger", func(w io.Writer, _ *http.Request) error { return json.NewEncoder(w).Encode(h.book.sums()) })
	get("/ledger/references", func(w io.Writer, _ *http.Request) error { return h.book.writeReferences(w) })
	get("/end-of-day", func(w io.Writer, _ *http.Request) error { return h.book.writeEndOfDay(w) })
	get("/accounts/{number}", func(w io.Writer, r *http.Request) error {
		a, exists := h.book.account(r.PathValue("number"))
		if !exists {
			return errors.New("no such account")
		}
		return json.NewEncoder(w).Encode(map[string]int64{"balanceMinor": h.book.balance(a)})
	})
	mux.HandleFunc("PUT /behaviour", func(w http.ResponseWriter, r *http.Request) {
		if err := h.behave(r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})
	mux.HandleFunc("POST /sign-off", func(http.ResponseWriter, *http.Request) { h.endSessions(true) })
	mux.HandleFunc("POST /forget-sessions", func(http.ResponseWriter, *http.Request) { h.endSessions(false) })
	mux.HandleFunc("POST /accounts", h.openAccounts)
	return http.MaxBytesHandler(http.NewCrossOriginProtection().Handler(mux), bodyMax)
}

func (h *host) openAccounts(w http.ResponseWriter, r *http.Request) {
	counts := map[string]int{"opened": 0, "existing": 0}
	for in := json.NewDecoder(r.Body); ; {
		var a account
		if err := in.Decode(&a); err == io.EOF {
			break
		} else if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		h.mu.Lock()
		if _, ok := h.book.accounts[a.Number]; ok {
			counts["existing"]++
		} else {
			h.book.write(record{Account: &a})
			counts["opened"]++
		}
		h.mu.Unlock()
	}
	json.NewEncoder(w).Encode(counts)
}

type currencySum struct {
	Clearing int64 `json:"clearingMinor"` // debit postings less credit postings
}

type sums struct {
	References int                    `json:"references"`
	Debited    int                    `json:"debited"`
	Refunded   int                    `json:"refunded,omitempty"`
	Balanced   bool                   `json:"balanced"` // each debited or refunded reference moved its money once, and no other moved any
	Currencies map[string]currencySum `json:"currencies"`
}

func (b *book) sums() sums {
	s := sums{References: len(b.entries), Balanced: true, Currencies: map[string]currencySum{}}
	for _, e := range b.entries {
		s.Currencies[e.Currency] = currencySum{s.Currencies[e.Currency].Clearing + e.net()}
		want := 0
		switch e.Status {
		case debited:
			s.Debited++
			want = 1
		case refunded:
			s.Refunded++
			want = 1
		}
		s.Balanced = s.Balanced && e.Debits+e.Refunds-e.Credits == want
	}
	return s
}

func (b *book) writeReferences(w io.Writer) error {
	out := json.NewEncoder(w)
	for _, reference := range slices.Sorted(maps.Keys(b.entries)) {
		e := b.entries[reference]
		line := struct {
			entry
			Reversed bool `json:"reversed"`
		}{e, e.Status == reversed || e.Status == voided}
		if err := out.Encode(line); err != nil {
			return err
		}
	}
	return nil
}

func (b *book) writeEndOfDay(w io.Writer) error {
	rows := [][]string{{"reference", "amount", "currency", "state"}}
	for _, reference := range slices.Sorted(maps.Keys(b.entries)) {
		e := b.entries[reference]
		minor, state := e.Minor, e.Status
		if state == debited {
			minor = e.DebitedMinor
		} else if state == voided {
			state = reversed
		}
		c, _ := findCurrency(e.Currency)
		amount := fmt.Sprintf("%0*d", c.decimals+1, minor)
		if point := len(amount) - c.decimals; c.decimals > 0 {
			amount = amount[:point] + "." + amount[point:]
		}
		rows = append(rows, []string{reference, amount, e.Currency, state})
	}
	return csv.NewWriter(w).WriteAll(rows)
}
