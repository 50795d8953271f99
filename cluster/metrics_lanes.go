package cluster

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/internal/waiting"
)

var (
	laneLabels  = []string{"partner", "lane"}
	laneWaiting = prometheus.NewDesc("netbank_line_lane_waiting",
		"Customers waiting in each of the 16 longest lanes of a fair line. The partner other stands for all further lanes.", laneLabels, nil)
	laneWait = prometheus.NewDesc("netbank_line_lane_wait_seconds",
		"Wait of a newcomer in each of these lanes, at the present pace; for the partner other, the longest. Missing if nobody can say.", laneLabels, nil)
)

// laneCollector shows who waits how long.
type laneCollector struct{ n *Node }

func (laneCollector) Describe(to chan<- *prometheus.Desc) {
	to <- laneWaiting
	to <- laneWait
}

func (c laneCollector) Collect(to chan<- prometheus.Metric) {
	line := c.n.Line()
	summaries := line.Lanes.Summaries(&line.Pace)
	if !line.Closed { // nobody waits
		summaries = []waiting.Summary{{}}
	}
	for _, s := range summaries {
		partner, lane := strconv.FormatUint(uint64(s.ID.Partner), 10), "ordinary"
		switch {
		case s.ID.Partner == 0:
			partner, lane = "other", "all"
		case s.ID.Preferred:
			lane = "preferred"
		}
		to <- prometheus.MustNewConstMetric(laneWaiting, prometheus.GaugeValue, float64(s.Places), partner, lane)
		if !s.Unknown {
			to <- prometheus.MustNewConstMetric(laneWait, prometheus.GaugeValue, s.Wait.Seconds(), partner, lane)
		}
	}
}
