package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"netbank/internal/cli"
	"netbank/internal/exit"
	"netbank/internal/lab/harness"
)

// A child that ends restartsMax times within restartWindow is not restarted any more.
const (
	restartsMax   = 20
	restartWindow = time.Minute
)

// child is a process of the demo bank. Its process ID is in a file next to its log.
type child struct {
	harness.Service
	ends []time.Time // the last restartsMax

	// These fields are for nodes of a cluster only. If such a node ends after the cluster has become ready, the others
	// continue; the node stays down until it is restarted by hand, or automatically if kept is set.
	changed func() // called when it has been started or has ended
	kept    bool
	stands  atomic.Bool
	cgroup  string // directory of the control group that it joins when it starts; empty: none
}

// newChild returns a child whose files are in dir. An empty program is this one.
func newChild(dir, name, program string, args ...string) *child {
	c := new(child)
	c.Command = harness.Command{Program: program, Args: args, Log: filepath.Join(dir, name+".log")}
	c.Ended, c.Changed = c.ended, c.recordPID
	return c
}

// exitConfigured lists exit codes that a restart does not cure: a wrong flag, an address in use, or an unusable
// directory.
func exitConfigured(code int) bool {
	return code == exit.CodeUsage || code == exit.CodeAddress || code == exit.CodeDirectory || code == exit.CodeNewer
}

func (c *child) recordPID(pid int) {
	if c.cgroup != "" && pid != 0 {
		if err := os.WriteFile(filepath.Join(c.cgroup, "cgroup.procs"), []byte(strconv.Itoa(pid)), 0o600); err != nil {
			say("%s cannot join its control group: %v", c.Name(), err)
		}
	}
	file := strings.TrimSuffix(c.Log, ".log") + ".pid"
	if pid == 0 {
		os.Remove(file) // it may stay down for long, and its number be given to another
	} else if err := os.WriteFile(file, []byte(strconv.Itoa(pid)+"\n"), 0o644); err != nil {
		say("cannot write %s: %v", file, err)
	}
	if c.changed != nil {
		c.changed()
	}
}

// ended decides whether a child is restarted, or stays down. An error means that the whole bank cannot continue.
func (c *child) ended(p *harness.Process) error {
	code, how := p.Wait().ExitCode(), p.Wait().String()
	if code == 0 {
		how = "by itself"
	}
	why := strings.TrimPrefix(strings.TrimPrefix(harness.LastLine(c.Log), "netbank-lab: "), "netbank: ")
	switch configured := exitConfigured(code); {
	case c.stands.Load() && (configured || !c.kept):
		say("%s (process %d) has ended (%v); the other nodes continue. To restart it: %s node start %[1]s --data-dir %[5]s",
			c.Name(), p.PID, how, cli.Program("netbank-lab"), shown(filepath.Dir(c.Log)))
		if configured {
			say("Its last line: %s", why)
		}
		c.Hold(true)
		return nil
	case configured:
		return &exit.Error{Code: code, Err: fmt.Errorf("lab: %s cannot run: %s", c.Name(), why)}
	case c.changed != nil && !c.stands.Load():
		return fmt.Errorf("lab: %s ended (%v) before the cluster was ready; see its log, %s", c.Name(), how, c.Log)
	}
	if c.ends = append(c.ends, time.Now()); len(c.ends) > restartsMax {
		if c.ends = c.ends[1:]; time.Since(c.ends[0]) < restartWindow {
			return fmt.Errorf("lab: %s ended %d times within %v and is not restarted any more; see the end of %s", c.Name(), restartsMax, restartWindow, c.Log)
		}
	}
	say("%s ended (%v); restarting it", c.Name(), how)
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
