package ops

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/frontend/ops/internal/api"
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

// current returns the last reading if the node hangs, so that its alerts go on and its other metrics are still served.
func (c *conditionCollector) current() []Condition {
	all, _, ok := c.reading.call(func() []Condition {
		all := c.read()
		c.last.Store(&all)
		return all
	})
	if ok {
		return all
	}
	if last := c.last.Load(); last != nil {
		all = slices.Clone(*last)
	}
	return append(all, health.New("advice.unresponsive"))
}

// conditions returns those that a request for the status would get.
func (p *port) conditions() []Condition {
	ctx := api.WithIdentity(context.Background(), api.Identity{Name: "metrics", Permission: api.PermissionOperator})
	r := &http.Request{URL: &url.URL{Path: "/api/v1/status"}, RemoteAddr: "metrics"}
	s, _ := p.statusWith(askLeader[Status](p, r.WithContext(ctx)))
	return s.Conditions
}
