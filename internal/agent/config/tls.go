package config

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"

	"netbank/frontend/ops"
	"netbank/frontend/partner"
	"netbank/internal/secretfile"
)

// CustomerTLS accepts version 1.2 as well, for old telephones.
func (c *Config) CustomerTLS() (*tls.Config, error) {
	pair, err := ReadPair("customer", c.CustomerCert, c.CustomerKey)
	if err != nil {
		return nil, err
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}}, nil
}

// PartnerTLS reads the files of the partner API's listener.
func (c *Config) PartnerTLS() (*tls.Config, error) {
	pair, pool, err := readTLS("partner", c.PartnerCert, c.PartnerKey, c.PartnerCA)
	if err != nil {
		return nil, err
	}
	return partner.ServerTLS(pair, pool)
}

// OperatorTLS reads the files of the operator port.
func (c *Config) OperatorTLS() (*tls.Config, error) {
	pair, pool, err := readTLS("operator", c.OperatorCert, c.OperatorKey, c.OperatorCA)
	if err != nil {
		return nil, err
	}
	return ops.ServerTLS(pair, pool)
}

// readTLS reads a listener's certificate and key, and the authority of its clients.
func readTLS(listener, cert, key, ca string) (tls.Certificate, *x509.CertPool, error) {
	pair, err := ReadPair(listener, cert, key)
	if err != nil {
		return pair, nil, err
	}
	pool, err := ReadPool("--"+listener+"-ca", ca)
	return pair, pool, err
}

// ReadPair reads --NAME-cert and --NAME-key.
func ReadPair(name, cert, key string) (tls.Certificate, error) {
	pair, err := secretfile.KeyPair(cert, key)
	if errors.As(err, new(*fs.PathError)) {
		return pair, fmt.Errorf("bank: --%s-cert and --%[1]s-key: %w", name, err)
	} else if err != nil {
		return pair, fmt.Errorf("bank: --%s-cert and --%[1]s-key: %w; %s must begin with the certificate, and %s must hold its key without a passphrase, both in PEM form", name, err, cert, key)
	}
	return pair, nil
}

// ReadPool reads the authorities in the PEM file that a flag names.
func ReadPool(flag, path string) (*x509.CertPool, error) {
	text, err := secretfile.Text(path)
	if err != nil {
		return nil, fmt.Errorf("bank: %s: %w", flag, err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("bank: %s: %s holds no certificate in PEM form", flag, path)
	}
	return pool, nil
}
