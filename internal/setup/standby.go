package setup

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"netbank/internal/agent/config"
)

const (
	// standbysMax is the most standby workers in a bank's folder.
	standbysMax = 64
	// standbyState is in HAProxy's folder.
	standbyState = "standby.state"
	// coordinatorKeys are the settings that a standby does not take over from a coordinator.
	coordinatorKeys = `peer-\w+|operator-advertise|role|bootstrap-expect|join[\w-]*|archive[\w-]*|scale[\w-]*|traffic|campaign-lead|core-capacity|book-later`
)

// runsOn reports whether the bank has a node on a machine.
func (p *plan) runsOn(host string) bool {
	return slices.ContainsFunc(slices.Concat(p.Nodes, p.Standbys), func(n node) bool { return n.Host == host })
}

// placeStandbys adds the workers of --standby. On machines of their own, they have the ports of the first coordinator.
func (p *plan) placeStandbys() error {
	if count := len(p.Standbys) + len(p.Standby); count > standbysMax {
		return fmt.Errorf("--standby would give the bank %d standby workers; at most %d are possible, so name fewer and larger machines", count, standbysMax)
	}
	for _, text := range p.Standby {
		host, err := parseHost("--standby", text)
		switch {
		case err != nil:
			return err
		case config.OnLoopback(host) != p.Local:
			return fmt.Errorf("--standby has %s, and the first coordinator is on %s; both must be loopback addresses, or neither. "+
				"Name the machines of a new bank with --hosts, or the folder of an existing one with --dir", host, p.Nodes[0].Host)
		case host == p.VirtualIP:
			return fmt.Errorf("--standby has %s, which the balancers share; name another machine", host)
		case !p.Local && (p.runsOn(host) || slices.Contains(p.Balancers, host)):
			return fmt.Errorf("--standby has %s, where a node or a balancer of this bank runs; name another machine", host)
		}
		first := p.Nodes[0]
		ports := []int{first.Customer.Port, first.Partner.Port, first.Operator.Port}
		s := service{
			Folder: "workers/" + path.Base(nodeFolder(host)), Host: numeric(host), Home: "/etc/netbank",
			Unit: "netbank-worker.service", Program: "netbank", DataDir: "/var/lib/netbank/worker", Worker: true,
		}
		if p.Local {
			free := p.freeStandbyNumber()
			number := "-" + strconv.Itoa(free)
			port := p.WorkerPort() + (free-1)*config.WorkerPorts
			s.Folder, s.Home, s.Unit, s.DataDir = s.Folder+number, s.Home+"/worker"+number, "netbank-worker"+number+".service", s.DataDir+number
			ports = []int{port, port + 1, port + 2}
		}
		if _, err := os.Stat(filepath.Join(p.Dir, s.Folder)); err == nil {
			return fmt.Errorf("%s exists, but is not a node of the bank; move it away", filepath.Join(p.Dir, s.Folder))
		}
		p.Standbys = append(p.Standbys, node{service: s, Customer: address{s.Host, ports[0]}, Partner: address{s.Host, ports[1]}, Operator: address{s.Host, ports[2]}})
	}
	return nil
}

// freeStandbyNumber returns the lowest number that no standby on loopback has. --remove leaves gaps.
func (p *plan) freeStandbyNumber() int {
	number := 1
	for slices.ContainsFunc(p.Standbys, func(n node) bool { return strings.HasSuffix(n.Folder, "-"+strconv.Itoa(number)) }) {
		number++
	}
	return number
}

// NewStandbys returns the workers of --standby.
func (p *plan) NewStandbys() []node { return p.Standbys[len(p.Standbys)-len(p.Standby):] }

// standbys writes the folders of the new standbys, as copies of the first coordinator's.
func (w *writer) standbys() {
	p := w.plan
	for _, n := range p.NewStandbys() {
		from := p.Nodes[0].service
		dropIn := strings.Replace(w.readUnit(&from), "netbank coordinator", "netbank standby worker", 1)
		config := without(w.readText(path.Join(from.Folder, NodeFile)), coordinatorKeys+"|data-dir")
		data := n.DataDir
		if p.Local {
			config, data = without(config, "metrics-addr"), "data"
		}
		config = n.readdress(config, "standby worker") + fmt.Sprintf(standbySettings, data, n.Operator) + p.joinList()
		w.copyNode(from, n, config, dropIn)
	}
}

const standbySettings = `
# This worker runs idle, and reports that it is ready only while the bank wants it.
role: worker
standby: true
data-dir: %s
operator-advertise: %q
# It joins with the key in kek, at one of these coordinators.
join-by-key: true
`

func (p *plan) joinList() string {
	list := "join:\n"
	for _, n := range p.Nodes {
		list += fmt.Sprintf("  - %q\n", n.Peer)
	}
	return list
}

// balanceStandbys returns HAProxy's configuration with servers for the new standbys. HAProxy takes a server to be up until
// its first check has failed, so it also writes a file of states (management guide, "show servers state") in which they are down.
func (w *writer) balanceStandbys(config string) string {
	p := w.plan
	if len(p.Standby) == 0 {
		return config
	}
	name, installed := path.Join(HAProxyFolder, standbyState), "/etc/haproxy/"+standbyState
	if p.Local {
		installed = standbyState
	}
	states := "1\n# Standby workers are down until a check finds them ready. The last number is the port, and wins over that in haproxy.cfg.\n"
	if earlier, err := readText(filepath.Join(p.Dir, name)); err == nil {
		states = earlier
	}
	ids := map[string]int{"customers": 3, "partners": 5} // HAProxy goes by the names, but warns if these differ
	for _, backend := range []string{"customers", "partners"} {
		// Beside the slots, the servers count as workers for NETBANK_WORKERS_FIRST.
		slots := regexp.MustCompile(`(?m)^backend ` + backend + `\b.*\n(([ \t.#].*)?\n)*?[ \t]+server-template worker .*\n(.*(standby|server-state).*\n)*`).FindString(config)
		lines := ""
		if !strings.Contains(slots, standbyState) {
			lines = "\tload-server-state-from-file local\n\tserver-state-file-name " + installed + "\n"
		}
		for _, n := range p.NewStandbys() {
			server, at := "standby-"+path.Base(n.Folder), n.Customer
			if backend == "partners" {
				at = n.Partner
			}
			lines += fmt.Sprintf("\tserver %s %s:%d port %d init-addr libc,none tcp-ut 3s\n", server, at.Host, at.Port, n.Operator.Port)
			states += fmt.Sprintf("%d %s 0 %s - 0 0 1 1 0 1 0 0 6 0 0 0 - %d -\n", ids[backend], backend, server, at.Port)
		}
		if slots == "" {
			w.note("%s has no backend %s with a line server-template worker. Add these lines to that backend yourself:\n%s", haproxyFile, backend, lines)
			continue
		}
		config = strings.Replace(config, slots, slots+lines, 1)
	}
	w.write(name, public, []byte(states))
	return config
}

var coordinatorGroup = regexp.MustCompile(`(?m)^( *)- labels: \{role: coordinator\b(.*)\n`)

// monitorStandbys returns Prometheus's configuration with a group for the new standbys.
func (w *writer) monitorStandbys(config string) string {
	list := targetList(w.plan.NewStandbys())
	if list == "" {
		return config
	}
	if !coordinatorGroup.MatchString(config) {
		w.note("%s has no line - labels: {role: coordinator}. Add the targets %s yourself, with the label role: standby.", prometheusFile, list)
	}
	return coordinatorGroup.ReplaceAllString(config, "${1}- labels: {role: standby${2}\n${1}  targets: ["+list+"]\n${0}")
}

// restart is a coordinator that needs more settings before standbys can join.
type restart struct {
	service
	Lines []string
}

// addStandbys adds the workers of --standby to an existing bank.
func (c *hostChange) addStandbys() {
	c.standbys()
	c.write(haproxyFile, public, []byte(c.balanceStandbys(c.readText(haproxyFile))))
	c.write(prometheusFile, public, []byte(c.monitorStandbys(c.readText(prometheusFile))))
	for _, n := range c.plan.NewStandbys() {
		c.bank.Standbys = append(c.bank.Standbys, n.described())
	}
	for _, n := range c.plan.Nodes {
		c.admitStandbys(n)
	}
}

// admitStandbys adds to a coordinator's settings what it lacks for standbys.
func (c *hostChange) admitStandbys(n node) {
	name, r := path.Join(n.Folder, NodeFile), restart{service: n.service}
	config, has := c.readText(name), c.settings(n.Folder)
	if c.plan.Local && has["scale"] == "local" { // init's own choice
		config, has["scale"] = without(config, "scale|scale-dir|scale-port"), ""
	}
	for _, line := range []string{"scale: standby", "join-by-key: true"} {
		switch key, value, _ := strings.Cut(line, ": "); has[key] {
		case value:
		case "":
			r.Lines = append(r.Lines, line)
		default:
			c.fail(fmt.Errorf("%s has %q, but standby workers need %q; delete that line there and on the machine, for every coordinator", name, key+": "+has[key], line))
		}
	}
	if r.Lines != nil {
		c.readUnit(&r.service)
		c.write(name, public, []byte(config+"\n"+strings.Join(r.Lines, "\n")+"\n"))
		c.Restarts = append(c.Restarts, r)
	}
}
