package setup

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Folders and files that netbank-lab uses, in the folder of init.
const (
	BankFile      = "test/bank.json"
	CoreFolder    = "simulated-core"
	HAProxyFolder = "haproxy"
	NodeFile      = "netbank.yaml" // in a node's folder
	ScaleFolder   = "run/workers"  // of the workers of `scale: local`

	TestPartnerFile  = "test/partner.ndjson"
	TestCustomerFile = "test/customer.ndjson"
	TestCert         = "test/shop.pem"
	TestKey          = "test/shop-key.pem"

	OperatorCA      = "operator/" + operatorsCA + ".pem" // it has also signed the certificates of all servers
	OperatorCert    = "operator/me.pem"
	OperatorEnvFile = "operator/env"
	OperatorKey     = "operator/me-key.pem"
	operatorToken   = "operator/" + tokenFile
)

// Bank is the content of BankFile: where the parts of the bank are.
type Bank struct {
	Local       bool   `json:"local"` // all on one machine, on loopback
	CustomerURL string `json:"customerURL"`
	PartnerURL  string `json:"partnerURL"`
	// Entrances are the balancers, or else the nodes. They can be used before the names in the URLs lead to them.
	Entrances []Entrance `json:"entrances"`
	HAProxy   bool       `json:"haproxy"`
	Nodes     []Node     `json:"nodes"`
	Standbys  []Node     `json:"standbys,omitempty"`
	// VirtualIP is the address that the balancers share, with the ports of Entrances.
	VirtualIP string `json:"virtualIP,omitempty"`
	// SimulatedCore is the simulated core's host:port; empty if the bank has its own core.
	SimulatedCore string `json:"simulatedCore,omitempty"`
	Payee         string `json:"payee"` // the account to which test payments go
}

// Entrance has the host:port for customers and that for partners.
type Entrance struct {
	Customer string `json:"customer"`
	Partner  string `json:"partner"`
}

// Node is a coordinator or a standby worker.
type Node struct {
	Folder      string `json:"folder"`
	OperatorURL string `json:"operatorURL"`
}

// Load reads the description of the bank in a folder of init.
func Load(dir string) (*Bank, error) {
	path := filepath.Join(dir, BankFile)
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("%w; name a folder that `netbank init` has written", err)
	}
	var b Bank
	if err := json.Unmarshal(text, &b); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if len(b.Nodes) == 0 || len(b.Entrances) == 0 {
		return nil, fmt.Errorf("%s names no nodes or no entrances; restore it as `netbank init` wrote it", path)
	}
	return &b, nil
}

// PublicEntrances returns where customers and partners come in: at the virtual IP address, if the bank has one.
func (b *Bank) PublicEntrances() []Entrance {
	if b.VirtualIP == "" {
		return b.Entrances
	}
	shared := func(own string) string { return address{b.VirtualIP, addressOf(own).Port}.String() }
	return []Entrance{{shared(b.Entrances[0].Customer), shared(b.Entrances[0].Partner)}}
}

// CoreArgs returns the arguments with which netbank-lab runs the simulated core whose files are in home.
func CoreArgs(home, ledger, addr string) []string {
	in := func(name string) string { return filepath.Join(home, name) }
	return []string{"core", "--addr=" + addr, "--admin=", "--dir=" + ledger, "--cert=" + in("core.pem"), "--key=" + in("core-key.pem"), "--accounts=" + in(accountsFile)}
}

func (n *node) described() Node { return Node{n.Folder, "https://" + n.Operator.String()} }

func (p *plan) bank() Bank {
	b := Bank{Local: p.Local, CustomerURL: p.URL.String(), PartnerURL: p.PartnerURL, HAProxy: len(p.Balancers) > 0, VirtualIP: p.VirtualIP, Payee: p.TestPayee}
	for _, host := range p.Balancers {
		b.Entrances = append(b.Entrances, Entrance{address{numeric(host), p.BalancerCustomer}.String(), address{numeric(host), p.BalancerPartner}.String()})
	}
	for _, n := range p.Nodes {
		b.Nodes = append(b.Nodes, n.described())
		if !b.HAProxy {
			b.Entrances = append(b.Entrances, Entrance{n.Customer.String(), n.Partner.String()})
		}
	}
	for _, n := range p.Standbys {
		b.Standbys = append(b.Standbys, n.described())
	}
	if p.Simulated != nil {
		b.SimulatedCore = p.Core.String()
	}
	return b
}

// OperatorEnv returns the environment variables, as NAME=VALUE, with which netbank's commands reach the bank in dir.
func (b *Bank) OperatorEnv(dir string) []string {
	var urls []string
	for _, n := range b.Nodes {
		urls = append(urls, n.OperatorURL)
	}
	return []string{
		"NETBANK_OPERATOR=" + strings.Join(urls, ","),
		"NETBANK_OPERATOR_TOKEN_FILE=" + filepath.Join(dir, operatorToken),
		"NETBANK_OPERATOR_CA=" + filepath.Join(dir, OperatorCA),
		"NETBANK_OPERATOR_CERT=" + filepath.Join(dir, OperatorCert),
		"NETBANK_OPERATOR_KEY=" + filepath.Join(dir, OperatorKey),
	}
}
