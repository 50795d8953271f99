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
		p := planDay(time.Hour)[0] // from 240 s, repaired at 420 s, until 480 s
		p.role = role
		if err := p.judge(steadyAttempts(failFrom*time.Second, failUntil*time.Second)); (err == nil) != passes {
			t.Errorf("at the %s, with failures from %d to %d s: %v", role, failFrom, failUntil, err)
		}
	}
	f(atLeader, 239, 255, true)
	f(atLeader, 239, 256, false)
	f(atLeader, 300, 301, false)
	f(atLeader, 419, 425, true)
	f(atLeader, 420, 440, false)
	f(atLeader, 479, 500, true) // the next fault
	f(atCore, 240, 430, true)
	f(atCore, 240, 440, false)
}

func TestTheShortestDayCanFailAfterARepair(t *testing.T) {
	p := planDay(dayLengthMin)[0]
	if p.judge(steadyAttempts(p.repaired, p.ended)) == nil || p.judge(nil) == nil {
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
