//go:build system

package system

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"netbank/internal/lab/harness"
	"netbank/tests/programs"
)

// endWait is how long a process may take to end when it is asked to.
const endWait = 30 * time.Second

// process is a program under test.
type process struct{ *harness.Process }

// start runs a program whose output is appended to a file. It dies with the test.
func start(t *testing.T, program, log string, args ...string) *process {
	t.Helper()
	return &process{programs.Start(t, harness.Command{Program: program, Args: args, Log: log})}
}

// stop asks the process to end, waits, and gives its exit code.
func (p *process) stop(t *testing.T) int {
	t.Helper()
	p.Signal(syscall.SIGTERM)
	return p.exit(t, endWait)
}

// exit waits for the process to end by itself and gives its exit code.
func (p *process) exit(t *testing.T, limit time.Duration) int {
	t.Helper()
	select {
	case <-p.Done:
	case <-time.After(limit):
		t.Fatalf("the process did not end within %v\n%s", limit, p.tail())
	}
	return p.Wait().ExitCode()
}

func (p *process) ended() bool { return p.Err() != nil }

// tail gives the last lines of the output.
func (p *process) tail() string {
	text, _ := os.ReadFile(p.Log)
	lines := bytes.Split(bytes.TrimSpace(text), []byte("\n"))
	for i, line := range lines {
		// A crash ends with a list of all goroutines, and says at its beginning what it is.
		if bytes.HasPrefix(line, []byte("panic:")) || bytes.HasPrefix(line, []byte("fatal error:")) {
			return fmt.Sprintf("%s:\n%s", p.Log, bytes.Join(lines[max(0, i-4):min(len(lines), i+40)], []byte("\n")))
		}
	}
	return fmt.Sprintf("%s ends:\n%s", p.Log, bytes.Join(lines[max(0, len(lines)-12):], []byte("\n")))
}

// memory gives what the process has in memory and the most that it had, in bytes, from /proc.
func (p *process) memory(t *testing.T) (now, peak int64) {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) != 3 {
			continue
		}
		kib, _ := strconv.ParseInt(fields[1], 10, 64)
		switch fields[0] {
		case "VmRSS:":
			now = kib << 10
		case "VmHWM:":
			peak = kib << 10
		}
	}
	return now, peak
}
