package console

import (
	"net/http"
	"sync"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/verdict"
	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
)

type nowView struct {
	ownStatus
	Banner   *banner
	Whole    verdict.Verdict // on the whole cluster
	Findings []verdict.Text  // of Whole
	LineWait string          // empty: not known, or there is no line
	Period   period
	Ranges   []link
	Charts   []chartView
	Marks    []mark // oldest first
	Extra    []string

	samples []verdict.Sample
	end     time.Time // of the charts
}

func (p *Console) nowView(r *http.Request, patient bool) *nowView {
	l := p.locale(r)
	v := &nowView{Period: periodOf(r), Extra: p.Extra, end: time.Now()}
	var acts []api.Act
	var reads sync.WaitGroup // side by side, so that their waits do not add up
	reads.Go(func() { acts = p.recentActs() })
	reads.Go(func() { v.samples = p.samplesOf(v.Period) })
	v.ownStatus = p.status(patient)
	reads.Wait()
	start := v.end.Add(-v.Period.length)
	v.samples = samplesFrom(v.samples, start)
	v.Banner, v.Charts, v.Marks = p.bannerOf(l, &v.ownStatus), chartsOf(l, v.Period, v.samples), marksOf(l, acts, start)
	v.Whole = p.verdictOf(&v.ownStatus)
	v.Findings = v.Whole.Texts(verdict.Language(l.language))
	if line := v.Whole.Line; line != nil && line.WaitSeconds > 0 {
		v.LineWait = line.Wait(verdict.Language(l.language))
	}
	page := *r.URL
	page.Path = "/"
	for _, other := range periods {
		v.Ranges = append(v.Ranges, link{Href: withParameter(&page, "range", other.Name), Text: l.word("now.range", other.Name), Current: other == v.Period})
	}
	return v
}

func (p *Console) samplesOf(shown period) []verdict.Sample {
	switch {
	case p.Monitor == nil:
		return nil
	case shown.step == time.Second:
		return p.Monitor.Seconds(time.Time{})
	}
	return p.recentMinutes()
}

func (p *Console) nowPage(w http.ResponseWriter, r *http.Request) {
	p.render(w, r, http.StatusOK, "now", p.nowView(r, false))
}

// nowUpdates sends all samples first, and then those from the last one on, which may have been incomplete.
func (p *Console) nowUpdates(w http.ResponseWriter, r *http.Request) {
	var last time.Time
	sent := 0
	p.stream(w, r, "now", func() (any, update) {
		v := p.nowView(r, true)
		samples := samplesFrom(v.samples, last)
		if len(v.samples)-len(samples) > sent { // older ones have arrived late
			samples = v.samples
		}
		if sent = len(v.samples); sent > 0 {
			last = v.samples[sent-1].At
		}
		_, offset := v.end.In(p.locale(r).zone).Zone()
		return v, update{Title: v.Banner.Title, Charts: &chartUpdate{
			Samples: samples, Marks: v.Marks, End: v.end, Seconds: v.Period.length.Seconds(), Step: v.Period.step.Seconds(), Offset: offset,
		}}
	})
}

// Answered reports whether the node has told its state.
func (v *nowView) Answered() bool { return v.answered }

// Leading reports whether the status has the figures that only the leader knows.
func (v *nowView) Leading() bool { return v.Role == "leader" || v.FiguresFrom != 0 }

// queueView is the queue of confirmations.
type queueView struct {
	Waiting int
	Wait    string
}

// Queue returns nil if the leader's figures are not at hand.
func (v *nowView) Queue() *queueView {
	for _, c := range v.Classes {
		if c.Class != gate.Confirm.String() || !v.Leading() {
			continue
		}
		if c.Refused == gate.Stalled.String() || c.Refused == gate.Breaker.String() { // nobody can say when the core is back
			return &queueView{c.Queued, noValue}
		}
		return &queueView{c.Queued, verdict.Latency(c.WaitMillis)}
	}
	return nil
}

// figure is one of the last minute's numbers.
type figure struct{ Key, Value, Tone string }

// Figures returns the last minute's numbers. Without current ones their values are dashes, never zeros.
func (v *nowView) Figures() []figure {
	all := []figure{{"offered", noValue, ""}, {"settled", noValue, ""}, {"refused", noValue, ""}, {"failed", noValue, ""}, {"declined", noValue, ""}}
	if f := v.Whole.LastMinute; f != nil {
		for i, n := range []int{f.Offered, f.Settled, f.Refused, f.Failed, f.Declined} {
			if all[i].Value = money.Grouped(int64(n)); n > 0 {
				all[i].Tone = map[string]string{"refused": "warn", "failed": "bad"}[all[i].Key]
			}
		}
	}
	return all
}

// Paid returns the share of those who came that have paid.
func (v *nowView) Paid() string {
	if came := v.Whole.Came(); came > 0 {
		return percentText(float64(v.Whole.LastMinute.Settled) / float64(came))
	}
	return noValue
}
