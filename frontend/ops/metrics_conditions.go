package ops

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/frontend/ops/internal/api"
	"netbank/frontend/ops/internal/console"
	"netbank/internal/health"
)

var conditionDesc = prometheus.NewDesc("netbank_condition",
	"1 for each condition of this node or of the cluster that netbank status lists, else 0.", []string{"code", "severity"}, nil)

// conditionCollector reports every row of the table of conditions.
type conditionCollector struct {
	read    func() []Condition
	reading probe[[]Condition]
	last    atomic.Pointer[[]Condition] // nil: no reading has ended yet
}

// Describe implements prometheus.Collector.
func (*conditionCollector) Describe(to chan<- *prometheus.Desc) { to <- conditionDesc }

// Collect implements prometheus.Collector. The conditions of other nodes are in their own metrics.
func (c *conditionCollector) Collect(to chan<- prometheus.Metric) {
	values := make(map[health.Code]float64)
	for _, found := range c.current() {
		if found.Node == 0 || found.Scope == health.Cluster {
			values[found.Code] = 1
		}
	}
	for _, row := range health.Table() {
		to <- prometheus.MustNewConstMetric(conditionDesc, prometheus.GaugeValue, values[row.Code], string(row.Code), string(row.Severity))
	}
}

// current returns the last reading if a new one is slow, so that a sick part does not hold up all other metrics.
func (c *conditionCollector) current() []Condition {
	wait := console.LeaderWait
	if c.last.Load() == nil {
		wait = GlanceTimeout
	}
	all, since, ok := c.reading.callWithin(wait, func() []Condition {
		all := c.read()
		c.last.Store(&all)
		return all
	})
	if last := c.last.Load(); !ok && last != nil {
		all = slices.Clone(*last)
	}
	if !ok && time.Since(since) >= GlanceTimeout {
		all = append(all, health.New("advice.unresponsive"))
	}
	return all
}

// conditions returns those that a request for the status would get.
func (p *port) conditions() []Condition {
	ctx := api.WithIdentity(context.Background(), api.Identity{Name: "metrics", Permission: api.PermissionOperator})
	r := &http.Request{URL: &url.URL{Path: "/api/v1/status"}, RemoteAddr: "metrics"}
	s, _ := p.statusWith(askLeader[Status](p, r.WithContext(ctx)))
	return s.Conditions
}
