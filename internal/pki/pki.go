// Package pki is the private certificate authority of `netbank init` and of the demo. It makes PEM texts and writes no
// file. The certificates between nodes are not made here, but by the cluster itself (package cluster/peer).
package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"time"
)

// Pair is a certificate and its private key (P-256), both in PEM form.
type Pair struct{ Cert, Key []byte }

// Authority signs certificates.
type Authority struct {
	Pair
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// NewAuthority creates an authority that is valid for some years.
func NewAuthority(name string, years int) (*Authority, error) {
	t := template(name, years)
	t.IsCA, t.BasicConstraintsValid, t.MaxPathLenZero, t.KeyUsage = true, true, true, x509.KeyUsageCertSign
	return sign(t, nil)
}

// LoadAuthority returns the authority that NewAuthority has made.
func LoadAuthority(pair Pair) (*Authority, error) {
	loaded, err := tls.X509KeyPair(pair.Cert, pair.Key)
	if err != nil {
		return nil, fmt.Errorf("pki: %w", err)
	}
	key, ok := loaded.PrivateKey.(*ecdsa.PrivateKey)
	if !ok || !loaded.Leaf.IsCA {
		return nil, errors.New("pki: not the certificate and the ECDSA key of an authority")
	}
	return &Authority{Pair: pair, certificate: loaded.Leaf, key: key}, nil
}

// Signed reports whether the authority has issued the certificate.
func (a *Authority) Signed(cert []byte) bool {
	block, _ := pem.Decode(cert)
	if block == nil {
		return false
	}
	parsed, err := x509.ParseCertificate(block.Bytes)
	return err == nil && parsed.CheckSignatureFrom(a.certificate) == nil
}

// Issue returns a certificate for a server with these names or IP addresses. Without any, it is for a client.
func (a *Authority) Issue(name string, years int, hosts ...string) (Pair, error) {
	t := template(name, years)
	t.KeyUsage, t.ExtKeyUsage = x509.KeyUsageDigitalSignature, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	for _, host := range hosts {
		t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
		if ip := net.ParseIP(host); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, host)
		}
	}
	leaf, err := sign(t, a)
	if err != nil {
		return Pair{}, err
	}
	return leaf.Pair, nil
}

// Renew returns a certificate with the key, names and uses of old that is valid for some years from now. old may be the
// authority's own: what it has signed stays valid.
func (a *Authority) Renew(old *x509.Certificate, years int) ([]byte, error) {
	t, dates := *old, template("", years)
	t.SerialNumber, t.NotBefore, t.NotAfter = nil, dates.NotBefore, dates.NotAfter
	der, err := x509.CreateCertificate(rand.Reader, &t, a.certificate, old.PublicKey, a.key)
	if err != nil {
		return nil, fmt.Errorf("pki: the certificate of %s: %w", old.Subject.CommonName, err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), nil
}

// Certificates returns the certificates in a PEM text, and skips all else.
func Certificates(text []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return all
}

// template has no serial number, so it gets a random one. It is valid from an hour ago, for machines whose clocks lag.
func template(name string, years int) *x509.Certificate {
	now := time.Now()
	return &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(years, 0, 0)}
}

// sign makes a key and its certificate. Without a parent, the key signs the certificate itself.
func sign(t *x509.Certificate, parent *Authority) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("pki: %w", err)
	}
	if parent == nil {
		parent = &Authority{certificate: t, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, t, parent.certificate, &key.PublicKey, parent.key)
	if err != nil {
		return nil, fmt.Errorf("pki: the certificate of %s: %w", t.Subject.CommonName, err)
	}
	certificate, parseErr := x509.ParseCertificate(der)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err := errors.Join(parseErr, err); err != nil {
		return nil, fmt.Errorf("pki: %w", err)
	}
	pair := Pair{Cert: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), Key: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})}
	return &Authority{Pair: pair, certificate: certificate, key: key}, nil
}

// Fingerprint returns the SHA-256 of a certificate in hexadecimal digits, by which a bank knows a partner.
func Fingerprint(cert []byte) (string, error) {
	block, _ := pem.Decode(cert)
	if block == nil {
		return "", errors.New("pki: no certificate in PEM form")
	}
	sum := sha256.Sum256(block.Bytes)
	return hex.EncodeToString(sum[:]), nil
}
