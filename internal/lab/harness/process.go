package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// StopLimit is how long a program normally gets to end before it is killed.
const StopLimit = 20 * time.Second

// Command says how to run a program.
type Command struct {
	Program string // empty: this program
	Args    []string
	Env     []string     // the whole environment; nil: that of this process
	Log     string       // file to which the output is appended
	Output  *os.File     // takes the output instead of Log, unless it is nil
	Enter   func() error // moves the calling thread to the program's namespace; nil: it has none
}

// Name returns the name of the log without its extension.
func (c *Command) Name() string { return strings.TrimSuffix(filepath.Base(c.Log), ".log") }

// Process is a program that has been started.
type Process struct {
	Command
	PID  int
	Done chan struct{} // closed when it has ended
	cmd  *exec.Cmd
}

// Start starts a program.
func Start(c Command) (*Process, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("starting %s: %w", c.Name(), err)
	}
	log, err := os.OpenFile(c.Log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, fmt.Errorf("starting %s: %w", c.Name(), err)
	}
	defer log.Close()
	p := &Process{Command: c, Done: make(chan struct{}), cmd: exec.Command(cmp.Or(c.Program, self), c.Args...)}
	p.cmd.Env = c.Env
	p.cmd.Stdout = cmp.Or(c.Output, log)
	p.cmd.Stderr = p.cmd.Stdout
	p.cmd.SysProcAttr = ChildAttributes()
	started := make(chan error)
	go func() {
		// The kernel sends Pdeathsig when the thread that started the child ends, so this goroutine keeps its thread.
		runtime.LockOSThread()
		var err error
		if c.Enter == nil {
			defer runtime.UnlockOSThread()
		} else {
			err = c.Enter() // such a thread ends with its goroutine
		}
		if err == nil {
			err = p.cmd.Start()
		}
		if started <- err; err == nil {
			_ = p.cmd.Wait() // ProcessState has the result
			close(p.Done)
		}
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("starting %s: %w", c.Name(), err)
	}
	p.PID = p.cmd.Process.Pid
	return p, nil
}

// Signal sends a signal, unless the process has ended.
func (p *Process) Signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) }

// Kill ends the process at once, and waits.
func (p *Process) Kill() {
	p.Signal(syscall.SIGKILL)
	<-p.Done
}

// Stop asks the process to end, even if it is paused, and waits. After the limit it kills it.
func (p *Process) Stop(limit time.Duration) {
	p.Signal(syscall.SIGCONT)
	p.Signal(syscall.SIGTERM)
	select {
	case <-p.Done:
	case <-time.After(limit):
		p.Kill()
	}
}

// Wait waits until the process has ended, and says how. Its exit code is -1 after a signal.
func (p *Process) Wait() *os.ProcessState {
	<-p.Done
	return p.cmd.ProcessState
}

// Err says how the process has ended; nil: it is running.
func (p *Process) Err() error {
	select {
	case <-p.Done:
		return fmt.Errorf("%s has ended (%v); its last line: %s", p.Name(), p.Wait(), LastLine(p.Log))
	default:
		return nil
	}
}

// Await requests a URL until it answers 200, the process has ended, or the limit has passed.
func (p *Process) Await(ctx context.Context, url string, limit time.Duration) error {
	return withLastLine(Client{}.Await(ctx, url, limit, p.Err), p.Log)
}

// withLastLine adds to ErrSilent what the program has said last.
func withLastLine(err error, log string) error {
	if errors.Is(err, ErrSilent) {
		return fmt.Errorf("%w; the last line of %s: %s", err, filepath.Base(log), LastLine(log))
	}
	return err
}

// LastLine returns the last line of a log, which says more than an exit code; empty: there is none.
func LastLine(log string) string {
	text, _ := os.ReadFile(log)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return lines[len(lines)-1]
}
