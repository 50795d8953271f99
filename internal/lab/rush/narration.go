package rush

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/cluster/verdict"
	"netbank/frontend/ops"
	"netbank/frontend/report"
	"netbank/internal/lab/harness"
)

// bank is what a tour does to a bank, and learns from it.
type bank interface {
	// send sets how many customers a second come to the bank's pages, and how many pay by mandate.
	send(redirects, debits float64)
	// sendPatients sets how many customers a second come from the hospital.
	sendPatients(rate float64)
	waits() comparison
	// cutCore makes the core close and refuse connections, or take them again.
	cutCore(ctx context.Context, cut bool) error
	look(ctx context.Context) (reading, error)
	// netbank runs an operator's command, and returns its output.
	netbank(ctx context.Context, words ...string) (string, error)
	Announce(n *flow.Notice, key string) (flow.Campaign, error)
	Campaign(id string) (flow.Campaign, error)
	// audit ends the crowd, and compares what it was told with the journal and the core's ledger.
	audit(ctx context.Context) (*audit.Report, error)
	report(ctx context.Context) (report.Report, error)
}

// reading is what the bank reports at one moment.
type reading struct {
	level            verdict.Level
	verdict          verdict.Text
	bottleneck       ops.Limit
	offered, settled float64 // payments a second
	refused          float64 // requests a second
	line             int
	backlog          int // payments that are confirmed, and not paid yet
	workers          int // that serve customers
}

func (r reading) String() string {
	return fmt.Sprintf("offered %3.0f/s  paid %3.0f/s  refused %2.0f/s  in line %4d  backlog %3d  workers %d  %s",
		r.offered, r.settled, r.refused, r.line, r.backlog, r.workers, r.level)
}

const (
	lookEvery = 500 * time.Millisecond
	// figuresEvery is how often figures are printed during a wait.
	figuresEvery = 5 * time.Second
	// outputLines is how many of the first lines of a long output are shown, besides the last.
	outputLines = 2
	// margin is the width of the times, and width that of the text beside them.
	margin, width = 6, 94
)

// tour narrates what happens at a bank.
type tour struct {
	bank   bank
	out    io.Writer
	began  time.Time
	last   reading
	shown  time.Time // when figures were last printed
	missed []string  // what did not come
}

func (t *tour) clock() string {
	s := int(time.Since(t.began).Seconds())
	return fmt.Sprintf("%d:%02d", s/60, s%60)
}

func (t *tour) step(title string) {
	fmt.Fprintf(t.out, "\n%-*s%s\n", margin, t.clock(), title)
	t.shown = time.Now()
}

// say prints a paragraph.
func (t *tour) say(format string, args ...any) {
	line := ""
	for word := range strings.FieldsSeq(fmt.Sprintf(format, args...)) {
		if line != "" && len(line)+len(word) > width {
			fmt.Fprintf(t.out, "%*s%s\n", margin-1, "", line)
			line = ""
		}
		line += " " + word
	}
	fmt.Fprintf(t.out, "%*s%s\n", margin-1, "", line)
}

func (t *tour) figures() {
	fmt.Fprintf(t.out, "%-*s| %v\n", margin, t.clock(), t.last)
	t.shown = time.Now()
}

// quote prints the bank's verdict in its own words.
func (t *tour) quote() {
	t.say("The bank's verdict: “%s”", strings.TrimSpace(t.last.verdict.Headline+". "+t.last.verdict.Cause))
}

// miss says that something did not happen as the tour expects.
func (t *tour) miss(what, format string, args ...any) {
	t.missed = append(t.missed, what)
	t.say("NOT AS EXPECTED: "+format, args...)
}

// watch reads the bank until enough returns true or a time has passed. It reports whether enough did.
func (t *tour) watch(ctx context.Context, limit time.Duration, enough func(reading) bool) bool {
	for end := time.Now().Add(limit); time.Now().Before(end) && harness.Sleep(ctx, min(lookEvery, time.Until(end))); {
		r, err := t.bank.look(ctx)
		due := time.Since(t.shown) >= figuresEvery
		if err != nil {
			if due && ctx.Err() == nil {
				t.shown = time.Now()
				t.say("The bank does not report: %v", err)
			}
			continue
		}
		changed := r.level != t.last.level
		t.last = r
		done := enough(r)
		if due || done && (changed || time.Since(t.shown) > 2*lookEvery) {
			t.figures()
		}
		if done {
			return true
		}
	}
	return false
}

// hold lets time pass, and prints figures.
func (t *tour) hold(ctx context.Context, d time.Duration) {
	t.watch(ctx, d, func(reading) bool { return false })
}

// await is watch, and says so if the condition does not come.
func (t *tour) await(ctx context.Context, what string, limit time.Duration, holds func(reading) bool) bool {
	came := t.watch(ctx, limit, holds)
	if !came && ctx.Err() == nil {
		t.miss(what, "the tour waited %v for %s, in vain.", limit.Round(time.Second), what)
		t.quote()
	}
	return came
}

// operate shows an operator's command, runs it, and shows its output.
func (t *tour) operate(ctx context.Context, words ...string) {
	typed := "$ netbank"
	for _, word := range words {
		if strings.Contains(word, " ") {
			word = `"` + word + `"`
		}
		typed += " " + word
	}
	fmt.Fprintf(t.out, "%*s%s\n", margin, "", typed)
	said, err := t.bank.netbank(ctx, words...)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		t.miss("the operator's command", "%v", err)
		return
	}
	lines := strings.Split(strings.TrimSpace(said), "\n")
	if len(lines) > outputLines+2 {
		lines = append(lines[:outputLines:outputLines], "…", lines[len(lines)-1])
	}
	for _, line := range lines {
		fmt.Fprintf(t.out, "%*s%s\n", margin+2, "", strings.TrimSpace(line))
	}
}
