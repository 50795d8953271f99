package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"netbank/bench/audit"
)

// Rules of the audit, under the names that its report uses for counting.
const (
	ruleLost   = audit.Lost
	ruleDouble = audit.DoubleDebit
)

// promise explains one rule of the audit to readers who do not know the bank.
type promise struct {
	rule, kept string
}

// promises returns the rules in the order in which a customer would ask about them.
func (r *Result) promises() []promise {
	all := []promise{
		{audit.DoubleDebit, "No payment was debited twice or with a wrong amount."},
		{audit.Lost, "Nothing was lost: every payment that a client was told about is in the journal, and every settled payment is in the core’s ledger."},
		{audit.Unresolved, "No payment was left in doubt."},
		{audit.Charged, "Nobody was charged after being told that nothing was charged, and every debit at the core belongs to a payment in the journal."},
		{audit.WentBack, "No final status changed, and the journal agrees with what clients were told."},
		{audit.Unbalanced, "The ledger’s postings add up to zero in every currency."},
	}
	if slices.ContainsFunc(r.audited(), func(a Audited) bool { return a.Report.Mandates > 0 }) {
		all = append(all, promise{audit.Unconsented, "Every debit under a mandate was granted while the mandate was in force, and within its limits."})
	}
	if slices.ContainsFunc(r.audited(), func(a Audited) bool { return len(a.Report.Accepted) > 0 }) {
		all = append(all, promise{audit.Unkept, "Every accepted payment was granted by its bookBy and booked once, or its partner learnt that it is unpaid."})
	}
	for _, a := range r.audited() {
		for _, rule := range slices.Sorted(maps.Keys(a.Report.FindingsByRule)) {
			if !slices.ContainsFunc(all, func(p promise) bool { return p.rule == rule }) {
				all = append(all, promise{rule, "The rule “" + rule + "” held."})
			}
		}
	}
	return all
}

// findingsShown is how many findings of an audit the pages list. The JSON file may have more.
const findingsShown = 10

// auditSection says what the audit compared, and what it found.
func (r *Result) auditSection() section {
	s := section{ID: "audit", Title: "Is the money right?"}
	all := r.audited()
	if len(all) == 0 {
		return s
	}
	s.Paragraphs = []string{r.auditSays(all)}
	rules := table{Columns: []column{{"rule", text}}}
	counts := table{Columns: []column{{"counted", text}}}
	for _, a := range all {
		rules.Columns = append(rules.Columns, column{cmp.Or(a.Of, "result"), word})
		counts.Columns = append(counts.Columns, column{cmp.Or(a.Of, "count"), number})
	}
	for _, p := range r.promises() {
		row := []string{p.kept}
		for _, a := range all {
			if n := a.Report.FindingsByRule[p.rule]; n > 0 {
				row = append(row, "✗ broken, "+plural(int64(n), "finding", "findings"))
			} else {
				row = append(row, "✓ held")
			}
		}
		rules.add(row...)
	}
	for _, c := range []struct {
		name string
		of   func(*audit.Report) string
	}{
		{"payments in the journal", func(a *audit.Report) string { return grouped(int64(a.Payments)) }},
		{"settled", func(a *audit.Report) string { return grouped(int64(a.Settled)) }},
		{"not charged", func(a *audit.Report) string { return grouped(int64(a.NotCharged)) }},
		{"of these reversed at the core", func(a *audit.Report) string { return grouped(int64(a.Reversed)) }},
		{"never confirmed", func(a *audit.Report) string { return grouped(int64(a.Received)) }},
		{"unresolved", func(a *audit.Report) string { return grouped(int64(a.Unresolved)) }},
		{"references at the core", func(a *audit.Report) string { return grouped(int64(a.References)) }},
		{"of these debited and not reversed", func(a *audit.Report) string { return grouped(int64(a.Debited)) }},
		{"statements to clients", func(a *audit.Report) string { return grouped(int64(a.Told)) }},
		{"longest time from the grant to the final state", func(a *audit.Report) string { return short(a.LongestMs * 1e6) }},
		{"lost", func(a *audit.Report) string { return grouped(int64(a.FindingsByRule[ruleLost])) }},
		{"duplicated", func(a *audit.Report) string { return grouped(int64(a.FindingsByRule[ruleDouble])) }},
	} {
		row := []string{c.name}
		for _, a := range all {
			row = append(row, c.of(a.Report))
		}
		counts.add(row...)
	}
	s.Tables = []table{rules, counts}
	for _, a := range all {
		for i := range a.Report.Findings[:min(findingsShown, len(a.Report.Findings))] {
			f := &a.Report.Findings[i]
			s.List = append(s.List, strings.Join(strings.Fields(a.Of+" "+f.Rule+": "+f.Payment+" "+f.Detail), " "))
		}
	}
	return s
}

func (r *Result) auditSays(all []Audited) string {
	settled, debited, told, found := int64(0), int64(0), int64(0), int64(0)
	for _, a := range all {
		settled, debited = settled+int64(a.Report.Settled), debited+int64(a.Report.Debited)
		told, found = told+int64(a.Report.Told), found+int64(a.Report.FindingsCount)
	}
	if found > 0 {
		return fmt.Sprintf("No. The bank’s journal, the core’s ledger and what clients were told disagree: %s. The run failed, whatever its figures are.", plural(found, "finding", "findings"))
	}
	return fmt.Sprintf("Every acknowledged payment was debited once, and no other payment was debited: %s in the bank’s journal, %s in the core’s ledger. During the load, %s %s recorded. None contradicts the journal or the ledger.",
		plural(settled, "settled payment", "settled payments"), plural(debited, "unreversed debit", "unreversed debits"), plural(told, "statement to clients", "statements to clients"), yes(told == 1, "was", "were"))
}

// nodes describes the nodes and the balancer in front of them.
func (s *Setting) nodes() string {
	all := plural(int64(s.Nodes), "coordinator", "coordinators")
	if s.Nodes <= 1 && s.Workers == 0 {
		return "1"
	}
	if s.Workers > 0 {
		all += ", " + plural(int64(s.Workers), "worker", "workers")
	}
	if s.WorkerSignIns > 0 {
		all += fmt.Sprintf(" that each check %v passwords per second", s.WorkerSignIns)
	}
	return all + ", behind " + cmp.Or(s.Balancer, "the lab’s own balancer")
}

func (r *Result) machineSection() section {
	m, s := &r.Machine, &r.Setting
	t := table{Columns: []column{{"", text}, {"", text}}}
	speed := ""
	if s.CoreSpeed != 0 && s.CoreSpeed != 1 {
		speed = fmt.Sprintf(" at %s its speed", times(s.CoreSpeed))
	}
	seats := fmt.Sprintf("%d seats", s.CoreSeats)
	if s.CoreSeats == 0 {
		seats = "seats that follow from the stated capacity"
	} else if s.CoreSought {
		seats = fmt.Sprintf("up to %d seats, chosen by the gate", s.CoreSeats)
	}
	arms, peoples, peaks := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for i := range r.Phases {
		p := &r.Phases[i]
		arms[p.Arm], peoples[p.People] = true, true
		if p.PeakPerSecond > 0 {
			peaks[figure(p.PeakPerSecond)+" "+p.Unit+"/s"] = true
		}
	}
	listed := func(of map[string]bool) string {
		delete(of, "")
		return strings.Join(slices.Sorted(maps.Keys(of)), "; ")
	}
	for _, line := range [][2]string{
		{"commit", commit(m.Commit, m.Modified)},
		{"Go, GOMAXPROCS", fmt.Sprintf("%s, %d", m.Go, m.GOMAXPROCS)},
		{"processor", fmt.Sprintf("%s, %s", m.CPU, plural(int64(m.CPUs), "core", "cores"))},
		{"kernel", fmt.Sprintf("%s %s %s", m.OS, m.Kernel, m.Arch)},
		{"memory", grouped(m.MemoryMB) + " MB"},
		{"disk sync of 4 KiB", fmt.Sprintf("p50 %s, p99 %s, max %s (%d samples)", short(m.Sync.P50), short(m.Sync.P99), short(m.Sync.Max), m.Sync.Samples)},
		{"nodes", s.nodes()},
		{"variants of the bank", listed(arms)},
		{"journal", yes(s.JournalSync, "synced to disk before each answer", "not synced to disk before answers")},
		{"TLS", yes(s.CustomerTLS, "customers: on", "customers: off") + "; partners: " + s.PartnerTLS},
		{"password hash", s.PasswordHash},
		{"core", fmt.Sprintf("%s, %s, %s", yes(s.CoreModel == PostgresCore, "PostgreSQL", "simulated, model "+s.CoreModel+speed), yes(s.CoreSync, "synced to disk before each answer", "not synced to disk before answers"), seats)},
		{"the core’s peak", listed(peaks)},
		{"customers", grouped(int64(s.Customers))},
		{"customers’ behaviour", listed(peoples)},
		{"webhooks", r.webhookSetting()},
		{"generator", plural(int64(max(1, r.Generators)), "process", "processes") + ", " + yes(s.GeneratorShares, "on the same machine and cores as the bank", "on a separate machine")},
		{"connections", grouped(int64(s.Connections)) + " to each address"},
		{"processes", strings.Join(s.Processes, ", ")},
		{"seed", fmt.Sprint(r.Seed)},
		{"measured", fmt.Sprintf("%g s per phase; the whole run took %s s", s.Seconds, figure(r.TookSeconds))},
	} {
		if line[1] != "" {
			t.add(line[0], line[1])
		}
	}
	return section{ID: "machine", Title: "Machine and settings", Tables: []table{t}}
}

func (r *Result) leftOutSection() section {
	return section{ID: "left-out", Title: "What was not measured", List: r.LeftOut}
}

func (r *Result) notesSection() section {
	return section{ID: "notes", Title: "What to know about the figures", List: r.Notes}
}

func (r *Result) repeatSection() section {
	s := section{ID: "repeat", Title: "How to repeat this run", Code: r.Command}
	if r.Command == "" {
		return s
	}
	s.Paragraphs = []string{"At commit " + commit(r.Machine.Commit, r.Machine.Modified) + ", after `make build`. The same seed gives exactly the same load. The results still differ from run to run."}
	return s
}

func (r *Result) profileSection() section {
	s := section{ID: "profiles", Title: "Where the bank’s time and memory went", Folded: true}
	for i := range r.Profiles {
		p := &r.Profiles[i]
		for _, of := range []struct {
			name string
			rows []Hotspot
		}{{"function", p.Top}, {"function of netbank", p.Causes}} {
			if len(of.rows) == 0 || p.Total == 0 {
				continue
			}
			t := table{Title: p.Phase + ", " + p.Kind + ": " + p.File, Columns: []column{{of.name, code}, {"itself", number}, {"including calls", number}}}
			for _, h := range of.rows {
				t.add(h.Function, percent(float64(h.Flat)/float64(p.Total)), percent(float64(h.Cum)/float64(p.Total)))
			}
			s.Tables = append(s.Tables, t)
		}
	}
	if len(s.Tables) > 0 {
		s.Paragraphs = []string{"Read the files with `go tool pprof`."}
	}
	return s
}

// wordsSection explains the terms that appear in the report of this run.
func (r *Result) wordsSection() section {
	open, closed, peak := false, false, false
	for i := range r.Phases {
		open, closed = open || r.Phases[i].Loop == "open", closed || r.Phases[i].Loop == "closed"
		peak = peak || r.Phases[i].PeakPerSecond > 0
	}
	s := section{ID: "words", Title: "Glossary", Web: true}
	for _, w := range []struct {
		used bool
		term
	}{
		{peak, term{"goodput", "The amount of work completed in time per second. Work that is completed too late helps nobody and does not count."}},
		{peak, term{"SLO", "Service-level objective: the time within which an answer must come, counted from the intended start."}},
		{peak, term{"the core’s peak", "The highest rate that the bank’s core system can reach. It reaches it with a certain number of seats in use. With many more it gets slower, and can collapse."}},
		{peak, term{"admission control", "The core gets only as many payments as it can handle in time. All other customers are told so at once, before anything is charged."}},
		{open, term{"open loop", "Requests come by a schedule, whether or not earlier ones were answered. This is how customers behave."}},
		{closed, term{"closed loop", "Each connection sends its next request when the last one was answered. This measures the highest rate, but hides stalls, because a server that stalls gets fewer requests."}},
		{open, term{"intended start", "The time at which a request should start according to the schedule. If the generator or the server delays it, the delay is part of the latency."}},
		{open, term{"lag", "The delay that the load generator itself caused. Latencies are not more accurate than that."}},
		{true, term{"p50, p99, p99.9", "Percentiles: the time within which 50 %, 99 % or 99.9 % of the requests were answered."}},
		{true, term{"offered", "Everything that was due in the measured time, answered or not."}},
		{true, term{"refused", "The bank said that it cannot handle the request now. Nothing was charged, and nothing reached the core."}},
		{true, term{"abandoned", "The customer gave up before there was a definite answer."}},
		{true, term{"in doubt", "The bank said that it does not know the outcome yet. It later asks the core, and the audit checks that it did."}},
		{true, term{"lost, duplicated", "A payment that was acknowledged but is not in the ledger; a payment that is there more than once. In both cases, the run has failed."}},
		{true, term{"void", "A run that says nothing about the bank, because the load generator could not keep up: it dropped more than 0.1 % of the requests that were due."}},
		{true, term{"failed", "A request failed if it had none of the outcomes above. A run failed if the audit found a contradiction, or if the bank gave a wrong answer."}},
	} {
		if w.used {
			s.Terms = append(s.Terms, w.term)
		}
	}
	return s
}
