package cluster

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

// operation is a kind of call to the core, as named in metrics.
type operation uint8

const (
	opDebit operation = iota
	opInquire
	opReverse
	opBalance
	operations
)

var operationNames = [operations]string{"debit", "inquire", "reverse", "balance"}

const outcomes = Inconclusive + 1

var outcomeNames = [outcomes]string{"in-doubt", "approved", "declined", "not-sent", "reversed", "unknown", "running", "inconclusive"}

// The bounds of the classic buckets, in seconds: the service levels of bench (0.25, 1, 2, 3 and 5 s) and smaller
// values.
var (
	waitEdges   = []float64{.001, .005, .025, .1, .25, 1, 2, 3, 5, 10, 20, 30, 60}
	coreEdges   = []float64{.001, .005, .025, .05, .1, .25, .5, 1, 2, 5, 10}
	commitEdges = []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, 1, 3}
	batchEdges  = []float64{1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024}
)

// metrics holds all metrics of a node. Children that hot paths need are resolved once. Labels are classes, reasons,
// operations, answers and states, and the busiest partners, but never payments or customers.
type metrics struct {
	all []prometheus.Collector

	limitMoves [gate.LimitReasons]prometheus.Counter
	refusals   [gate.Classes][gate.Reasons]prometheus.Counter
	waits      [gate.Classes]prometheus.Observer
	calls      [operations][outcomes]prometheus.Observer
	states     [journal.StateReversing + 1]prometheus.Counter
	ended      [journal.KindMandate][journal.StateReversing + 1]prometheus.Counter
	commits    prometheus.Histogram
	commands   prometheus.Histogram
	bytes      prometheus.Counter
	late       prometheus.Counter
	reversals  prometheus.Counter

	streams         prometheus.Counter
	followerStreams prometheus.Counter
	repeats         prometheus.Counter
	lostPermits     prometheus.Counter

	readStreams   prometheus.Counter
	readerStreams prometheus.Counter
	lookups       prometheus.Counter

	cachedAccess, cachedPayments hitCounters
}

func histogram(name, help string, edges []float64) prometheus.HistogramOpts {
	return prometheus.HistogramOpts{
		Name: name, Help: help, Buckets: edges,
		NativeHistogramBucketFactor: 1.1, NativeHistogramMaxBucketNumber: 160, NativeHistogramMinResetDuration: time.Hour,
	}
}

func newMetrics(n *Node) *metrics {
	m := &metrics{}
	m.gate(n)
	m.journal(n)
	m.coreAndResolver(n)
	m.streamsOf(n)
	m.line(n)
	return m
}

func (m *metrics) add(c prometheus.Collector) { m.all = append(m.all, c) }

func (m *metrics) value(name, help string, f func() float64) {
	m.add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, f))
}

// flag adds a metric that is 1 while f is true, and otherwise 0.
func (m *metrics) flag(name, help string, f func() bool) {
	m.value(name, help, func() float64 {
		if f() {
			return 1
		}
		return 0
	})
}

func (m *metrics) count(name, help string) prometheus.Counter {
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	m.add(c)
	return c
}

// whileLeading returns a metric that only the leader knows. It is 0 on other nodes.
func (n *Node) whileLeading(f func() float64) func() float64 {
	return func() float64 {
		if !n.Leading() {
			return 0
		}
		return f()
	}
}

func (m *metrics) gate(n *Node) {
	refusals := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "netbank_gate_refusals_total", Help: "Calls refused before they reached the core, by class and reason.",
	}, []string{"class", "reason"})
	waits := prometheus.NewHistogramVec(histogram("netbank_gate_wait_seconds", "Time that a call waited for a seat.", waitEdges), []string{"class"})
	m.add(refusals)
	m.add(waits)
	for class := range gate.Class(gate.Classes) {
		m.waits[class] = waits.WithLabelValues(class.String())
		for reason := gate.Reason(1); reason < gate.Reasons; reason++ {
			m.refusals[class][reason] = refusals.WithLabelValues(class.String(), reason.String())
		}
	}
	moves := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "netbank_gate_limit_moves_total", Help: "Changes of the number of seats that the gate expects to be best, by reason.",
	}, []string{"reason"})
	m.add(moves)
	for reason := range gate.LimitReason(gate.LimitReasons) {
		m.limitMoves[reason] = moves.WithLabelValues(reason.String())
	}
	m.value("netbank_gate_seats", "Seats in use, each by one call to the core, including those of the resolver.", n.whileLeading(func() float64 { return float64(n.gateSnapshot.Load().Taken) }))
	m.value("netbank_gate_limit", "The number of seats, not including those of the resolver.", n.whileLeading(func() float64 { return float64(n.gateSnapshot.Load().Limit) }))
	for class := range gate.Class(gate.Classes) {
		m.add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "netbank_gate_queued", Help: "Calls that wait for a seat, by class.", ConstLabels: prometheus.Labels{"class": class.String()},
		}, n.whileLeading(func() float64 { return float64(n.gateSnapshot.Load().QueuedBy[class]) })))
	}
}

func (m *metrics) journal(n *Node) {
	m.commits = prometheus.NewHistogram(histogram("netbank_journal_commit_seconds", "Time to commit and apply a journal entry.", commitEdges))
	m.commands = prometheus.NewHistogram(histogram("netbank_journal_batch_commands", "Commands in one journal entry.", batchEdges))
	m.add(m.commits)
	m.add(m.commands)
	m.bytes = m.count("netbank_journal_proposed_bytes_total", "Bytes written to the journal by this node.")
	changes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "netbank_journal_payment_changes_total", Help: "Payments that changed state, by new state, since this process started, including the replay of the journal.",
	}, []string{"state"})
	m.add(changes)
	for state := journal.StateReceived; state <= journal.StateReversing; state++ {
		m.states[state] = changes.WithLabelValues(state.String())
	}
	ended := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "netbank_journal_payments_ended_total", Help: "Payments that ended, by kind and final state, since this process started, including the replay of the journal.",
	}, []string{"kind", "state"})
	m.add(ended)
	for kind := range journal.KindMandate {
		for state := range journal.StateReversing + 1 {
			if state.Final() && (!kind.Express() || state == journal.StateSettled || state == journal.StateRejected) {
				m.ended[kind][state] = ended.WithLabelValues(kind.String(), state.String())
			}
		}
	}
	m.value("netbank_journal_old_nodes", "Nodes that do not know the newest version of the journal; only the leader knows all.", func() float64 { return float64(len(n.Upgrade().Old)) })
	m.value("netbank_journal_refused_workers", "Nodes that this node turns away, because their version is too old.", func() float64 { return float64(len(n.Upgrade().Refused)) })
	m.value("netbank_journal_backlog", "Accepted payments that wait to be booked. Every coordinator reports the same; a worker reports 0.", func() float64 { return float64(n.Backlog().Length) })
	m.value("netbank_journal_backlog_forecast_seconds", "The most that booking the whole backlog is expected to take, in seconds. 0 on nodes that do not lead.", func() float64 { return n.Backlog().Forecast.Seconds() })
	m.value("netbank_journal_backlog_late_partners", "Partners that have accepted payments which may miss their bookBy. 0 on nodes that do not lead.", func() float64 { return float64(len(n.Backlog().Late)) })
	m.flag("netbank_journal_leading", "1 if this node leads and accepts payments, else 0.", n.Leading)
	m.value("netbank_journal_waiting_callers", "Calls that wait for the leader.", func() float64 { return float64(n.inbox.callers.Load()) })
	m.value("netbank_journal_clock_deviation_seconds", "This machine's clock minus the journal's time, in seconds, less what --accept-clock has accepted.", func() float64 { return n.clock.off().Seconds() })
	m.add(&countsCollector{n: n})
	m.add(&statisticsCollector{n: n})
}

func (m *metrics) coreAndResolver(n *Node) {
	calls := prometheus.NewHistogramVec(histogram("netbank_core_call_seconds", "Time that the core took to answer a call, by operation and answer.", coreEdges), []string{"op", "word"})
	m.add(calls)
	for op := range operations {
		for outcome := range outcomes {
			m.calls[op][outcome] = calls.WithLabelValues(operationNames[op], outcomeNames[outcome])
		}
	}
	m.late = m.count("netbank_core_late_answers_total", "The core's answers to debits that arrived after the time limit.")
	m.reversals = m.count("netbank_resolver_reversals_total", "Payments that this node decided to reverse.")
	m.flag("netbank_core_reachable", "1 if this node can reach the core, else 0.", func() bool { return n.coreStatus.Load().Reachable })
	m.value("netbank_core_executing", "Payments that this node is sending to the core now.", func() float64 { return float64(n.executors.Load()) })
	m.value("netbank_resolver_backlog", "Payments in doubt or being reversed that netbank is asking the core about.", func() float64 { payments, _ := n.resolver.backlog(); return float64(payments) })
	m.value("netbank_resolver_oldest_seconds", "How long netbank has been asking the core about the oldest payment in doubt, in seconds.", func() float64 { _, oldest := n.resolver.backlog(); return oldest.Seconds() })
}

func (m *metrics) streamsOf(n *Node) {
	m.streams = m.count("netbank_stream_connects_total", "Connections established from this node to a leader.")
	m.followerStreams = m.count("netbank_stream_guests_total", "Connections established from other nodes to this one.")
	m.repeats = m.count("netbank_stream_repeated_calls_total", "Calls repeated because the connection between nodes broke before the answer.")
	m.lostPermits = m.count("netbank_stream_lost_grants_total", "Payments rejected as not sent because the permission to send them was lost between nodes.")
	m.readStreams = m.count("netbank_stream_reads_total", "Connections established from this worker to a coordinator for reading.")
	m.readerStreams = m.count("netbank_stream_readers_total", "Connections established from workers to this coordinator for reading.")
	m.lookups = m.count("netbank_stream_lookups_total", "Lookups that this worker has sent to a coordinator.")
	cached := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "netbank_page_cache_total", Help: "Lookups for customers' pages that are not in the journal's memory, by part (access, payment) and result (hit, miss).",
	}, []string{"part", "result"})
	m.add(cached)
	m.cachedAccess = hitCounters{cached.WithLabelValues("access", "hit"), cached.WithLabelValues("access", "miss")}
	m.cachedPayments = hitCounters{cached.WithLabelValues("payment", "hit"), cached.WithLabelValues("payment", "miss")}
	m.flag("netbank_stream_up", "1 if this node is connected to a leader, else 0.", func() bool { return n.linkTerm.Load() != 0 })
	m.value("netbank_stream_guests", "Nodes connected to this one.", func() float64 { return float64(n.sessionCount.Load()) })
	total := func(name, help, direction string, f func() uint64) {
		m.add(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: prometheus.Labels{"direction": direction}},
			func() float64 { return float64(f()) }))
	}
	const messages, bytes = "netbank_stream_messages_total", "netbank_stream_bytes_total"
	total(messages, "Messages over streams between nodes.", "in", n.traffic.MessagesIn.Load)
	total(messages, "Messages over streams between nodes.", "out", n.traffic.MessagesOut.Load)
	total(bytes, "Bytes over streams between nodes.", "in", n.traffic.BytesIn.Load)
	total(bytes, "Bytes over streams between nodes.", "out", n.traffic.BytesOut.Load)
}

func (m *metrics) line(n *Node) {
	m.flag("netbank_line_closed", "1 if the line is active, so that new customers must wait, else 0.", func() bool { return n.Line().Closed })
	m.value("netbank_line_waiting", "Customers waiting in line.", func() float64 { return float64(n.Line().Waiting) })
	m.value("netbank_line_there", "Customers waiting in line who have looked at their place lately, as far as the leader knows.", n.whileLeading(func() float64 { return n.roomSnapshot.Load().There }))
	m.value("netbank_line_pace", "Customers admitted from the line per second, smoothed.", func() float64 { return n.Line().Pace.PerSecond })
	m.value("netbank_line_rate", "Customers per second that the core and the sign-ins can serve, as estimated by the leader.", n.whileLeading(func() float64 { return n.roomSnapshot.Load().Carries }))
	m.value("netbank_line_provider_pace", "Customers per second that the leader may send to the identity provider; 0 if its rate is not stated.",
		n.whileLeading(func() float64 { return n.roomSnapshot.Load().ProviderPace }))
	m.value("netbank_line_no_show_ratio", "Share of customers called from the line who do not come, 0 to 1.", n.whileLeading(func() float64 { return n.roomSnapshot.Load().NoShows }))
	m.value("netbank_line_confirm_ratio", "Share of admitted customers who get as far as confirming, 0 to 1.", n.whileLeading(func() float64 { return n.roomSnapshot.Load().GoOn }))
	m.add(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "netbank_line_flows_total", Help: "Customers admitted by this node without waiting in line."},
		func() float64 { return float64(n.flows.Load() + n.deferrableFlows.Load()) }))
	m.add(laneCollector{n})
}

func (m *metrics) refused(class gate.Class, reason gate.Reason) {
	if c := m.refusals[class][reason]; c != nil {
		c.Inc()
	}
}

func (m *metrics) waited(class gate.Class, wait time.Duration) {
	m.waits[class].Observe(wait.Seconds())
}

func (m *metrics) core(op operation, a Answer) {
	m.calls[op][min(a.Word, outcomes-1)].Observe(a.Elapsed.Seconds())
}

func (m *metrics) batch(commands, bytes int) {
	m.commands.Observe(float64(commands))
	m.bytes.Add(float64(bytes))
}

func (m *metrics) committed(took time.Duration) { m.commits.Observe(took.Seconds()) }

func (m *metrics) changed(c *journal.Change) {
	if c.To == c.From || c.Kind >= journal.KindMandate {
		return
	}
	to := min(c.To, journal.StateReversing)
	for _, counter := range [...]prometheus.Counter{m.states[to], m.ended[c.Kind][to]} {
		if counter != nil {
			counter.Inc()
		}
	}
}

// register registers all metrics, or none if one fails.
func (m *metrics) register(to prometheus.Registerer) error {
	if to == nil {
		return nil
	}
	for i, c := range m.all {
		if err := to.Register(c); err != nil {
			for _, done := range m.all[:i] {
				to.Unregister(done)
			}
			var twice prometheus.AlreadyRegisteredError
			if errors.As(err, &twice) {
				return errors.New("another node has registered its metrics already; give each node a registry of its own")
			}
			return err
		}
	}
	return nil
}

func (m *metrics) unregister(from prometheus.Registerer) {
	if from == nil {
		return
	}
	for _, c := range m.all {
		from.Unregister(c)
	}
}

// countsCollector reads once per scrape how full the journal and its disk are.
type countsCollector struct{ n *Node }

var (
	paymentsDesc       = prometheus.NewDesc("netbank_journal_payments", "Payments in the journal by state; finished ones are included until they are deleted.", []string{"state"}, nil)
	outboxDesc         = prometheus.NewDesc("netbank_journal_outbox", "Notifications that partners have not received yet.", nil, nil)
	contradictionsDesc = prometheus.NewDesc("netbank_journal_contradictions", "Answers of the core that contradict a payment's final state and that no operator has closed; `netbank disagreements` lists them.", nil, nil)
	unreconciledDesc   = prometheus.NewDesc("netbank_journal_restored_unreconciled",
		"1 if the bank was restored from a backup and still holds debits and refunds, else 0.", nil, nil)
	mandatesDesc  = prometheus.NewDesc("netbank_journal_mandates", "Mandates in force, or awaiting consent or activation.", []string{"state"}, nil)
	oldHashesDesc = prometheus.NewDesc("netbank_journal_old_password_hashes", "Customers whose password still has the hash of another system; their next sign-in replaces it.", nil, nil)
	storedDesc    = prometheus.NewDesc("netbank_journal_stored", "Payments, receipts and ended mandates in the journal.", nil, nil)
	storedMaxDesc = prometheus.NewDesc("netbank_journal_stored_max", "When netbank_journal_stored reaches this, new payments are refused; see `netbank retention show`.", nil, nil)
	diskFreeDesc  = prometheus.NewDesc("netbank_journal_disk_free_bytes", "Free space under the data directory of this coordinator.", nil, nil)
	diskWarnDesc  = prometheus.NewDesc("netbank_journal_disk_warn_bytes", "A tenth of the disk of this coordinator. With less free space, the status warns.", nil, nil)
	diskLowDesc   = prometheus.NewDesc("netbank_journal_disk_low_bytes", "With less free space than this, this coordinator may soon stop.", nil, nil)
)

// Describe implements prometheus.Collector.
func (c *countsCollector) Describe(to chan<- *prometheus.Desc) {
	to <- paymentsDesc
	to <- outboxDesc
	to <- contradictionsDesc
	to <- unreconciledDesc
	to <- mandatesDesc
	to <- oldHashesDesc
	to <- storedDesc
	to <- storedMaxDesc
	to <- diskFreeDesc
	to <- diskLowDesc
	to <- diskWarnDesc
}

// Collect implements prometheus.Collector.
func (c *countsCollector) Collect(to chan<- prometheus.Metric) {
	var counts journal.Counts
	if c.n.View(func(m *journal.Machine) { counts = m.Counts() }) != nil {
		counts.StoredMax = uint64(c.n.cfg.Replica.Limits.Stored) // a worker stores nothing, but alerts divide by this gauge
	}
	for state := journal.StateReceived; state <= journal.StateReversing; state++ {
		to <- prometheus.MustNewConstMetric(paymentsDesc, prometheus.GaugeValue, float64(counts.ByState[state]), state.String())
	}
	to <- prometheus.MustNewConstMetric(outboxDesc, prometheus.GaugeValue, float64(counts.Outbox))
	to <- prometheus.MustNewConstMetric(contradictionsDesc, prometheus.GaugeValue, float64(counts.Contradictions)+float64(counts.ContradictionsDropped))
	to <- prometheus.MustNewConstMetric(unreconciledDesc, prometheus.GaugeValue, float64(min(counts.Restored, 1)))
	awaiting := counts.MandatesAwaiting + counts.MandatesToActivate
	to <- prometheus.MustNewConstMetric(mandatesDesc, prometheus.GaugeValue, float64(awaiting), journal.MandateAwaiting.String())
	to <- prometheus.MustNewConstMetric(mandatesDesc, prometheus.GaugeValue, float64(counts.Mandates-awaiting), journal.MandateInForce.String())
	to <- prometheus.MustNewConstMetric(oldHashesDesc, prometheus.GaugeValue, float64(counts.OldHashes))
	to <- prometheus.MustNewConstMetric(storedDesc, prometheus.GaugeValue, float64(counts.Stored))
	to <- prometheus.MustNewConstMetric(storedMaxDesc, prometheus.GaugeValue, float64(counts.StoredMax))
	if s := c.n.log.Stats(); s.DiskLow > 0 { // a worker has no such disk
		to <- prometheus.MustNewConstMetric(diskFreeDesc, prometheus.GaugeValue, float64(s.DiskFree))
		to <- prometheus.MustNewConstMetric(diskLowDesc, prometheus.GaugeValue, float64(s.DiskLow))
		to <- prometheus.MustNewConstMetric(diskWarnDesc, prometheus.GaugeValue, float64(s.DiskWarn))
	}
}
