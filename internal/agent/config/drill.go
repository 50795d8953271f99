package config

import (
	"cmp"
	"net"
	"os"
	"path/filepath"

	"netbank/cluster/atomicfile"
	"netbank/internal/exit"
)

// DrillName is a file in the data directory of a drill. The mark in the journal can be read only after the node has connected.
const DrillName = "drill"

// MarkDrill makes a node that is started on a restored directory run as a drill.
func MarkDrill(dataDir string) error { return atomicfile.Write(dataDir, DrillName, nil) }

// IsolateDrill drops every setting by which a drill would reach something of the bank's. No address tells a simulated core from
// the real one, so a drill has a flag of its own for that.
func (c *Config) IsolateDrill() error {
	_, err := os.Stat(filepath.Join(c.DataDir, DrillName))
	if c.Drill = c.DrillCore != "" || err == nil && c.DataDir != ""; !c.Drill {
		return nil
	}
	addr := cmp.Or(c.DrillCore, "localhost:0")
	if host, _, _ := net.SplitHostPort(addr); !OnLoopback(host) {
		return exit.Usage("--drill-core is %q; start `netbank-lab core` on this machine, and name it like 127.0.0.1:8583", addr)
	}
	c.CoreConnection = CoreConnection{
		CoreAddr: addr, CoreRefunds: c.CoreRefunds, CoreConns: c.CoreConns, CoreLimit: c.CoreLimit,
		CoreAcquirer: c.CoreAcquirer, CoreTerminal: c.CoreTerminal, CoreAcceptor: c.CoreAcceptor,
	}
	c.Archive, c.MessageGateway, c.MessageGatewayTokenFile, c.RiskURL, c.RiskTokenFile = "", "", "", "", ""
	c.IdentityProvider = IdentityProvider{}
	c.Scale, c.ScaleAuto, c.Traffic = "", "", nil
	c.JoinByKey, c.Join, c.BootstrapExpect = false, nil, 0
	return nil
}
