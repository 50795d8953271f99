package lab

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"netbank/bench/demo"
	"netbank/internal/pki"
	"netbank/internal/secretfile"
)

// Files of the demo's own certificate authority, in the directory pki of the data directory.
const (
	caFile         = "ca.pem"
	serverCertFile = "server.pem"
	serverKeyFile  = "server-key.pem"
	shopCertFile   = "shop.pem"
	shopKeyFile    = "shop-key.pem"
	programCert    = "partner.pem"
	programKey     = "partner-key.pem"
	hospitalCert   = "hospital.pem"
	hospitalKey    = "hospital-key.pem"
	rehearsalCert  = "rehearsal.pem"
	rehearsalKey   = "rehearsal-key.pem"
)

// With --core postgres, the directory corePKIDir has caFile, the server's files and these.
const (
	corePKIDir   = "core-pki"
	bankCertFile = "bank.pem"
	bankKeyFile  = "bank-key.pem"
)

// ServerFiles are the PEM files of the partner API: its certificate, its key, and the authority that signs partners'
// certificates.
func (d *Dev) ServerFiles() (cert, key, ca string) {
	return d.path("pki", serverCertFile), d.path("pki", serverKeyFile), d.path("pki", caFile)
}

// AsHospital returns the partner of a demo.json with the certificate of Dev.Hospital.
func AsHospital(p demo.Partner) demo.Partner {
	p.Cert = "pki/" + hospitalCert
	p.Key = "pki/" + hospitalKey
	return p
}

// asShop returns the demo shop as the partner of a demo.json, without webhooks.
func asShop(d *demo.Demo) demo.Partner {
	return demo.Partner{URL: d.Partner.URL, CA: d.Partner.CA, Cert: "pki/" + shopCertFile, Key: "pki/" + shopKeyFile, RedirectURI: d.Shop.URL + "/return"}
}

// RehearsalFiles are the PEM files of a demo's certificate that none of its partners has. A demo of 0.5.0 or earlier lacks them.
func RehearsalFiles(d *demo.Demo) (cert, key string) {
	return d.Path("pki/" + rehearsalCert), d.Path("pki/" + rehearsalKey)
}

// demoYears is how long the demo's certificates are valid.
const demoYears = 5

// leaf is a certificate to be issued, with the names of its files.
type leaf struct {
	name, cert, key string
	hosts           []string // none: it is a client's
}

// makePKI creates the certificates of the partner API, one for rehearsals, and one for each demo partner: the shop, your own
// programs, and any more.
func makePKI(dir string, more ...leaf) error {
	leaves := []leaf{
		serverLeaf(),
		{"netbank rehearsal", rehearsalCert, rehearsalKey, nil}, // not last, or a demo that lacks it would get new certificates
		{"demo shop", shopCertFile, shopKeyFile, nil},
		{"demo partner", programCert, programKey, nil},
	}
	return makeAuthority(dir, "netbank demo authority", append(leaves, more...)...)
}

// makeCorePKI creates the certificates of the core and of the bank as its client. They have an authority of their own, so
// that no partner can call the core.
func makeCorePKI(dir string) error {
	return makeAuthority(dir, "netbank demo core authority", serverLeaf(), leaf{"demo bank", bankCertFile, bankKeyFile, nil})
}

func serverLeaf() leaf {
	return leaf{"localhost", serverCertFile, serverKeyFile, []string{"localhost", "127.0.0.1", "::1"}}
}

// makeAuthority creates a certificate authority and issues its certificates. It does nothing if they exist. The
// authority's key is not kept, because nothing else is ever signed with it.
func makeAuthority(dir, name string, leaves ...leaf) error {
	if _, err := os.Stat(filepath.Join(dir, leaves[len(leaves)-1].key)); err == nil {
		return nil
	} else if !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("lab: %w", err)
	}
	authority, err := pki.NewAuthority(name, demoYears)
	if err != nil {
		return err
	}
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, caFile), authority.Cert, 0o644)); err != nil {
		return fmt.Errorf("lab: %w", err)
	}
	for _, l := range leaves {
		pair, err := authority.Issue(l.name, demoYears, l.hosts...)
		if err != nil {
			return err
		}
		if err := errors.Join(os.WriteFile(filepath.Join(dir, l.cert), pair.Cert, 0o644), os.WriteFile(filepath.Join(dir, l.key), pair.Key, 0o600)); err != nil {
			return fmt.Errorf("lab: %w", err)
		}
	}
	return nil
}

// fingerprint returns the fingerprint of a certificate file.
func fingerprint(path string) (string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("lab: %w", err)
	}
	return pki.Fingerprint(text)
}

// MutualTLS returns a configuration for either end: it presents the certificate, and trusts only the authority.
func MutualTLS(ca, cert, key string) (*tls.Config, error) {
	text, err := secretfile.Text(ca)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s holds no certificate", ca)
	}
	pair, err := secretfile.KeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		Certificates: []tls.Certificate{pair}, RootCAs: pool, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13,
	}, nil
}
