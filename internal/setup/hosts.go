package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"netbank/cluster/replica"
	"netbank/internal/agent"
	"netbank/internal/cli"
	"netbank/internal/pki"
)

const (
	joinTokenFile  = "join.token"
	replacedFolder = "replaced"
)

// hostChange adds a coordinator to the folder of a bank, or replaces one. It edits the files that are there instead of
// making them anew, so that what operators have changed in them stays.
type hostChange struct {
	writer // into a temporary folder
	bank   *Bank
	model  int // the node whose settings the new one gets
	Old    string
	New    node
	// OldPeer is the address of the node that is replaced; empty if one is added.
	OldPeer string
	Notes   []string
}

func changeHosts(o *Options, out io.Writer) error {
	c := &hostChange{writer: writer{plan: &plan{Options: o}}}
	if err := errors.Join(o.onlyHosts(), c.load()); err != nil {
		return &agent.Error{Code: agent.ExitUsage, Err: err}
	}
	c.folder = &folder{dir: filepath.Join(o.Dir, ".new")}
	c.fail(os.RemoveAll(c.dir))
	defer os.RemoveAll(c.dir)
	c.node()
	c.balancer()
	c.monitoring()
	c.description()
	kept := path.Join(replacedFolder, time.Now().UTC().Format("20060102T150405.000Z"))
	steps := c.render("hosts.txt", struct {
		*hostChange
		*plan
		Shown, Kept string
	}{c, c.plan, cli.Relative(o.Dir), kept})
	if c.err != nil {
		return &agent.Error{Code: agent.ExitDirectory, Err: fmt.Errorf("%w; nothing was changed", c.err)}
	}
	if err := c.install(filepath.Join(o.Dir, kept)); err != nil {
		err = fmt.Errorf("%w; move the files in %s back before you repeat the command", err, filepath.Join(o.Dir, kept))
		return &agent.Error{Code: agent.ExitDirectory, Err: err}
	}
	_, err := out.Write(steps)
	return err
}

// onlyHosts refuses flags that would be ignored.
func (o *Options) onlyHosts() error {
	var usual Options
	if _, err := cli.Parser(&usual, "init", "").Parse(nil); err != nil {
		return err
	}
	usual.Dir, usual.Replace, usual.Add = o.Dir, o.Replace, o.Add
	if fmt.Sprint(usual) != fmt.Sprint(*o) || o.Replace != "" && o.Add != "" {
		return errors.New("--replace or --add takes no other flag than --dir, because the new node gets the settings of the others")
	}
	return nil
}

// load reads the bank, and decides which node is the model and where the new one goes.
func (c *hostChange) load() (err error) {
	p := c.plan
	if c.bank, err = Load(p.Dir); err != nil {
		return err
	}
	if p.URL, err = url.Parse(c.bank.CustomerURL); err != nil {
		return fmt.Errorf("%s: %w", BankFile, err)
	}
	p.Local = c.bank.Local
	if c.bank.HAProxy {
		for _, e := range c.bank.Entrances {
			p.Balancers = append(p.Balancers, addressOf(e.Customer).Host)
		}
	}
	if c.bank.SimulatedCore != "" {
		p.Simulated = &service{Folder: CoreFolder, Host: addressOf(c.bank.SimulatedCore).Host}
	}
	var names []string
	for i, n := range c.bank.Nodes {
		operator := addressOf(strings.TrimPrefix(n.OperatorURL, "https://"))
		p.Nodes = append(p.Nodes, node{service: service{Folder: n.Folder, Host: operator.Host}, Number: i + 1, Operator: operator})
		names = append(names, path.Base(n.Folder))
	}
	flag, host := "--add", p.Add
	if p.Replace != "" {
		old, to, _ := strings.Cut(p.Replace, "=")
		if old, err = parseHost("--replace", old); err != nil {
			return err
		}
		if c.model = slices.Index(names, path.Base(nodeFolder(old))); c.model < 0 {
			return fmt.Errorf("--replace names %s, but the bank's coordinators are %s", old, strings.Join(names, ", "))
		}
		c.Old = p.Nodes[c.model].Folder
		flag, host = "--replace", cmp.Or(to, p.Nodes[c.model].Host)
	}
	if host, err = parseHost(flag, host); err != nil {
		return err
	}
	return c.place(flag, numeric(host))
}

func (c *hostChange) place(flag, host string) error {
	p := c.plan
	c.New = p.Nodes[c.model]
	stays := c.Old != "" && c.New.Host == host
	switch {
	case agent.OnLoopback(host) != p.Local:
		return fmt.Errorf("%s has %s; it must be a loopback address if those of the other nodes are, and only then", flag, host)
	case !stays && slices.ContainsFunc(p.Nodes, func(n node) bool { return n.Host == host }):
		return fmt.Errorf("%s has %s, where a coordinator of this bank runs; name another machine", flag, host)
	case c.Old == "" && len(p.Nodes) >= replica.VotersMax:
		return fmt.Errorf("the bank has %d coordinators, and no more are possible; replace one, or add workers as docs/scaling.md describes", len(p.Nodes))
	case !stays:
		c.New.Folder, c.New.Host, c.New.Operator.Host = nodeFolder(host), host, host
		if _, err := os.Stat(filepath.Join(p.Dir, c.New.Folder)); err == nil {
			return fmt.Errorf("%s exists, but is not a node of the bank; move it away", filepath.Join(p.Dir, c.New.Folder))
		}
	}
	if c.Old == "" {
		c.New.Number = len(p.Nodes) + 1
	}
	ca := filepath.Join(p.Dir, "ca", operatorsCA)
	cert, certErr := os.ReadFile(ca + ".pem")
	key, err := os.ReadFile(ca + "-key.pem")
	if err = cmp.Or(certErr, err); err == nil {
		c.operators, err = pki.LoadAuthority(pki.Pair{Cert: cert, Key: key})
	}
	if err != nil {
		return fmt.Errorf("%w; the new node needs certificates, so put the folder ca back as `netbank init` wrote it", err)
	}
	return nil
}

func addressOf(text string) address {
	host, port, _ := net.SplitHostPort(text)
	number, _ := strconv.Atoi(port)
	return address{host, number}
}

// read returns a file of the bank as it is.
func (c *hostChange) read(name string) string {
	text, err := os.ReadFile(filepath.Join(c.plan.Dir, name))
	c.fail(err)
	return string(text)
}

// readText is read for a file that may have been saved by any editor.
func (c *hostChange) readText(name string) string {
	return strings.TrimRight(strings.ReplaceAll(c.read(name), "\r\n", "\n"), "\n") + "\n"
}

func (c *hostChange) note(format string, args ...any) {
	c.Notes = append(c.Notes, fmt.Sprintf(format, args...))
}

var (
	ownAddress = regexp.MustCompile(`(?m)^(\w+-addr|\w+-advertise): *["']?([^"'\s]+)["']?`)
	founders   = regexp.MustCompile(`(?m)^(# The first nodes,.*|# A node joins.*|bootstrap-expect:.*|join-token-file:.*|join:.*(\n *- .*)*)\n`)
	heading    = regexp.MustCompile(`# A coordinator on \S+\.`)
	configFlag = regexp.MustCompile(`--config (\S+)/` + NodeFile)
	dataDir    = regexp.MustCompile(`(?m)(?:--data-dir|^data-dir:) +["']?([^"'\s]+)`)
)

// node writes the folder of the new node as a copy of the model's, with its own addresses and certificates.
func (c *hostChange) node() {
	n, from := &c.New, c.plan.Nodes[c.model].Folder
	entries, err := os.ReadDir(filepath.Join(c.plan.Dir, from))
	c.fail(err)
	config, unit := c.readText(path.Join(from, NodeFile)), ""
	files := []string{joinTokenFile}
	for _, e := range entries {
		switch name := e.Name(); {
		case strings.HasSuffix(name, ".service"):
			n.Unit, unit = name, c.readText(path.Join(from, name))
		case !e.IsDir() && name != "install.sh" && name != joinTokenFile && cli.Quoted(name) == name:
			files = append(files, name)
		}
	}
	home, data := configFlag.FindStringSubmatch(unit), dataDir.FindStringSubmatch(unit+config)
	if home == nil || data == nil {
		c.fail(fmt.Errorf("%s lacks a unit with --config, or data-dir; restore them as `netbank init` wrote them", from))
		return
	}
	n.Program, n.Home, n.DataDir, n.Joins = "netbank", home[1], data[1], true
	if c.Old == "" && c.plan.Local { // beside the model
		number := "-" + strconv.Itoa(n.Number)
		n.Home, n.Unit, n.DataDir = "/etc/netbank/node"+number, "netbank-coordinator"+number+".service", "/var/lib/netbank/journal"+number
		unit = strings.NewReplacer(home[0], "--config "+path.Join(n.Home, NodeFile), data[0], "--data-dir "+n.DataDir).Replace(unit)
	}
	contents := map[string][]byte{NodeFile: []byte(c.settings(config))}
	for name, names := range map[string][]string{"operator": {n.Host, sharedName}, "partner": {n.Host}} {
		if c.operators.Signed([]byte(c.read(path.Join(from, name+".pem")))) {
			pair := c.issue(c.operators, "netbank "+name+" port", c.plan.names(names...)...)
			contents[name+".pem"], contents[name+"-key.pem"] = pair.Cert, pair.Key
		} else {
			c.note("%s.pem is not from the authority in ca, so it was copied. Replace it if it does not fit %s.", name, n.Host)
		}
	}
	for _, name := range files[1:] {
		if contents[name] == nil {
			contents[name] = []byte(c.read(path.Join(from, name)))
		}
		c.write(path.Join(n.Folder, name), secret, contents[name])
	}
	c.write(path.Join(n.Folder, n.Unit), public, []byte(unit))
	c.installScript(n.service, files)
}

// settings returns the model's configuration with the new node's addresses, for a node that joins.
func (c *hostChange) settings(config string) string {
	n := &c.New
	config = ownAddress.ReplaceAllStringFunc(config, func(line string) string {
		found := ownAddress.FindStringSubmatch(line)
		key, at := found[1], address{n.Host, addressOf(found[2]).Port}
		switch key {
		case "customer-addr":
			n.Customer = at
		case "partner-addr":
			n.Partner = at
		case "operator-addr", "peer-addr":
		case "peer-advertise":
			if n.Peer = at; c.Old != "" {
				c.OldPeer = found[2]
			}
			fallthrough
		case "operator-advertise":
			return fmt.Sprintf("%s: %q", key, at)
		default:
			return line
		}
		return fmt.Sprintf("%s: %q", key, at.Listen())
	})
	if n.Customer.Port == 0 || n.Partner.Port == 0 || n.Peer.Port == 0 {
		c.fail(fmt.Errorf("%s/%s lacks a line with customer-addr, partner-addr or peer-advertise; add it", c.plan.Nodes[c.model].Folder, NodeFile))
	}
	config = heading.ReplaceAllLiteralString(founders.ReplaceAllString(config, ""), "# A coordinator on "+n.Host+".")
	return config + "# A node joins the running cluster with this token. Ignored once there is a journal.\njoin-token-file: " + joinTokenFile + "\n"
}

// pairedServers finds the servers of HAProxy's file that come in twos, since a new bank has an odd number of nodes.
var pairedServers = regexp.MustCompile(`(?m)^(\tserver coordinator[24] .*\n)(\tserver coordinator([35]) )`)

func (c *hostChange) balancer() {
	const name = HAProxyFolder + "/haproxy.cfg"
	config, number := c.readText(name), c.New.Number
	line := fmt.Sprintf("\tpresetenv NETBANK_COORDINATOR_%d %s\n", number, c.New.Host)
	if c.Old == "" {
		number--
		line = "${0}" + line
		config = pairedServers.ReplaceAllString(config, "${1}.endif\n.if defined(NETBANK_COORDINATOR_${3})\n${2}")
	}
	variable := regexp.MustCompile(fmt.Sprintf(`(?m)^[ \t]*(pre)?setenv NETBANK_COORDINATOR_%d .*\n`, number))
	if !variable.MatchString(config) {
		c.note("%s does not set NETBANK_COORDINATOR_%d. Tell your balancer of %s yourself.", name, number, c.New.Host)
	}
	c.write(name, public, []byte(variable.ReplaceAllString(config, line)))
}

func (c *hostChange) monitoring() {
	const name = "prometheus/prometheus.yml"
	config, model, target := c.readText(name), c.plan.Nodes[c.model].Operator.String(), "'"+c.New.Operator.String()+"'"
	if c.Old == "" {
		target = "${0}, " + target
	}
	inList := regexp.MustCompile(`['"]` + regexp.QuoteMeta(model) + `['"]`)
	if !inList.MatchString(config) {
		c.note("%s does not have the target '%s'. Add %s yourself.", name, model, c.New.Operator)
	}
	c.write(name, public, []byte(inList.ReplaceAllString(config, target)))
}

// description writes the files that list the nodes.
func (c *hostChange) description() {
	p, b, n := c.plan, c.bank, c.New
	if old := p.Nodes[c.model].Host; c.Old != "" && old != n.Host {
		if numeric(p.URL.Hostname()) == old {
			c.note("Customers and partners come to %s. Give %s that name or address too, or put a balancer there.", old, n.Host)
		}
		if p.Simulated != nil && p.Simulated.Host == old && !p.Local {
			c.note("The simulated core stays on %s.", old)
		}
	}
	if c.Old == "" {
		p.Nodes, b.Nodes = append(p.Nodes, n), append(b.Nodes, Node{})
	}
	p.Nodes[n.Number-1], b.Nodes[n.Number-1] = n, Node{n.Folder, "https://" + n.Operator.String()}
	if !b.HAProxy {
		entrance := Entrance{n.Customer.String(), n.Partner.String()}
		b.Entrances = slices.Replace(b.Entrances, min(n.Number-1, len(b.Entrances)), min(n.Number, len(b.Entrances)), entrance)
	}
	if len(p.Nodes)%2 == 0 {
		c.note("%d coordinators survive no more failures than %d: add another.", len(p.Nodes), len(p.Nodes)-1)
	}
	c.writeJSON(BankFile, public, b)
	c.operatorEnv(*b)
	if !p.Local {
		c.write("deploy.sh", script, c.render("deploy.sh", p))
	}
}

// install moves the old files to the folder kept, and the new ones into their places. The description of the bank comes last.
func (c *hostChange) install(kept string) error {
	move := func(from, to, name string) error {
		source, target := filepath.Join(from, name), filepath.Join(to, name)
		if _, err := os.Stat(source); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return cmp.Or(os.MkdirAll(filepath.Dir(target), 0o700), os.Rename(source, target))
	}
	names := []string{c.New.Folder, HAProxyFolder + "/haproxy.cfg", "prometheus/prometheus.yml", OperatorEnvFile, "deploy.sh", BankFile}
	if c.Old != "" && c.Old != c.New.Folder {
		names = slices.Insert(names, 0, c.Old)
	}
	for _, name := range names {
		if err := move(c.plan.Dir, kept, name); err != nil {
			return err
		}
		if err := move(c.dir, c.plan.Dir, name); err != nil {
			return err
		}
	}
	return nil
}
