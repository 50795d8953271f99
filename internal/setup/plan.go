package setup

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"netbank/cluster/scaling"
	"netbank/internal/agent/config"
)

// The usual ports. Further nodes on the same machine get the next higher ones.
const (
	customerPort = 8080
	partnerPort  = 8443
	operatorPort = 9090
	peerPort     = 7000
	corePort     = 8583
	workerPort   = 7210 // the default of --scale-port

	// workerPortOffset is the distance from --first-port to the workers on loopback. Five coordinators fit below it.
	workerPortOffset = 30

	// HAProxy has these where the usual ones would need root, or be a node's.
	balancerCustomerPort = 8000
	balancerPartnerPort  = 9443
)

// address is a port of a machine.
type address struct {
	Host string
	Port int
}

func (a address) String() string { return net.JoinHostPort(a.Host, strconv.Itoa(a.Port)) }

// Listen returns what the machine itself listens on. With a name that is all its addresses, because many machines
// resolve their own name to loopback.
func (a address) Listen() string {
	if net.ParseIP(a.Host) == nil {
		a.Host = ""
	}
	return a.String()
}

// service is a folder that is installed on a machine and run by systemd.
type service struct {
	Folder  string // in the folder of init
	Host    string
	Home    string // where its files go on the machine
	Unit    string
	Program string
	DataDir string // under systemd
	Joins   bool   // a running cluster, with a token
	Worker  bool
}

// Coordinator reports whether the service has a vote.
func (s service) Coordinator() bool { return !s.Worker && s.Folder != CoreFolder }

func simulatedCore(host string) *service {
	return &service{
		Folder: CoreFolder, Host: host, Home: "/etc/netbank/simulated-core",
		Unit: "netbank-simulated-core.service", Program: "netbank-lab", DataDir: "/var/lib/netbank/simulated-core",
	}
}

// node is a coordinator or a standby worker.
type node struct {
	service
	Number                            int // from 1, in the order of --hosts
	Customer, Partner, Operator, Peer address
}

// plan has all addresses and names of a new bank.
type plan struct {
	*Options
	Local    bool   // all on this machine, on loopback
	Nodes    []node // the coordinators
	Standbys []node
	URL      *url.URL // for customers
	// PartnerURL has the host of URL.
	PartnerURL string

	Balancers                         []string
	BalancerCustomer, BalancerPartner int

	Core      address  // of the simulated core
	Simulated *service // nil: the bank has its own core

	files map[string][]byte // that the settings name, by their names in a node's folder
}

func newPlan(o *Options) (*plan, error) {
	hosts, err := o.hosts()
	if err != nil {
		return nil, err
	}
	p := &plan{Options: o, Local: config.OnLoopback(hosts[0])}
	if most := 65536 - 4*len(hosts) - 3; o.FirstPort != 0 && (o.FirstPort < 1024 || o.FirstPort > most) {
		return nil, fmt.Errorf("--first-port is %d; it must be 1024 to %d", o.FirstPort, most)
	}
	if p.Balancers, err = o.balancers(p.Local); err != nil {
		return nil, err
	}
	if p.VirtualIP, err = p.virtualIP(hosts); err != nil {
		return nil, err
	}
	if p.URL, err = o.customerURL(p.Local); err != nil {
		return nil, err
	}
	p.placeNodes(hosts)
	if p.Core = (address{numeric(hosts[0]), p.port(corePort, 4*len(hosts))}); o.CoreAddress() == "" {
		p.Simulated = simulatedCore(hosts[0])
	}
	if err := p.placeEntrance(hosts); err != nil {
		return nil, err
	}
	return p, cmp.Or(o.checkTexts(), p.placeStandbys(), p.loadConnections())
}

// port returns the usual port, or the one at this distance from --first-port.
func (p *plan) port(usual, offset int) int {
	if p.FirstPort != 0 {
		return p.FirstPort + offset
	}
	return usual
}

// WorkerPort returns the first port of the workers on loopback.
func (p *plan) WorkerPort() int {
	first := p.Nodes[0].Customer.Port
	if first == customerPort || first+workerPortOffset+scaling.SlotsMax*config.WorkerPorts > 65536 {
		return workerPort
	}
	return first + workerPortOffset
}

func nodeFolder(host string) string { return "nodes/" + strings.ReplaceAll(host, ":", "_") }

func (p *plan) placeNodes(hosts []string) {
	seen := map[string]int{}
	var earlier []int // nodes on the same machine
	for _, host := range hosts {
		earlier = append(earlier, seen[numeric(host)])
		seen[numeric(host)]++
	}
	for i, host := range hosts {
		at := func(usual, offset int) address {
			return address{numeric(host), p.port(usual+earlier[i], 4*earlier[i]+offset)}
		}
		s := service{Folder: nodeFolder(host), Host: host, Home: "/etc/netbank", Unit: "netbank-coordinator.service", Program: "netbank", DataDir: "/var/lib/netbank/journal"}
		number := "-" + strconv.Itoa(i+1)
		if len(seen) < len(hosts) {
			s.Folder += number
		}
		if p.Local && len(hosts) > 1 || seen[numeric(host)] > 1 {
			s.Home, s.Unit, s.DataDir = s.Home+"/node"+number, "netbank-coordinator"+number+".service", s.DataDir+number
		}
		p.Nodes = append(p.Nodes, node{s, i + 1, at(customerPort, 0), at(partnerPort, 1), at(operatorPort, 2), at(peerPort, 3)})
	}
}

// placeEntrance decides where customers and partners come in: at HAProxy, or else at the first node.
func (p *plan) placeEntrance(hosts []string) error {
	customers, partners, scheme := 443, partnerPort, "https"
	if p.Local {
		customers, scheme = balancerCustomerPort, "http"
	}
	// A name in --hosts may be that of the balancer's machine.
	if p.Local || slices.ContainsFunc(hosts, func(h string) bool { return slices.Contains(p.Balancers, h) || net.ParseIP(h) == nil }) {
		partners = balancerPartnerPort
	}
	p.BalancerCustomer, p.BalancerPartner = p.port(customers, 4*len(hosts)+1), p.port(partners, 4*len(hosts)+2)

	entrance, partnersAt := address{hosts[0], p.Nodes[0].Customer.Port}, p.Nodes[0].Partner.Port
	if len(p.Balancers) > 0 {
		entrance, partnersAt = address{cmp.Or(p.VirtualIP, p.Balancers[0]), p.BalancerCustomer}, p.BalancerPartner
	}
	if p.URL == nil {
		p.URL = &url.URL{Scheme: scheme, Host: strings.TrimSuffix(entrance.String(), ":443")}
	} else if len(p.Balancers) > 0 {
		p.BalancerCustomer = p.urlPort()
		for _, n := range p.Nodes {
			taken := []int{n.Customer.Port, n.Partner.Port, n.Operator.Port, n.Peer.Port, p.Core.Port}
			if p.BalancerCustomer == p.BalancerPartner || (p.Local || slices.Contains(p.Balancers, n.Host)) && slices.Contains(taken, p.BalancerCustomer) {
				return fmt.Errorf("--customer-url has the port %d, which HAProxy's machine needs for something else; choose another", p.BalancerCustomer)
			}
		}
	}
	p.PartnerURL = "https://" + address{p.URL.Hostname(), partnersAt}.String()
	return nil
}

func (p *plan) urlPort() int {
	port, _ := strconv.Atoi(p.URL.Port())
	return cmp.Or(port, map[string]int{"http": 80, "https": 443}[p.URL.Scheme])
}

// TLS reports whether customers' connections are encrypted, up to the nodes.
func (p *plan) TLS() bool { return p.URL.Scheme == "https" }

// Forwarded reports whether something that init does not configure must lead from the customers' URL to a node.
func (p *plan) Forwarded() bool {
	return len(p.Balancers) == 0 && p.urlPort() != p.Nodes[0].Customer.Port
}

// ProxyFrom returns the addresses from which HAProxy connects.
func (p *plan) ProxyFrom() []string {
	if p.Local && len(p.Balancers) > 0 {
		return []string{"127.0.0.1", "::1"} // whichever loopback address it listens on
	}
	return p.Balancers
}

// ArchiveDir returns the archive as a node's file names it.
func (p *plan) ArchiveDir() string {
	if p.Local {
		return cmp.Or(p.Archive, "../../archive")
	}
	return cmp.Or(p.Archive, "/mnt/netbank-archive")
}

// names returns what a server's certificate must contain: its own hosts, and those by which the bank is known.
func (p *plan) names(own ...string) []string {
	all := slices.Concat(own, p.Balancers, []string{p.URL.Hostname()})
	if p.VirtualIP != "" {
		all = append(all, p.VirtualIP)
	}
	if p.Local {
		all = append(all, "localhost", "127.0.0.1")
	}
	slices.Sort(all)
	return slices.Compact(all)
}
