package ops

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics of the port. Labels name commands and outcomes, never a person.
type metrics struct {
	actions         *prometheus.CounterVec
	unauthenticated prometheus.Counter
}

func newMetrics(registerer prometheus.Registerer, conditions prometheus.Collector) (*metrics, error) {
	m := &metrics{
		actions: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "netbank_operator_verbs_total",
			Help: "Commands of operators by verb and outcome: begun, done, waits (for approval), dry-run, refused, unknown or failed.",
		}, []string{"verb", "outcome"}),
		unauthenticated: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "netbank_operator_unauthorised_total",
			Help: "Requests to the operator port with a missing or wrong token.",
		}),
	}
	if registerer == nil {
		return m, nil
	}
	for _, c := range []prometheus.Collector{m.actions, m.unauthenticated, conditions} {
		if err := registerer.Register(c); err != nil {
			return nil, fmt.Errorf("ops: registering metrics: %w", err)
		}
	}
	return m, nil
}

// Watch registers the metrics of the port's connections.
func (s *Server) Watch(registerer prometheus.Registerer) error {
	counter := func(name, help string, f func() uint64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(f()) })
	}
	for _, c := range []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "netbank_operator_connections", Help: "Open connections to the operator port."},
			func() float64 { return float64(s.room.size()) }),
		counter("netbank_operator_evicted_total", "Idle connections to the operator port that were closed to make room for new ones.", s.room.evicted.Load),
		counter("netbank_operator_refused_total", "New connections to the operator port that were refused because all others were busy.", s.room.refused.Load),
	} {
		if err := registerer.Register(c); err != nil {
			return fmt.Errorf("ops: registering metrics: %w", err)
		}
	}
	return nil
}
