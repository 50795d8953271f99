package agent

import (
	"runtime"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
)

// buildInfo returns the metric whose labels say which program runs.
func buildInfo(version string) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "netbank_build_info", Help: "Always 1. The labels have the program's version, its Go version, and the newest journal version that it knows.",
		ConstLabels: prometheus.Labels{"version": version, "goversion": runtime.Version(), "journal": strconv.Itoa(int(journal.VersionNewest))},
	}, func() float64 { return 1 })
}
