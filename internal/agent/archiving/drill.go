package archiving

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	coreadapter "netbank/core-adapter"
	"netbank/internal/agent/config"
	"netbank/internal/exit"
)

// CheckDrill refuses a drill that is not isolated, and a bank that would pay at a simulated core. The node must have caught up.
func CheckDrill(c *config.Config, node *cluster.Node) *exit.Error {
	marked := false
	_ = node.View(func(m *journal.Machine) { marked = m.Drill() }) // a drill has no workers
	switch {
	case marked && !c.Drill:
		return &exit.Error{Code: exit.CodeUsage, Err: errors.New("this journal is a drill's, and cannot become the bank; to practise, start the node with --drill-core")}
	case !marked && c.Drill:
		return &exit.Error{Code: exit.CodeUsage, Err: fmt.Errorf("--drill-core and the file %s are for a journal that was restored with --drill, "+
			"and this node has none; remove them", filepath.Join(c.DataDir, config.DrillName))}
	}
	return nil
}

// ConnectCore is Config.Connect, except for a drill without a core.
func ConnectCore(c *config.Config, o config.ConnectOptions) (coreadapter.Connector, error) {
	if c.Drill && c.DrillCore == "" {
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
