package config

import (
	"slices"
	"strings"

	"netbank/frontend/egress"
	"netbank/frontend/money"
	"netbank/internal/exit"
)

// OutboundProxyFlags are the flags of the proxy through which a node reaches partners and the message gateway.
type OutboundProxyFlags struct {
	OutboundProxy                string   `help:"HTTP proxy for webhooks and the message gateway: http://HOST:PORT or https://HOST:PORT. It must allow CONNECT. Default: none; HTTPS_PROXY is not read." group:"Outbound proxy:" placeholder:"URL"`
	OutboundProxyCredentialsFile string   `help:"File with USER:PASSWORD for --outbound-proxy." type:"path" group:"Outbound proxy:"`
	OutboundProxyExcept          []string `help:"Hosts, domains (.bank.example) and networks (10.0.0.0/8) that are reached without --outbound-proxy, separated by commas. Loopback always is." group:"Outbound proxy:" placeholder:"HOST"`
}

// Proxy returns nil if there is none.
func (f *OutboundProxyFlags) Proxy() (p *egress.Proxy, err error) {
	if f.OutboundProxy == "" {
		if f.OutboundProxyCredentialsFile != "" || len(f.OutboundProxyExcept) > 0 {
			return nil, exit.Usage("--outbound-proxy-credentials-file and --outbound-proxy-except need --outbound-proxy; give it, or leave them out")
		}
		return nil, nil
	}
	credentials, err := f.ProxyCredentials()
	if err != nil {
		return nil, err
	}
	if p, err = egress.NewProxy(f.OutboundProxy, credentials, f.OutboundProxyExcept); err != nil {
		return nil, exit.Usage("--outbound-proxy: %w", err)
	}
	return p, nil
}

// ProxyCredentials reads --outbound-proxy-credentials-file; empty: there are none.
func (f *OutboundProxyFlags) ProxyCredentials() (string, error) {
	credentials, err := readLine("--outbound-proxy-credentials-file", f.OutboundProxyCredentialsFile)
	if credentials != "" && !strings.Contains(credentials, ":") {
		return "", exit.Usage("--outbound-proxy-credentials-file: %s has no colon; write USER:PASSWORD into it", f.OutboundProxyCredentialsFile)
	}
	return credentials, err
}

// CurrencyCodes returns the codes of --currencies in alphabetical order.
func (c *Config) CurrencyCodes() (codes []string, err error) {
	for _, text := range c.Currencies {
		code, err := money.Currency(text)
		if err != nil {
			return nil, exit.Usage("--currencies: %w", err)
		}
		codes = append(codes, code)
	}
	slices.Sort(codes)
	return slices.Compact(codes), nil
}

// checkPartners refuses invalid flags.
func (c *Config) checkPartners() error {
	if _, err := c.CurrencyCodes(); err != nil {
		return err
	}
	_, err := c.Proxy()
	return err
}
