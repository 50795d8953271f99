package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"netbank/cmd/internal/agent"
	"netbank/cmd/internal/cli"
)

// Settings for supervising child processes.
const (
	restartAfter = 200 * time.Millisecond
	// A child that ends restartsMax times within restartWindow is not restarted any more.
	restartsMax   = 20
	restartWindow = time.Minute
	stopLimit     = 20 * time.Second
)

// child is a process of the demo bank. It is restarted when it dies, as a supervisor would do on a real machine.
type child struct {
	name string
	args []string
	// program is the program to run, with env as its whole environment; empty: this program, with this process's
	// environment.
	program string
	env     []string
	dir     string // where its process id is written, as <name>.pid
	out     io.Writer
	note    func(format string, args ...any)

	// These fields are for nodes of a cluster only. If such a node ends after the cluster has become ready, the others
	// continue; the node stays down until it is restarted through again, or automatically if kept is set.
	again   chan struct{}
	kept    bool
	stands  atomic.Bool
	process atomic.Int64 // its id; 0: it does not run
	changed func()       // called when it has been started or has ended
}

// exitConfigured lists exit codes that a restart does not cure: a wrong flag, an address in use, or an unusable
// directory.
func exitConfigured(code int) bool {
	return code == agent.ExitUsage || code == agent.ExitAddress || code == agent.ExitDirectory || code == agent.ExitNewer
}

// run keeps the child running until ctx is done, then stops it. It returns an error if the child cannot be kept
// running.
func (c *child) run(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("lab: %w", err)
	}
	// The kernel sends Pdeathsig when the thread that started the child ends, not the process. So this goroutine keeps
	// its thread.
	runtime.LockOSThread()
	var ended []time.Time
	for {
		pid, err := c.once(ctx, self)
		if ctx.Err() != nil {
			return nil
		}
		if pid == 0 {
			return err
		}
		if down, err := c.staysDown(pid, err); err != nil {
			return err
		} else if down {
			select {
			case <-ctx.Done():
				return nil
			case <-c.again:
			}
			continue
		}
		now := time.Now()
		ended = append(ended, now)
		if len(ended) > restartsMax {
			ended = ended[1:]
			if now.Sub(ended[0]) < restartWindow {
				return fmt.Errorf("lab: %s ended %d times within %v and is not restarted any more; see the end of %s", c.name, restartsMax, restartWindow, c.log())
			}
		}
		c.note("%s ended (%v); restarting it", c.name, ending(err))
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(restartAfter):
		}
	}
}

// once runs the child until it ends or ctx is done. It returns the process ID, 0 if the child could not be started, and
// how it ended.
func (c *child) once(ctx context.Context, self string) (pid int, err error) {
	cmd := exec.Command(self, c.args...)
	if c.program != "" {
		cmd = exec.Command(c.program, c.args...)
		cmd.Env = c.env
	}
	cmd.Stdout, cmd.Stderr = c.out, c.out
	cmd.SysProcAttr = ChildAttributes()
	if err := cmd.Start(); err != nil {
		return 0, fmt.Errorf("lab: starting %s: %w", c.name, err)
	}
	pidFile := filepath.Join(c.dir, c.name+".pid")
	if err := os.WriteFile(pidFile, []byte(strconv.Itoa(cmd.Process.Pid)+"\n"), 0o644); err != nil {
		c.note("cannot write %s: %v", pidFile, err)
	}
	c.tell(cmd.Process.Pid)
	defer c.tell(0)
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	select {
	case <-ctx.Done():
		os.Remove(pidFile)
		return cmd.Process.Pid, stop(cmd, done)
	case err = <-done:
		if c.again != nil {
			os.Remove(pidFile) // it may stay down for long, and its number be given to another
		}
		return cmd.Process.Pid, err
	}
}

func (c *child) tell(pid int) {
	c.process.Store(int64(pid))
	if c.changed != nil {
		c.changed()
	}
}

func (c *child) log() string { return filepath.Join(c.dir, c.name+".log") }

// staysDown reports whether a child that has ended stays down until it is restarted by hand. An error means that the
// whole bank cannot continue.
func (c *child) staysDown(pid int, ended error) (bool, error) {
	var exit *exec.ExitError
	configured := errors.As(ended, &exit) && exitConfigured(exit.ExitCode())
	why := strings.TrimPrefix(strings.TrimPrefix(LastLine(c.log()), "netbank-lab: "), "netbank: ")
	switch {
	case c.stands.Load() && (configured || !c.kept):
		c.note("%s (process %d) has ended (%v); the other nodes continue. To restart it: %s node start %s --data-dir %s", c.name, pid, ending(ended), cli.Program("netbank-lab"), c.name, shown(c.dir))
		if configured {
			c.note("Its last line: %s", why)
		}
		return true, nil
	case configured:
		return false, &agent.Error{Code: exit.ExitCode(), Err: fmt.Errorf("lab: %s cannot run: %s", c.name, why)}
	case c.again != nil && !c.stands.Load():
		return false, fmt.Errorf("lab: %s ended (%v) before the cluster was ready; see its log, %s", c.name, ending(ended), c.log())
	}
	return false, nil
}

func ending(err error) string {
	if err == nil {
		return "by itself"
	}
	return err.Error()
}

// stop terminates the process, and kills it if it does not end.
func stop(cmd *exec.Cmd, done <-chan error) error {
	_ = cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-done:
	case <-time.After(stopLimit):
		_ = cmd.Process.Kill()
		<-done
	}
	return nil
}

// process returns the pid file of a process of the demo bank in dir that is alive, or "" if the bank is not running.
func process(dir string) string {
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		if filepath.Ext(f.Name()) == ".pid" && running(filepath.Join(dir, f.Name())) {
			return f.Name()
		}
	}
	return ""
}

// running reports whether the process of a pid file is alive.
func running(pidFile string) bool {
	text, err := os.ReadFile(pidFile)
	if err != nil {
		return false
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	return err == nil && syscall.Kill(pid, 0) == nil
}
