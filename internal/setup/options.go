package setup

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"netbank/cluster/journal"
	"netbank/internal/agent/config"
)

// Options describe a new bank. The struct tags define the flags.
type Options struct {
	Dir         string   `help:"Folder to write; it must be empty or absent." default:"bank" type:"path"`
	Hosts       []string `help:"Names or IP addresses of the 1, 3 or 5 machines, separated by commas. Nodes on the same machine get different ports." default:"localhost"`
	Nodes       int      `help:"Put this many nodes, 1, 3 or 5, on the one machine in --hosts. Default: one on each."`
	Standby     []string `help:"Names or IP addresses of reserve machines, separated by commas. Each runs a worker that is idle until the bank scales out. Can also be added later, to the bank in --dir." placeholder:"HOSTS"`
	Balancer    []string `help:"IP addresses of the machines for HAProxy, separated by commas. The nodes then expect customers and partners to come through it. Default: none; they come to the first node." placeholder:"ADDRESS"`
	VirtualIP   string   `name:"virtual-ip" help:"A free IP address in the network of two or more balancers. keepalived keeps it on one whose HAProxy works." placeholder:"ADDRESS"`
	CustomerURL string   `name:"customer-url" help:"URL at which customers reach the bank, such as https://pay.bank.example. Default: that of --virtual-ip, of the first balancer, or else of the first node."`
	BankName    string   `help:"Name of the bank on all pages." default:"netbank"`
	TimeZone    string   `help:"Time zone for pages and for messages to the core, such as Asia/Shanghai. It is written into the units. Default: that of each machine."`
	FirstPort   int      `help:"Number all ports consecutively from this one: four for each node, and three more. On loopback, workers begin 30 higher, and are ten apart. Default: 8080 for customers, 8443 for partners, 9090 for operators, 7000 between nodes."`

	config.CoreConnection `set:"core_addr="`
	CoreCapacity          int    `help:"Payments a second that the core can do. In force from the first start, until 'netbank policy set' changes it. Default: it is measured." group:"Core banking system:"`
	TestAccount           string `help:"Account of the test customer, in CNY." default:"9999000000000000001" group:"Core banking system:"`
	TestPayee             string `help:"Account to which test payments go." default:"9999000000000000002" group:"Core banking system:"`
	ReferenceRange        int    `help:"First character of the references at the core, 0 to 9. Give each cluster on the same core its own." group:"Core banking system:"`

	MessageGateway          string `help:"URL to which netbank posts one-time codes for customers. See docs/messages.md. Default: no codes by message." group:"Second factors:" placeholder:"URL"`
	MessageGatewayTokenFile string `help:"File with the bearer token for the gateway." type:"path" group:"Second factors:"`

	Archive              string `help:"s3://BUCKET/PREFIX, or a directory on storage that all coordinators share. Default: /mnt/netbank-archive; on loopback, one in --dir." group:"Archive:" placeholder:"DIR|URL"`
	ArchiveEndpoint      string `help:"For S3: URL of the service, such as https://s3.eu-central-1.amazonaws.com." group:"Archive:" placeholder:"URL"`
	ArchiveRegion        string `help:"For S3: region of the bucket. Default: what the service says." group:"Archive:"`
	ArchiveCredentials   string `help:"For S3: file with the keys, in the format of ~/.aws/credentials. The coordinators get the whole file." type:"path" group:"Archive:"`
	ArchiveVirtualHosted bool   `help:"For S3: put the bucket's name into the host name, not into the path." group:"Archive:"`

	Replace      string `help:"Replace a coordinator of the bank in --dir: OLD=NEW with their machines, or OLD alone for a new node on the same machine." placeholder:"OLD=NEW" group:"Changing a bank:"`
	Add          string `help:"Add a coordinator on this machine to the bank in --dir." placeholder:"HOST" group:"Changing a bank:"`
	Remove       string `help:"Give up the standby worker on this machine, of the bank in --dir. On loopback, name its folder, such as localhost-2." placeholder:"HOST" group:"Changing a bank:"`
	Renew        bool   `help:"Renew the certificates that init has issued for the bank in --dir, for two years from now." group:"Changing a bank:"`
	Upgrade      bool   `help:"Write this version's units and scripts into the folder of the bank in --dir, and remove the settings that this version does not have. Other settings and the keys stay." group:"Changing a bank:"`
	ForRestore   bool   `help:"With --replace: you will restore the journal on the new node, so it joins no cluster." xor:"restore" group:"Changing a bank:"`
	AfterRestore bool   `help:"With --replace: the new node joins a bank that was just restored, and is still closed." xor:"restore" group:"Changing a bank:"`

	settings []setting
}

const (
	bankNameRunesMax = 64  // of the name that init writes
	hostBytesMax     = 200 // of a host, which with a number is the name of a folder
)

var (
	// The last label has a letter, so that a mistyped IP address is not taken for a name.
	hostName      = regexp.MustCompile(`^([a-z0-9_][a-z0-9_-]{0,62}\.)*([a-z_]|[0-9][0-9-]*[a-z_])[a-z0-9_-]{0,62}$`)
	accountNumber = regexp.MustCompile(`^[0-9]{1,19}$`)
	zoneName      = regexp.MustCompile(`^[A-Z][A-Za-z0-9/_+-]*$`)
	plainPath     = regexp.MustCompile(`^(/[\pL\pN_][\pL\pN_.+-]*)+/?$`) // which a unit needs no escapes for
)

// parseHost returns a name or an IP address in its usual spelling.
func parseHost(flag, text string) (string, error) {
	host := strings.TrimSuffix(strings.ToLower(strings.Trim(strings.TrimSpace(text), "[]")), ".")
	ip, err := netip.ParseAddr(host)
	switch {
	case err == nil && (ip.IsUnspecified() || ip.IsMulticast() || ip.Zone() != ""):
		return "", fmt.Errorf("%s has %.80q, at which other machines cannot reach one machine; give its own address", flag, text)
	case err == nil:
		return ip.Unmap().String(), nil
	case len(host) > hostBytesMax || !hostName.MatchString(host):
		return "", fmt.Errorf("%s has %.80q, which is neither a host name nor an IP address; write it like node1.bank.example or 10.0.0.1, in ASCII, without user, scheme or port, and separate several by commas", flag, text)
	}
	return host, nil
}

// numeric avoids the name localhost, which programs resolve to different addresses.
func numeric(host string) string {
	if host == "localhost" {
		return "127.0.0.1"
	}
	return host
}

// hosts returns the machine of each node.
func (o *Options) hosts() ([]string, error) {
	count := len(o.Hosts)
	if o.Nodes != 0 && o.Nodes != count && count != 1 {
		return nil, fmt.Errorf("--nodes is %d, but --hosts names %d machines; leave out --nodes, or name one machine", o.Nodes, count)
	} else if o.Nodes != 0 {
		count = o.Nodes
	}
	if count != 1 && count != 3 && count != 5 {
		return nil, fmt.Errorf("--hosts and --nodes ask for %d nodes; there must be 1, 3 or 5, because an even number survives no more failures than one fewer. Name further machines in --standby", count)
	}
	hosts := make([]string, count)
	for i := range hosts {
		var err error
		if hosts[i], err = parseHost("--hosts", o.Hosts[i%len(o.Hosts)]); err != nil {
			return nil, err
		}
		if config.OnLoopback(hosts[i]) != config.OnLoopback(hosts[0]) {
			return nil, fmt.Errorf("--hosts has %s and %s, but other machines cannot reach a loopback address; give every machine's own address", hosts[0], hosts[i])
		}
	}
	return hosts, nil
}

// balancers returns HAProxy's machines, for nodes that are on loopback or are not.
func (o *Options) balancers(local bool) (all []string, err error) {
	for _, text := range o.Balancer {
		host, err := parseHost("--balancer", text)
		switch {
		case err != nil:
			return nil, err
		case net.ParseIP(numeric(host)) == nil:
			return nil, fmt.Errorf("--balancer has the name %s; give its IP address, because nodes recognise a balancer by that. A name for customers belongs into --customer-url", host)
		case config.OnLoopback(host) != local:
			return nil, fmt.Errorf("--balancer has %s; it must be a loopback address if those in --hosts are, and only then", host)
		}
		all = append(all, host)
	}
	return all, nil
}

// virtualIP returns the address that the balancers share, if there is one.
func (p *plan) virtualIP(hosts []string) (string, error) {
	if p.VirtualIP == "" {
		return "", nil
	}
	host, _ := parseHost("--virtual-ip", p.VirtualIP)
	otherVersion := func(balancer string) bool { return isIPv6(balancer) != isIPv6(host) }
	different := len(slices.Compact(slices.Sorted(slices.Values(p.Balancers))))
	switch {
	case !net.ParseIP(host).IsGlobalUnicast():
		return "", fmt.Errorf("--virtual-ip is %.80q; give one free IP address of the balancers' network, like 10.0.0.10. A name belongs into --customer-url", p.VirtualIP)
	case p.Local || different < max(2, len(p.Balancers)):
		return "", fmt.Errorf("--virtual-ip %s needs two or more machines in --balancer, each named once and none on loopback", host)
	case slices.Contains(slices.Concat(hosts, p.Balancers), host):
		return "", fmt.Errorf("--virtual-ip is %s, which a machine of this bank has; give a free address", host)
	case slices.ContainsFunc(p.Balancers, otherVersion):
		return "", fmt.Errorf("--virtual-ip is %s; it and those in --balancer must all be IPv4 addresses, or all IPv6", host)
	}
	return host, nil
}

func isIPv6(host string) bool { return strings.Contains(host, ":") }

// customerURL returns nil if none was given.
func (o *Options) customerURL(local bool) (*url.URL, error) {
	if o.CustomerURL == "" {
		return nil, nil
	}
	u, err := url.Parse(strings.TrimSuffix(o.CustomerURL, "/"))
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Path != "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil || u.Opaque != "" {
		return nil, fmt.Errorf("--customer-url is %.80q; write it like https://pay.bank.example, without a path", o.CustomerURL)
	}
	host, err := parseHost("--customer-url", u.Hostname())
	if err != nil {
		return nil, err
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return nil, fmt.Errorf("--customer-url has the port %.20s; it must be 1 to 65535", u.Port())
	}
	if u.Scheme == "http" && !(local && config.OnLoopback(host)) {
		return nil, fmt.Errorf("--customer-url is %s: http is allowed only on loopback, because passwords would be sent unencrypted; write https", u)
	}
	u.Host = strings.ToLower(u.Host)
	return u, nil
}

// checkTexts refuses what would make a file that cannot be used.
func (o *Options) checkTexts() error {
	if runes := utf8.RuneCountInString(o.BankName); runes < 1 || runes > bankNameRunesMax || !utf8.ValidString(o.BankName) || strings.ContainsFunc(o.BankName, unicode.IsControl) {
		return fmt.Errorf("--bank-name is %.80q; it must be one line of 1 to %d characters, in UTF-8", o.BankName, bankNameRunesMax)
	}
	if _, err := time.LoadLocation(o.TimeZone); o.TimeZone != "" && (err != nil || o.TimeZone == "Local" || !zoneName.MatchString(o.TimeZone)) {
		return fmt.Errorf("--time-zone is %.80q, which is no time zone; write it like Asia/Shanghai", o.TimeZone)
	}
	if o.ReferenceRange < 0 || o.ReferenceRange >= journal.ReferenceRanges {
		return fmt.Errorf("--reference-range is %d; it must be 0 to %d", o.ReferenceRange, journal.ReferenceRanges-1)
	}
	for flag, number := range map[string]string{"--test-account": o.TestAccount, "--test-payee": o.TestPayee} {
		if !accountNumber.MatchString(number) {
			return fmt.Errorf("%s must have 1 to 19 digits, and nothing else", flag)
		}
	}
	return nil
}
