// Package edge contains what all public listeners of netbank share: a fasthttp server that is configured for untrusted
// clients, a listener that survives a shortage of file descriptors, the reference that identifies a request on every
// page and log line, recovery from panics, load shedding, and metrics by route template.
//
//	Listen ──> Server ──> (recover, shed) ──> router ──> Metrics.Route ──> handler
//	  │           │
//	  │           └── Fail writes every answer that no handler gave: 400, 408, 413, 431, 500, 503
//	  ├── goes on after EMFILE; replaces idle or slow clients when there are Limits.Connections
//	  ├── Trust: the named balancers tell who their clients are (PROXY protocol or X-Forwarded-For)
//	  ├── AnswerReadiness: /readyz for balancers
//	  └── Drain: sends the clients away without failing a request; Serve ends with it
//
// The package knows nothing about payments, partners and customers. It never copies bytes of a request into a header, a
// log line or a metric.
package edge
