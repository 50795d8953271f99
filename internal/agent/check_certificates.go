package agent

import (
	"bytes"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"netbank/internal/agent/certs"
	"netbank/internal/agent/config"
)

func (k *checker) checkCertificates() {
	c := &k.config
	var authorities []*x509.Certificate
	for _, ca := range [][2]string{{"--partner-ca", c.PartnerCA}, {"--operator-ca", c.OperatorCA}, {"--core-ca", c.CoreCA}, {"--core-pin", c.CorePin}} {
		authorities = append(authorities, k.checkAuthorities(ca[0], ca[1])...)
	}
	if leaf := k.checkPair("partner", c.PartnerCert, c.PartnerKey, x509.ExtKeyUsageServerAuth, authorities); leaf != nil {
		// Behind a balancer, partners use a name that no flag tells.
		if host, _, _ := net.SplitHostPort(c.PartnerAddr); len(c.ProxyFrom) == 0 && len(leaf.DNSNames) == 0 && !config.AnyHost(host) {
			k.checkHost(SeverityWarning, "--partner-cert", leaf, "--partner-addr", host)
		}
	}
	if leaf := k.checkPair("customer", c.CustomerCert, c.CustomerKey, x509.ExtKeyUsageServerAuth, authorities); leaf != nil {
		// A balancer may know the node by its own address, and have the public name's certificate itself.
		host, _, _ := net.SplitHostPort(c.CustomerAddr)
		if u, err := url.Parse(c.CustomerURL); err != nil || u.Host == "" {
			// Config.check has said so.
		} else if len(c.ProxyFrom) == 0 && leaf.VerifyHostname(host) != nil {
			k.checkHost(SeverityError, "--customer-cert", leaf, "--customer-url", u.Hostname())
		} else if len(c.ProxyFrom) == 0 {
			k.checkHost(SeverityWarning, "--customer-cert", leaf, "--customer-url", u.Hostname())
		}
	}
	if leaf := k.checkPair("operator", c.OperatorCert, c.OperatorKey, x509.ExtKeyUsageServerAuth, authorities); leaf != nil {
		if u, err := url.Parse(c.OperatorURL()); err == nil && c.OperatorAdvertise != "" {
			k.checkHost(SeverityError, "--operator-cert", leaf, "--operator-advertise", u.Hostname())
		} else if err == nil {
			k.checkHost(SeverityWarning, "--operator-cert", leaf, "--operator-addr", u.Hostname())
		}
	}
	k.checkPair("core", c.CoreCert, c.CoreKey, x509.ExtKeyUsageClientAuth, authorities)
}

// checkAuthorities tests a file of certificates by which others are recognised, and returns them. One that is valid is
// enough: the file has the old and the new one while they are being replaced.
func (k *checker) checkAuthorities(flag, path string) []*x509.Certificate {
	if path == "" {
		return nil
	}
	all, err := config.ReadCertificates(flag, path)
	if err != nil && (flag == "--partner-ca" || flag == "--operator-ca") {
		// These may hold other things besides.
		if _, err := config.ReadPool(flag, path); !k.failed(err) {
			k.add(SeverityWarning, "%s: %s holds something besides certificates, which is ignored; remove it", flag, path)
		}
		return nil
	} else if k.failed(err) {
		return nil
	}
	last := slices.MaxFunc(all, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	invalid, before := SeverityWarning, len(k.findings)
	if now := time.Now(); !slices.ContainsFunc(all, func(c *x509.Certificate) bool { return now.After(c.NotBefore) && now.Before(c.NotAfter) }) {
		invalid = SeverityError
	}
	for _, c := range all {
		k.checkDates(invalid, flag, c)
		if flag != "--core-pin" && !c.IsCA && !selfSigned(c) {
			k.add(SeverityWarning, "%s: %q is no certificate authority; name the file of its issuer, %q", flag, c.Subject, c.Issuer)
		}
	}
	if len(k.findings) == before {
		k.add(SeverityOK, "%s: %q, valid until %s", flag, last.Subject, day(last.NotAfter))
	}
	return all
}

// checkPair tests --NAME-cert and --NAME-key, and returns the certificate; nil: there is none that can be read.
func (k *checker) checkPair(name, cert, key string, use x509.ExtKeyUsage, authorities []*x509.Certificate) *x509.Certificate {
	if cert == "" || key == "" {
		return nil
	}
	flag, before := "--"+name+"-cert", len(k.findings)
	k.checkKeyFile("--"+name+"-key", key)
	pair, err := config.ReadPair(name, cert, key)
	var chain []*x509.Certificate
	if k.failed(err) {
		chain, _ = config.ReadCertificates(flag, cert) // what else is wrong with it can still be told
	} else {
		chain, err = x509.ParseCertificates(bytes.Join(pair.Certificate, nil))
		k.failed(config.FlagError(flag, err))
	}
	if len(chain) == 0 {
		return nil
	}
	leaf := chain[0]
	if k.checkDates(SeverityError, flag, leaf) {
		k.checkChain(flag, chain, authorities)
	}
	if uses := leaf.ExtKeyUsage; len(uses) > 0 && !slices.Contains(uses, use) && !slices.Contains(uses, x509.ExtKeyUsageAny) {
		k.add(SeverityError, "%s: the extended key usage of %q lacks %v; have it issued with that usage", flag, leaf.Subject, use)
	}
	names := namesOf(leaf)
	if names == "" && use == x509.ExtKeyUsageServerAuth {
		k.add(SeverityError, "%s: %q has no subject alternative name, so clients refuse it; have it issued for the names at which they connect", flag, leaf.Subject)
	} else if names == "" {
		names = leaf.Subject.String()
	}
	if len(k.findings) == before {
		k.add(SeverityOK, "%s: for %s, with its key and chain, valid until %s", flag, names, day(leaf.NotAfter))
	}
	return leaf
}

// checkDates reports whether a certificate is valid now.
func (k *checker) checkDates(invalid Severity, flag string, c *x509.Certificate) bool {
	switch now := time.Now(); {
	case now.Before(c.NotBefore):
		k.add(invalid, "%s: %q is not valid before %s; check this machine's clock, or use the earlier certificate until then", flag, c.Subject, c.NotBefore.UTC().Format(time.RFC3339))
		return false
	case now.After(c.NotAfter):
		k.add(invalid, "%s: %q expired on %s; replace it", flag, c.Subject, day(c.NotAfter))
		return false
	case c.NotAfter.Sub(now) < certs.CertificateWarnFor:
		k.add(SeverityWarning, "%s: %q expires on %s; replace it before then", flag, c.Subject, day(c.NotAfter))
	}
	return true
}

// checkChain tests whether a chain leads to an authority that this machine or the configuration knows. Clients may trust
// another one.
func (k *checker) checkChain(flag string, chain, authorities []*x509.Certificate) {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	for _, c := range authorities {
		roots.AddCert(c)
	}
	for i, c := range chain {
		if options.Intermediates.AddCert(c); selfSigned(c) {
			roots.AddCert(c)
		}
		if i == 0 {
			continue
		}
		k.checkDates(SeverityWarning, flag, c)
		if below := chain[i-1]; c.CheckSignature(below.SignatureAlgorithm, below.RawTBSCertificate, below.Signature) != nil {
			k.add(SeverityWarning, "%s: certificate %d, %q, has not issued the one before it, which some clients refuse; begin the file with the node's certificate, and let each be followed by its issuer", flag, i+1, c.Subject)
		}
	}
	switch _, err := chain[0].Verify(options); {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		k.add(SeverityWarning, "%s: the chain ends at the issuer %q, which this machine does not know; append the issuer's certificate to the file, unless all clients trust it directly", flag, chain[len(chain)-1].Issuer)
	case err != nil:
		k.add(SeverityError, "%s: clients would refuse the chain (%v); get the present chain from the issuer", flag, err)
	}
}

func (k *checker) checkHost(s Severity, flag string, leaf *x509.Certificate, hostFlag, host string) {
	if names := namesOf(leaf); names != "" && leaf.VerifyHostname(host) != nil {
		k.add(s, "%s is for %s, but %s leads to %s; have it issued for that name too", flag, names, hostFlag, host)
	}
}

func namesOf(c *x509.Certificate) string {
	names := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	return strings.Join(names, ", ")
}

func selfSigned(c *x509.Certificate) bool { return bytes.Equal(c.RawIssuer, c.RawSubject) }

func day(t time.Time) string { return t.UTC().Format(time.DateOnly) }
