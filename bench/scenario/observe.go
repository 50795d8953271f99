package scenario

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"runtime"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"netbank/bench/machine"
)

// observed are values from the bank's metrics at one moment.
type observed struct {
	seats, queued       float64 // of the gate, for all classes
	limit, line         float64 // the concurrency limit, and customers in the waiting line
	at                  time.Time
	admitted            float64 // confirmations that got a seat since the bank started
	rate                float64 // customers a second that the waiting room reckons the bank can serve
	passwords, messages float64 // that wait for their hash, and for the gateway

	busy        time.Duration // see machine.Busy
	busyPercent int64         // of all processors, since a watch's previous observation
}

// metricsTimeout limits one request for the metrics. A bank under load may answer slowly.
const metricsTimeout = 5 * time.Second

// metrics reads the bank's metrics like any monitoring system.
func (t *Target) metrics(ctx context.Context) (map[string]*dto.MetricFamily, error) {
	return metricsAt(ctx, t.Demo.Operator.URL)
}

// metricsAt reads the metrics from a node's operator port.
func metricsAt(ctx context.Context, operator string) (map[string]*dto.MetricFamily, error) {
	ctx, cancel := context.WithTimeout(ctx, metricsTimeout)
	defer cancel()
	text, err := fetch(ctx, http.MethodGet, operator+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("scenario: the bank's metrics: %w", err)
	}
	return families, nil
}

// debits returns how many debits of a node the core has answered since the node started.
func (t *Target) debits(ctx context.Context, operator string) (n uint64, err error) {
	families, err := metricsAt(ctx, operator)
	for _, m := range families["netbank_core_call_seconds"].GetMetric() {
		for _, label := range m.GetLabel() {
			if label.GetName() == "op" && label.GetValue() == "debit" {
				n += m.GetHistogram().GetSampleCount()
			}
		}
	}
	return n, err
}

// observe reads the current values.
func (t *Target) observe(ctx context.Context) (o observed, err error) {
	families, err := t.metrics(ctx)
	if err != nil {
		return o, err
	}
	o.at, o.busy = time.Now(), machine.Busy()
	for _, f := range []struct {
		name string
		into *float64
	}{
		{"netbank_gate_seats", &o.seats},
		{"netbank_gate_queued", &o.queued},
		{"netbank_gate_limit", &o.limit},
		{"netbank_line_waiting", &o.line},
		{"netbank_line_rate", &o.rate},
		{"netbank_signin_hash_queue", &o.passwords},
		{"netbank_message_queue", &o.messages},
		{"netbank_gate_wait_seconds", &o.admitted},
	} {
		for _, m := range families[f.name].GetMetric() {
			*f.into += m.GetGauge().GetValue()
			for _, label := range m.GetLabel() {
				if label.GetName() == "class" && label.GetValue() == "confirm" {
					*f.into += float64(m.GetHistogram().GetSampleCount())
				}
			}
		}
	}
	return o, nil
}

// watch observes the bank periodically until end is called.
type watch struct {
	stop   context.CancelFunc
	done   sync.WaitGroup
	first  observed
	last   observed
	queued float64 // highest value
	seats  float64 // highest value
	all    []observed
}

// watching starts to observe the bank in the given interval.
func (b *bench) watching(ctx context.Context, every time.Duration) *watch {
	ctx, cancel := context.WithCancel(ctx)
	w := &watch{stop: cancel}
	look := func() {
		o, err := b.target.observe(ctx)
		if err != nil {
			return
		}
		if w.first == (observed{}) {
			w.first = o
		} else {
			o.busyPercent = min(int64(100*(o.busy-w.last.busy)/o.at.Sub(w.last.at))/int64(runtime.NumCPU()), 100)
		}
		w.last, w.queued, w.seats = o, max(w.queued, o.queued), max(w.seats, o.seats)
		if len(w.all) < observationsMax {
			w.all = append(w.all, o)
		}
	}
	look()
	w.done.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
				look()
			}
		}
	})
	return w
}

// observationsMax limits the observations of a watch: one per second for a day.
const observationsMax = 24 * 3600

// end stops observing after a last observation.
func (w *watch) end(ctx context.Context, t *Target) {
	w.stop()
	w.done.Wait()
	if o, err := t.observe(ctx); err == nil {
		w.last, w.queued, w.seats = o, max(w.queued, o.queued), max(w.seats, o.seats)
	}
}

// admitted returns how many confirmations have got a seat since the first observation.
func (w *watch) admitted() int64 { return int64(w.last.admitted - w.first.admitted) }

// announcedWaits returns how many customers came in within the range of time that they were shown first, earlier, and later.
func (t *Target) announcedWaits(ctx context.Context) (counts [3]float64, _ error) {
	families, err := t.metrics(ctx)
	for _, m := range families["netbank_line_waits_total"].GetMetric() {
		for i, shown := range [...]string{"inside", "earlier", "later"} {
			if len(m.GetLabel()) == 1 && m.GetLabel()[0].GetValue() == shown {
				counts[i] = m.GetCounter().GetValue()
			}
		}
	}
	return counts, err
}
