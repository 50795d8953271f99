package certs

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/expiry"
	"netbank/cluster/journal"
	"netbank/cluster/membership"
	"netbank/frontend/ops"
	"netbank/internal/pki"
	"netbank/internal/secretfile"
	"netbank/internal/ticks"
)

// WorkerTokenWarnFor is how long before the last join token for workers expires there is a warning, if each start of a
// worker needs one.
const WorkerTokenWarnFor = 24 * time.Hour

const (
	// expiredListedFor is how long an authority or a caller's certificate is listed after its end. Its holder may have left for good.
	expiredListedFor = 7 * 24 * time.Hour
	// A wave is a day on which at least waveMandatesMin mandates end, and waveFactor times as many as on the median day ahead.
	waveMandatesMin, waveFactor = 100, 10
)

func endsSoon(end time.Time) bool    { return time.Until(end) < CertificateWarnFor }
func longExpired(end time.Time) bool { return time.Since(end) > expiredListedFor }

// commonName returns a name of bounded length for the holder of a certificate.
func commonName(c *x509.Certificate) string {
	name := c.Subject.CommonName
	if name == "" {
		name = fmt.Sprint(c.Subject, c.DNSNames, c.EmailAddresses, c.URIs)
	}
	return fmt.Sprintf("%.64s", strings.ToValidUTF8(name, "?"))
}

// expiries is what reviewExpiries has last found.
type expiries struct {
	report []expiry.Item // for the other nodes
	listed []expiry.Item // of the whole cluster, for status and metrics
}

// Expiries keeps the list of what ends soon, so that status and metrics only read it.
type Expiries struct {
	files  *Files
	node   *cluster.Node
	member *membership.Member // nil: the node runs alone
	last   atomic.Pointer[expiries]
}

// Listed returns what ends soon in the whole cluster.
func (x *Expiries) Listed() []expiry.Item { return x.last.Load().listed }

// Report returns what this node tells the others.
func (x *Expiries) Report() []expiry.Item { return x.last.Load().report }

// Run keeps the list up to date until ctx is done.
func (x *Expiries) Run(ctx context.Context) {
	for range ticks.Every(ctx.Done(), FilesReadEvery) {
		x.reviewExpiries()
	}
}

// NewExpiries makes the first list, and registers its metric.
func NewExpiries(files *Files, node *cluster.Node, member *membership.Member, registry prometheus.Registerer) *Expiries {
	x := &Expiries{files: files, node: node, member: member}
	x.last.Store(new(expiries))
	x.reviewExpiries()
	desc := prometheus.NewDesc("netbank_expiry_remaining_seconds", "Time until something ends that the status announces.", []string{"kind", "name"}, nil)
	registry.MustRegister(prometheus.CollectorFunc(func(to chan<- prometheus.Metric) {
		listed := x.Listed()
		for i, item := range listed {
			if !slices.ContainsFunc(listed[:i], func(e expiry.Item) bool { return e.Kind == item.Kind && e.Name == item.Name }) {
				to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, time.Until(item.Expires).Seconds(), string(item.Kind), item.Name)
			}
		}
	}))
	return x
}

func (x *Expiries) reviewExpiries() {
	var others []expiry.Item
	own := x.files.fileExpiries()
	if x.member != nil {
		for i := range own {
			own[i].Nodes = []uint32{uint32(x.member.ID())}
		}
		others = x.member.Expiring()
		if end := x.member.CertificateEnd(); time.Until(end) < ops.CertificateWarnFor {
			own = append(own, expiry.Item{Kind: expiry.NodeCertificate, Name: fmt.Sprint(x.member.ID()), Expires: end})
		}
		if end := x.member.Authority().End; !end.IsZero() {
			own = append(own, expiry.Item{Kind: expiry.ClusterAuthority, Expires: end})
		}
	}
	_ = x.node.View(func(m *journal.Machine) { // a worker has these from the leader
		own = slices.Concat(own, mandateWaves(m.MandatesEnding), standingTokens(m.Membership(), slices.Concat(others, x.Listed())))
	})
	far := func(item expiry.Item) bool { return !endsSoon(item.Expires) }
	own = expiry.Merge(slices.DeleteFunc(own, far), x.files.partners.review(others, x.node.PartnerByFingerprint), x.files.clients.review(others, nil))
	all := expiry.Merge(own, others)
	if x.node.Leading() { // a follower must not send the leader's list back, or nothing would ever leave it
		own = slices.Clone(all)
	}
	x.last.Store(&expiries{report: own, listed: slices.DeleteFunc(all, far)})
}

// fileExpiries lists this node's certificates, and the authorities that it trusts.
func (f *Files) fileExpiries() (all []expiry.Item) {
	for _, c := range f.certificates {
		all = append(all, expiry.Item{Kind: expiry.Certificate, Name: c.name, File: c.file, Expires: c.now().NotAfter})
	}
	for _, file := range []string{f.config.PartnerCA, f.config.OperatorCA, f.config.CoreCA} {
		text, _ := secretfile.Text(file) // reloadFiles logs a bad file
		for _, c := range pki.Certificates(text) {
			if !longExpired(c.NotAfter) {
				all = append(all, expiry.Item{Kind: expiry.Authority, Name: commonName(c), File: file, Expires: c.NotAfter})
			}
		}
	}
	return all
}

// mandateWaves lists the coming days on which far more mandates end than usual.
func mandateWaves(ending func(journal.Day) int) (waves []expiry.Item) {
	now := time.Now()
	offset := journal.OffsetOf(now)
	today, counts := journal.DayOf(journal.MillisOf(now), offset), make([]int, CertificateWarnFor/(24*time.Hour))
	for i := range counts {
		counts[i] = ending(today + journal.Day(i))
	}
	median := slices.Sorted(slices.Values(counts))[len(counts)/2]
	for i, n := range counts {
		if last := today + journal.Day(i); n >= max(waveMandatesMin, waveFactor*median) {
			waves = append(waves, expiry.Item{Kind: expiry.Mandates, Name: last.String(), Count: n, Expires: (last + 1).Start(offset).Time().UTC()})
		}
	}
	return waves
}

// standingTokens lists for each role the last join token that can admit a node, if it was made for more than a day: a shorter one
// is meant to lapse. The journal does not say when a token was made, so on its last day it counts if it is listed already.
func standingTokens(m *journal.Membership, listed []expiry.Item) (all []expiry.Item) {
	for role, name := range map[journal.Role]string{journal.RoleCoordinator: ops.RoleCoordinator, journal.RoleWorker: ops.RoleWorker} {
		var end time.Time
		for _, t := range m.Tokens {
			if t.Role == role && t.Used < t.Uses && t.Expires.Time().After(end) {
				end = t.Expires.Time().UTC()
			}
		}
		known := slices.ContainsFunc(listed, func(e expiry.Item) bool { return e.Kind == expiry.JoinToken && e.Expires.Equal(end) })
		if left := time.Until(end); left > WorkerTokenWarnFor || left > 0 && known {
			all = append(all, expiry.Item{Kind: expiry.JoinToken, Name: name, Expires: end})
		}
	}
	return all
}
