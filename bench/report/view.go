package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// view is the report in reading order for somebody who does not know the project. Markdown and HTML are made from it,
// so that they say the same. Parts with Web set appear only in HTML.
type view struct {
	Title    string
	Under    string // the line below the title
	Verdict  verdict
	Sections []section

	Rehearsal bool // else a benchmark
}

// verdict says whether the run is valid.
type verdict struct {
	Word    string // Failed, Void, Not audited, or Valid
	Good    bool
	Says    string
	Reasons []string
	// Cautions are reasons to trust the figures less, although the run is valid.
	Cautions []string
}

// section is one part of the report. Empty fields are omitted.
type section struct {
	ID, Title  string
	Paragraphs []string
	Headlines  []headline
	Pictures   []*picture
	Small      bool // show two pictures per row
	Tables     []table
	List       []string
	Code       string
	Terms      []term
	After      []string // paragraphs at the end
	Web        bool
	Folded     bool
}

// headline is a Headline, formatted as text.
type headline struct {
	Name, Value, Unit, Beside, Text string
}

// term is an entry of the glossary.
type term struct{ Name, Means string }

func (r *Result) view() *view {
	v := &view{
		Title: r.Scenario,
		Under: fmt.Sprintf("%s · commit %s · seed %d · took %s s",
			r.Started.UTC().Format("2006-01-02 15:04:05 UTC"), commit(r.Machine.Commit, r.Machine.Modified), r.Seed, figure(r.TookSeconds)),
		Verdict: r.verdict(),
	}
	for _, s := range []section{
		r.askedSection(), r.headlineSection(), r.expansionSection(), r.bookLaterSection(), r.rushSection(), r.disturbancesSection(),
		r.scalingsSection(), r.daySection(),
		r.goodputSection(), r.outcomesSection(), r.auditSection(), r.ratesSection(), r.latencySection(), r.stepsSection(),
		r.timelineSection(), r.processorSection(), r.machineSection(), r.leftOutSection(), r.notesSection(), r.repeatSection(), r.profileSection(), r.wordsSection(),
	} {
		if len(s.Paragraphs)+len(s.Headlines)+len(s.Pictures)+len(s.Tables)+len(s.List)+len(s.Code)+len(s.Terms) > 0 {
			v.Sections = append(v.Sections, s)
		}
	}
	return v
}

// commit shortens a commit hash as Git does.
func commit(name string, modified bool) string {
	if name == "" {
		return "unknown"
	}
	if len(name) > 12 {
		name = name[:12]
	}
	return name + yes(modified, " with uncommitted changes", "")
}

// audited returns the audits of all banks of the run.
func (r *Result) audited() []Audited {
	all := slices.DeleteFunc(slices.Clone(r.Audits), func(a Audited) bool { return a.Report == nil })
	if r.Audit != nil {
		all = append([]Audited{{Report: r.Audit}}, all...)
	}
	return all
}

func (r *Result) verdict() verdict {
	v := verdict{Cautions: r.cautions()}
	switch {
	case len(r.Failures) > 0:
		v.Word, v.Says = "Failed", "Do not use the figures below until this is explained:"
		v.Reasons = append(slices.Clone(r.Failures), r.Void...)
	case len(r.Void) > 0:
		v.Word, v.Says, v.Reasons = "Void", "The run cannot be used:", r.Void
	case len(r.audited()) == 0:
		v.Word, v.Says = "Not audited", "The bank’s journal and the core’s ledger were not compared with what clients were told. Without this audit, the figures prove nothing."
	default:
		v.Word, v.Good = "Valid", true
		v.Says = "The audit found nothing wrong, and the generator kept up" + r.kept() + "."
	}
	return v
}

// kept says how well the generator kept to its schedule, if it had one.
func (r *Result) kept() string {
	due, dropped, lag := int64(0), int64(0), int64(0)
	for i := range r.Phases {
		if p := &r.Phases[i]; p.Loop == "open" {
			due, dropped = due+p.Offered, dropped+p.Dropped
			if p.Lag != nil {
				lag = max(lag, p.Lag.P99)
			}
		}
	}
	if due == 0 {
		return ""
	}
	said := fmt.Sprintf(": it dropped %s of %s", grouped(dropped), plural(due, "request", "requests"))
	if lag > 0 {
		said += fmt.Sprintf(", and started 99 %% of them within %s of the scheduled time", short(lag))
	}
	return said
}

func (r *Result) cautions() []string {
	var all []string
	worst := &Phase{}
	for i := range r.Phases {
		if r.Phases[i].OthersShare > worst.OthersShare {
			worst = &r.Phases[i]
		}
	}
	if worst.OthersShare > OthersMax {
		all = append(all, fmt.Sprintf("The machine was busy with other things: processes outside this run used up to %.0f %% of its processor time (phase %s). So rates are too low and latencies too high. Comparisons by processor time are still valid.",
			100*worst.OthersShare, worst.Name))
	}
	if r.Machine.Modified {
		all = append(all, "The program was built with uncommitted changes, so nobody else can build the same one.")
	}
	return all
}

func (r *Result) askedSection() section {
	s := section{ID: "asked", Title: "The question"}
	if r.Asked != "" {
		s.Paragraphs = []string{r.Asked}
	}
	return s
}

func (r *Result) headlineSection() section {
	s := section{ID: "answer", Title: "The answer"}
	for _, h := range r.Headlines {
		line := headline{Name: h.Name, Value: in(h.Value, h.Unit), Unit: h.Unit, Text: h.Text}
		if h.Against != "" {
			line.Beside = fmt.Sprintf("%s %s (%s)", in(h.Baseline, h.Unit), h.Unit, h.Against)
		}
		s.Headlines = append(s.Headlines, line)
	}
	return s
}

func (r *Result) goodputSection() section {
	s := section{ID: "goodput", Title: "Work completed in time as the load increases"}
	p := r.goodputPicture()
	if p == nil {
		return s
	}
	s.Pictures = []*picture{p}
	all := r.lines()
	t := table{Columns: []column{{"offered", number}, {"per second", number}}}
	for _, l := range all {
		t.Columns = append(t.Columns, column{l.name + ": goodput, % of the peak", number}, column{"in time, per second", number})
	}
	for _, m := range multiples(all) {
		row := []string{times(m), ""}
		for _, l := range all {
			cells := []string{"", ""}
			for _, p := range l.phases {
				if p.Multiple == m {
					row[1] = figure(p.Multiple * p.PeakPerSecond)
					cells = []string{points(p.GoodputPercent), figure(perSecond(p.InSLO, p.Seconds))}
				}
			}
			row = append(row, cells...)
		}
		t.add(row...)
	}
	s.Tables = []table{t.trimmed()}
	var objectives []string
	for _, l := range all {
		for _, p := range l.phases {
			if said := fmt.Sprintf("%g s", p.SLOSeconds); p.SLOSeconds > 0 && !slices.Contains(objectives, said) {
				objectives = append(objectives, said)
			}
		}
	}
	if len(objectives) > 0 {
		s.After = []string{fmt.Sprintf("In time means completed within %s of the intended start. The core’s peak is %s %s per second.", strings.Join(objectives, " or "), figure(all[0].phases[0].PeakPerSecond), all[0].phases[0].Unit)}
	}
	return s
}

func perSecond(n int64, seconds float64) float64 {
	if seconds <= 0 {
		return 0
	}
	return float64(n) / seconds
}

func p99(q *Quantiles) string {
	if q == nil || q.Count == 0 {
		return ""
	}
	return short(q.P99)
}

// outcomesSection shows how many requests were offered, and how they ended.
func (r *Result) outcomesSection() section {
	s := section{ID: "outcomes", Title: "Outcomes of everything that was offered"}
	if p := r.outcomesPicture(); p != nil {
		s.Pictures = []*picture{p}
	}
	t := table{Columns: []column{
		{"phase", word},
		{"load", number},
		{"arm", text},
		{"offered", number},
		{"admitted", number},
		{"max. waiting", number},
		{"max. in the core", number},
		{"refused", number},
		{"abandoned", number},
		{"completed", number},
		{"of these in time", number},
		{"in doubt", number},
		{"failed", number},
		{"dropped", number},
		{"not accounted for", number},
		{"reasons", small},
	}}
	onLines := 0
	for _, l := range r.lines() {
		onLines += len(l.phases)
	}
	for i := range r.Phases {
		p := &r.Phases[i]
		if p.Server != "bank" {
			continue
		}
		name, inTime := p.Name, ""
		if onLines == r.ofBank() {
			name = "" // load and arm identify the row
		}
		if p.SLOSeconds > 0 || p.InSLO != p.Completed {
			inTime = grouped(p.InSLO)
		}
		missing := p.Offered - p.Completed - p.Refused - p.Abandoned - p.InDoubt - p.Failed - p.Dropped
		t.add(name, times(p.Multiple), p.shortArm(), grouped(p.Offered), nonzero(p.Admitted), nonzero(p.Waiting), nonzero(p.Inside), grouped(p.Refused), grouped(p.Abandoned), grouped(p.Completed),
			inTime, grouped(p.InDoubt), grouped(p.Failed), grouped(p.Dropped), nonzero(missing), reasons(p.Reasons))
	}
	if len(t.Rows) == 0 {
		return s
	}
	s.Tables = []table{t.trimmed()}
	if all := r.audited(); len(all) > 0 {
		lost, doubled := 0, 0
		for _, a := range all {
			lost, doubled = lost+a.Report.FindingsByRule[ruleLost], doubled+a.Report.FindingsByRule[ruleDouble]
		}
		s.After = []string{fmt.Sprintf("Lost: %d. Duplicated: %d. The audit counted both over the whole run.", lost, doubled)}
	} else {
		s.After = []string{"Whether payments were lost or duplicated is not known, because there was no audit."}
	}
	return s
}

// ofBank returns the number of phases that measured the bank.
func (r *Result) ofBank() int {
	n := 0
	for i := range r.Phases {
		if r.Phases[i].Server == "bank" {
			n++
		}
	}
	return n
}

// reasonsShown is how many reasons a cell lists.
const reasonsShown = 6

// reasons lists the reasons, most frequent first.
func reasons(all map[string]int64) string {
	names := slices.SortedFunc(maps.Keys(all), func(a, b string) int {
		if all[a] != all[b] {
			return int(max(-1, min(1, all[b]-all[a])))
		}
		return strings.Compare(a, b)
	})
	var said []string
	rest := int64(0)
	for _, name := range names {
		if all[name] == 0 {
			continue
		}
		if len(said) < reasonsShown {
			said = append(said, grouped(all[name])+" "+name)
		} else {
			rest += all[name]
		}
	}
	if rest > 0 {
		said = append(said, grouped(rest)+" others")
	}
	return strings.Join(said, "; ")
}

func (r *Result) ratesSection() section {
	s := section{ID: "rates", Title: "Throughput"}
	if p := r.ratesPicture(); p != nil {
		s.Pictures = []*picture{p}
	}
	t := table{Columns: []column{{"phase", word}, {"what", text}, {"loop", text}, {"connections", number}, {"per second", number}, {"unit", text}, {"concurrent flows", number}, {"hello world (before, after)", number}, {"share", number}, {"share by CPU", number}}}
	beside := false
	for i := range r.Phases {
		p := &r.Phases[i]
		if p.Server != "bank" {
			continue
		}
		hello, share, byCPU := "", "", ""
		if p.Baseline != nil {
			beside = true
			hello = fmt.Sprintf("%s (%s, %s)", figure(p.Baseline.PerSecond), figure(p.Baseline.Before), figure(p.Baseline.After))
			share, byCPU = percent(p.Baseline.Ratio), percent(p.Baseline.CPURatio)
		}
		t.add(p.Name, p.What, p.Loop, nonzero(int64(p.Connections)), figure(p.PerSecond), p.Unit, nonzero(p.HoldsAtOnce), hello, share, byCPU)
	}
	if len(t.Rows) > 0 {
		s.Tables = []table{t.trimmed()}
	}
	s.Folded = len(s.Pictures) == 0 && len(t.Rows) > rowsShown/2
	if beside {
		s.After = []string{"Hello world is a fasthttp server in a separate process that answers every request with status 200. It was measured with the same requests and as many connections, right before and right after the bank (in parentheses). Share is the bank’s rate divided by that of the hello world. Share by CPU is the processor time per request of the hello world, server and client together, divided by that of the bank."}
	}
	return s
}

// quantileColumns appends the columns for latencies to the given ones.
func quantileColumns(before ...column) []column {
	return append(before, column{"p50", number}, column{"p90", number}, column{"p99", number}, column{"p99.9", number}, column{"max", number})
}

// quantiles returns the cells for quantileColumns.
func quantiles(q *Quantiles) []string {
	if q == nil || q.Count == 0 {
		return make([]string, 5)
	}
	return []string{short(q.P50), short(q.P90), short(q.P99), short(q.P999), short(q.Max)}
}

func (r *Result) latencySection() section {
	s := section{ID: "latency", Title: "Latency"}
	if p := r.latencyPicture(); p != nil {
		s.Pictures = []*picture{p}
	}
	t := table{Columns: append(quantileColumns(column{"phase", word}, column{"measured from", word}, column{"offered per second", number}), column{"p99 from sending", number}, column{"p99 of the generator’s lag", number})}
	closed := false
	for i := range r.Phases {
		p := &r.Phases[i]
		if p.Latency == nil || p.Latency.Count == 0 {
			continue
		}
		from, offered := "sending", ""
		if p.Loop == "open" {
			from = "intended start"
			if p.OfferedPerSecond > 0 {
				offered = figure(p.OfferedPerSecond)
			}
		} else {
			closed = true
		}
		t.add(slices.Concat([]string{p.Name, from, offered}, quantiles(p.Latency), []string{p99(p.Service), p99(p.Lag)})...)
	}
	if len(t.Rows) == 0 {
		return s
	}
	s.Tables = []table{t.trimmed()}
	if closed {
		s.After = []string{"In a closed loop, a request starts only when an earlier one has been answered. Customers do not wait for each other, so only the latencies of open loops show what they experience."}
	}
	return s
}

// rowsShown is the number of rows above which the page folds a detailed table away.
const rowsShown = 16

func (r *Result) stepsSection() section {
	t := table{Columns: quantileColumns(column{"phase", word}, column{"step", word}, column{"completed", number}, column{"of these in time", number}, column{"objective", number}, column{"refused", number}, column{"abandoned", number}, column{"in doubt", number}, column{"failed", number})}
	for i := range r.Phases {
		p := &r.Phases[i]
		for j := range p.Steps {
			step := &p.Steps[j]
			inTime, objective := "", ""
			if step.SLOSeconds > 0 {
				inTime, objective = grouped(step.InSLO), fmt.Sprintf("%g s", step.SLOSeconds)
			}
			t.add(append([]string{
				p.Name, step.Name, nonzero(step.Completed), inTime, objective, nonzero(step.Refused), nonzero(step.Abandoned), nonzero(step.InDoubt), nonzero(step.Failed),
			}, quantiles(step.Latency)...)...)
		}
	}
	s := section{ID: "steps", Title: "Step by step", Folded: len(t.Rows) > rowsShown}
	if len(t.Rows) > 0 {
		s.Tables = []table{t.trimmed()}
	}
	return s
}

func (r *Result) timelineSection() section {
	s := section{ID: "timeline", Title: "Second by second", Web: true, Pictures: r.timelinePictures()}
	s.Small = len(s.Pictures) > 1
	if len(s.Pictures) > 0 {
		s.Paragraphs = []string{"Offered requests count in the second in which they were meant to start, everything else in the second in which it ended. So requests that were offered in one second may be completed in a later one."}
	}
	return s
}

func (r *Result) disturbancesSection() section {
	s := section{ID: "disturbances", Title: "What was done to the nodes"}
	t := table{Columns: []column{
		{"second", number},
		{"what", word},
		{"node", word},
		{"ready again after, ms", number},
		{"confirmations", number},
		{"longest wait, ms", number},
		{"longer than 2 s", number},
		{"no definite answer", number},
		{"longest time without a payment, ms", number},
	}}
	for _, d := range r.Disturbances {
		t.add(figure(d.Second), d.What, d.Node, figure(d.ReadyMs), grouped(int64(d.Confirmations)), figure(d.LongestMs), grouped(int64(d.Late)), grouped(int64(d.Unanswered)), figure(d.GapMs))
	}
	if len(t.Rows) > 0 {
		s.Tables = []table{t}
		s.After = []string{"A confirmation belongs to the first disturbance during its wait or, if there was none, to the last one before it was sent. A wait lasts from the moment at which " +
			"the customer wanted to press the button until the bank’s definite answer, over all tries and pages. If the bank must first ask the core what happened to the payment, the wait includes that."}
	}
	return s
}

func (r *Result) scalingsSection() section {
	s := section{ID: "scalings", Title: "Changes to the number of workers"}
	if len(r.Scalings) == 0 {
		return s
	}
	all := table{Columns: []column{{"second", number}, {"command", code}, {"workers", number}, {"max. running", number}, {"returned after, ms", number}, {"sign-ins per second afterwards", number}}}
	each := table{
		Title:   "New workers: ms after the command",
		Columns: []column{{"second", number}, {"node", number}, {"joined", number}, {"warm", number}, {"serving", number}, {"first payment", number}},
	}
	for i := range r.Scalings {
		c := &r.Scalings[i]
		all.add(figure(c.Second), c.Command, grouped(int64(c.Workers)), grouped(int64(c.Most)), figure(c.DoneMs), figure(c.SignInsPerSecond))
		for _, n := range c.Nodes {
			each.add(figure(c.Second), grouped(int64(n.Node)), figure(n.JoinedMs), figure(n.WarmMs), figure(n.ServingMs), figure(n.PaidMs))
		}
	}
	s.Tables = []table{all}
	if len(each.Rows) > 0 {
		s.Tables = append(s.Tables, each)
	}
	s.After = []string{"Joined: the leader knew the worker. Warm: the worker reported that it was ready. Serving: it had answered a customer who came through the balancer. First payment: the core had answered a payment that was admitted at this worker."}
	return s
}

func (r *Result) processorSection() section {
	s := section{ID: "processor", Title: "Processor time", Folded: true}
	t := table{Columns: []column{{"phase", word}, {"process", text}, {"CPU s", number}, {"µs per unit", number}, {"resident, MB", number}}}
	for i := range r.Phases {
		p := &r.Phases[i]
		for _, name := range slices.Sorted(maps.Keys(p.Processes)) {
			u := p.Processes[name]
			if u.CPUSeconds == 0 {
				continue
			}
			each := ""
			if done := p.done(); done > 0 {
				each = fmt.Sprintf("%.1f", 1e6*u.CPUSeconds/float64(done))
			}
			t.add(p.Name, name, fmt.Sprintf("%.2f", u.CPUSeconds), each, nonzero(u.ResidentMB))
		}
	}
	if len(t.Rows) > 0 {
		s.Tables = []table{t}
	}
	return s
}
