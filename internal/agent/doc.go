// Package agent wires the parts of netbank into one running node. It has the order of starting and stopping, and the adapters
// between packages that do not know each other. cmd/netbank and cmd/netbank-lab run the same agent.
//
//	agent.go, startup.go, listeners.go, serve.go   start and stop, in this order; begin with Run
//	core_adapter.go                                core-adapter to package cluster
//	membership.go, scaling*.go, standby*.go        cluster/membership and cluster/scaling to this node
//	ops*.go, readiness.go, conditions.go           this node to the operator port
//	outliers.go                                    internal/outlier to this node
//	drain.go, load_shedding.go, pressure.go        loops of a running node
//	check*.go                                      netbank config check
//
// The settings are in package config. A part with state of its own is a package too: certs, keys, archiving, messages and host.
// Its constructor takes what it needs, and it has Run and Conditions where they apply. No part imports this package.
package agent
