package webhook

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics of the outbox:
//
//	netbank_outbox_deliveries_total{result}    accepted, gone, throttled, failed
//	netbank_outbox_given_up_total
//	netbank_outbox_delivery_duration_seconds
//	netbank_outbox_told_delay_seconds          from the commit to the partner's 2xx
//	netbank_outbox_deliveries_in_flight
//	netbank_outbox_concurrency_limit           the sum of the partners' widths
//	netbank_outbox_waiting
//	netbank_outbox_lag_seconds                 see Dispatcher.Lag
//	netbank_outbox_partners_down
type metrics struct {
	results  [failed + 1]prometheus.Counter
	givenUp  prometheus.Counter
	duration prometheus.Histogram
	delay    prometheus.Histogram
	inFlight prometheus.Gauge
	width    prometheus.Gauge
	waiting  prometheus.Gauge
	lag      prometheus.Gauge
	down     prometheus.Gauge
}

func newMetrics(registerer prometheus.Registerer) (*metrics, error) {
	results := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "netbank_outbox_deliveries_total", Help: "Notifications sent to partners, by result.",
	}, []string{"result"})
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: name, Help: help, Buckets: buckets, NativeHistogramBucketFactor: 1.1, NativeHistogramMaxBucketNumber: 160,
		})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	}
	m := &metrics{
		givenUp: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "netbank_outbox_given_up_total", Help: "Notifications given up because they were not delivered within three days or newer ones needed the room.",
		}),
		duration: histogram("netbank_outbox_delivery_duration_seconds", "Time of one attempt to deliver a notification.", []float64{.01, .05, .1, .25, .5, 1, 2.5, 5, 10, 20}),
		delay:    histogram("netbank_outbox_told_delay_seconds", "Time from a payment's change of state until the partner accepted the notification.", []float64{.05, .1, .25, .5, 1, 5, 30, 300, 3600, 86400, 259200}),
		inFlight: gauge("netbank_outbox_deliveries_in_flight", "Notifications being sent now."),
		width:    gauge("netbank_outbox_concurrency_limit", "Notifications that may be sent at once, summed over the partners."),
		waiting:  gauge("netbank_outbox_waiting", "Notifications that wait for a later attempt."),
		lag:      gauge("netbank_outbox_lag_seconds", "Age of the oldest notification that waits at the leader for its first attempt."),
		down:     gauge("netbank_outbox_partners_down", "Partners with a server that has failed to accept three notifications in a row."),
	}
	for _, c := range []prometheus.Collector{results, m.givenUp, m.duration, m.delay, m.inFlight, m.width, m.waiting, m.lag, m.down} {
		if err := registerer.Register(c); err != nil {
			return nil, fmt.Errorf("webhook: registering metrics: %w", err)
		}
	}
	for i, name := range [failed + 1]string{"accepted", "gone", "throttled", "failed"} {
		m.results[i] = results.WithLabelValues(name)
	}
	return m, nil
}
