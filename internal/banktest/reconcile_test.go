package banktest

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
)

// bookDebits makes n debits of CNY 1.00, and returns the core's lines about them.
func bookDebits(b *Bank, mandate string, n int) (lines []string) {
	b.T.Helper()
	book := func() string { return string(b.Send(http.MethodGet, b.Demo.Core.Admin+"/end-of-day", "")) }
	before := book()
	for range n {
		key := fmt.Sprint(time.Now().UnixMilli())
		_, err := b.Partner.Debit(mandate, &flow.Debit{EndToEndID: key, Amount: "1.00", Currency: "CNY"}, key)
		must(b.T, err)
	}
	for line := range strings.Lines(book()) {
		if !strings.Contains(before, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// reconcileDay returns the command that reconciles some lines as the file of a day.
func reconcileDay(b *Bank, day time.Time, lines []string, flags ...string) []string {
	file := b.File("core.csv", "reference,amount,currency,state\n"+strings.Join(lines, ""))
	return append([]string{"reconcile", file, "--date", day.Format(time.DateOnly)}, flags...)
}

// countFetched returns the address of a proxy of the operator port, which counts the payments that are fetched through it.
func countFetched(b *Bank, fetched *atomic.Int64) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: b.Dev.OperatorAddr})
	proxy.Transport = b.HTTP.Transport
	return strings.TrimPrefix(b.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := httptest.NewRecorder()
		if proxy.ServeHTTP(answer, r); r.URL.Path == "/api/v1/payments" {
			fetched.Add(int64(bytes.Count(answer.Body.Bytes(), []byte("\n"))))
		}
		w.WriteHeader(answer.Code)
		_, _ = answer.Body.WriteTo(w)
	})), "http://")
}

func TestABankOf131DaysReconcilesAsAYoungOne(t *testing.T) {
	Run(t, func(b *Bank) {
		var fetched atomic.Int64
		proxy, mandate, opened := countFetched(b, &fetched), b.Link(b.Customer(0), "1"), time.Now()
		reconcile := func(three []string) {
			b.T.Helper()
			fetched.Store(0)
			lines := []string{three[0], three[1], "000000123456,9000.00,CNY,debited\n"}
			b.OperateAt(proxy, b.Dev.OperatorTokenFile(), 1, reconcileDay(b, time.Now(), lines, "--dry-run"),
				"agrees on 2 payments", "Differences: 2", "debited CNY 9000.00", three[2][:12])
			if n := fetched.Load(); n != 3 {
				b.T.Errorf("%d payments were fetched, and the day has 3", n)
			}
		}
		first := bookDebits(b, mandate, 3)
		reconcile(first)
		var last []string
		for _, day := range []int{5, 20, 100, 131} { // in between nothing runs, because each virtual second costs real time
			b.Node.Stop(b.T)
			b.Core.Stop(b.T)
			time.Sleep(time.Until(opened.AddDate(0, 0, day)))
			b.StartCore()
			b.Start()
			last = bookDebits(b, mandate, 3)
		}
		for began := time.Now(); strings.Contains(b.Operate(0, []string{"payments", "--since", "2026-01-01"}), first[0][:12]); time.Sleep(time.Minute) {
			if time.Since(began) > 2*time.Hour {
				b.T.Fatal("the first day has not been pruned")
			}
		}
		reconcile(last)
		b.Operate(64, reconcileDay(b, opened, first), "that the journal has dropped")
	}, "--never-down", "--archive=") // an archive would double the cost of the long wait for pruning
}

func TestAWrongFileMarksNothingUnlessTheOperatorInsists(t *testing.T) {
	Run(t, func(b *Bank) {
		lines := bookDebits(b, b.Link(b.Customer(0), "1"), 12)
		b.Operate(64, reconcileDay(b, time.Now(), lines[:2]), "10 of the period's 12 payments differ", "--force", lines[11][:12])
		b.Operate(64, reconcileDay(b, time.Now(), lines[:2], "--json"), `"distrusted":"10 of`)
		b.Operate(1, reconcileDay(b, time.Now(), lines[:2], "--force"), "10 new, 0 listed before")
		b.Operate(0, []string{"audit"}, "--force core.csv")
	})
}

func TestLostPaymentsAreExpectedToDifferButAWrongFileCoversNoGap(t *testing.T) {
	Run(t, func(b *Bank) {
		mandate := b.Link(b.Customer(0), "1")
		kept, backup := bookDebits(b, mandate, 10), b.Backup()
		lost := bookDebits(b, mandate, 11)
		b.Restore(backup)
		b.Operate(64, reconcileDay(b, time.Now(), lost), "10 of the period's 10 payments differ")
		b.Operate(1, reconcileDay(b, time.Now(), lost, "--force"), "covered   nothing")
		if said := b.Operate(1, reconcileDay(b, time.Now(), append(kept, lost...)), "Differences: 11"); strings.Contains(said, "covered   nothing") {
			b.T.Error(said)
		}
	}, "--hold-payments=false") // as in a bank that was upgraded, where no count tells a wrong file
}
