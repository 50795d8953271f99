//go:build !race

package cluster

// Random histories of one node and of a cluster, in percent of RAPID_CHECKS.
const nodeHistories, clusterHistories = 500, 30
