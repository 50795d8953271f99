package system

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"netbank/bench/ports"
	"netbank/internal/banktest"
	"netbank/internal/lab/harness"
	"netbank/tests/programs"
)

type process = banktest.Process

// processes is the banktest.Machine of the real programs, in real time and on TCP.
type processes struct{ testing.TB }

func (m processes) Addrs(n int) []string { return ports.ForTest(m, n).Addrs }
func (m processes) Start(log string, args ...string) *process {
	return start(m, programs.Lab, log, args...)
}
func (processes) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }

func (processes) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return (&net.Dialer{Timeout: callWait}).DialContext(ctx, network, addr)
}

func (m processes) Netbank(args ...string) (string, int) {
	cmd := exec.Command(programs.Bank, args...)
	cmd.Dir, cmd.Stdin = m.TempDir(), strings.NewReader("") // a pipe: nobody can be asked
	var diagnostics strings.Builder
	cmd.Stderr = &diagnostics
	out, err := cmd.Output()
	if cmd.ProcessState == nil {
		m.Fatal(err)
	}
	return string(out) + diagnostics.String(), cmd.ProcessState.ExitCode()
}

// start runs a program whose output is appended to a file. It dies with the test.
func start(t testing.TB, program, log string, args ...string) *process {
	t.Helper()
	p := programs.Start(t, harness.Command{Program: program, Args: args, Log: log})
	return &process{Output: log, PID: p.PID, Done: p.Done, ExitCode: func() int { return p.Wait().ExitCode() }, Signal: p.Signal}
}

// memory gives what the process has in memory and the most that it had, in bytes, from /proc.
func memory(t testing.TB, p *process) (now, peak int64) {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID))
	must(t, err)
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
