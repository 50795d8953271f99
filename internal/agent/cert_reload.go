package agent

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/expiry"
	"netbank/cluster/phrase"
	"netbank/internal/agent/config"
	"netbank/internal/health"
)

const (
	// CertificateWarnFor is how long before the end of a certificate there is a warning. Nodes renew the certificates
	// that they use among themselves; these must be replaced by the bank.
	CertificateWarnFor = 30 * 24 * time.Hour
	// FilesReadEvery is the time between two reads of the files with certificates, keys, authorities and tokens. New
	// connections and requests use what was read last.
	FilesReadEvery = 10 * time.Second
)

// reloadable is what was read from files that the bank may replace while the node runs.
type reloadable[T any] struct {
	atomic.Pointer[T]
	read func() (*T, error)
}

// reload reads the files again. If they are bad, what was read last stays in use.
func (r *reloadable[T]) reload() error {
	next, err := r.read()
	if err == nil {
		r.Store(next)
	}
	return err
}

// reloader reloads files periodically.
type reloader struct {
	reload     func() error
	lastLogged string // the last error that was logged; empty: the files are good
}

// poll reads the files, and logs an error once.
func (r *reloader) poll(logger *slog.Logger) {
	err := r.reload()
	if err == nil {
		r.lastLogged = ""
		return
	}
	if text := err.Error(); text != r.lastLogged { // perhaps only the first of two files has been replaced
		r.lastLogged = text
		logger.Error("a file with a certificate, key, authority or token is bad; what was read last stays in use", "error", err)
	}
}

// loadFiles reads files for the first time, and has them read again from then on.
func loadFiles[T any](a *Agent, r *reloadable[T], read func() (*T, error)) error {
	r.read = read
	a.reloaders = append(a.reloaders, &reloader{reload: r.reload})
	return r.reload()
}

// certificate is one that the bank renews.
type certificate struct {
	name string // of its flags: --NAME-cert
	file string
	now  func() *x509.Certificate
	last *x509.Certificate
}

func (a *Agent) trackCertificate(name, file string, now func() *x509.Certificate) {
	a.certificates = append(a.certificates, &certificate{name, file, now, now()})
}

// readFiles reads all files with certificates, keys, authorities and tokens.
func (a *Agent) readFiles() error {
	c := &a.config
	for flag, path := range map[string]string{"--operator-token-file": c.OperatorTokenFile, "--support-token-file": c.SupportTokenFile} {
		if path == "" {
			continue
		}
		if err := config.EnsureToken(path); err != nil {
			return fmt.Errorf("%s: %w", flag, err)
		}
	}
	if err := errors.Join(loadFiles(a, &a.tokens, c.Tokens), loadFiles(a, &a.partnerTLS, a.partners.watch(expiry.Partner, c.PartnerTLS))); err != nil {
		return err
	}
	leaf := func(r *reloadable[tls.Config]) func() *x509.Certificate {
		return func() *x509.Certificate { return r.Load().Certificates[0].Leaf }
	}
	a.trackCertificate("partner", c.PartnerCert, leaf(&a.partnerTLS))
	if c.CustomerCert != "" {
		if err := loadFiles(a, &a.customerTLS, c.CustomerTLS); err != nil {
			return err
		}
		a.trackCertificate("customer", c.CustomerCert, leaf(&a.customerTLS))
	}
	if c.OperatorCert != "" {
		if err := loadFiles(a, &a.operatorTLS, a.clients.watch(expiry.Client, c.OperatorTLS)); err != nil {
			return err
		}
		a.trackCertificate("operator", c.OperatorCert, leaf(&a.operatorTLS))
	}
	if err := loadFiles(a, &a.core, c.Credentials); err != nil {
		return err
	}
	if c.CoreCert != "" {
		a.trackCertificate("core", c.CoreCert, func() *x509.Certificate { return a.core.Load().Certificate.Leaf })
	}
	return nil
}

// reloadingTLS returns a server's configuration in which each connection uses what was read last.
func reloadingTLS(r *reloadable[tls.Config]) *tls.Config {
	c := r.Load().Clone()
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return r.Load(), nil }
	return c
}

// watchCertificates adds metrics with the time left of the certificates that the bank renews, and warns of those that
// expire soon.
func (a *Agent) watchCertificates() error {
	for _, c := range a.certificates {
		metric := prometheus.GaugeOpts{Name: "netbank_http_certificate_remaining_seconds", Help: "Time until the certificate of a port expires.", ConstLabels: prometheus.Labels{"listener": c.name}}
		if c.name == "core" {
			metric = prometheus.GaugeOpts{Name: "netbank_core_certificate_remaining_seconds", Help: "Time until the certificate expires with which this node identifies itself to the core."}
		}
		if err := a.registry.Register(prometheus.NewGaugeFunc(metric, func() float64 { return time.Until(c.now().NotAfter).Seconds() })); err != nil {
			return fmt.Errorf("bank: registering metrics: %w", err)
		}
	}
	for _, text := range a.certificateConditions() {
		a.logger.Warn("bank: " + text.Text)
	}
	return nil
}

// reloadFilesLoop reloads the files until ctx is done.
func (a *Agent) reloadFilesLoop(ctx context.Context) {
	for range ticks(ctx, FilesReadEvery) {
		a.reloadFiles()
	}
}

func (a *Agent) reloadFiles() {
	for _, r := range a.reloaders {
		r.poll(a.logger)
	}
	for _, c := range a.certificates {
		if now := c.now(); !now.Equal(c.last) {
			c.last = now
			a.logger.Info("a certificate was renewed", "flag", "--"+c.name+"-cert", "file", c.file, "until", now.NotAfter)
		}
	}
}

// certificateConditions says which certificates must be replaced soon, and what happens otherwise.
func (a *Agent) certificateConditions() (all []health.Condition) {
	for _, c := range a.certificates {
		key, end := "node.certificate.expires", c.now().NotAfter
		if time.Until(end) <= 0 {
			key = "node.certificate.expired"
		}
		if endsSoon(end) {
			all = append(all, health.New(key, "name", c.name, "file", c.file, "day", day(end), "loss", phrase.Word("node.certificate", c.name)))
		}
	}
	return all
}
