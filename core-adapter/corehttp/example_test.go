package corehttp_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/corehttp"
)

// A connector sends a debit at most once, and only before its time to send by.
func Example() {
	server := httptest.NewServer(simulatedCore())
	defer server.Close()

	core, err := corehttp.Open(corehttp.Config{URL: server.URL})
	if err != nil {
		log.Fatal(err)
	}
	defer core.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := core.WaitUp(ctx); err != nil {
		log.Fatal(err)
	}

	// A node takes the reference from its journal.
	debit := coreadapter.Debit{Reference: coreadapter.NewTestReference(time.Now()), Account: "6222000000000000001", Minor: 12800, Currency: "CNY"}
	fmt.Println("too late:", core.Debit(ctx, debit, time.Now().Add(-time.Second)).Word)
	fmt.Println("in time:", core.Debit(ctx, debit, time.Now().Add(time.Minute)).Word)

	// Output:
	// too late: not-sent
	// in time: approved
}

// simulatedCore approves every debit, and books nothing.
func simulatedCore() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc(corehttp.PathHealth, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"status": "up"}`)
	})
	mux.HandleFunc(corehttp.PathDebit, func(w http.ResponseWriter, r *http.Request) {
		var debit corehttp.DebitRequest
		if err := json.NewDecoder(r.Body).Decode(&debit); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		fmt.Fprintf(w, `{"status": "approved", "reference": %q, "paymentId": %q}`, debit.Reference, debit.PaymentID)
	})
	return mux
}
