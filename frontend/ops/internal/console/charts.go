package console

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"netbank/cluster/verdict"
	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
)

// marksMax is how many of the newest audit events are marked on the charts.
const marksMax = 20

const noValue = "–"

// period is a range of the charts.
type period struct {
	Name   string // the value of ?range=
	length time.Duration
	step   time.Duration // of a sample
	row    time.Duration // of a row of the tables
}

var periods = []period{
	{"15m", 15 * time.Minute, time.Second, time.Minute},
	{"3h", 3 * time.Hour, time.Minute, 10 * time.Minute},
	{"24h", 24 * time.Hour, time.Minute, time.Hour},
}

func periodOf(r *http.Request) period {
	name := r.URL.Query().Get("range")
	return periods[max(0, slices.IndexFunc(periods, func(p period) bool { return p.Name == name }))]
}

// line is one series of a chart. Field is its name in the JSON of a sample.
type line struct {
	Field string
	of    func(*verdict.Sample) int
}

var charts = []struct {
	name  string
	lines []line
}{
	{"payments", []line{
		{"offered", func(s *verdict.Sample) int { return s.Offered }},
		{"settled", func(s *verdict.Sample) int { return s.Settled }},
		{"refused", func(s *verdict.Sample) int { return s.Refused }},
		{"failed", func(s *verdict.Sample) int { return s.Failed }},
		{"declined", func(s *verdict.Sample) int { return s.Declined }},
	}},
	{"latency", []line{{"latencyMillis", func(s *verdict.Sample) int { return s.LatencyMillis }}}},
	{"limit", []line{{"limit", func(s *verdict.Sample) int { return s.Limit }}}},
	{"line", []line{{"line", func(s *verdict.Sample) int { return s.Line }}}},
	{"queue", []line{{"queueMillis", func(s *verdict.Sample) int { return s.QueueMillis }}}},
	{"workers", []line{{"workers", func(s *verdict.Sample) int { return s.Workers }}}},
}

// chartView is a chart as a table. The script draws the same from the samples.
type chartView struct {
	Name, Title, Caption string
	Lines                []line
	Rows                 []chartRow // newest first
}

type chartRow struct {
	From   string
	Values []string
}

func chartsOf(l locale, shown period, samples []verdict.Sample) []chartView {
	rows := aggregate(samples, shown.row)
	var views []chartView
	for _, c := range charts {
		if c.name == "queue" && shown.step == time.Minute { // the journal's minutes do not have it
			continue
		}
		v := chartView{Name: c.name, Title: l.word("now.chart", c.name), Caption: l.word("now.caption", c.name), Lines: c.lines}
		if c.name == "payments" && shown.step == time.Minute {
			v.Title = l.text("now.chart.payments-by-minute")
		}
		for _, s := range slices.Backward(rows) {
			row := chartRow{From: s.At.In(l.zone).Format("15:04")}
			for _, series := range c.lines {
				value := money.Grouped(int64(series.of(&s)))
				if c.name == "latency" && s.Ended() == 0 {
					value = noValue
				}
				row.Values = append(row.Values, value)
			}
			v.Rows = append(v.Rows, row)
		}
		views = append(views, v)
	}
	return views
}

// aggregate joins samples to longer ones: the sum of the payments, the mean latency, and the highest value of the rest.
func aggregate(samples []verdict.Sample, length time.Duration) (rows []verdict.Sample) {
	for _, s := range samples {
		if at := s.At.Truncate(length); len(rows) == 0 || !rows[len(rows)-1].At.Equal(at) {
			rows = append(rows, verdict.Sample{At: at})
		}
		row := &rows[len(rows)-1]
		row.Flow = row.Plus(s.Flow)
		row.Limit, row.Line, row.Workers = max(row.Limit, s.Limit), max(row.Line, s.Line), max(row.Workers, s.Workers)
		row.QueueMillis = max(row.QueueMillis, s.QueueMillis)
	}
	return rows
}

// samplesFrom leaves out the samples that began before a time.
func samplesFrom(samples []verdict.Sample, start time.Time) []verdict.Sample {
	i, _ := slices.BinarySearchFunc(samples, start, func(s verdict.Sample, at time.Time) int { return s.At.Compare(at) })
	return samples[i:]
}

// mark is an audit event on the charts. Now opens without a token, so it has neither operator, reason nor detail.
type mark struct {
	Number uint64    `json:"number"`
	At     time.Time `json:"at"`
	Text   string    `json:"text"`
}

func marksOf(l locale, acts []api.Act, start time.Time) []mark {
	marks := []mark{}
	for _, a := range acts[max(0, len(acts)-marksMax):] {
		if a.Until = nil; !a.At.Before(start) {
			marks = append(marks, mark{a.Number, a.At, strings.TrimSpace(l.verb(a.Verb) + " " + l.change(&a))})
		}
	}
	return marks
}

// chartUpdate is what the script needs to draw the charts.
type chartUpdate struct {
	Samples []verdict.Sample `json:"samples"` // they replace those from the first one's time on
	Marks   []mark           `json:"marks"`
	End     time.Time        `json:"end"`
	Seconds float64          `json:"seconds"` // that are shown
	Step    float64          `json:"step"`    // seconds of a sample
	Offset  int              `json:"offset"`  // of the bank's time zone, in seconds
}
