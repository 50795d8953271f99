package chaos

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// steadyAttempts returns ten payments a second for an hour, which fail in one span.
func steadyAttempts(failFrom, failUntil time.Duration) (all []attempt) {
	for at := time.Duration(0); at < time.Hour; at += 100 * time.Millisecond {
		all = append(all, attempt{at: at, settled: at < failFrom || at > failUntil})
	}
	return all
}

func TestADayFailsIfPaymentsRecoverLate(t *testing.T) {
	f := func(role string, failFrom, failUntil time.Duration, passes bool) {
		t.Helper()
		p := planDay(time.Hour)[0] // from 200 s, repaired at 350 s, until 400 s
		p.role = role
		if err := p.judge(channel{attempts: steadyAttempts(failFrom*time.Second, failUntil*time.Second)}); (err == nil) != passes {
			t.Errorf("at the %s, with failures from %d to %d s: %v", role, failFrom, failUntil, err)
		}
	}
	f(atLeader, 199, 215, true)
	f(atLeader, 199, 216, false)
	f(atLeader, 300, 301, false)
	f(atLeader, 349, 355, true)
	f(atLeader, 350, 370, false)
	f(atLeader, 399, 420, true) // the next fault
	f(atCore, 200, 360, true)
	f(atCore, 200, 370, false)
}

func TestAPaymentOnThePagesIsJudgedFromItsTurn(t *testing.T) {
	debits, pages, later := byChannel([]attempt{
		{kind: plainDebit, settled: true},
		{kind: shopPayment, settled: true, at: time.Second, waited: time.Minute, took: time.Minute + paymentTimeMax},
		{kind: firstDebit, settled: true, waited: time.Minute, took: time.Minute + paymentTimeMax + 1},
		{kind: hospitalPayment, waited: time.Minute, took: time.Minute},
		{kind: laterPayment},
	})
	if len(debits.attempts) != 1 || len(pages.attempts) != 3 || len(later.attempts) != 1 {
		t.Fatalf("%d debits, %d on the pages, and %d with bookBy", len(debits.attempts), len(pages.attempts), len(later.attempts))
	}
	if first := pages.attempts[0]; first.at != time.Minute+time.Second || !first.inTime() || countFailed(pages.attempts) != 2 {
		t.Errorf("%+v", pages.attempts)
	}
}

func TestAFailureCountsBeforeTheLine_OnlyIfThePaymentWasInTimeFromItsTurn(t *testing.T) {
	const settles, fails = true, false
	f := func(beforeLine, afterLine time.Duration, settled bool, wantAt time.Duration) {
		t.Helper()
		took := beforeLine + time.Minute + afterLine
		_, pages, _ := byChannel([]attempt{{kind: shopPayment, settled: settled, beforeLine: beforeLine, waited: time.Minute, took: took}})
		if a := pages.attempts[0]; a.at != wantAt || a.inTime() {
			t.Errorf("%v before the line and %v after it: %+v", beforeLine, afterLine, a)
		}
	}
	f(7*time.Second, time.Second, settles, 0)
	f(2*time.Second, 4*time.Second, settles, 0)
	f(time.Second, 7*time.Second, settles, time.Minute)
	f(7*time.Second, 6*time.Second, settles, time.Minute)
	f(7*time.Second, time.Second, fails, time.Minute)
}

func TestADayFailsWithoutALine_OrIfTheHospitalWaitsInIt(t *testing.T) {
	begins, _ := planSale(time.Hour)
	f := func(shopWait, hospitalWait time.Duration, passes bool) {
		t.Helper()
		err := judgeSale(time.Hour, []attempt{
			{kind: shopPayment, at: begins, waited: shopWait},
			{kind: hospitalPayment, at: begins, waited: hospitalWait},
			{kind: hospitalPayment, at: begins - 1, waited: time.Hour},
		})
		if (err == nil) != passes {
			t.Errorf("the shop waits for %v, and the hospital for %v: %v", shopWait, hospitalWait, err)
		}
	}
	f(time.Minute, time.Second, true)
	f(time.Minute, time.Minute, false)
	f(0, 0, false)
}

func TestADayFailsIfCustomersWithBookByWaitInLine(t *testing.T) {
	begins, _ := planSale(time.Hour)
	f := func(wait time.Duration, passes bool) {
		t.Helper()
		err := judgeSale(time.Hour, []attempt{{kind: shopPayment, at: begins, waited: time.Minute}, {kind: laterPayment, at: begins, waited: wait}})
		if (err == nil) != passes {
			t.Errorf("they wait for %v: %v", wait, err)
		}
	}
	f(shortWait, true)
	f(shortWait+1, false)
}

func TestTheShortestDayCanFailAfterARepair(t *testing.T) {
	p := planDay(dayLengthMin)[0]
	if p.judge(channel{attempts: steadyAttempts(p.repaired, p.ended)}) == nil || p.judge(channel{}) == nil {
		t.Error("it passes without a payment")
	}
}

func TestADayNeedsTimeAndAPlaceForItsChart(t *testing.T) {
	f := func(seconds int, dir string, accepted bool) {
		t.Helper()
		c := Command{Sick: []string{"day"}, Seconds: seconds, DataDir: dir, Nodes: 3, Network: byLinks}
		if _, err := c.sickCases(); (err == nil) != accepted {
			t.Errorf("%d s in %q: %v", seconds, dir, err)
		}
	}
	f(1500, "day", true)
	f(1499, "day", false)
	f(3600, "", false)
}

func TestTheChartNamesEveryFault(t *testing.T) {
	dir := t.TempDir()
	if err := drawDay(dir, planDay(time.Hour), steadyAttempts(0, 0), make([]usage, 360)); err != nil {
		t.Fatal(err)
	}
	svg, err := os.ReadFile(filepath.Join(dir, chartName))
	for _, s := range dayFaults {
		words := strings.Split(string(s.fault), "-")
		if !strings.Contains(string(svg), ">"+words[len(words)-1]+"<") {
			t.Errorf("the chart lacks %s: %v", s, err)
		}
	}
}
