// Package demo is the file demo.json, which tells a program how to reach a bank on this machine: the addresses, the
// demo partner's certificate, and customers to sign in as. schema.json describes it; its version grows with every
// change that a reader must know of.
package demo

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Version is the current version of the file.
const Version = 1

// Name is the file's name in the data directory.
const Name = "demo.json"

// Demo is the content of the file. Paths are relative to the file's directory.
type Demo struct {
	Version   int        `json:"version"`
	Customer  Customer   `json:"customer"`
	Partner   Partner    `json:"partner"`
	Operator  Operator   `json:"operator"`
	Core      Core       `json:"core"`
	Shop      Shop       `json:"shop"`
	Customers []Identity `json:"customers"`
	// Sandbox is missing if the bank is none.
	Sandbox Sandbox `json:"sandbox,omitzero"`
	// Provider is missing if all customers sign in with a password.
	Provider Provider `json:"provider,omitzero"`
	// Balancer and Nodes are present only for a cluster.
	Balancer *Balancer `json:"balancer,omitempty"`
	Nodes    []Node    `json:"nodes,omitempty"`
	// Entrances are where to connect, in turn, instead of the hosts in the URLs of Customer and Partner.
	Entrances []Entrance `json:"entrances,omitempty"`
	// Files has the content of the PEM files by their names, if they are not on disk.
	Files map[string]string `json:"files,omitempty"`

	dir string
}

// Entrance is a balancer or a node, with the host:port for customers and that for partners.
type Entrance struct {
	Customer string `json:"customer"`
	Partner  string `json:"partner"`
}

// Balancer is the load balancer in front of a cluster's nodes. With it, the addresses in Customer, Partner and Operator
// are the balancer's. The operator's address leads to the current leader.
type Balancer struct {
	URL string `json:"url"` // its status page, in JSON
}

// Node is a process of a cluster. The file is rewritten whenever a node changes.
type Node struct {
	Name        string `json:"name"`
	Number      uint32 `json:"number"` // in the cluster; 0 if not known yet
	Role        string `json:"role"`   // coordinator or worker
	Leader      bool   `json:"leader"`
	PID         int    `json:"pid"` // 0 if it is not running
	CustomerURL string `json:"customerURL"`
	PartnerURL  string `json:"partnerURL"`
	OperatorURL string `json:"operatorURL"`
	PeerAddr    string `json:"peerAddr"`
	DataDir     string `json:"dataDir"`
	Log         string `json:"log"`
}

// Customer is the listener for customers.
type Customer struct {
	URL string `json:"url"`
	CA  string `json:"ca,omitempty"` // PEM file with authorities to trust besides the machine's
}

// Partner is the listener for partners, with the identity of a demo partner for the reader of this file. The demo shop
// is another partner.
type Partner struct {
	URL             string `json:"url"`
	CA              string `json:"ca"`   // PEM file with the CA of the server's certificate
	Cert            string `json:"cert"` // PEM file: the demo partner's certificate
	Key             string `json:"key"`  // PEM file with the key of that certificate
	RedirectURI     string `json:"redirectURI"`
	NotificationURI string `json:"notificationURI"` // an address at which the reader of this file may listen
	// WebhookSecret verifies the signatures v1 of Standard Webhooks. Only a sandbox has one.
	WebhookSecret string `json:"webhookSecret,omitempty"`
}

// Sandbox is what the bank offers to partners' developers: see docs/partner-guide.md.
type Sandbox struct {
	URL string `json:"url"` // of the API reference; it ends with a slash, and the call "confirm" is below it
}

// Provider is the simulated identity provider.
type Provider struct {
	URL string `json:"url"` // http://host:port
}

// Operator is the operator's port.
type Operator struct {
	URL       string `json:"url"`
	TokenFile string `json:"tokenFile"`
}

// Core is the simulated core host.
type Core struct {
	Addr  string `json:"addr"`
	Admin string `json:"admin"`
}

// Shop is the demo shop.
type Shop struct {
	URL string `json:"url"`
}

// Identity is a customer to sign in as.
type Identity struct {
	Username string   `json:"username"`
	Password string   `json:"password"`
	TOTP     string   `json:"totp"`            // base32 seed; 6 digits, 30 s, SHA-1 (RFC 6238)
	Phone    string   `json:"phone,omitempty"` // receives the one-time codes; the demo phone shows them
	Accounts []string `json:"accounts"`
	// Professional says that the customer has the professional edition, tier 0. All others have the mass edition, tier 1.
	Professional bool `json:"professional,omitempty"`
	// ByProvider says that the user name and password are for the form of the identity provider, and not for the bank's.
	ByProvider bool `json:"byProvider,omitempty"`
}

// ErrVersion means that the file has a version that this program does not know.
var ErrVersion = errors.New("demo: the file has another version than this program reads")

// Load reads the file. path is the file itself or the data directory.
func Load(path string) (*Demo, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		path = filepath.Join(path, Name)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("demo: %w; `make run` writes the file while the bank runs", err)
	}
	var d Demo
	if err := json.Unmarshal(text, &d); err != nil {
		return nil, fmt.Errorf("demo: %s: %w", path, err)
	}
	if d.Version != Version {
		return nil, fmt.Errorf("%w: %s has version %d, this program reads %d", ErrVersion, path, d.Version, Version)
	}
	d.dir = filepath.Dir(path)
	return &d, nil
}

// Path converts a path in the file to one that this process can open.
func (d *Demo) Path(relative string) string {
	if filepath.IsAbs(relative) {
		return relative
	}
	return filepath.Join(d.dir, relative)
}

func (d *Demo) readFile(name string) ([]byte, error) {
	if text, ok := d.Files[name]; ok {
		return []byte(text), nil
	}
	return os.ReadFile(d.Path(name))
}

// trust adds the authorities in a file to a pool.
func (d *Demo) trust(pool *x509.CertPool, name string) error {
	text, err := d.readFile(name)
	if err == nil && !pool.AppendCertsFromPEM(text) {
		err = fmt.Errorf("%s holds no certificate", name)
	}
	return err
}

// CustomerRoots returns the authorities of the customer pages.
func (d *Demo) CustomerRoots() (*x509.CertPool, error) {
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	if d.Customer.CA == "" {
		return pool, nil
	}
	return pool, d.trust(pool, d.Customer.CA)
}

// PartnerTLS returns the partner's settings for a server with this name.
func (d *Demo) PartnerTLS(serverName string) (*tls.Config, error) {
	pool := x509.NewCertPool()
	cert, certErr := d.readFile(d.Partner.Cert)
	key, keyErr := d.readFile(d.Partner.Key)
	if err := cmp.Or(d.trust(pool, d.Partner.CA), certErr, keyErr); err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		RootCAs: pool, Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS13, ServerName: serverName,
		ClientSessionCache: tls.NewLRUClientSessionCache(0), // a client that gave up waiting opens a new connection
	}, nil
}

// Write writes the file to a data directory. Only its owner can read it, because it contains passwords.
func (d *Demo) Write(dir string) error {
	text, err := json.MarshalIndent(d, "", " ")
	if err != nil {
		return fmt.Errorf("demo: %w", err)
	}
	path := filepath.Join(dir, Name)
	if err := os.WriteFile(path+".new", append(text, '\n'), 0o600); err != nil {
		return fmt.Errorf("demo: %w", err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		return fmt.Errorf("demo: %w", err)
	}
	return nil
}
