//go:build slow

package banktest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"netbank/cluster/verdict"
	"netbank/frontend/ops"
	"netbank/internal/health"
)

// runSale runs a bank that books later, whose core takes five payments a second. Customers come at a steady rate from the start
// of the test, each for one payment with bookBy in ten minutes.
func runSale(t *testing.T, perSecond, seconds int, test func(*Bank), flags ...string) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, perSecond*seconds)
		b.Flags = append(flags, "--book-later=1h")
		b.Dev.CoreModel = "fixed:200ms"
		b.SetSeats(1)
		b.OpenGateway()
		b.Open()
		time.Sleep(3 * time.Second) // until the archive is current
		for i := range perSecond * seconds {
			customer := b.Customer(i)
			arrival := time.AfterFunc(time.Duration(i)*time.Second/time.Duration(perSecond), func() {
				order := Order("sale")
				order.BookBy = time.Now().Add(10 * time.Minute)
				if created, err := b.Partner.Create(order, fmt.Sprint("sale-", i)); err == nil {
					_, _ = customer.Pay(created.Link, false) // the tests count what the bank has accepted
				}
			})
			defer arrival.Stop()
		}
		test(b)
	})
}

// eachSecond checks the status every second, and returns the last one.
func (b *Bank) eachSecond(seconds int, want func(*ops.Status) bool) (s *ops.Status) {
	b.T.Helper()
	for i := range seconds {
		time.Sleep(time.Second)
		s = new(ops.Status)
		must(b.T, b.Client(b.Token).Get(b.T.Context(), b.Demo.Operator.URL+"/api/v1/status", s))
		if !want(s) {
			b.T.Fatalf("after %d s: %+v\nbottleneck %+v\nbacklog %+v\n%q", i+1, s.Health, s.Bottleneck, s.Backlog, s.Advice)
		}
	}
	return s
}

func (b *Bank) wantMetrics(lines ...string) {
	b.T.Helper()
	metrics := string(b.Send(http.MethodGet, b.Demo.Operator.URL+"/metrics", ""))
	for _, line := range lines {
		if !strings.Contains(metrics, "\n"+line+"\n") {
			b.T.Errorf("the metrics lack %s", line)
		}
	}
}

func TestASaleInWhichEverybodyIsAcceptedRaisesNoAlarm_NorDoesTheEndOfItsBacklog(t *testing.T) {
	runSale(t, 20, 20, func(b *Bank) {
		calm := func(s *ops.Status) bool {
			warns := len(health.With(s.Conditions, health.Warning)) > 0
			return s.Health.Level == verdict.Good && !warns && !s.Line.Closed && !s.Bottleneck.WorkersHelp
		}
		link := b.createBookBy("watched", time.Hour).Link
		s := b.eachSecond(20, calm)
		if minute := s.Health.LastMinute; minute.Offered < 3*minute.Settled {
			t.Errorf("%+v is no sale", minute)
		}
		b.Operate(0, []string{"status"}, "forecast: booked within")
		b.wantMetrics(fmt.Sprint("netbank_journal_backlog_forecast_seconds ", s.Backlog.ForecastSeconds), "netbank_journal_backlog_late_partners 0")
		forecast := time.Now().Add(s.Backlog.Forecast())
		for watcher := b.Customer(0); s.Backlog != nil; s = b.eachSecond(1, calm) {
			for range 5 { // as the pages of those who wait for their receipts do
				_, err := watcher.Open(link)
				must(t, err)
			}
		}
		if late := time.Since(forecast); late > 0 {
			t.Errorf("the backlog has outlasted its forecast by %v", late)
		}
		b.eachSecond(45, calm)
	})
}

func TestIfOnlyPasswordsLimitASale_TheStatusAsksForWorkers_AlsoInAnOutage(t *testing.T) {
	runSale(t, 15, 40, func(b *Bank) {
		const words = "Only password checks keep customers with bookBy in line"
		time.Sleep(15 * time.Second)
		b.eachSecond(10, func(s *ops.Status) bool { return s.Health.Cause == verdict.SignInStorm && s.Bottleneck.WorkersHelp })
		b.Operate(0, []string{"status"}, words)
		b.Core.Kill()
		time.Sleep(2 * time.Second)
		b.eachSecond(20, func(s *ops.Status) bool { return s.Health.Cause == verdict.CoreUnreachable && s.Bottleneck.WorkersHelp })
		if said := b.Operate(0, []string{"status"}, words, "Add workers"); strings.Contains(said, "no help:") {
			t.Error(said)
		}
		time.Sleep(time.Minute) // until the forecast no longer fits, and those who are left wait for the core
		b.eachSecond(10, func(s *ops.Status) bool { return s.Bottleneck.What == "core" && s.Health.Text.NoHelp != "" })
	}, "--sign-ins=8")
}

func TestAnOutageIsFailing_ButSaysThatPaymentsAreAccepted(t *testing.T) {
	f := func(name, faults string) {
		t.Run(name, func(t *testing.T) {
			runSale(t, 1, 170, func(b *Bank) {
				time.Sleep(5 * time.Second)
				b.Faults(faults)
				time.Sleep(30 * time.Second)
				s := b.eachSecond(130, func(s *ops.Status) bool {
					return s.Health.Level == verdict.Failing && s.Health.Accepts && !s.Bottleneck.WorkersHelp
				})
				if s.Backlog.Length < 130 {
					t.Errorf("only %d payments are accepted", s.Backlog.Length)
				}
				said := b.Operate(0, []string{"status"}, "but those with bookBy are accepted")
				if strings.Contains(said, "confirm (breaker)\n") {
					t.Error(said)
				}
			})
		})
	}
	f("silent", `{"freeze":true}`)
	f("unavailable", `{"decline":"91"}`)
}

func TestPaymentsThatMayMissTheirBookByRaiseAWarningInTime(t *testing.T) {
	runSale(t, 1, 10, func(b *Bank) {
		b.Core.Kill()
		time.Sleep(time.Minute)
		b.wantMetrics("netbank_journal_backlog_late_partners 0")
		time.Sleep(5 * time.Minute)
		b.wantMetrics("netbank_journal_backlog_late_partners 1")
		b.Operate(0, []string{"status"}, "may miss their bookBy, and would then end unpaid: 2.", "[backlog-late]")
		b.StartCore()
		time.Sleep(time.Minute)
		b.wantMetrics("netbank_journal_backlog_late_partners 0", "netbank_journal_backlog_forecast_seconds 0")
		b.wantNoBacklogInStatus()
	})
}
