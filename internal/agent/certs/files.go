package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/expiry"
	"netbank/cluster/phrase"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
	"netbank/internal/health"
	"netbank/internal/secretfile"
	"netbank/internal/ticks"
)

const (
	// CertificateWarnFor is how long before the end of a certificate there is a warning. Nodes renew the certificates
	// that they use among themselves; these must be replaced by the bank.
	CertificateWarnFor = 30 * 24 * time.Hour
	// FilesReadEvery is the time between two reads of the files with certificates, keys, authorities and tokens. New
	// connections and requests use what was read last.
	FilesReadEvery = 10 * time.Second
)

// Files has what was last read from a node's files with certificates, keys, authorities and tokens.
type Files struct {
	config       *config.Config
	logger       *slog.Logger
	reloaders    []*Reloader
	certificates []*certificate // those that the bank renews
	partners     callers
	clients      callers // of the operator port
	tokens       reloadable[ops.Tokens]
	customerTLS  reloadable[tls.Config]
	partnerTLS   reloadable[tls.Config]
	operatorTLS  reloadable[tls.Config]
	core         reloadable[config.CoreCredentials]
	Outgoing
}

// Open reads the files that the settings name, and creates missing tokens.
func Open(c *config.Config, logger *slog.Logger) (*Files, error) {
	f := &Files{config: c, logger: logger}
	return f, f.readFiles()
}

// Tokens returns those of the operator port.
func (f *Files) Tokens() ops.Tokens { return *f.tokens.Load() }

// Core returns the credentials for the core.
func (f *Files) Core() *config.CoreCredentials { return f.core.Load() }

// PartnerTLS returns the configuration of the partner API's listener.
func (f *Files) PartnerTLS() *tls.Config { return reloadingTLS(&f.partnerTLS) }

// CustomerTLS is the same for the customer pages, which must have a certificate.
func (f *Files) CustomerTLS() *tls.Config { return reloadingTLS(&f.customerTLS) }

// OperatorTLS is the same for the operator port, which must have a certificate.
func (f *Files) OperatorTLS() *tls.Config { return reloadingTLS(&f.operatorTLS) }

// reloadable is what was read from files that the bank may replace while the node runs.
type reloadable[T any] struct {
	atomic.Pointer[T]
	read    func() (*T, error)
	secrets []string // the files that read would accept with a placeholder in them
	inUse   []string // their texts
}

// reload reads the files again. If they are bad, what was read last stays in use.
func (r *reloadable[T]) reload() error {
	texts := r.readSecrets()
	next, err := r.read()
	if err != nil {
		return err
	}
	for i, inUse := range r.inUse {
		if err := secretfile.CheckReplacement(r.secrets[i], inUse, texts[i]); err != nil {
			return err
		}
	}
	changedMeanwhile := r.inUse != nil && !slices.Equal(texts, r.readSecrets()) // so next has not been checked
	if !changedMeanwhile {
		r.Store(next)
		r.inUse = texts
	}
	return nil
}

func (r *reloadable[T]) readSecrets() []string {
	texts := make([]string, len(r.secrets))
	for i, path := range r.secrets {
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() { // a pipe can be read only once
			text, _ := secretfile.Text(path) // read reports the error
			texts[i] = string(text)
		}
	}
	return texts
}

// Reloader reloads files periodically.
type Reloader struct {
	Reload func() error
	fault  atomic.Pointer[phrase.Phrase] // the last error that was logged; nil: the files are good
}

// Poll reads the files, and logs an error once.
func (r *Reloader) Poll(logger *slog.Logger) {
	err := r.Reload()
	if err == nil {
		r.fault.Store(nil)
		return
	}
	if text := err.Error(); text != r.fault.Load().String() { // perhaps only the first of two files has been replaced
		r.fault.Store(phrase.Untranslated(text))
		logger.Error("a file with a certificate, key, authority or token is bad; what was read last stays in use", "error", err)
	}
}

// Conditions says that the files are bad. Otherwise nobody would notice before the node fails to start again.
func (r *Reloader) Conditions() []health.Condition {
	if fault := r.fault.Load(); fault != nil {
		return []health.Condition{health.New("node.bad-file", "error", fault)}
	}
	return nil
}

// loadFiles reads files for the first time, and has them read again from then on.
func loadFiles[T any](f *Files, r *reloadable[T], read func() (*T, error), secrets ...string) error {
	r.read = read
	r.secrets = secrets
	f.reloaders = append(f.reloaders, &Reloader{Reload: r.reload})
	return r.reload()
}

// certificate is one that the bank renews.
type certificate struct {
	name string // of its flags: --NAME-cert
	file string
	now  func() *x509.Certificate
	last *x509.Certificate
}

func (f *Files) trackCertificate(name, file string, now func() *x509.Certificate) {
	f.certificates = append(f.certificates, &certificate{name, file, now, now()})
}

// readFiles reads all files with certificates, keys, authorities and tokens.
func (f *Files) readFiles() error {
	c := f.config
	for flag, path := range map[string]string{"--operator-token-file": c.OperatorTokenFile, "--support-token-file": c.SupportTokenFile} {
		if path == "" {
			continue
		}
		if err := config.EnsureToken(path); err != nil {
			return fmt.Errorf("%s: %w", flag, err)
		}
	}
	tokensErr := loadFiles(f, &f.tokens, c.Tokens, c.OperatorTokenFile, c.SupportTokenFile)
	if err := errors.Join(tokensErr, loadFiles(f, &f.partnerTLS, f.partners.watch(expiry.Partner, c.PartnerTLS))); err != nil {
		return err
	}
	leaf := func(r *reloadable[tls.Config]) func() *x509.Certificate {
		return func() *x509.Certificate { return r.Load().Certificates[0].Leaf }
	}
	f.trackCertificate("partner", c.PartnerCert, leaf(&f.partnerTLS))
	if c.CustomerCert != "" {
		if err := loadFiles(f, &f.customerTLS, c.CustomerTLS); err != nil {
			return err
		}
		f.trackCertificate("customer", c.CustomerCert, leaf(&f.customerTLS))
	}
	if c.OperatorCert != "" {
		if err := loadFiles(f, &f.operatorTLS, f.clients.watch(expiry.Client, c.OperatorTLS)); err != nil {
			return err
		}
		f.trackCertificate("operator", c.OperatorCert, leaf(&f.operatorTLS))
	}
	if err := loadFiles(f, &f.core, c.Credentials, c.CoreAPIKeyFile, c.CoreOAuthSecretFile); err != nil {
		return err
	}
	if c.CoreCert != "" {
		f.trackCertificate("core", c.CoreCert, func() *x509.Certificate { return f.core.Load().Certificate.Leaf })
	}
	return f.readOutgoing()
}

// reloadingTLS returns a server's configuration in which each connection uses what was read last.
func reloadingTLS(r *reloadable[tls.Config]) *tls.Config {
	c := r.Load().Clone()
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return r.Load(), nil }
	return c
}

// Watch adds metrics with the time left of the certificates that the bank renews, and warns of those that
// expire soon.
func (f *Files) Watch(registry prometheus.Registerer) error {
	for _, c := range f.certificates {
		metric := prometheus.GaugeOpts{Name: "netbank_http_certificate_remaining_seconds", Help: "Time until the certificate of a port expires.", ConstLabels: prometheus.Labels{"listener": c.name}}
		if c.name == "core" {
			metric = prometheus.GaugeOpts{Name: "netbank_core_certificate_remaining_seconds", Help: "Time until the certificate expires with which this node identifies itself to the core."}
		}
		if err := registry.Register(prometheus.NewGaugeFunc(metric, func() float64 { return time.Until(c.now().NotAfter).Seconds() })); err != nil {
			return fmt.Errorf("bank: registering metrics: %w", err)
		}
	}
	for _, text := range f.Conditions() {
		f.logger.Warn("bank: " + text.Text)
	}
	return nil
}

// Run reloads the files until ctx is done.
func (f *Files) Run(ctx context.Context) {
	for range ticks.Every(ctx.Done(), FilesReadEvery) {
		f.reloadFiles()
	}
}

func (f *Files) reloadFiles() {
	for _, r := range f.reloaders {
		r.Poll(f.logger)
	}
	for _, c := range f.certificates {
		if now := c.now(); !now.Equal(c.last) {
			c.last = now
			f.logger.Info("a certificate was renewed", "flag", "--"+c.name+"-cert", "file", c.file, "until", now.NotAfter)
		}
	}
}

// Conditions says which files are bad, which certificates must be replaced soon, and what happens otherwise.
func (f *Files) Conditions() (all []health.Condition) {
	for _, r := range f.reloaders {
		all = append(all, r.Conditions()...)
	}
	for _, c := range f.certificates {
		key, end := "node.certificate.expires", c.now().NotAfter
		if time.Until(end) <= 0 {
			key = "node.certificate.expired"
		}
		if endsSoon(end) {
			all = append(all, health.New(key, "name", c.name, "file", c.file, "day", end.UTC().Format(time.DateOnly), "loss", phrase.Word("node.certificate", c.name)))
		}
	}
	return all
}
