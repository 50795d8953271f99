package banktest

import (
	"bytes"
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"netbank/cluster/peer"
)

// Machine is a test, and the place where its programs run.
type Machine interface {
	testing.TB
	peer.Network
	// Addrs returns n unused addresses on 127.0.0.1.
	Addrs(n int) []string
	// Start starts `netbank-lab bank` or `netbank-lab core`, whose output is appended to a file. It ends with the test.
	Start(log string, args ...string) *Process
	// Netbank runs a command to its end, and returns its standard output followed by its standard error, and its exit code.
	Netbank(args ...string) (out string, code int)
}

// EndWait is how long a process may take to end when it is asked to.
const EndWait = 30 * time.Second

// Process is a program on a Machine.
type Process struct {
	Output   string          // the file with what it has printed
	PID      int             // 0 in a simulation
	Done     <-chan struct{} // closed when it has ended
	ExitCode func() int      // once it has ended
	Signal   func(syscall.Signal)
	// SetFilter impairs the connections that the program opens, or has opened, to an address. Only a simulation has it.
	SetFilter func(addr string, f Filter)
}

// Kill ends the process without letting it save or send anything, and waits.
func (p *Process) Kill() {
	p.Signal(syscall.SIGKILL)
	<-p.Done
}

// Stop asks the process to end, waits, and returns its exit code.
func (p *Process) Stop(t testing.TB) int {
	t.Helper()
	p.Signal(syscall.SIGTERM)
	return p.Exit(t, EndWait)
}

// Exit waits for the process to end by itself, and returns its exit code.
func (p *Process) Exit(t testing.TB, limit time.Duration) int {
	t.Helper()
	select {
	case <-p.Done:
	case <-time.After(limit):
		t.Fatalf("the process did not end within %v\n%s", limit, p.Tail())
	}
	return p.ExitCode()
}

// Ended reports whether the process has ended.
func (p *Process) Ended() bool {
	select {
	case <-p.Done:
		return true
	default:
		return false
	}
}

// Tail returns the last lines of the output.
func (p *Process) Tail() string {
	text, _ := os.ReadFile(p.Output)
	lines := bytes.Split(bytes.TrimSpace(text), []byte("\n"))
	for i, line := range lines {
		// A crash ends with a list of all goroutines, and says at its beginning what it is.
		if bytes.HasPrefix(line, []byte("panic:")) || bytes.HasPrefix(line, []byte("fatal error:")) {
			return fmt.Sprintf("%s:\n%s", p.Output, bytes.Join(lines[max(0, i-4):min(len(lines), i+40)], []byte("\n")))
		}
	}
	return fmt.Sprintf("%s ends:\n%s", p.Output, bytes.Join(lines[max(0, len(lines)-12):], []byte("\n")))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
