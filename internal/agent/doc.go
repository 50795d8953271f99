// Package agent wires the parts of netbank into one running node. It has the flags, the order of starting and stopping,
// and the adapters between packages that do not know each other. cmd/netbank and cmd/netbank-lab run the same agent;
// Config.Lab has the options that only the lab may use.
//
//	config*.go, core_connection.go, second_factors.go   flags and their checks
//	agent.go, startup.go, listeners.go, serve.go        start and stop, in this order; begin with Run
//	core_adapter.go                                     core-adapter to package cluster
//	membership.go, scaling*.go                          cluster/membership and cluster/scaling to this node
//	ops*.go, readiness.go, credentials.go               this node to the operator port
//	drain.go, load_shedding.go, cert_reload.go, rekey.go, memory.go, gomaxprocs.go   loops of a running node
package agent
