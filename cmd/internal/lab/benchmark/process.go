package benchmark

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"netbank/cmd/internal/lab"
)

// stopLimit is how long a process may take to end before it is killed.
const stopLimit = 20 * time.Second

// process is a child: this program with other arguments, or another limiter (--front).
type process struct {
	name, log string
	cmd       *exec.Cmd
	ended     chan struct{}
	err       error // how it ended; read after ended is closed
}

// launch runs a program, and writes its output to a log file in dir.
func launch(dir, name, program string, args ...string) (*process, error) {
	p := &process{name: name, log: filepath.Join(dir, name+".log"), ended: make(chan struct{})}
	out, err := os.OpenFile(p.log, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("benchmark: %w", err)
	}
	p.cmd = exec.Command(program, args...)
	p.cmd.Stdout, p.cmd.Stderr = out, out
	started := make(chan error)
	go func() {
		// The kernel sends Pdeathsig when the thread that started the child ends, so this goroutine keeps its thread.
		runtime.LockOSThread()
		defer out.Close()
		p.cmd.SysProcAttr = lab.ChildAttributes()
		err := p.cmd.Start()
		started <- err
		if err == nil {
			p.err = p.cmd.Wait()
			close(p.ended)
		}
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("benchmark: starting %s: %w", name, err)
	}
	return p, nil
}

func (p *process) pid() int { return p.cmd.Process.Pid }

// alive returns how the process ended; nil: it is running.
func (p *process) alive() error {
	select {
	case <-p.ended:
		return fmt.Errorf("benchmark: %s has ended (%v); its last line: %s", p.name, p.err, lab.LastLine(p.log))
	default:
		return nil
	}
}

// await requests an address until it answers 200, the process has ended, or the limit has passed.
func (p *process) await(ctx context.Context, url string, limit time.Duration) error {
	err := lab.Await(ctx, url, limit, p.alive)
	if errors.Is(err, lab.ErrSilent) {
		return fmt.Errorf("benchmark: %s: %w; its last line: %s", p.name, err, lab.LastLine(p.log))
	}
	return err
}

// stop terminates the process, and kills it if it does not end.
func (p *process) stop() {
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.ended:
	case <-time.After(stopLimit):
		_ = p.cmd.Process.Kill()
		<-p.ended
	}
}
