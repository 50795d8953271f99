package report

import "fmt"

// Rush is what became of the customers of a rush, from the first of their confirmations until the load ended. Waits last
// from the click until the definite outcome, or until the customer gave up.
type Rush struct {
	FromSecond float64 `json:"fromSecond"` // the first confirmation, since the rush began
	Seconds    float64 `json:"seconds"`
	// SettledPercent is the payments that the journal settled, as a percentage of those that the core could have done.
	SettledPercent float64 `json:"settledPercent"`
	Clicks         int64   `json:"clicks"`       // customers who typed a code
	AgainPercent   float64 `json:"againPercent"` // those of them who were refused, were asked again, clicked again or gave up

	MedianSeconds         float64 `json:"medianSeconds"`
	P95Seconds            float64 `json:"p95Seconds"`
	SteadyMedianSeconds   float64 `json:"steadyMedianSeconds"`   // of the clicks in the last two thirds
	FirstMinuteP95Seconds float64 `json:"firstMinuteP95Seconds"` // of the clicks in the first minute
	CoreSeconds           float64 `json:"coreSeconds"`           // the mean latency of the core at its knee

	// DebitsPercent is the settled debits under mandates, as a percentage of their share: as many as came, but no more
	// than the redirect share leaves of the core. Nil: none came.
	DebitsPercent *float64     `json:"debitsPercent,omitempty"`
	Timeline      []RushSecond `json:"timeline"`
}

// RushSecond is one second of a rush. Queued to BusyPercent are gauges, as last read in or before that second.
type RushSecond struct {
	Second  int   `json:"second"`  // since the rush began; negative in the calm traffic before it
	Settled int64 `json:"settled"` // including Debits
	Debits  int64 `json:"debits"`
	Clicks  int64 `json:"clicks"`
	Queued  int64 `json:"queued"` // calls that wait for a seat
	Seats   int64 `json:"seats"`  // calls in the core
	Limit   int64 `json:"limit"`  // the concurrency limit
	Line    int64 `json:"line"`   // customers in the waiting line

	Rate        float64 `json:"rate"`        // customers a second that the waiting room reckons the bank can serve
	Passwords   int64   `json:"passwords"`   // passwords that wait for their hash at the leader
	Messages    int64   `json:"messages"`    // messages that wait for the gateway at the leader
	BusyPercent int64   `json:"busyPercent"` // of the machine's processors
	LetIn       int64   `json:"letIn"`       // customers who were shown their first form
	Again       int64   `json:"again"`       // those of them who had to act again, then or later
	SignIns     int64   `json:"signIns"`     // passwords that were accepted
}

// String returns the figures in one line.
func (r *Rush) String() string {
	s := fmt.Sprintf("settled %.1f %% of the peak; acted again %.2f %% of %d; "+
		"wait: median %.2f s, p95 %.2f s, steady median %.2f s, first minute's p95 %.2f s, core %.2f s",
		r.SettledPercent, r.AgainPercent, r.Clicks, r.MedianSeconds, r.P95Seconds, r.SteadyMedianSeconds, r.FirstMinuteP95Seconds, r.CoreSeconds)
	if r.DebitsPercent != nil {
		s += fmt.Sprintf("; debits %.1f %% of their share", *r.DebitsPercent)
	}
	return s
}

func (r *Result) rushSection() section {
	s := section{ID: "rush", Title: "After the click"}
	t := table{Columns: []column{{"arm", word}}}
	for _, head := range []string{
		"load", "settled, % of the peak", "had to act again, %", "median wait, s", "p95, s", "steady median, s",
		"p95 in the first minute, s", "the core alone, s", "within 2 s, % of the peak", "debits, % of their share",
	} {
		t.Columns = append(t.Columns, column{head, number})
	}
	fine := func(v float64) string { return fmt.Sprintf("%.2f", v) }
	for i := range r.Phases {
		p := &r.Phases[i]
		if u, debits := p.Rush, ""; u != nil {
			if u.DebitsPercent != nil {
				debits = points(*u.DebitsPercent)
			}
			t.add(p.shortArm(), times(p.Multiple), points(u.SettledPercent), fine(u.AgainPercent), fine(u.MedianSeconds), fine(u.P95Seconds),
				fine(u.SteadyMedianSeconds), fine(u.FirstMinuteP95Seconds), fine(u.CoreSeconds), points(p.GoodputPercent), debits)
		}
	}
	if len(t.Rows) > 0 {
		s.Tables = []table{t.trimmed()}
	}
	return s
}
