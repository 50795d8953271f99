//go:build install

package install

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"netbank/tests/programs"
)

// patience is how long a reader waits for a command to end, or for a status to become the one shown.
const patience = 3 * time.Minute

// namespaces give a reader the manual's addresses and ports, and no way to any other. All its processes end with its shell.
var namespaces = []string{"--map-root-user", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"}

var (
	// staying commands run in a terminal of their own.
	staying = regexp.MustCompile(`^make run|^bin/netbank-lab (dev|crowd)|^netbank console$| &$`)
	// looking commands change nothing, so a reader repeats them until the bank is ready.
	looking = regexp.MustCompile(`^(kubectl exec \S+ -- /)?netbank (\w+ )?(status|show)$|^jq `)
)

// reader types the commands of the manual into one shell, and compares their output with the page's.
type reader struct {
	*shell
	keys     io.Writer
	codes    *bufio.Scanner    // the exit code of each command
	patience time.Duration     // for a command's end
	stuck    bool              // a command has not ended, so the shell takes no other
	outputs  int               // files so far
	times    map[string]string // what was printed in place of a time on the page; later commands get that
}

func newReader(t *testing.T) *reader {
	t.Helper()
	need(t, "unshare", "ip", "make", "curl", "jq")
	if out, err := exec.Command("unshare", append(namespaces, "true")...).CombinedOutput(); err != nil && os.Getenv("CI") != "true" {
		t.Skipf("this user cannot have namespaces: %v: %s", err, out)
	}
	r := startReader(newShell(t, "/run/machines"), "unshare", append(namespaces, "bash")...)
	r.do(fmt.Sprintf(`ip link set lo up && mount -t tmpfs run /run && mkdir /run/programs && mount --bind %q /run/programs &&
		cp -r "$source/tests/install/testdata/machines" /run`, filepath.Dir(programs.Bank)))
	return r
}

// startReader runs a program that starts the reader's shell in namespaces.
func startReader(s *shell, program string, args ...string) *reader {
	t := s.T
	t.Helper()
	r := &reader{shell: s, patience: patience, times: map[string]string{}}
	ctx, cancel := context.WithCancel(context.Background())
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that a lab can remove its cgroups
	cmd.WaitDelay = 5 * time.Second
	cmd.Dir, cmd.Env = r.home, append(r.env, "NETBANK_LAB_SAME_PRIORITY=true", "no_proxy=*", "TZ=UTC", "DISPLAY=", "WAYLAND_DISPLAY=")
	keys, err := cmd.StdinPipe()
	check(t, err)
	codes, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	r.keys, r.codes = keys, bufio.NewScanner(codes)
	t.Cleanup(func() {
		keys.Close() // an idle shell ends, and unshare waits for all that it has started
		timer := time.AfterFunc(10*time.Second, cancel)
		cmd.Wait()
		timer.Stop()
		cancel()
		r.showLogs()
	})
	source, err := filepath.Abs(root)
	check(t, err)
	tests, err := os.Executable()
	check(t, err)
	r.do(fmt.Sprintf("source=%q tests=%q", source, tests))
	return r
}

func (r *reader) showLogs() {
	logs, _ := filepath.Glob(filepath.Join(r.home, "machines", "*.log"))
	for _, log := range logs {
		if text := read(r.T, log); r.Failed() {
			r.Logf("%s ends with:\n%s", filepath.Base(log), text[max(0, len(text)-2000):])
		}
	}
}

// enter runs a command, and returns the file that has its output, and its exit code.
func (r *reader) enter(command string) (file, code string) {
	r.Helper()
	r.outputs++
	file = filepath.Join(r.home, fmt.Sprint(".output-", r.outputs))
	_, err := fmt.Fprintf(r.keys, "{ %s\n} </dev/null >%q 2>&1; echo $?\n", command, file)
	check(r.T, err)
	ended := make(chan bool, 1)
	go func() { ended <- r.codes.Scan() }()
	select {
	case ok := <-ended:
		if ok {
			return file, r.codes.Text()
		}
	case <-time.After(r.patience):
	}
	r.stuck = true
	r.Fatalf("no end of\n$ %s\n%s", command, read(r.T, file))
	return "", ""
}

// do runs a command that is not in the manual.
func (r *reader) do(command string) {
	r.Helper()
	if file, code := r.enter(command); code != "0" {
		r.Fatalf("exit code %s of\n$ %s\n%s", code, command, read(r.T, file))
	} else if output := read(r.T, file); output != "" {
		r.Logf("\n$ %s\n%s", command, output)
	}
}

// follow runs an example. With -v, the test prints the real output, for whoever has to bring a page up to date.
func (r *reader) follow(e example) {
	r.Helper()
	command := moments.ReplaceAllStringFunc(e.command, func(shown string) string {
		if r.times[shown] == "" {
			r.Fatalf("no earlier output shows the time %s of\n$ %s", shown, e.command)
		}
		return r.times[shown]
	})
	stays, looks := staying.MatchString(command), looking.MatchString(command)
	if stays {
		command = "set -m; " + strings.TrimSuffix(command, " &") + " & set +m"
	}
	began := time.Now()
	file, code := r.enter(command)
	for {
		output := read(r.T, file)
		lacks := missing(e.shown, output, r.times)
		// The exit code of reconcile is 1 if there are differences.
		if lacks == "" && (code == "0" || code == "1" && strings.HasPrefix(command, "netbank reconcile ")) {
			r.Logf("after %.1f s\n$ %s\n%s", time.Since(began).Seconds(), command, output)
			return
		}
		if !stays && !looks || time.Since(began) > patience {
			r.Fatalf("%s: exit code %s, and the output lacks %q\n$ %s\n%s", e.heading, code, lacks, command, output)
		}
		if time.Sleep(250 * time.Millisecond); looks {
			file, code = r.enter(command)
		}
	}
}
