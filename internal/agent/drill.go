package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"netbank/cluster"
	"netbank/cluster/atomicfile"
	"netbank/cluster/journal"
	coreadapter "netbank/core-adapter"
)

// drillName is a file in the data directory of a drill. The mark in the journal can be read only after the node has connected.
const drillName = "drill"

// MarkDrill makes a node that is started on a restored directory run as a drill.
func MarkDrill(dataDir string) error { return atomicfile.Write(dataDir, drillName, nil) }

// isolateDrill drops every setting by which a drill would reach something of the bank's. No address tells a simulated core from
// the real one, so a drill has a flag of its own for that.
func (c *Config) isolateDrill() error {
	_, err := os.Stat(filepath.Join(c.DataDir, drillName))
	if c.drill = c.DrillCore != "" || err == nil && c.DataDir != ""; !c.drill {
		return nil
	}
	addr := cmp.Or(c.DrillCore, "localhost:0")
	if host, _, _ := net.SplitHostPort(addr); !OnLoopback(host) {
		return Usage("--drill-core is %q; start `netbank-lab core` on this machine, and name it like 127.0.0.1:8583", addr)
	}
	c.CoreConnection = CoreConnection{
		CoreAddr: addr, CoreRefunds: c.CoreRefunds, CoreConns: c.CoreConns, CoreLimit: c.CoreLimit,
		CoreAcquirer: c.CoreAcquirer, CoreTerminal: c.CoreTerminal, CoreAcceptor: c.CoreAcceptor,
	}
	c.Archive, c.MessageGateway, c.MessageGatewayTokenFile, c.RiskURL, c.RiskTokenFile = "", "", "", "", ""
	c.Scale, c.ScaleAuto, c.Traffic = "", "", nil
	c.JoinByKey, c.Join, c.BootstrapExpect = false, nil, 0
	return nil
}

// checkDrill refuses a drill that is not isolated, and a bank that would pay at a simulated core. The node must have caught up.
func (c *Config) checkDrill(node *cluster.Node) *Error {
	marked := false
	_ = node.View(func(m *journal.Machine) { marked = m.Drill() }) // a drill has no workers
	switch {
	case marked && !c.drill:
		return &Error{Code: ExitUsage, Err: errors.New("this journal is a drill's, and cannot become the bank; to practise, start the node with --drill-core")}
	case !marked && c.drill:
		return &Error{Code: ExitUsage, Err: fmt.Errorf("--drill-core and the file %s are for a journal that was restored with --drill, "+
			"and this node has none; remove them", filepath.Join(c.DataDir, drillName))}
	}
	return nil
}

// connectCore is Connect, except for a drill without a core.
func (c *Config) connectCore(o ConnectOptions) (coreadapter.Connector, error) {
	if c.drill && c.DrillCore == "" {
		return noCore{}, nil
	}
	return c.Connect(o)
}

// noCore sends nothing. It counts as connected, because nobody can sign in while the core is away.
type noCore struct{}

var notSent = coreadapter.Answer{Word: coreadapter.NotSent, Err: errors.New("a drill has no core unless --drill-core names one")}

func (noCore) Debit(context.Context, coreadapter.Debit, time.Time) coreadapter.Answer { return notSent }

func (noCore) Inquire(context.Context, coreadapter.Debit) coreadapter.Answer { return notSent }

func (noCore) Reverse(context.Context, coreadapter.Debit, bool) coreadapter.Answer { return notSent }

func (noCore) Balance(context.Context, string, string) (int64, error) {
	return 0, coreadapter.ErrNoBalance
}

func (noCore) Ping(context.Context) error   { return nil }
func (noCore) Up() int                      { return 1 }
func (noCore) WaitUp(context.Context) error { return nil }
func (noCore) Turned() <-chan struct{}      { return nil }
func (noCore) Trouble() string              { return "" }
func (noCore) Close() error                 { return nil }
