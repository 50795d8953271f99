package rush

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/bench/people"
	"netbank/cluster/verdict"
	"netbank/frontend/ops"
	"netbank/frontend/report"
	"netbank/internal/cli"
	"netbank/internal/exit"
)

// model is a bank whose line grows while more customers come than its workers can sign in.
type model struct {
	redirects, debits, line               float64
	workers                               int
	notice                                flow.Notice
	findings                              int
	silent, ignoresNotices                bool
	patients                              float64
	compared                              comparison
	singleLine, turnsPatientsAway         bool
	backlog                               float64
	coreCut, acceptsNothing, booksNothing bool
}

func (m *model) send(redirects, debits float64) { m.redirects, m.debits = redirects, debits }

func (m *model) sendPatients(rate float64) { m.patients = rate }

func (m *model) waits() comparison { return m.compared }

func (m *model) cutCore(_ context.Context, cut bool) error {
	m.coreCut = cut
	return nil
}

func (m *model) look(context.Context) (reading, error) {
	if m.silent {
		return reading{}, errors.New("no answer")
	}
	r := reading{level: verdict.Good, verdict: verdict.Text{Headline: "All is well"}, workers: m.workers, offered: m.redirects + m.debits}
	if time.Now().Before(m.notice.End) && !m.ignoresNotices {
		r.workers = 3
	}
	most := float64(r.workers * workerSignIns)
	m.line = max(m.line+(m.redirects-most)*lookEvery.Seconds(), 0)
	if r.line, r.settled = int(m.line), r.offered; r.line > 0 {
		r.level, r.verdict.Headline, r.settled, r.bottleneck = verdict.Degraded, "Some wait", most+m.debits, ops.Limit{What: "sign-in", Text: "the pool is full"}
	}
	switch {
	case m.coreCut && !m.acceptsNothing:
		m.backlog += m.redirects * lookEvery.Seconds()
	case !m.booksNothing:
		m.backlog = max(m.backlog-float64(coreCapacity)*lookEvery.Seconds(), 0)
	}
	r.backlog = int(m.backlog)
	if m.patients > 0 {
		shopper := people.Wait{Took: time.Duration(m.line/most) * time.Second, Paid: true}
		patient := people.Wait{Took: time.Second, Paid: !m.turnsPatientsAway}
		if m.singleLine {
			patient = shopper
		}
		m.compared.shop = append(m.compared.shop, shopper, shopper)
		m.compared.hospital = append(m.compared.hospital, patient)
	}
	return r, nil
}

func (m *model) netbank(_ context.Context, words ...string) (string, error) {
	m.workers = map[string]int{"out": emergencyWorkers, "in": 1}[words[1]]
	return "the command's output\n", nil
}

func (m *model) Announce(n *flow.Notice, _ string) (flow.Campaign, error) {
	m.notice = *n
	return m.Campaign("")
}

func (m *model) Campaign(string) (flow.Campaign, error) {
	return flow.Campaign{Status: "PARTIAL", Granted: []flow.Step{{TPS: 37}}, Offered: 901, Settled: 899}, nil
}

func (m *model) audit(context.Context) (*audit.Report, error) {
	return &audit.Report{Settled: 2345, Debited: 2345, FindingsCount: m.findings}, nil
}

func (m *model) report(context.Context) (report.Report, error) {
	return report.Report{Total: report.Outcomes{Created: 2350, Ended: 2347, Settled: 2345}}, nil
}

// toured is the result of a tour in virtual time.
type toured struct {
	text   string
	missed []string
	took   time.Duration
	err    error
}

func tourOf(t *testing.T, m model, interruptAfter time.Duration) (r toured) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), interruptAfter)
		defer cancel()
		var out strings.Builder
		m.workers = 1
		tour := &tour{bank: &m, out: &out, began: time.Now()}
		r.err = tour.run(ctx)
		r.text, r.missed, r.took = strings.Join(strings.Fields(out.String()), " "), tour.missed, time.Since(tour.began)
	})
	return r
}

func TestTheTourQuotesTheBankAtEachStep(t *testing.T) {
	r := tourOf(t, model{}, time.Hour)
	if r.err != nil || len(r.missed) > 0 || r.took > 3*time.Minute {
		t.Errorf("%+v", r)
	}
	rest := r.text
	for _, want := range []string{
		"“All is well.”", "A line has formed", "“Some wait.”", "the pool is full", `$ netbank scale out --to 6 --for 1h --reason "a sale"`, "the command's output", "nobody waits",
		"320 customers have confirmed", "2 s later the bank has sent the whole backlog",
		"20 patients, 20 paid", "in line was 1.0 s", "40 customers who came at the same time was 19.0 s", "does not stop the others",
		"$ netbank scale in", "PARTIAL, and grants 37", "3 workers serve already", "no line and no refusal", "901 payments offered, 899 settled", "2345 debited",
		"2350 payments created", "2 failed, 3 still open", "Simulated:",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing, or comes too early, in: %s", want, r.text)
		}
	}
}

func TestTheTourSaysWhatDidNotCome(t *testing.T) {
	r := tourOf(t, model{ignoresNotices: true}, time.Hour)
	if !slices.Equal(r.missed, []string{"workers ahead of the sale", "a sale without a queue"}) || strings.Contains(r.text, "no line and no refusal") || !strings.Contains(r.text, "customers waited in line") {
		t.Errorf("a bank that ignores notices: %+v", r)
	}
	for _, unfair := range []model{{singleLine: true}, {turnsPatientsAway: true}} {
		r = tourOf(t, unfair, time.Hour)
		if !slices.Equal(r.missed, []string{"the hospital's short wait"}) || strings.Contains(r.text, "does not stop the others") {
			t.Errorf("a sale that stops the hospital: %+v", r)
		}
	}
	for missed, m := range map[string]model{"a backlog": {acceptsNothing: true}, "the end of the backlog": {booksNothing: true}} {
		r = tourOf(t, m, time.Hour)
		if !slices.Equal(r.missed, []string{missed}) || strings.Contains(r.text, "the whole backlog") {
			t.Errorf("without %s: %+v", missed, r)
		}
	}
	r = tourOf(t, model{silent: true}, time.Hour)
	if r.err != nil || len(r.missed) != 9 || strings.Contains(r.text, "A line has formed") || !strings.Contains(r.text, "Not as expected in this run: calm; a line;") {
		t.Errorf("a silent bank: %+v", r)
	}
	if r = tourOf(t, model{findings: 1}, time.Hour); r.err == nil || strings.Contains(r.text, "no findings") {
		t.Errorf("a finding of the audit: %+v", r)
	}
}

func TestAnInterruptEndsTheTourAtOnceAndWithoutAComplaint(t *testing.T) {
	for at, whole := 100*time.Millisecond, tourOf(t, model{}, time.Hour).took; at < whole; at += 3 * time.Second {
		if r := tourOf(t, model{}, at); r.err == nil || r.took != at || len(r.missed) > 0 {
			t.Fatalf("after %v: %+v", at, r)
		}
	}
}

func TestBadFlagsAndATakenPortAreReportedBeforeAnythingStarts(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	f := func(c Command, code int, want string) {
		t.Helper()
		if err := c.Run(); cli.Code(err) != code || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	f(Command{OperatorAddr: taken.Addr().String()}, exit.CodeAddress, "another demo bank?), or choose another address: "+cli.Program("netbank-lab")+" rush --operator-addr")
	f(Command{OperatorAddr: "9090"}, exit.CodeUsage, "write host:port")
	f(Command{OperatorAddr: taken.Addr().String(), Pause: -time.Second}, exit.CodeUsage, "0s to 1h")
}
