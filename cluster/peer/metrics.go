package peer

import (
	"errors"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// errNoCertificate qualifies ErrCertificate if no certificate was shown.
var errNoCertificate = errors.New("no certificate was sent")

// errEvicted means that a later connection evicted this one while it was pending.
var errEvicted = errors.New("peer: too many connections were waiting to identify themselves")

// result is the outcome of an accepted connection's handshake, for metrics.
type result uint8

const (
	resultOK            result = iota
	resultALPN                 // no protocol, several, or an unknown one
	resultNoCertificate        // although one is required
	resultAuthority            // from another authority
	resultExpired              // expired or not valid yet
	resultCertificate          // from another cluster, or not a node's certificate
	resultRole                 // a worker on netbank-raft/1
	resultRemoved              // not a member
	resultToken                // unknown, wrong or expired
	resultRequest              // malformed or too large
	resultBusy                 // a limit on connections is reached
	resultSlow                 // out of time
	resultEvicted              // evicted by a later connection
	resultFailed               // anything else, such as a closed connection, no TLS, or a refusal by the other side
	results
)

var resultNames = [results]string{"ok", "alpn", "no-certificate", "authority", "lapsed", "certificate", "role", "removed", "token", "request", "busy", "slow", "crowded", "failed"}

func resultOf(err error) result {
	for _, of := range []struct {
		err error
		is  result
	}{
		{nil, resultOK},
		{errEvicted, resultEvicted},
		{ErrALPN, resultALPN},
		{errNoCertificate, resultNoCertificate},
		{ErrAuthority, resultAuthority},
		{ErrLapsed, resultExpired},
		{ErrCertificate, resultCertificate},
		{ErrRole, resultRole},
		{ErrRemoved, resultRemoved},
		{ErrTokenRefused, resultToken},
		{ErrTokenExpired, resultToken},
		{ErrRequest, resultRequest},
		{ErrBusy, resultBusy},
		{os.ErrDeadlineExceeded, resultSlow},
	} {
		if errors.Is(err, of.err) {
			return of.is
		}
	}
	return resultFailed
}

// joinRefusals names the reasons for which a join is refused. A cluster that is busy or has no leader does not refuse.
var joinRefusals = map[error]string{
	ErrTokenRefused: "token", ErrTokenExpired: "token", ErrTokenUsed: "token", errWrongKey: "key", errKeyJoinOff: "disabled", ErrRefused: "limit",
}

// countRefusedJoin counts err if it is a refusal.
func (m *metrics) countRefusedJoin(err error) {
	for refusal, counter := range m.refusedJoins {
		if errors.Is(err, refusal) {
			counter.Inc()
		}
	}
}

// metrics holds the port's metrics. Every child is resolved once.
type metrics struct {
	all          []prometheus.Collector
	handshakes   [results]prometheus.Counter
	refusedJoins map[error]prometheus.Counter
	connections  [kinds][Worker + 1]prometheus.Gauge // by role; 0 for nodes that have none yet
}

func newMetrics(p *Port) *metrics {
	m := &metrics{refusedJoins: make(map[error]prometheus.Counter)}
	handshakes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "netbank_peer_handshakes_total", Help: "Connections to the port for other nodes, by result of the handshake.",
	}, []string{"result"})
	connections := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "netbank_peer_connections", Help: "Open connections to other nodes, by kind and role of the other node.",
	}, []string{"kind", "role"})
	expires := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "netbank_peer_certificate_remaining_seconds", Help: "Seconds until this node's certificate expires. It is renewed 10 days before.",
	}, func() float64 {
		return p.Identity().NotAfter().Sub(p.cfg.Now()).Truncate(time.Second).Seconds()
	})
	refusedJoins := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "netbank_peer_joins_refused_total", Help: "Requests to join that this coordinator has refused, by reason: token, key, disabled (no --join-by-key) or limit.",
	}, []string{"reason"})
	m.all = []prometheus.Collector{handshakes, connections, expires, refusedJoins}
	for refusal, reason := range joinRefusals {
		m.refusedJoins[refusal] = refusedJoins.WithLabelValues(reason)
	}
	for r := range results {
		m.handshakes[r] = handshakes.WithLabelValues(resultNames[r])
	}
	for k := range kinds {
		for role := range m.connections[k] {
			m.connections[k][role] = connections.WithLabelValues(k.String(), Role(role).String())
		}
	}
	return m
}

// register registers all metrics, or none if one fails.
func (m *metrics) register(to prometheus.Registerer) error {
	if to == nil {
		return nil
	}
	for i, c := range m.all {
		if err := to.Register(c); err != nil {
			for _, done := range m.all[:i] {
				to.Unregister(done)
			}
			return errors.New("peer: another port has registered its metrics already; give each a registry of its own")
		}
	}
	return nil
}

func (m *metrics) unregister(from prometheus.Registerer) {
	if from == nil {
		return
	}
	for _, c := range m.all {
		from.Unregister(c)
	}
}
