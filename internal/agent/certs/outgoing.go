package certs

import (
	"errors"
	"strings"

	"netbank/cluster/peer"
	"netbank/frontend/egress"
	"netbank/internal/agent/config"
	"netbank/internal/archive"
	"netbank/internal/secretfile"
)

// Outgoing gives the last good secrets of the outgoing connections, except the core's. An empty secret is none.
type Outgoing struct {
	GatewayToken func() string
	RiskToken    func() string
	OIDCSecret   func() string
	ArchiveKeys  archive.KeySource // nil without an archive in S3
	Proxy        *egress.Proxy     // nil: there is none
}

func (f *Files) readOutgoing() (err error) {
	c := f.config
	if f.Proxy, err = c.Proxy(); err != nil {
		return err
	}
	errs := []error{
		f.loadSecret(&f.GatewayToken, "--message-gateway-token-file", c.MessageGatewayTokenFile, c.GatewayToken),
		f.loadSecret(&f.RiskToken, "--risk-token-file", c.RiskTokenFile, c.RiskToken),
		f.loadSecret(&f.OIDCSecret, "--oidc-secret-file", c.OIDCSecretFile, c.OIDCSecret),
	}
	if f.Proxy != nil {
		errs = append(errs, f.loadSecret(&f.Proxy.CurrentCredentials, "--outbound-proxy-credentials-file", c.OutboundProxyCredentialsFile, c.ProxyCredentials))
	}
	coordinator := c.Role != peer.Worker.String()
	if coordinator && strings.HasPrefix(strings.ToLower(c.Archive), "s3://") {
		keys := new(reloadable[archive.Keys])
		f.ArchiveKeys = keys
		errs = append(errs, loadFiles(f, keys, c.ReadKeys, c.KeysFile()))
	}
	return errors.Join(errs...)
}

// loadSecret is loadFiles for a secret of one line. Its file may be empty from the start, but is bad if it becomes empty.
func (f *Files) loadSecret(current *func() string, flag, file string, read func() (string, error)) error {
	last := new(reloadable[string])
	last.Store(new(string))
	*current = func() string { return *last.Load() }
	return loadFiles(f, last, func() (*string, error) {
		secret, err := read()
		if err == nil && secret == "" && *last.Load() != "" {
			err = config.FlagError(flag, secretfile.NoSecret(file))
		}
		return &secret, err
	}, file)
}
