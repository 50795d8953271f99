package people

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"netbank/bench/audit"
	"netbank/bench/load"
)

// debitBank answers the requests for each idempotency key with a script, and records them.
type debitBank struct {
	script []string // statuses of debits, or "503", or "" to hang up
	lock   sync.Mutex
	seen   map[string][]string // by key: path and body of each request
}

func (b *debitBank) dial(context.Context) (net.Conn, error) {
	client, server := net.Pipe()
	go b.serve(server)
	return client, nil
}

func (b *debitBank) serve(c net.Conn) {
	defer c.Close()
	for in := bufio.NewReader(c); ; {
		r, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		body, _ := io.ReadAll(r.Body)
		key := r.Header.Get("Idempotency-Key")
		b.lock.Lock()
		next := b.script[len(b.seen[key])]
		b.seen[key] = append(b.seen[key], r.URL.Path+" "+string(body))
		b.lock.Unlock()
		status, answer := 201, fmt.Sprintf(`{"paymentId":%q,"transactionStatus":%q,"version":2}`, key, next)
		switch next {
		case "":
			return
		case "503":
			status, answer = 503, "{}"
		}
		fmt.Fprintf(c, "HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s", status, len(answer), answer)
	}
}

func TestADebitIsRepeatedWithItsKeyAndCountsOnlyIfSettled(t *testing.T) {
	f := func(want load.Outcome, told string, script ...string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			b := &debitBank{script: script, seen: make(map[string][]string)}
			dialer := load.Dialer{Dial: b.dial}
			p, err := prepareAt(t.Context(), demoOf(0), &Doors{Customer: dialer, Partner: dialer, PartnerHost: "api.bank.example"}, Job{
				Name: "debits", Kind: Debit, Seed: 1, Mandates: []string{"a", "b"}, Curve: load.Constant(30), Measure: time.Second, Grace: time.Minute, Connections: 4, Habits: Impatient(),
			})
			if err != nil {
				t.Fatal(err)
			}
			o, err := p.Run(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			r, all := o.Load, len(b.seen)
			counted := map[load.Outcome]int64{load.Completed: r.Completed, load.Refused: r.Refused, load.Failed: r.Failed, load.InDoubt: r.InDoubt}
			if all == 0 || r.Offered != int64(all) || counted[want] != r.Offered {
				t.Errorf("%q: %d keys for %d debits, which ended as %v", script, all, r.Offered, counted)
			}
			paths := make(map[string]bool)
			for key, requests := range b.seen {
				if len(requests) != len(script) || len(slices.Compact(requests)) != 1 {
					t.Errorf("%q: the requests with key %s: %q", script, key, requests)
				}
				if slices.Contains(o.Told, audit.Told{Payment: key, Source: audit.ByAPI, Status: told, Version: 2}) != (told != "") {
					t.Errorf("%q: the audit gets %v for %s", script, o.Told, key)
				}
				paths[strings.Fields(requests[0])[0]] = true
			}
			if !paths["/v1/mandates/a/debits"] || !paths["/v1/mandates/b/debits"] {
				t.Errorf("%q: the debits went to %v", script, paths)
			}
		})
	}
	f(load.Completed, "ACSC", "ACSC")
	f(load.Completed, "ACSC", "", "503", "ACSC")
	f(load.Refused, "", "503", "503", "503")
	f(load.Failed, "RJCT", "RJCT")
	f(load.InDoubt, "PDNG", "PDNG")
}

func TestChargeUntilFinal_RepeatsWhileTheOutcomeIsOpenAndCountsWhy(t *testing.T) {
	f := func(want load.Outcome, repeated map[string]int64, script ...string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			b := &debitBank{script: script, seen: make(map[string][]string)}
			pool, err := load.NewPool(t.Context(), load.Dialer{Dial: b.dial}, 1)
			if err != nil {
				t.Fatal(err)
			}
			defer pool.Close()
			var repeats Repeats
			v := (&Doors{PartnerHost: "api.bank.example"}).Maker(1).ChargeUntilFinal(t.Context(), pool.Clients[0], []string{"a"}, 0, NewWords(1), &repeats)
			if got := repeats.Take(); v.Outcome != want || !maps.Equal(got, repeated) || len(b.seen) != 1 {
				t.Errorf("%q: ended as %v after the repeats %v, with %d keys", script, v, got, len(b.seen))
			}
		})
	}
	f(load.Completed, nil, "ACSC")
	f(load.Failed, nil, "RJCT")
	f(load.Completed, map[string]int64{"connection ended": 1, "status 503": 2, "not known yet": 1}, "", "503", "PDNG", "503", "ACSC")
	f(load.Refused, map[string]int64{"status 503": chargeTries - 1}, slices.Repeat([]string{"503"}, chargeTries)...)
}
