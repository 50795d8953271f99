//go:build slow

package load

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

// Several processes measure what one would have: shares of one load, each in its own run, sent as JSON and merged.
func TestMergedResultsEqualThoseOfOneProcess(t *testing.T) {
	const length = 10 * time.Second
	run := func(t *testing.T, k, of int) *Result {
		s := stalls{service: 5 * time.Millisecond, planted: [][2]time.Duration{{2 * time.Second, 4 * time.Second}}}
		// The server asks nothing of one that it does not of the others, so that shares do not wait for each other.
		lines := flows(t, &s, 5000)
		defer lines.Close()
		shopping := shop(lines)
		flow := func(v *Visit) Verdict {
			verdict := shopping(v)
			if kind := Outcome(v.N % 7); kind <= InDoubt {
				verdict.Outcome, verdict.Reason = kind, fmt.Sprint("reason ", kind)
			}
			return verdict
		}
		schedule := scheduled(t, 11, 150, length)
		if err := schedule.Share(k, of); err != nil {
			t.Fatal(err)
		}
		r, err := Crowd(t.Context(), CrowdRun{Flow: flow, Steps: steps(), SLO: time.Second, WarmUp: time.Second, Measure: length - time.Second, Grace: time.Second, From: 40, pace: timers{}}, schedule)
		if err != nil {
			t.Fatal(err)
		}
		addsUp(t, r)
		return r
	}
	var whole *Result
	synctest.Test(t, func(t *testing.T) { whole = run(t, 0, 1) })
	for of := 1; of <= 5; of++ {
		var merged *Result
		for k := range of {
			var text []byte
			synctest.Test(t, func(t *testing.T) {
				var err error
				if text, err = json.Marshal(run(t, k, of)); err != nil {
					t.Fatal(err)
				}
			})
			part := new(Result)
			if err := json.Unmarshal(text, part); err != nil {
				t.Fatal(err)
			}
			if merged == nil {
				merged = part
			} else if err := merged.Merge(part); err != nil {
				t.Fatal(err)
			}
		}
		if merged.AtOnce < whole.AtOnce || merged.AtOnce > 2*whole.AtOnce {
			t.Errorf("%d processes: at most %d flows at once, one had %d", of, merged.AtOnce, whole.AtOnce)
		}
		merged.AtOnce = whole.AtOnce
		one, err := json.Marshal(whole)
		if err != nil {
			t.Fatal(err)
		}
		several, err := json.Marshal(merged)
		if err != nil {
			t.Fatal(err)
		}
		if string(one) != string(several) {
			t.Errorf("%d processes measured\n%s\none measured\n%s", of, several, one)
		}
	}
}

// The index of dispersion is what makes bursts bursts; its formula is checked against the process as drawn, for windows
// shorter and longer than a burst.
func TestBurstsKeepTheMeanAndHaveTheirDispersion(t *testing.T) {
	const seeds, perSecond = 4000, 50.
	f := func(b Bursts, window time.Duration) {
		t.Helper()
		mean, variance := countsOf(t, &b, perSecond, window, seeds)
		expected, dispersion := perSecond*window.Seconds(), b.Dispersion(perSecond, window)
		// Six standard errors of a mean whose variance is the dispersion's.
		if off := math.Abs(mean - expected); off > 6*math.Sqrt(dispersion*expected/seeds) {
			t.Errorf("%+v within %v: %.2f arrivals on average, expected %.2f", b, window, mean, expected)
		}
		if got := variance / mean; math.Abs(got/dispersion-1) > .15 || dispersion < 1 {
			t.Errorf("%+v within %v: an index of dispersion of %.2f, analytically %.2f", b, window, got, dispersion)
		}
	}
	gusts := Bursts{Factor: 10, Calm: 2 * time.Second, Burst: 200 * time.Millisecond}
	f(gusts, 100*time.Millisecond)
	f(gusts, 2*time.Second)
	f(gusts, 20*time.Second)
	f(Bursts{Factor: 3, Calm: time.Second, Burst: time.Second}, 5*time.Second)
	f(Bursts{Factor: 1, Calm: time.Second, Burst: time.Second}, 5*time.Second)
	if mean, variance := countsOf(t, nil, perSecond, 2*time.Second, seeds); math.Abs(variance/mean-1) > .15 {
		t.Errorf("without bursts the index of dispersion is %.2f, expected 1", variance/mean)
	}
	if d := gusts.Dispersion(perSecond, 20*time.Second); d < 5 {
		t.Errorf("these bursts have an index of dispersion of %.2f, too low for bursts", d)
	}
}
