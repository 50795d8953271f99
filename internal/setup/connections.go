package setup

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"netbank/cluster/peer"
	"netbank/core-adapter/dialect"
	"netbank/internal/agent"
	"netbank/internal/agent/config"
	"netbank/internal/archive"
	"netbank/internal/secretfile"
)

// pinFile has the core's certificate, in a node's folder.
const pinFile = "core.pem"

// setting is a flag of init that goes into netbank.yaml under the same name.
type setting struct {
	Key    string
	Value  string // as YAML; of a file, the name of its copy in a node's folder
	source string // that file
}

var (
	passedOn = regexp.MustCompile(`^(core|message|archive)-`)
	pemFlag  = regexp.MustCompile(`-(ca|cert|key)$`)
)

// AfterApply is called by kong. It collects the given flags that init shares with `netbank serve`.
func (o *Options) AfterApply(ctx *kong.Context) error {
	o.settings = nil
	for _, flag := range ctx.Flags() {
		given := slices.ContainsFunc(ctx.Path, func(p *kong.Path) bool { return p.Flag == flag })
		if !given || !passedOn.MatchString(flag.Name) || flag.Target.IsZero() {
			continue
		}
		text := fmt.Sprint(flag.Target.Interface())
		_, isText := flag.Target.Interface().(string)
		_, isPreset := dialect.PresetText(text)
		s := setting{Key: flag.Name, Value: text}
		switch {
		case s.Key == "core-pin":
			s.Value, s.source = pinFile, text
		case s.Key == "core-dialect" && !isPreset && text != dialect.DefaultName:
			s.Value, s.source = s.Key+".yaml", text
		case pemFlag.MatchString(s.Key):
			s.Value, s.source = s.Key+".pem", text
		case flag.Tag.Type == "path":
			s.Value, s.source = strings.TrimSuffix(s.Key, "-file"), text
		case isText:
			s.Value = strconv.Quote(text)
		}
		o.settings = append(o.settings, s)
	}
	return nil
}

// Given returns the lines of netbank.yaml for the given flags whose names begin with prefix, each after a line break.
func (p *plan) Given(prefix string) (lines string) {
	for _, s := range p.settings {
		if strings.HasPrefix(s.Key, prefix) {
			lines += "\n" + s.Key + ": " + s.Value
		}
	}
	return lines
}

// loadConnections checks the flags for the core, the message gateway and the archive, and reads the files that they name.
func (p *plan) loadConnections() (err error) {
	if err := errors.Join(p.checkCore(), p.checkArchive()); err != nil {
		return err
	}
	p.files = map[string][]byte{}
	for _, s := range p.settings {
		if s.source == "" {
			continue
		}
		if p.files[s.Value], err = secretfile.Text(s.source); err != nil && s.Key != "core-dialect" { // whose check names the presets
			return fmt.Errorf("--%s: %w", s.Key, err)
		}
	}
	if p.CorePin != "" {
		if p.files[pinFile] = certificatesIn(p.files[pinFile]); p.files[pinFile] == nil {
			return fmt.Errorf("--core-pin: %s holds no certificate in PEM form", p.CorePin)
		}
	}
	c := config.Config{CoreConnection: p.CoreConnection, CoreCapacity: p.CoreCapacity}
	c.MessageGateway, c.MessageGatewayTokenFile = p.MessageGateway, p.MessageGatewayTokenFile
	if p.Simulated != nil {
		c.CoreAddr, c.CorePin = p.Core.String(), pinFile
	}
	return agent.CheckConnections(c)
}

func (p *plan) checkCore() error {
	switch {
	case p.CoreAddr != "" && p.CoreURL != "":
		return errors.New("--core-addr names a core that speaks ISO 8583, and --core-url one that speaks JSON; give only one of the two")
	case p.Simulated != nil && p.CorePin+p.CoreCA+p.CoreCert+p.CoreDialect != "":
		return errors.New("--core-pin, --core-ca, --core-cert and --core-dialect describe your own core; add --core-addr or --core-url, or leave them out for a simulated core")
	case p.CoreAddr == "":
		return nil
	}
	for _, one := range p.Each() {
		if peer.CheckAddr(one.CoreAddr) != nil {
			return fmt.Errorf("--core-addr is %.80q; write host:port, such as core.bank.example:8583", one.CoreAddr)
		}
		if host, _, _ := net.SplitHostPort(one.CoreAddr); p.CorePin == "" && !config.OnLoopback(host) {
			return fmt.Errorf("--core-addr is %s, which is reached only with TLS; give the core's certificate with --core-pin", one.CoreAddr)
		}
	}
	return nil
}

// InS3 reports whether the archive is a bucket.
func (p *plan) InS3() bool { return strings.HasPrefix(strings.ToLower(p.Archive), "s3://") }

func (p *plan) checkArchive() error {
	s3 := archive.S3{Endpoint: p.ArchiveEndpoint, Region: p.ArchiveRegion, Credentials: p.ArchiveCredentials, VirtualHosted: p.ArchiveVirtualHosted}
	switch {
	case !p.InS3() && p.Archive != "" && !plainPath.MatchString(p.Archive):
		return fmt.Errorf("--archive is %.80q; write s3://BUCKET/PREFIX, or an absolute path of letters, digits and _.+-", p.Archive)
	case !p.InS3() && s3 != archive.S3{}:
		return errors.New("--archive-endpoint, --archive-region, --archive-virtual-hosted and --archive-credentials are for S3; add --archive s3://BUCKET/PREFIX, or leave them out")
	case !p.InS3():
		return nil
	case s3.Endpoint == "" || s3.Credentials == "":
		return errors.New("an archive in S3 needs --archive-endpoint and --archive-credentials, because the nodes do not get this shell's variables; give both")
	}
	_, err := archive.Open(p.Archive, s3, nil)
	return err
}

// certificatesIn returns a PEM text without the private key that it may have.
func certificatesIn(text []byte) (all []byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, pem.EncodeToMemory(block)...)
		}
	}
	return all
}
