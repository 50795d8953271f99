package banktest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/cluster/journal"
	"netbank/frontend/report"
)

// reportedSale lets customers come, and notes what they meet, to compare it with the monthly report.
type reportedSale struct {
	*Bank
	came      int
	customers sync.WaitGroup
	stopped   atomic.Bool // those in line go home

	mu         sync.Mutex
	waits      []time.Duration // of those who were let in after a wait
	turnedAway uint64
}

// runReportedSale opens a bank whose core does perSecond payments, and whose line takes nobody for more than a minute.
func runReportedSale(t *testing.T, customers, perSecond int, test func(*reportedSale)) {
	Simulate(t, func(m Machine) {
		s := &reportedSale{Bank: Prepare(m, customers)}
		s.Dev.CoreModel = "fixed:500ms"
		s.SetSeats(perSecond / 2) // this core has no peak of its own
		s.OpenGateway()
		s.Open()
		s.Operate(0, strings.Fields("policy set --reason=sale --yes --line-wait-max=60s"))
		test(s)
	})
}

// come lets customers come at even intervals.
func (s *reportedSale) come(perSecond int, lasts time.Duration) {
	for range perSecond * int(lasts/time.Second) {
		i := s.came
		s.came++
		s.customers.Go(func() {
			if err := s.visit(i); err != nil {
				s.T.Errorf("customer %d: %v", i, err)
			}
		})
		time.Sleep(time.Second / time.Duration(perSecond))
	}
}

func (s *reportedSale) visit(i int) error {
	created, err := s.Partner.Create(Order("sale"), fmt.Sprint("sale-", i))
	if err != nil {
		return err
	}
	c, came := s.Customer(i), time.Now()
	page, err := c.Open(created.Link)
	waited := false
	for err == nil && showsPlace(page) && !s.stopped.Load() {
		waited = true
		time.Sleep(page.In)
		page, err = c.Open(s.Demo.Customer.URL + page.Again)
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	if strings.Contains(page.Name, "line-too-long") {
		s.turnedAway++
	} else if waited {
		s.waits = append(s.waits, time.Since(came))
	}
	s.mu.Unlock()
	if page.Asks("current-password") != nil {
		_, _ = c.Pay(created.Link, false) // it may fail in an outage; it is only here to load the core
	}
	return nil
}

func showsPlace(page *flow.Page) bool {
	return strings.HasPrefix(page.Name, "line") && strings.Contains(page.Again, "/wait")
}

// report returns the bank's report, once the node has committed its refusals.
func (s *reportedSale) report() (r report.Report) {
	time.Sleep(2 * time.Second)
	must(s.T, json.Unmarshal([]byte(s.Operate(0, []string{"report", s.month(), "--format=json"})), &r))
	return r
}

func (s *reportedSale) month() string { return time.Now().Format("2006-01") }

// wantWaits compares the reports of the bank and the partner with what the customers have met.
func (s *reportedSale) wantWaits(medianAtLeast time.Duration) {
	s.T.Helper()
	s.customers.Wait()
	if len(s.waits) == 0 {
		s.T.Fatal("nobody has waited")
	}
	slices.Sort(s.waits)
	median := s.waits[(len(s.waits)-1)/2]
	if median < medianAtLeast {
		s.T.Fatalf("the median wait was only %v", median)
	}
	var own report.Report
	must(s.T, s.Partner.Report(s.month(), &own))
	for _, w := range []*report.Waits{s.report().Waits, own.Waits} {
		if w == nil || w.Count != uint64(len(s.waits)) {
			s.T.Fatalf("%d customers have waited, and the report has %+v", len(s.waits), w)
		}
		if got := w.Percentiles[0]; median.Milliseconds() <= got.AboveMs || median.Milliseconds() > *got.AtMostMs {
			s.T.Errorf("the median wait was %v, and is reported as %v", median, got.Bounds)
		}
	}
}

func refusedAs(r report.Report, refusal journal.Refusal) uint64 {
	return r.Refusals.Reasons[refusal].Redirect
}

// After an outage, a large core has room for all who wait. So the line opens, and nobody needs a turn.
func TestReport_ShowsWaitsThatEndWhenTheLineOpens(t *testing.T) {
	runReportedSale(t, 30, 1000, func(s *reportedSale) {
		s.Core.Kill()
		time.Sleep(10 * time.Second)
		s.come(1, 30*time.Second)
		s.StartCore()
		s.wantWaits(10 * time.Second)
	})
}

func TestReport_HasARateThatCountsRefusedDebits(t *testing.T) {
	runReportedSale(t, 1, 6, func(s *reportedSale) {
		mandate := s.Link(s.Customer(0), "mandate")
		debit := func(key string) error {
			_, err := s.Partner.Debit(mandate, &flow.Debit{EndToEndID: key, Amount: "1.00", Currency: "CNY"}, key)
			return err
		}
		for _, key := range []string{"1", "2", "3"} {
			must(t, debit(key))
		}
		s.Core.Kill()
		time.Sleep(20 * time.Second)
		if debit("4") == nil {
			t.Fatal("a debit was taken without a core")
		}
		r := s.report()
		debits := r.Channels[journal.KindDebit]
		if *debits.SuccessRate != 1 || *debits.BankSuccessRate != 1 || *debits.RequestSuccessRate != 0.75 {
			t.Errorf("the rates are %v, %v and %v", *debits.SuccessRate, *debits.BankSuccessRate, *debits.RequestSuccessRate)
		}
		if r.Refusals.Reasons[journal.RefusedUnavailable].Debit != 1 {
			t.Errorf("the refusals are %+v", r.Refusals)
		}
	})
}
