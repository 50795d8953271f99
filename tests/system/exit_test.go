//go:build system

package system

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/internal/exit"
	"netbank/tests/programs"
)

// refused starts a bank that cannot run, and wants the exit code and exactly one line, which names what is wrong and
// what to do.
func (r *rig) refused(code int, words ...string) {
	r.T.Helper()
	r.refusedAs(append(r.Dev.BankArgs(), r.Flags...), code, words...)
}

func (r *rig) refusedAs(args []string, code int, words ...string) {
	r.T.Helper()
	log := r.LogFile("refused")
	os.Remove(log)
	p := start(r.T, programs.Lab, log, args...)
	if got := p.Exit(r.T, 30*time.Second); got != code {
		r.T.Errorf("exit code %d, want %d\n%s", got, code, p.Tail())
	}
	text, err := os.ReadFile(log)
	must(r.T, err)
	// What went well until then may stand in the log.
	told := 0
	for line := range bytes.Lines(text) {
		if !bytes.Contains(line, []byte(`"level":"INFO"`)) {
			told++
		}
	}
	if told != 1 {
		r.T.Errorf("not one line:\n%s", text)
	}
	for _, word := range words {
		if !strings.Contains(string(text), word) {
			r.T.Errorf("the line does not say %q: %s", word, text)
		}
	}
}

func TestATakenPortIsToldInOneLine(t *testing.T) {
	r := prepare(t, 2, "fixed:0ms")
	f := func(addr, flag string) {
		t.Helper()
		l, err := net.Listen("tcp", addr)
		must(t, err)
		defer l.Close()
		r.refused(exit.CodeAddress, addr, flag, "address already in use")
	}
	f(r.Dev.CustomerAddr, "--customer-addr")
	f(r.Dev.PartnerAddr, "--partner-addr")
	f(r.Dev.OperatorAddr, "--operator-addr")
	if _, err := os.Stat(filepath.Join(r.Dev.DataDir, "bank", "log")); err == nil {
		t.Error("a journal was made although the bank cannot be reached")
	}
}

// With a wrong time zone, customers and the core would be told a wrong time.
func TestAnUnknownTimeZoneIsToldInOneLine(t *testing.T) {
	r := prepare(t, 2, "fixed:0ms")
	t.Setenv("TZ", "Asia/Shangai")
	r.refused(exit.CodeUsage, "Asia/Shangai", "TZ")
	// Images of containers may have no files with time zones, so the program has its own.
	if text := read(t, programs.Bank); !strings.Contains(text, "Pacific/Chatham") {
		t.Error("the program needs the system's files to know a time zone")
	}
}

func TestADataDirectoryInUseOrUnusableIsToldInOneLine(t *testing.T) {
	r := newRig(t, 2, "fixed:0ms")
	own := r.Dev
	addr := ports.ForTest(t, 3).Addrs
	r.Dev.CustomerAddr, r.Dev.PartnerAddr, r.Dev.OperatorAddr = addr[0], addr[1], addr[2]
	dir := filepath.Join(own.DataDir, "bank")
	r.refused(exit.CodeDirectory, dir, "another")

	// The superuser may write anywhere but into what is no directory.
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, nil, 0o600))
	r.Flags = []string{"--data-dir=" + file}
	r.refused(exit.CodeDirectory, file)
	if !r.Answers(r.Demo.Operator.URL + "/readyz") {
		t.Error("the bank that has the directory was disturbed")
	}
}

// Supervisors start a node again after this exit code, so it comes back by itself once the disk is well.
func TestAStartOnAFullOrReadOnlyDiskIsTriedAgain(t *testing.T) {
	r := newRig(t, 2, "fixed:0ms")
	addr := ports.ForTest(t, 3).Addrs
	r.Dev.CustomerAddr, r.Dev.PartnerAddr, r.Dev.OperatorAddr = addr[0], addr[1], addr[2]
	dir := t.TempDir()
	f := func(flags uintptr, options, why string) {
		t.Helper()
		if err := syscall.Mount("tmpfs", dir, "tmpfs", flags, options); err != nil {
			t.Skipf("a small disk has to be mounted, which only the superuser may: %v", err)
		}
		defer func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }()
		r.Flags = []string{"--data-dir=" + dir}
		r.refused(exit.CodeFatal, dir, why)
		r.Flags = append(r.Flags, "--peer-addr="+ports.ForTest(t, 1).Addrs[0])
		r.refused(exit.CodeFatal, dir, why)
	}
	f(0, "nr_inodes=1", "no space left on device")
	f(syscall.MS_RDONLY, "", "read-only file system")
}

func TestANewerDataDirectoryIsToldInOneLineAndLeftAlone(t *testing.T) {
	r := newRig(t, 2, "fixed:0ms")
	if code := r.Node.Stop(t); code != 0 {
		t.Errorf("the bank ended with %d", code)
	}
	version := filepath.Join(r.Dev.DataDir, "bank", "version")
	old, err := os.ReadFile(version)
	must(t, err)
	newer := []byte("netbank data 99 node 1\n")
	must(t, os.WriteFile(version, newer, 0o600))
	r.refused(exit.CodeNewer, "99", filepath.Dir(version))
	if text, err := os.ReadFile(version); err != nil || !bytes.Equal(text, newer) {
		t.Errorf("the version file was changed: %q (%v)", text, err)
	}
	must(t, os.WriteFile(version, old, 0o600))
	r.Start()
}

// What a person meets who types `netbank-lab dev`.
func TestADemoBankThatCannotRunSaysWhyInOneLine(t *testing.T) {
	r := prepare(t, 2, "fixed:0ms")
	r.StartCore()
	r.Start()
	r.Node.Stop(t)
	r.Core.Stop(t)
	dev := func() []string {
		return []string{
			"dev", "--alone", "--data-dir=" + r.Dev.DataDir, "--customer-addr=" + r.Dev.CustomerAddr, "--partner-addr=" + r.Dev.PartnerAddr, "--operator-addr=" + r.Dev.OperatorAddr,
			"--shop-addr=" + r.Dev.ShopAddr, "--core-addr=" + r.Dev.CoreAddr, "--core-admin=" + r.Dev.CoreAdmin, "--customers=2", "--password-hash=cheap",
		}
	}
	l, err := net.Listen("tcp", r.Dev.ShopAddr)
	must(t, err)
	r.refusedAs(dev(), exit.CodeAddress, r.Dev.ShopAddr, "--shop-addr")
	l.Close()

	version := filepath.Join(r.Dev.DataDir, "bank", "version")
	must(t, os.WriteFile(version, []byte("netbank data 99 node 1\n"), 0o600))
	r.refusedAs(dev(), exit.CodeNewer, "99", "newer")

	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, nil, 0o600))
	r.refusedAs(append(dev(), "--data-dir="+file), exit.CodeDirectory, file, "--data-dir")
}

// The product does not take what is for measuring only.
func TestTheProductRefusesWhatIsForMeasuring(t *testing.T) {
	r := prepare(t, 2, "fixed:0ms")
	f := func(code int, args ...string) {
		t.Helper()
		log := r.LogFile("product")
		os.Remove(log)
		p := start(t, programs.Bank, log, args...)
		if got := p.Exit(t, 30*time.Second); got != code {
			t.Errorf("%v: exit code %d, want %d\n%s", args, got, code, p.Tail())
		}
	}
	f(exit.CodeUsage, "serve", "--data-dir", t.TempDir(), "--password-hash", "cheap")
	f(exit.CodeUsage, "dev")
	f(exit.CodeUsage, "serve")
	f(0, "version")
}
