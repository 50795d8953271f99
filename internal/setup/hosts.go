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
	"netbank/internal/agent/config"
	"netbank/internal/cli"
	"netbank/internal/exit"
	"netbank/internal/pki"
)

const (
	joinTokenFile  = "join.token"
	replacedFolder = "replaced"
)

// hostChange adds nodes to the folder of a bank, replaces a coordinator, or renews certificates. It edits the files that are there instead
// of making them anew, so that what operators have changed in them stays.
type hostChange struct {
	writer // into a temporary folder
	bank   *Bank
	model  int // the node whose settings the new one gets
	Old    string
	New    node
	// OldPeer is the address of the node that is replaced; empty if one is added.
	OldPeer  string
	Restarts []restart
	Removed  removal
	Renewed  map[string][]string // files, by folder
}

func changeHosts(o *Options, out io.Writer) error {
	c := &hostChange{writer: writer{plan: &plan{Options: o}}}
	if err := errors.Join(o.onlyHosts(), c.load()); err != nil {
		return &exit.Error{Code: exit.CodeUsage, Err: err}
	}
	c.folder = &folder{dir: filepath.Join(o.Dir, ".new")}
	c.fail(os.RemoveAll(c.dir))
	defer os.RemoveAll(c.dir)
	text := "hosts.txt"
	switch {
	case o.Renew:
		text = "renew.txt"
		c.renew()
	case o.Upgrade:
		text = "upgrade.txt"
		c.upgradeUnits()
		c.dropRemovedKeys()
	case o.Remove != "":
		text = "remove.txt"
		c.removeStandby()
	case len(o.Standby) > 0:
		text = "standby.txt"
		c.addStandbys()
	default:
		c.node()
		c.balancer()
		c.monitoring()
		c.description()
	}
	c.updateScripts()
	c.writeJSON(BankFile, public, c.bank)
	kept := path.Join(replacedFolder, time.Now().UTC().Format("20060102T150405.000Z"))
	steps := c.render(text, struct {
		*hostChange
		*plan
		Shown, Kept string
	}{c, c.plan, cli.Relative(o.Dir), kept})
	if c.err != nil {
		return &exit.Error{Code: exit.CodeDirectory, Err: fmt.Errorf("%w; nothing was changed", c.err)}
	}
	if err := c.install(filepath.Join(o.Dir, kept)); err != nil {
		err = fmt.Errorf("%w; move the files in %s back before you repeat the command", err, filepath.Join(o.Dir, kept))
		return &exit.Error{Code: exit.CodeDirectory, Err: err}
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
	switch usual.Dir = o.Dir; {
	case o.Renew:
		usual.Renew = true
	case o.Upgrade:
		usual.Upgrade = true
	case o.Replace != "":
		usual.Replace, usual.ForRestore, usual.AfterRestore = o.Replace, o.ForRestore, o.AfterRestore
	case o.Remove != "":
		usual.Remove = o.Remove
	case o.Add != "":
		usual.Add = o.Add
	default:
		usual.Standby = o.Standby
	}
	if fmt.Sprint(usual) != fmt.Sprint(*o) {
		return errors.New("for an existing bank, --standby, --remove, --renew, --upgrade, --replace or --add takes no other flag than --dir, because the settings of its nodes apply")
	}
	return nil
}

// load reads the bank, and decides where the new nodes go.
func (c *hostChange) load() (err error) {
	p := c.plan
	if c.bank, err = Load(p.Dir); err != nil {
		return err
	}
	if p.URL, err = url.Parse(c.bank.CustomerURL); err != nil {
		return fmt.Errorf("%s: %w", BankFile, err)
	}
	p.Local = c.bank.Local
	p.VirtualIP = c.bank.VirtualIP
	if c.bank.HAProxy {
		for _, e := range c.bank.Entrances {
			p.Balancers = append(p.Balancers, addressOf(e.Customer).Host)
		}
	}
	if c.bank.SimulatedCore != "" {
		p.Simulated = simulatedCore(addressOf(c.bank.SimulatedCore).Host)
	}
	for i, n := range c.bank.Nodes {
		p.Nodes = append(p.Nodes, n.placed(i+1))
	}
	for i, n := range c.bank.Standbys {
		p.Standbys = append(p.Standbys, n.placed(i+1))
	}
	if p.Upgrade {
		return nil
	}
	if p.Remove != "" {
		return c.chooseRemoved()
	}
	if p.Renew {
		return cmp.Or(c.loadAuthority(operatorsCA, &c.operators), c.loadAuthority(partnersCA, &c.partners))
	}
	if len(p.Standby)+len(p.Standbys) > 0 { // they name every coordinator
		for i := range p.Nodes {
			if err := p.Nodes[i].loadAddresses(p.Dir); err != nil {
				return err
			}
		}
	}
	if len(p.Standby) > 0 {
		return cmp.Or(p.placeStandbys(), c.loadAuthority(operatorsCA, &c.operators))
	}
	return cmp.Or(c.chooseModel(), c.loadAuthority(operatorsCA, &c.operators))
}

func (n Node) placed(number int) node {
	operator := addressOf(strings.TrimPrefix(n.OperatorURL, "https://"))
	return node{service: service{Folder: n.Folder, Host: operator.Host}, Number: number, Operator: operator}
}

// loadAddresses completes a coordinator from its netbank.yaml.
func (n *node) loadAddresses(dir string) error {
	has, err := n.described().Settings(dir)
	if err != nil {
		return err
	}
	n.Customer, n.Partner, n.Peer = addressOf(has["customer-addr"]), addressOf(has["partner-addr"]), addressOf(has["peer-advertise"])
	n.Operator.Port = cmp.Or(addressOf(has["operator-addr"]).Port, n.Operator.Port)
	if n.Customer.Port == 0 || n.Partner.Port == 0 || n.Peer.Port == 0 {
		return fmt.Errorf("%s/%s lacks a line with customer-addr, partner-addr or peer-advertise; add it", n.Folder, NodeFile)
	}
	return nil
}

// chooseModel decides which coordinator is the model, and places the new one.
func (c *hostChange) chooseModel() (err error) {
	p := c.plan
	var names []string
	for _, n := range p.Nodes {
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
	if err := c.New.loadAddresses(p.Dir); err != nil {
		return err
	}
	stays := c.Old != "" && c.New.Host == host
	switch {
	case config.OnLoopback(host) != p.Local:
		return fmt.Errorf("%s has %s; it must be a loopback address if those of the other nodes are, and only then", flag, host)
	case host == p.VirtualIP:
		return fmt.Errorf("%s has %s, which the balancers share; name another machine", flag, host)
	case !stays && p.runsOn(host):
		return fmt.Errorf("%s has %s, where a node of this bank runs; name another machine", flag, host)
	case c.Old == "" && len(p.Nodes) >= replica.VotersMax:
		return fmt.Errorf("the bank has %d coordinators, and no more are possible; replace one, or add workers with --standby", len(p.Nodes))
	case !stays:
		c.New.Folder, c.New.Host, c.New.Operator.Host = nodeFolder(host), host, host
		if _, err := os.Stat(filepath.Join(p.Dir, c.New.Folder)); err == nil {
			return fmt.Errorf("%s exists, but is not a node of the bank; move it away", filepath.Join(p.Dir, c.New.Folder))
		}
	}
	if c.Old == "" {
		c.New.Number = len(p.Nodes) + 1
	} else {
		c.OldPeer = c.New.Peer.String()
	}
	c.New.Customer.Host, c.New.Partner.Host, c.New.Peer.Host = host, host, host
	return nil
}

// Moved reports whether the new coordinator has an address that the bank did not have.
func (c *hostChange) Moved() bool { return c.OldPeer != c.New.Peer.String() }

func (c *hostChange) loadAuthority(name string, into **pki.Authority) error {
	ca := filepath.Join(c.plan.Dir, "ca", name)
	cert, certErr := os.ReadFile(ca + ".pem")
	key, err := os.ReadFile(ca + "-key.pem")
	if err = cmp.Or(certErr, err); err == nil {
		*into, err = pki.LoadAuthority(pki.Pair{Cert: cert, Key: key})
	}
	if err != nil {
		return fmt.Errorf("%w; certificates must be signed, so put the folder ca back as `netbank init` wrote it", err)
	}
	return nil
}

func addressOf(text string) address {
	host, port, _ := net.SplitHostPort(text)
	number, _ := strconv.Atoi(port)
	return address{host, number}
}

// node writes the folder of the new coordinator.
func (c *hostChange) node() {
	n, from := &c.New, c.plan.Nodes[c.model].service
	dropIn := c.readUnit(&from)
	n.Program, n.Home, n.Unit, n.DataDir, n.Joins = from.Program, from.Home, from.Unit, from.DataDir, !c.plan.ForRestore
	if c.Old == "" && c.plan.Local { // beside the model
		number := "-" + strconv.Itoa(n.Number)
		n.Home, n.Unit, n.DataDir = "/etc/netbank/node"+number, "netbank-coordinator"+number+".service", "/var/lib/netbank/journal"+number
	}
	config := n.readdress(without(c.readText(path.Join(from.Folder, NodeFile)), "bootstrap-expect|join|join-token-file"), "coordinator")
	if n.Joins {
		config += "# A node joins the running cluster with this token. Ignored once there is a journal.\njoin-token-file: " + joinTokenFile + "\n"
	}
	c.copyNode(from, *n, config, dropIn)
}

// pairedServers finds the servers of HAProxy's file that come in twos, since a new bank has an odd number of nodes.
var pairedServers = regexp.MustCompile(`(?m)^(\tserver coordinator[24] .*\n)(\tserver coordinator([35]) )`)

func (c *hostChange) balancer() {
	const name = haproxyFile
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
	const name = prometheusFile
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
	p.Nodes[n.Number-1], b.Nodes[n.Number-1] = n, n.described()
	if !b.HAProxy {
		entrance := Entrance{n.Customer.String(), n.Partner.String()}
		b.Entrances = slices.Replace(b.Entrances, min(n.Number-1, len(b.Entrances)), min(n.Number, len(b.Entrances)), entrance)
	}
	if len(p.Nodes)%2 == 0 {
		c.note("%d coordinators survive no more failures than %d: add another.", len(p.Nodes), len(p.Nodes)-1)
	}
	c.operatorEnv(*b)
	for _, s := range p.Standbys {
		if name := path.Join(s.Folder, NodeFile); c.Moved() {
			c.write(name, secret, []byte(without(c.readText(name), "join")+p.joinList()))
		}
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
	if c.Old != "" {
		if err := move(c.plan.Dir, kept, c.Old); err != nil {
			return err
		}
	}
	for _, file := range c.created {
		if info, err := os.Stat(file); err == nil && info.IsDir() {
			continue
		}
		name := strings.TrimPrefix(file, c.dir)
		if err := move(c.plan.Dir, kept, name); err != nil {
			return err
		}
		if err := move(c.dir, c.plan.Dir, name); err != nil {
			return err
		}
	}
	return nil
}
