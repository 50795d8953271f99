//go:build external

package postgres

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// runChild runs a core until it gets SIGTERM, and prints its addresses.
func runChild(dir string) {
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	err := Run(ctx, Config{Database: Database{Dir: dir}, Addr: "127.0.0.1:0", AdminAddr: "127.0.0.1:0", Ready: func(api, admin net.Addr) { fmt.Println(api, admin) }})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// startChild starts a core in a process of its own, and connects to it.
func (c *core) startChild(dir string) *exec.Cmd {
	c.t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), childDir+"="+dir), os.Stderr
	out, err := cmd.StdoutPipe()
	if err = errors.Join(err, cmd.Start()); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		cmd.Wait()
	})
	var api, admin string
	if _, err := fmt.Fscan(out, &api, &admin); err != nil {
		log, _ := os.ReadFile(filepath.Join(dir, logFile))
		c.t.Fatalf("the core did not start: %v\n%s", err, log)
	}
	c.reach("http://"+api, "http://"+admin)
	return cmd
}

// serverGone reports whether no process of the private server is left.
func serverGone(dir string) bool {
	home, err := openHome(dir)
	if err != nil {
		return false
	}
	defer home.Close()
	return tryLock(home) == nil
}

func TestNothingAcknowledgedIsLost_ThePrivateServerAndTheCoreAreKilled(t *testing.T) {
	// Too long for a socket, and below directories that only their owner may enter.
	dir := filepath.Join(t.TempDir(), strings.Repeat("a long, odd name ", 8))
	c := &core{t: t}
	child := c.startChild(dir)
	c.openAccount()
	c.want(c.debit(debitOf(1, 1234)), "approved 00")
	if err := Run(t.Context(), Config{Database: Database{Dir: dir}, Addr: "127.0.0.1:0"}); !errors.Is(err, ErrDirectory) || !errors.Is(err, errInUse) {
		t.Errorf("a second core in the directory: %v", err)
	}

	postmaster := func() (pid int) {
		text, _ := os.ReadFile(filepath.Join(dir, homeDir, dataDir, "postmaster.pid"))
		pid, _ = strconv.Atoi(strings.Split(string(text), "\n")[0])
		return pid
	}
	killed := postmaster()
	if killed <= 1 || syscall.Kill(killed, syscall.SIGKILL) != nil {
		t.Fatalf("cannot kill the server, process %d", killed)
	}
	eventually(t, "a new server knows the debit", func() bool {
		return postmaster() != killed && postmaster() != 0 && c.inquire(debitOf(1, 1234)).ResponseCode == "00"
	})
	eventually(t, "it takes a reversal", func() bool { return c.reverse(debitOf(2, 5)).ResponseCode == "00" })

	wantEndOfDay := func() {
		t.Helper()
		var file strings.Builder
		if err := WriteEndOfDay(t.Context(), Database{Dir: dir}, &file); err != nil || !strings.HasSuffix(file.String(), "state\nA00000000001,12.34,CNY,debited\nA00000000002,0.05,CNY,reversed\n") {
			t.Errorf("%v\n%s", err, file.String())
		}
	}
	wantEndOfDay()
	if serverGone(dir) {
		t.Fatal("a running server does not hold its lock")
	}
	child.Process.Kill()
	child.Wait()
	eventually(t, "the server ends with its core", func() bool { return serverGone(dir) })

	child = c.startChild(dir)
	c.want(c.debit(debitOf(2, 5)), "reversed 21")
	c.wantBalance(opening - 1234)
	child.Process.Signal(syscall.SIGTERM)
	if err := child.Wait(); err != nil || !serverGone(dir) {
		t.Errorf("after SIGTERM: %v; server gone: %v", err, serverGone(dir))
	}
	wantEndOfDay()
}

func TestTheVersionOfTheDataIsPreferredThenTheNewest(t *testing.T) {
	root := t.TempDir()
	t.Setenv("PATH", root)
	if _, err := findProgramsIn(root, ""); !errors.Is(err, ErrNotInstalled) || !strings.Contains(err.Error(), "apt-get install postgresql") {
		t.Errorf("without PostgreSQL: %v", err)
	}
	for _, program := range []string{"9/bin/initdb", "9/bin/postgres", "15/bin/initdb", "15/bin/postgres", "17/bin/psql"} {
		path := filepath.Join(root, program)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o700)); err != nil {
			t.Fatal(err)
		}
	}
	for version, want := range map[string]string{"": "15", "9": "9", "17": "15"} {
		if got, err := findProgramsIn(root, version); got != filepath.Join(root, want, "bin") {
			t.Errorf("for data of version %q: %s, %v", version, got, err)
		}
	}
}

func TestABadConfigurationIsRefusedWithItsRemedy(t *testing.T) {
	f := func(err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	f((&Config{Addr: "127.0.0.1:0"}).check(), "either --dir")
	f((&Config{Addr: ":0", TLS: new(tls.Config)}).check(), "without mutual TLS")
	f((&Config{Addr: "127.0.0.1:0", AdminAddr: ":0"}).check(), "admin port listens on loopback only")
	f(Run(t.Context(), Config{Addr: "127.0.0.1:0", Database: Database{URL: "postgres://u:secret@127.0.0.1:port/"}}), "write it like")
	f(WriteEndOfDay(t.Context(), Database{Dir: t.TempDir()}, nil), "has no ledger")
}
