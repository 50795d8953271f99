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
	"netbank/internal/agent"
	"netbank/tests/programs"
)

// refused starts a bank that cannot run, and wants the exit code and exactly one line, which names what is wrong and
// what to do.
func (r *rig) refused(code int, words ...string) {
	r.t.Helper()
	r.refusedAs(append(r.dev.BankArgs(), r.bankArgs...), code, words...)
}

func (r *rig) refusedAs(args []string, code int, words ...string) {
	r.t.Helper()
	log := r.log("refused")
	os.Remove(log)
	p := start(r.t, programs.Lab, log, args...)
	if got := p.exit(r.t, 30*time.Second); got != code {
		r.t.Errorf("exit code %d, want %d\n%s", got, code, p.tail())
	}
	text, err := os.ReadFile(log)
	if err != nil {
		r.t.Fatal(err)
	}
	// What went well until then may stand in the log.
	told := 0
	for line := range bytes.Lines(text) {
		if !bytes.Contains(line, []byte(`"level":"INFO"`)) {
			told++
		}
	}
	if told != 1 {
		r.t.Errorf("not one line:\n%s", text)
	}
	for _, word := range words {
		if !strings.Contains(string(text), word) {
			r.t.Errorf("the line does not say %q: %s", word, text)
		}
	}
}

func TestATakenPortIsToldInOneLine(t *testing.T) {
	r := prepare(t, 2, "fixed:0ms")
	f := func(addr, flag string) {
		t.Helper()
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		r.refused(agent.ExitAddress, addr, flag, "address already in use")
	}
	f(r.dev.CustomerAddr, "--customer-addr")
	f(r.dev.PartnerAddr, "--partner-addr")
	f(r.dev.OperatorAddr, "--operator-addr")
	if _, err := os.Stat(filepath.Join(r.dev.DataDir, "bank", "log")); err == nil {
		t.Error("a journal was made although the bank cannot be reached")
	}
}

// With a wrong time zone, customers and the core would be told a wrong time.
func TestAnUnknownTimeZoneIsToldInOneLine(t *testing.T) {
	r := prepare(t, 2, "fixed:0ms")
	t.Setenv("TZ", "Asia/Shangai")
	r.refused(agent.ExitUsage, "Asia/Shangai", "TZ")
	// Images of containers may have no files with time zones, so the program has its own.
	if text := read(t, programs.Bank); !strings.Contains(text, "Pacific/Chatham") {
		t.Error("the program needs the system's files to know a time zone")
	}
}

func TestADataDirectoryInUseOrUnusableIsToldInOneLine(t *testing.T) {
	r := newRig(t, 2, "fixed:0ms")
	own := r.dev
	addr := ports.ForTest(t, 3).Addrs
	r.dev.CustomerAddr, r.dev.PartnerAddr, r.dev.OperatorAddr = addr[0], addr[1], addr[2]
	dir := filepath.Join(own.DataDir, "bank")
	r.refused(agent.ExitDirectory, dir, "another")

	// The superuser may write anywhere but into what is no directory.
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r.bankArgs = []string{"--data-dir=" + file}
	r.refused(agent.ExitDirectory, file)
	if !r.answers(r.demo.Operator.URL + "/readyz") {
		t.Error("the bank that has the directory was disturbed")
	}
}

// Supervisors start a node again after this exit code, so it comes back by itself once the disk is well.
func TestAStartOnAFullOrReadOnlyDiskIsTriedAgain(t *testing.T) {
	r := newRig(t, 2, "fixed:0ms")
	addr := ports.ForTest(t, 3).Addrs
	r.dev.CustomerAddr, r.dev.PartnerAddr, r.dev.OperatorAddr = addr[0], addr[1], addr[2]
	dir := t.TempDir()
	f := func(flags uintptr, options, why string) {
		t.Helper()
		if err := syscall.Mount("tmpfs", dir, "tmpfs", flags, options); err != nil {
			t.Skipf("a small disk has to be mounted, which only the superuser may: %v", err)
		}
		defer func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }()
		r.bankArgs = []string{"--data-dir=" + dir}
		r.refused(agent.ExitFatal, dir, why)
		r.bankArgs = append(r.bankArgs, "--peer-addr="+ports.ForTest(t, 1).Addrs[0])
		r.refused(agent.ExitFatal, dir, why)
	}
	f(0, "nr_inodes=1", "no space left on device")
	f(syscall.MS_RDONLY, "", "read-only file system")
}

func TestANewerDataDirectoryIsToldInOneLineAndLeftAlone(t *testing.T) {
	r := newRig(t, 2, "fixed:0ms")
	if code := r.bank.stop(t); code != 0 {
		t.Errorf("the bank ended with %d", code)
	}
	version := filepath.Join(r.dev.DataDir, "bank", "version")
	old, err := os.ReadFile(version)
	if err != nil {
		t.Fatal(err)
	}
	newer := []byte("netbank data 99 node 1\n")
	if err := os.WriteFile(version, newer, 0o600); err != nil {
		t.Fatal(err)
	}
	r.refused(agent.ExitNewer, "99", filepath.Dir(version))
	if text, err := os.ReadFile(version); err != nil || !bytes.Equal(text, newer) {
		t.Errorf("the version file was changed: %q (%v)", text, err)
	}
	if err := os.WriteFile(version, old, 0o600); err != nil {
		t.Fatal(err)
	}
	r.startBank()
}

// What a person meets who types `netbank-lab dev`.
func TestADemoBankThatCannotRunSaysWhyInOneLine(t *testing.T) {
	r := prepare(t, 2, "fixed:0ms")
	r.startCore()
	r.startBank()
	r.bank.stop(t)
	r.core.stop(t)
	dev := func() []string {
		return []string{
			"dev", "--alone", "--data-dir=" + r.dev.DataDir, "--customer-addr=" + r.dev.CustomerAddr, "--partner-addr=" + r.dev.PartnerAddr, "--operator-addr=" + r.dev.OperatorAddr,
			"--shop-addr=" + r.dev.ShopAddr, "--core-addr=" + r.dev.CoreAddr, "--core-admin=" + r.dev.CoreAdmin, "--customers=2", "--password-hash=cheap",
		}
	}
	l, err := net.Listen("tcp", r.dev.ShopAddr)
	if err != nil {
		t.Fatal(err)
	}
	r.refusedAs(dev(), agent.ExitAddress, r.dev.ShopAddr, "--shop-addr")
	l.Close()

	version := filepath.Join(r.dev.DataDir, "bank", "version")
	if err := os.WriteFile(version, []byte("netbank data 99 node 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	r.refusedAs(dev(), agent.ExitNewer, "99", "newer")

	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r.refusedAs(append(dev(), "--data-dir="+file), agent.ExitDirectory, file, "--data-dir")
}

// The product does not take what is for measuring only.
func TestTheProductRefusesWhatIsForMeasuring(t *testing.T) {
	r := prepare(t, 2, "fixed:0ms")
	f := func(code int, args ...string) {
		t.Helper()
		log := r.log("product")
		os.Remove(log)
		p := start(t, programs.Bank, log, args...)
		if got := p.exit(t, 30*time.Second); got != code {
			t.Errorf("%v: exit code %d, want %d\n%s", args, got, code, p.tail())
		}
	}
	f(agent.ExitUsage, "serve", "--data-dir", t.TempDir(), "--password-hash", "cheap")
	f(agent.ExitUsage, "dev")
	f(agent.ExitUsage, "serve")
	f(0, "version")
}
