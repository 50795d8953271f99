package banktest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/core-adapter/simulated"
	"netbank/frontend/partner"
	"netbank/internal/agent"
	"netbank/internal/agent/config"
	"netbank/internal/archive"
	"netbank/internal/cli"
	"netbank/internal/commands"
	"netbank/internal/lab"
	"netbank/session"
)

// Simulate runs a test in virtual time, on a machine whose programs are goroutines. It begins at 10:00 on 14 April 2026.
func Simulate(t *testing.T, test func(Machine)) {
	// The first use of each starts a goroutine that never ends, and so must not be the test's.
	new(fasthttp.ResponseHeader).Header()
	_, stop := signal.NotifyContext(t.Context(), syscall.SIGTERM)
	stop()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 4, 14, 10, 0, 0, 0, time.Local)))
		alive, end := context.WithCancel(context.Background())
		t.Cleanup(func() {
			end()
			time.Sleep(time.Hour) // fasthttp's goroutines notice only after a sleep that they are not needed
		})
		// Without the latency, a client that repeats a request at once would keep time from passing.
		test(&simulation{T: t, sockets: sockets{new(sync.Map), alive, time.Millisecond, new(sync.Map)}, lastPort: 20000})
	})
}

type simulation struct {
	*testing.T
	sockets
	lastPort int
}

func (s *simulation) Addrs(n int) (addrs []string) {
	for range n {
		s.lastPort++
		addrs = append(addrs, fmt.Sprint("127.0.0.1:", s.lastPort))
	}
	return addrs
}

func (s *simulation) Netbank(args ...string) (string, int) {
	alive, end := context.WithCancel(s.alive)
	defer end()
	var out, diagnostics strings.Builder
	code := commands.Run(args, sockets{s.listeners, alive, s.latency, s.filters}.DialContext, &out, &diagnostics)
	return out.String() + diagnostics.String(), code
}

func (s *simulation) Start(log string, args ...string) *Process {
	s.Helper()
	var program struct {
		Bank nodeProgram `cmd:""`
		Core coreProgram `cmd:""`
	}
	command, err := cli.Parser(&program, "netbank-lab", "").Parse(args)
	must(s, err)
	out, err := os.OpenFile(log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	must(s, err)
	alive, disconnect := context.WithCancel(s.alive)
	running, stop := context.WithCancel(s.alive)
	command.BindTo(running, (*context.Context)(nil))
	filters := new(sync.Map)
	done, code := make(chan struct{}), 0
	go func() {
		defer close(done)
		defer out.Close()
		defer disconnect()
		code = cli.Exit(args[0], command.Run(sockets{s.listeners, alive, 0, filters}, slog.New(slog.NewJSONHandler(out, nil))), out)
	}()
	abort := func() {
		out.Close()
		disconnect()
		synctest.Wait()
		stop()
		<-done
	}
	s.Cleanup(abort)
	setFilter := func(addr string, f Filter) { filters.Store(addr, f) }
	return &Process{Output: log, Done: done, SetFilter: setFilter, ExitCode: func() int { return code }, Signal: func(signal syscall.Signal) {
		if signal == syscall.SIGKILL {
			s.undoWrites(cmp.Or(program.Bank.DataDir, program.Core.Dir), abort)
		}
		stop()
	}}
}

// undoWrites leaves a directory as it was before end. Goroutines cannot be killed, and save their state when they end.
func (s *simulation) undoWrites(dir string, end func()) {
	synctest.Wait()
	if dir != "" {
		must(s, os.CopyFS(dir+".killed", os.DirFS(dir)))
		defer func() { must(s, errors.Join(os.RemoveAll(dir), os.Rename(dir+".killed", dir))) }()
	}
	end()
}

// nodeProgram is `netbank-lab bank`, with those of the lab's flags that a simulation can follow.
type nodeProgram struct {
	config.Config
	PasswordHash string `enum:"cheap" required:""`
	ClockFile    string
	SyncFile     string
	NeverDown    bool    // all time before this start counts as uptime, which is too costly to simulate for days
	DiskFile     string  // has the free megabytes of a disk of 100,000; without it, half is free
	SignIns      float64 // passwords a second that the node reports it can check; 0: no limit
}

func (n *nodeProgram) Run(ctx context.Context, network sockets, logger *slog.Logger) error {
	n.Version, n.Lab = cli.Version(), config.Lab{Network: network, Params: session.Cheap, AllowCheapHash: true}
	n.Lab.SegmentBytes, n.SessionCache = 1<<20, min(n.SessionCache, 5000) // the full sizes would take most of the time of a start
	n.Lab.SignInsPerSecond = n.SignIns
	n.Lab.DiskSpace = func() (free, size int64, err error) {
		free = 50_000
		if text, absent := os.ReadFile(n.DiskFile); absent == nil {
			_, err = fmt.Sscan(string(text), &free)
		}
		return free << 20, 100_000 << 20, err
	}
	n.Lab.Archived = func(node archive.Node) archive.Node { return killable{node, network.alive} }
	if n.NeverDown {
		n.Lab.Partner = func(_ *partner.Config, node *cluster.Node) {
			uptime := &command.Prune{UpToMs: int64(node.Now())}
			if _, err := node.Submit(&journal.Command{Body: &command.Command_Prune{Prune: uptime}}, time.Now().Add(time.Second)); err != nil {
				logger.Error("the uptime was not recorded", "error", err)
			}
		}
	}
	if n.SyncFile != "" {
		n.Lab.SyncDelay = lab.DurationIn(n.SyncFile)
	}
	if n.ClockFile != "" {
		n.Lab.Wall = lab.WrongClock(n.ClockFile)
	}
	return agent.Run(ctx, n.Config, logger, func() {})
}

// killable keeps a killed node from archiving the entries that undoWrites takes off its disk.
type killable struct {
	archive.Node
	alive context.Context
}

func (k killable) Leading() bool { return k.alive.Err() == nil && k.Node.Leading() }

// coreProgram is `netbank-lab core`.
type coreProgram struct{ Addr, Admin, Dir, Model string }

func (c *coreProgram) Run(ctx context.Context, network sockets, logger *slog.Logger) error {
	model, errModel := simulated.ParseModel(c.Model)
	wire, errWire := network.Listen(c.Addr)
	admin, errAdmin := network.Listen(c.Admin)
	if err := errors.Join(errModel, errWire, errAdmin); err != nil {
		return err
	}
	core, err := simulated.NewServer(simulated.Config{Addr: c.Addr, Dir: c.Dir, Model: model, Logger: logger})
	if err != nil {
		return err
	}
	go core.Serve(wire)
	go http.Serve(admin, core.AdminHandler())
	<-ctx.Done()
	return core.Close()
}
