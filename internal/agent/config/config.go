package config

import (
	"cmp"
	"net"
	"net/url"
	"os/exec"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/cluster/peer"
	"netbank/cluster/replica"
	"netbank/frontend/customer"
	"netbank/frontend/edge"
	"netbank/internal/exit"
	"netbank/internal/logqueue"
	"netbank/internal/waiting"
	"netbank/session"
)

// DrainNoticeMax bounds --drain-notice.
const DrainNoticeMax = time.Minute

// ConfirmWaitMin is the least --confirm-wait. In a rush, a queue of a few seconds is normal.
const ConfirmWaitMin = 5 * time.Second

// Config is the configuration of a node. The struct tags define the flags.
type Config struct {
	DataDir string `help:"Directory for the journal, used by one node only. A worker (--role worker) can run without it; it then joins the cluster anew at each start." path:"whole"`
	KEKFile string `name:"kek-file" help:"File with the key-encryption key, created by 'netbank keygen'. All nodes need the same file. Keep a copy, but not with the backups." required:"" type:"path"`

	AcceptClock   bool  `help:"Start although this machine's clock and the journal's time are more than 5 s apart. First check that the clock is right."`
	SnapshotBytes int64 `help:"Write a snapshot each time the log has grown by this many bytes; the default is 64 MiB. If the last snapshot copied more than that from memory, the node waits until the log has grown by that amount." default:"67108864"`

	CoreConnection
	CoreCapacity   int    `help:"Payments a second that the core can do, for a bank that has no policy yet. It is stored in the journal once; after that only 'netbank policy set' changes it." group:"Core banking system:"`
	CoreSeats      int    `help:"Ceiling on the number of seats, 1 to 4096. A seat is one call to the core at a time. Unless you give this flag, the ceiling follows from the stated capacity, and is at least 64. A ceiling in the policy wins over this one; see 'netbank policy show'." default:"64" group:"Core banking system:"`
	CoreReserve    int    `name:"core-seats-reserve" help:"Ceiling on seats while the level is 'reserve' (see 'netbank scale level'). Default: --core-seats if that is given, and otherwise a quarter above the derived ceiling." group:"Core banking system:"`
	CoreEmergency  int    `name:"core-seats-emergency" help:"Ceiling on seats while the level is 'emergency'. Default: that of the level 'reserve', or half above the derived ceiling if no ceiling is given." group:"Core banking system:"`
	CoreFixed      bool   `help:"Use --core-seats as a fixed number of seats. By default netbank measures with how many seats the core works best, and allows no more." group:"Core banking system:"`
	ReferenceRange int    `help:"First character of this cluster's references at the core, 0 to 9. If several clusters use the same core, give each a different one. It can be raised, but never lowered." group:"Core banking system:"`
	DrillCore      string `help:"For a node that was restored with --drill, which ignores the bank's core: host:port of 'netbank-lab core' on this machine. Default: a drill has no core." group:"Core banking system:" placeholder:"HOST:PORT"`

	CustomerAddr string `help:"Address on which the customer pages listen (plain HTTP, or TLS with --customer-cert)." default:"localhost:8080" group:"Customer pages:"`
	CustomerCert string `help:"Certificate of the customer pages (PEM file), for balancers or for customers themselves." type:"path" group:"Customer pages:"`
	CustomerKey  string `help:"Private key of --customer-cert (PEM file)." type:"path" group:"Customer pages:"`
	CustomerURL  string `name:"customer-url" help:"URL at which customers reach these pages, such as https://pay.bank.example." default:"http://localhost:8080" group:"Customer pages:"`

	NoLine        bool          `help:"Refuse new customers when too many come, instead of holding them in the waiting room. The same on every node." group:"Customer pages:"`
	ConfirmWait   time.Duration `help:"How long a confirmed payment may wait in the queue for the core, 5s to 2m; 0 turns the queue off. A node that is being stopped serves its queue first. No effect with --no-line." default:"60s" group:"Customer pages:"`
	BookLater     time.Duration `help:"Let partners allow a later booking with bookBy, by at most this long: 6m to 24h; 0 turns it off. It needs --archive and the waiting room. The same on every coordinator." default:"0" group:"Customer pages:"`
	SessionCache  int           `help:"For how many signed-in customers the node caches what their pages show, at about 2 kB each. 0 turns the cache off." default:"100000" group:"Customer pages:"`
	BreachedFile  string        `help:"File with leaked passwords, created by 'netbank breached build'. Customers cannot choose them. A few thousand common passwords are refused without this file." type:"path" group:"Customer pages:"`
	BreachedRange string        `help:"Online service to ask for more leaked passwords, with the interface of Have I Been Pwned's range search, such as https://api.pwnedpasswords.com/range. It sees only the first five digits of a password's hash. Default: none." group:"Customer pages:" placeholder:"URL"`

	NoHashAssembly bool `help:"Hash passwords with golang.org/x/crypto instead of netbank's own AVX2 code. The hashes are the same, and take more than twice as long." group:"Customer pages:"`

	Cluster         string   `help:"ID of the cluster, the same on all its nodes. Used with --peer-addr or --role worker." default:"netbank" group:"Cluster:"`
	PeerAddr        string   `help:"Address on which this node listens for the other nodes (TLS 1.3 with the cluster's own certificates). Default: none, the node runs alone." group:"Cluster:"`
	PeerAdvertise   string   `help:"host:port at which the other nodes reach --peer-addr. Default: --peer-addr." group:"Cluster:"`
	BootstrapExpect int      `help:"Create a new cluster with this many coordinators: 1, 3 or 5. Ignored once there is a journal." group:"Cluster:"`
	Join            []string `help:"With --bootstrap-expect: the --peer-advertise addresses of all first coordinators, including this one, separated by commas. The same list on all of them. On a worker with --join-by-key: the coordinators to ask." group:"Cluster:" placeholder:"HOST:PORT"`
	JoinByKey       bool     `help:"On coordinators: let workers join without a token if they prove that they have the key-encryption key. On a worker: join in that way at the addresses in --join, and again whenever it is no longer a member." group:"Cluster:"`
	JoinTokenFile   string   `help:"Join an existing cluster with the token in this file, created by 'netbank cluster token'. Ignored once the node has joined. With --bootstrap-expect, the node joins if the file exists, and otherwise creates a cluster." type:"path" group:"Cluster:"`
	Role            string   `help:"coordinator (keeps the journal and votes) or worker (only serves customers and partners). Required for workers, which need no --peer-addr." group:"Cluster:"`

	PartnerAddr string `help:"Address on which the partner API listens (TLS 1.3 with client certificates)." default:"127.0.0.1:8443" group:"Partner API:"`
	PartnerCert string `help:"Certificate of the partner API (PEM file)." required:"" type:"path" group:"Partner API:"`
	PartnerKey  string `help:"Private key of --partner-cert (PEM file)." required:"" type:"path" group:"Partner API:"`
	PartnerCA   string `name:"partner-ca" help:"Certificate authority that signs partners' certificates (PEM file)." required:"" type:"path" group:"Partner API:"`

	Currencies []string `help:"Currencies in which partners can create payments and mandates: codes of ISO 4217, separated by commas. The same on every node. See also --totp-max." default:"CNY,EUR,GBP,JPY,USD" group:"Partner API:"`

	PlannedOutages string `help:"File with planned outages (JSON or a table), which the partner API announces. Can be changed while the node runs. See docs/sale.md#a-file-of-planned-outages. Default: none." type:"path" group:"Partner API:"`

	ProxyFrom   []string      `help:"Addresses or networks of trusted balancers and proxies, separated by commas. They pass on the client's address with the PROXY protocol (version 1 or 2) or X-Forwarded-For, and must do so in every request for a customer page. Default: none." group:"Balancers:" placeholder:"ADDRESS"`
	DrainNotice time.Duration `help:"How long balancers need to notice that a node is not ready any more. A node that is being stopped accepts connections for this long. At most 1m." default:"1s" group:"Balancers:"`

	OperatorAddr      string `help:"Address of the operator port. With plain HTTP it must be on loopback; with --operator-cert it can be any address." default:"127.0.0.1:9090" group:"Operator port:"`
	OperatorAdvertise string `help:"host:port at which operators reach this port from other machines; shown on the Cluster page. Default: --operator-addr, with the host of --peer-advertise if it has none." group:"Operator port:"`
	OperatorTokenFile string `help:"File with the operator token; created if it does not exist. Not needed with --operator-cert." type:"path" group:"Operator port:"`
	SupportTokenFile  string `help:"File with the token for customer support, which allows only 'netbank why', 'netbank payments find' and the Support page; created if it does not exist. Default: no such token." type:"path" group:"Operator port:"`
	OperatorCert      string `help:"Certificate of the operator port (PEM file). The port then uses TLS 1.3 and asks for client certificates." type:"path" group:"Operator port:"`
	OperatorKey       string `help:"Private key of --operator-cert (PEM file)." type:"path" group:"Operator port:"`
	OperatorCA        string `name:"operator-ca" help:"Certificate authority that signs operators' certificates (PEM file). Everybody with such a certificate can run all commands, unless --operator-token-file is given too." type:"path" group:"Operator port:"`
	MetricsAddr       string `help:"Another address for /metrics alone, with plain HTTP and open to all who can reach it, such as 0.0.0.0:9091 in a Kubernetes pod. Default: none." group:"Operator port:"`

	ArchiveFlags

	SecondFactors
	IdentityProvider

	BankName string `help:"Name of the bank on all pages, in messages and in reports." default:"netbank" group:"Name and appearance:"`
	Branding `embed:"" group:"Name and appearance:"`

	RiskFlags

	EventFlags

	OutboundProxyFlags

	Scaling

	// Again is the subcommand, with the flags that are not in Config, that runs another node of the same kind.
	Again []string `kong:"-"`
	// Deriving returns the command that runs Derive; nil: passwords are hashed in the node's own process, and
	// everything else there waits meanwhile.
	Deriving func() *exec.Cmd `kong:"-"`
	// Started is called, perhaps again, when all that this machine alone can get wrong has been ruled out, and before the node
	// waits for other machines; nil: nobody waits for that.
	Started func() `kong:"-"`
	// Log is the queue behind the node's logger; nil: it has none.
	Log *logqueue.Queue `kong:"-"`
	// Version is the program's version, for operators.
	Version string `kong:"-"`
	// Lab has options that only netbank-lab may set.
	Lab Lab `kong:"-"`
	// CoreSeatsDefault says that CoreSeats is the default, and no operator's choice.
	CoreSeatsDefault bool `kong:"-"`

	Drill bool `kong:"-"` // set by IsolateDrill
}

// FlagError names the flag that an error is about; nil stays nil.
func FlagError(flag string, err error) error {
	if err == nil {
		return nil
	}
	return exit.Usage("%s: %w", flag, err)
}

// HasLine reports whether new customers wait in the waiting room.
func (c *Config) HasLine() bool { return !c.NoLine && !c.Lab.AdmissionOff }

// bookLaterMin leaves a customer a minute to come in as deferrable.
const bookLaterMin = waiting.DeferMargin + time.Minute

// BookLaterInForce returns --book-later, or 0 without the archive or the waiting room, which a backlog needs.
func (c *Config) BookLaterInForce() time.Duration {
	if c.Archive == "" || !c.HasLine() {
		return 0
	}
	return c.BookLater
}

// HiddenCustomers is the warning for HidesCustomers.
const HiddenCustomers = "all customers seem to have the address of the balancer at which their TLS ends, so wrong sign-ins are not counted by address; let it send X-Forwarded-For or the PROXY protocol, and name it in --proxy-from"

// HidesCustomers reports whether customers' TLS ends at a balancer that does not tell their addresses.
func (c *Config) HidesCustomers() bool {
	u, err := url.Parse(c.CustomerURL)
	return err == nil && u.Scheme == "https" && c.CustomerCert == "" && len(c.ProxyFrom) == 0
}

// CheckFlags refuses invalid and unsafe flags before anything is opened.
func (c *Config) CheckFlags() error { return cmp.Or(c.Mistakes()...) }

// Mistakes returns the results of all checks of the flags; those that passed are nil.
func (c *Config) Mistakes() []error {
	_, proxies := edge.ParseProxies(c.ProxyFrom)
	wrong := []error{
		CheckHostPort("--customer-addr", c.CustomerAddr), CheckHostPort("--partner-addr", c.PartnerAddr), CheckHostPort("--operator-addr", c.OperatorAddr),
		c.checkOperator(), c.checkCustomerURL(), FlagError("--proxy-from", proxies), c.checkCluster(), c.checkAutoscaler(), c.CheckFactors(),
		c.checkPartners(), c.checkRisk(), c.CheckIdentityProvider(), c.checkEvents(), c.checkArchive(), c.CoreConnection.Check(), c.CheckCapacity(),
	}
	refuse := func(format string, args ...any) { wrong = append(wrong, exit.Usage(format, args...)) }
	if c.MetricsAddr != "" {
		wrong = append(wrong, CheckHostPort("--metrics-addr", c.MetricsAddr))
	}
	if c.DataDir == "" && c.Role != peer.Worker.String() {
		refuse("--data-dir is missing; name a directory for this node's journal (only a worker can run without one)")
	}
	if c.Standby && c.Role != peer.Worker.String() {
		refuse("--standby is for workers; add --role worker, or give a coordinator --scale standby instead")
	}
	if c.ReferenceRange < 0 || c.ReferenceRange >= journal.ReferenceRanges {
		refuse("--reference-range is %d; it must be 0 to %d", c.ReferenceRange, journal.ReferenceRanges-1)
	}
	if c.BookLater != 0 && (c.BookLater < bookLaterMin || c.BookLater > cluster.BookLaterMax) {
		refuse("--book-later is %v; it must be 6m to 24h, or 0 to turn it off", c.BookLater)
	}
	if c.SessionCache < 0 || c.SessionCache > cluster.CacheEntriesMax {
		refuse("--session-cache is %d; it must be 0 (no cache) to %d", c.SessionCache, cluster.CacheEntriesMax)
	}
	if c.ConfirmWait != 0 && c.ConfirmWait < ConfirmWaitMin || c.ConfirmWait > cluster.QueueWaitMax {
		refuse("--confirm-wait is %v; it must be %v to %v, or 0 for no queue", c.ConfirmWait, ConfirmWaitMin, cluster.QueueWaitMax)
	}
	if c.DrainNotice < 0 || c.DrainNotice > DrainNoticeMax {
		refuse("--drain-notice is %v; it must be 0s to %v", c.DrainNotice, DrainNoticeMax)
	}
	if lead := c.CampaignLead; c.Role != peer.Worker.String() && (lead < 0 || lead.Milliseconds() > int64(journal.LeadMax)) {
		refuse("--campaign-lead is %v; choose 0s to 24h", lead)
	}
	if (c.CustomerCert == "") != (c.CustomerKey == "") {
		refuse("--customer-cert and --customer-key belong together; give both, or neither")
	}
	if c.CoreSeats < 1 || c.CoreSeats > gate.CeilingMax {
		refuse("--core-seats is %d; it must be 1 to %d", c.CoreSeats, gate.CeilingMax)
	}
	if c.CoreReserve < 0 || c.CoreReserve > gate.CeilingMax {
		refuse("--core-seats-reserve is %d; it must be 0 to %d", c.CoreReserve, gate.CeilingMax)
	}
	if c.CoreEmergency < 0 || c.CoreEmergency > gate.CeilingMax {
		refuse("--core-seats-emergency is %d; it must be 0 to %d", c.CoreEmergency, gate.CeilingMax)
	}
	if c.SnapshotBytes != 0 && c.SnapshotBytes < replica.SnapshotBytesMin {
		refuse("--snapshot-bytes is %d; it must be %d or more", c.SnapshotBytes, replica.SnapshotBytesMin)
	}
	return wrong
}

// CheckHostPort refuses an address without a port.
func CheckHostPort(flag, addr string) error {
	if _, port, err := net.SplitHostPort(addr); err != nil || port == "" { // without a port, the system would choose one
		return exit.Usage("%s is %q; write host:port", flag, addr)
	}
	return nil
}

func (c *Config) checkCustomerURL() error {
	u, err := customer.ParsePublicURL(c.CustomerURL)
	if err != nil {
		return FlagError("--customer-url", err)
	}
	if u.Scheme == "http" && !OnLoopback(u.Hostname()) {
		return exit.Usage("--customer-url is %s: http is allowed only on loopback, because cookies would be sent unencrypted; "+
			"terminate TLS in front of netbank and give the https address", c.CustomerURL)
	}
	_, err = c.PasskeySite()
	return FlagError("--passkey-domain", err)
}

// LoadKey reads --kek-file.
func (c *Config) LoadKey() (*kek.Key, error) {
	key, err := kek.Load(c.KEKFile)
	return key, FlagError("--kek-file", err)
}

// PasskeySite returns the site to which customers' passkeys belong.
func (c *Config) PasskeySite() (session.PasskeySite, error) {
	return session.NewPasskeySite(c.CustomerURL, c.PasskeyDomain, c.BankName)
}

// checkOperator refuses flags that would let anybody use the operator port.
func (c *Config) checkOperator() error {
	host, _, _ := net.SplitHostPort(c.OperatorAddr)
	given := 0
	for _, file := range []string{c.OperatorCert, c.OperatorKey, c.OperatorCA} {
		if file != "" {
			given++
		}
	}
	switch {
	case given != 0 && given != 3:
		return exit.Usage("--operator-cert, --operator-key and --operator-ca must be given together; give all three, or none for plain HTTP on loopback")
	case given == 0 && !OnLoopback(host):
		return exit.Usage("--operator-addr is %s: without --operator-cert the operator port uses plain HTTP and must be on loopback; "+
			"give --operator-cert, --operator-key and --operator-ca, or use 127.0.0.1:9090 and an SSH tunnel", c.OperatorAddr)
	case given == 0 && c.OperatorTokenFile == "":
		return exit.Usage("--operator-token-file is missing; name a file, and netbank creates a token in it (or use client certificates: --operator-cert)")
	}
	return nil
}

// OnLoopback reports whether only this machine can reach a host. Names other than localhost are not looked up.
func OnLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// AnyHost reports whether a listener's host means all addresses of the machine.
func AnyHost(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}
