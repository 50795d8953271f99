package config

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"regexp"
	"strings"
	"time"

	"netbank/cluster"
	"netbank/cluster/peer"
	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/corehttp"
	"netbank/core-adapter/corelink"
	"netbank/core-adapter/dialect"
	"netbank/internal/exit"
	"netbank/internal/failover"
	"netbank/internal/secretfile"
)

// CoreConnection has the flags that say how to reach the core. `netbank serve`, `core check` and `init` share them.
type CoreConnection struct {
	CoreAddr    string `help:"host:port of a core banking system that speaks ISO 8583; after a comma, that of its standby." default:"${core_addr=127.0.0.1:8583}" joined:"" group:"Core banking system:"`
	CoreDialect string `help:"How the core speaks ISO 8583: a YAML file, or a preset that 'netbank core dialect' lists. See docs/core-wire.md. Default: the wire of docs/core-wire.md." placeholder:"FILE" path:"dialect" group:"Core banking system:"`
	CoreURL     string `name:"core-url" joined:"" help:"URL of a core that speaks JSON over HTTPS, instead of --core-addr; after a comma, that of its standby. See docs/core-http.md." group:"Core banking system:"`
	CorePin     string `help:"The core's certificate (PEM file); while it is being replaced, the old one and the new one. Without it or --core-ca the connection is not encrypted, which is allowed only on loopback." type:"path" group:"Core banking system:"`
	CoreCA      string `name:"core-ca" help:"With --core-url, instead of --core-pin: the certificate authority that signs the core's certificate (PEM file)." type:"path" group:"Core banking system:"`
	CoreCert    string `help:"Certificate with which this node identifies itself to the core, if the core demands one (PEM file). Needs --core-pin or --core-ca." type:"path" group:"Core banking system:"`
	CoreKey     string `help:"Private key of --core-cert (PEM file)." type:"path" group:"Core banking system:"`
	CoreRefunds bool   `help:"Send refunds to the core. Give it only after 'netbank core check --core-refunds' has passed: a core that knows no refunds may take one for a debit." group:"Core banking system:"`
	CoreConns   int    `help:"Number of connections to --core-addr." default:"4" group:"Core banking system:"`
	// A leader of 0.7.0 starts its local workers with the alias.
	CoreLimit    time.Duration `name:"core-timeout" aliases:"core-limit" help:"How long the core may take for a payment before netbank asks for its outcome." default:"10s" group:"Core banking system:"`
	CoreAcquirer string        `help:"ISO 8583 field 32: acquirer ID assigned by the core's operators." default:"1" group:"Core banking system:"`
	CoreTerminal string        `help:"ISO 8583 field 41: terminal ID." default:"NETBANK1" group:"Core banking system:"`
	CoreAcceptor string        `help:"ISO 8583 field 42: card acceptor ID, here the bank's channel." default:"NETBANK" group:"Core banking system:"`

	CoreGateway `embed:"" group:"Core banking system:"`

	// Dialect is what Check has loaded; nil with CoreURL.
	Dialect *dialect.Dialect `kong:"-"`
}

// Check refuses flags that do not fit together, and loads the dialect.
func (c *CoreConnection) Check() (err error) {
	if err := cmp.Or(c.checkAddresses(), c.CoreGateway.check(c.CoreURL != "")); err != nil {
		return err
	}
	u, _ := url.Parse(c.Each()[0].CoreURL)
	switch {
	case (c.CoreCert == "") != (c.CoreKey == ""):
		return exit.Usage("--core-cert and --core-key must be given together")
	case c.CoreCert != "" && !c.secured():
		return exit.Usage("--core-cert needs --core-pin or --core-ca: without them the connection is not encrypted, and nobody is identified on it")
	case c.CoreCA != "" && (c.CorePin != "" || c.CoreURL == ""):
		return exit.Usage("--core-ca is for --core-url, and takes the place of --core-pin; give only one of the two, and --core-pin for ISO 8583")
	case c.CoreLimit != 0 && (c.CoreLimit < cluster.CoreLimitMin || c.CoreLimit > cluster.CoreLimitMax):
		return exit.Usage("--core-timeout is %v; it must be %v to %v", c.CoreLimit, cluster.CoreLimitMin, cluster.CoreLimitMax)
	case c.CoreURL != "" && c.CoreDialect != "":
		return exit.Usage("--core-dialect describes ISO 8583, and --core-url names a core that speaks JSON; give only one of the two")
	case c.CoreURL != "" && u != nil && u.Scheme == "https" && !c.secured():
		return exit.Usage("--core-url is https; name the core's certificate with --core-pin, or its authority with --core-ca")
	case c.CoreURL != "":
		return nil
	}
	if c.Dialect, err = dialect.Load(c.CoreDialect); err != nil {
		return exit.Usage("--core-dialect: %w", err)
	}
	return nil
}

func (c *CoreConnection) secured() bool { return c.CorePin != "" || c.CoreCA != "" }

// nextURL finds the comma between two URLs, which may have commas in their paths.
var nextURL = regexp.MustCompile(`\s*,\s*(?i:https?://)`)

// Each returns the flags for each of the core's addresses: the primary, then the standby if there is one.
func (c *CoreConnection) Each() (all []CoreConnection) {
	one := *c
	if c.CoreURL == "" {
		for addr := range strings.SplitSeq(c.CoreAddr, ",") {
			one.CoreAddr = strings.TrimSpace(addr)
			all = append(all, one)
		}
		return all
	}
	from := 0
	for _, at := range append(nextURL.FindAllStringIndex(c.CoreURL, -1), []int{len(c.CoreURL)}) {
		one.CoreURL, from = strings.TrimLeft(c.CoreURL[from:at[0]], ", \t"), at[0]
		all = append(all, one)
	}
	return all
}

// AddressFlag names the flag that says where the core is.
func (c *CoreConnection) AddressFlag() string {
	if c.CoreURL != "" {
		return "--core-url"
	}
	return "--core-addr"
}

func (c *CoreConnection) checkAddresses() error {
	switch all, flag := c.Each(), c.AddressFlag(); {
	case len(all) > 2:
		return exit.Usage("%s has %d addresses; give at most two: the primary, a comma, and the standby", flag, len(all))
	case len(all) == 2 && all[0].CoreAddress() == all[1].CoreAddress():
		return exit.Usage("%s has the same address twice; give the standby's after the comma, or only one", flag)
	}
	return nil
}

// CoreAddress returns where the core is.
func (c *CoreConnection) CoreAddress() string {
	if c.CoreURL != "" {
		return c.CoreURL
	}
	return c.CoreAddr
}

// Inquires reports whether the core is meant to answer inquiries.
func (c *CoreConnection) Inquires() bool { return c.Dialect == nil || c.Dialect.Has(dialect.Inquiry) }

func (c *CoreConnection) dialectChecksum() uint32 {
	if c.Dialect == nil {
		return 0
	}
	return c.Dialect.Checksum()
}

// refundSettings returns what decides whether and how refunds are sent.
func (c *CoreConnection) refundSettings() string {
	if !c.CoreRefunds || c.Dialect == nil {
		return fmt.Sprint(c.CoreRefunds)
	}
	return fmt.Sprint(c.Dialect.RefundChecksum())
}

// CoreCredentials secure the connections to the core.
type CoreCredentials struct {
	corelink.Credentials
	authorities *x509.CertPool // instead of the pins
	gateway     gatewaySecrets
}

// Credentials reads the certificates by which the core is recognised, the bank's own, and the secrets for a gateway.
func (c *CoreConnection) Credentials() (*CoreCredentials, error) {
	var read CoreCredentials
	var err error
	switch {
	case c.CorePin != "":
		read.Pins, err = ReadCertificates("--core-pin", c.CorePin)
	case c.CoreCA != "":
		read.authorities, err = readCorePool("--core-ca", c.CoreCA)
	}
	if err == nil {
		read.gateway, err = c.CoreGateway.read()
	}
	if err != nil {
		return nil, err
	}
	if c.CoreCert != "" {
		pair, err := ReadPair("core", c.CoreCert, c.CoreKey)
		if err != nil {
			return nil, err
		}
		read.Certificate = &pair
	}
	return &read, nil
}

func readCorePool(flag, path string) (*x509.CertPool, error) {
	all, err := ReadCertificates(flag, path)
	pool := x509.NewCertPool()
	for _, authority := range all {
		pool.AddCert(authority)
	}
	return pool, err
}

// tlsTo returns the configuration of a connection to an HTTPS server that is recognised by these authorities, or else by the pins.
func (c *CoreCredentials) tlsTo(u *url.URL, authorities *x509.CertPool) *tls.Config {
	t := c.TLS(net.JoinHostPort(u.Hostname(), u.Port()))
	if authorities != nil {
		t.InsecureSkipVerify, t.VerifyConnection, t.RootCAs = false, nil, authorities
	}
	return t
}

// ReadCertificates reads a PEM file that has at least one certificate, and nothing else.
func ReadCertificates(flag, path string) (all []*x509.Certificate, err error) {
	text, err := secretfile.Text(path)
	if err != nil {
		return nil, fmt.Errorf("bank: %s: %w", flag, err)
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("bank: %s: %s: certificate %d: %w", flag, path, len(all)+1, err)
		}
		all = append(all, certificate)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("bank: %s: %s holds no certificate in PEM form", flag, path)
	}
	return all, nil
}

// ConnectOptions is what a connector needs besides the flags.
type ConnectOptions struct {
	Credentials func() *CoreCredentials // asked whenever a certificate or secret is needed
	Calls       int                     // the most that may be inside the core at once
	Now         func() time.Time
	OnLate      func(coreadapter.LateAnswer)
	Logger      *slog.Logger
	Network     peer.Network // for ISO 8583 without TLS; nil: TCP
}

// Connect opens the connector that the flags choose. Check must have passed.
func (c *CoreConnection) Connect(o ConnectOptions) (coreadapter.Connector, error) {
	all := c.Each()
	primary, err := all[0].connect(o)
	if err != nil || len(all) == 1 {
		return primary, err
	}
	standby, err := all[1].connect(o)
	if err != nil {
		primary.Close()
		return nil, err
	}
	return failover.New(primary, standby, cmp.Or(o.Logger, slog.New(slog.DiscardHandler))), nil
}

func (c *CoreConnection) connect(o ConnectOptions) (connector coreadapter.Connector, err error) {
	if c.CoreURL != "" {
		connector, err = corehttp.Open(c.HTTPConfig(o))
	} else {
		connector, err = corelink.Open(c.LinkConfig(o))
	}
	if err != nil {
		return nil, &exit.Error{Code: exit.CodeUsage, Err: err}
	}
	return connector, nil
}

// LinkConfig returns the configuration of the ISO 8583 connector.
func (c *CoreConnection) LinkConfig(o ConnectOptions) corelink.Config {
	config := corelink.Config{
		Addr: c.CoreAddr, Dialect: c.Dialect, Refunds: c.CoreRefunds, Conns: c.CoreConns, InFlightMax: min(max(corelink.DefaultInFlightMax, 2*o.Calls/max(c.CoreConns, 1)), corelink.MaxInFlight),
		Acquirer: c.CoreAcquirer, Terminal: c.CoreTerminal, Acceptor: c.CoreAcceptor, Now: o.Now, OnLate: o.OnLate, Logger: o.Logger,
	}
	if o.Network != nil {
		config.Dial = func(ctx context.Context) (net.Conn, error) { return o.Network.DialContext(ctx, "tcp", c.CoreAddr) }
	}
	if c.secured() {
		config.Credentials = func() *corelink.Credentials { return &o.Credentials().Credentials }
	}
	return config
}

// HTTPConfig returns the configuration of the JSON connector.
func (c *CoreConnection) HTTPConfig(o ConnectOptions) corehttp.Config {
	config := corehttp.Config{
		URL: c.CoreURL, Refunds: c.CoreRefunds, ConnsMax: min(2*o.Calls+cluster.FirstStepsMax+cluster.ResolversMax, corehttp.MaxConns),
		Acquirer: c.CoreAcquirer, Terminal: c.CoreTerminal, Acceptor: c.CoreAcceptor, Now: o.Now, OnLate: o.OnLate, Logger: o.Logger,
	}
	if u, err := url.Parse(c.CoreURL); err == nil && c.secured() { // the connector explains a bad URL
		config.TLS = func() *tls.Config {
			credentials := o.Credentials()
			return credentials.tlsTo(u, credentials.authorities)
		}
	}
	c.CoreGateway.configure(&config, o.Credentials)
	return config
}
