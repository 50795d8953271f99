package setup

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"netbank/internal/cli"
)

// standIns simulate machines for deploy.sh: each is a directory, and a node runs while it has the file "running".
// The words typo, crashes and deaf in netbank.yaml fail the check, the start and the readiness. Time passes only when it is read.
var standIns = map[string]string{
	"ssh":     `export DESTDIR=$root/$1; shift; exec sh -c "$*"`,
	"sudo":    `shift; exec "$@"`,
	"runuser": `shift 3; exec "$@"`,
	"date":    `printf %99s >>"$root/clock"; wc -c <"$root/clock"`,
	"systemctl": `cd "$DESTDIR"; case "$*" in
		*is-active*) [ -e running ] ;;
		stop*) rm running && echo "-${DESTDIR##*/}" >>"$root/acts" ;;
		start*) ! grep -q crashes etc/netbank/netbank.yaml || exit 1; [ -e running ] || echo "+${DESTDIR##*/}" >>"$root/acts"; : >running ;;
		esac`,
	"netbank": `case $1 in
		--version) cat "$DESTDIR/version" 2>/dev/null || echo "netbank 100.0.0, go1.27" ;;
		config) ! grep typo "$4" && sed -n 's/# jornal/data-dir: it will be created/p' "$4" ;;
		status) [ ! -e "$root/refused" ] || exit 77; host=${3#https://}; cd "$root/${host%:*}" && [ -e running ] && ! grep deaf etc/netbank/netbank.yaml ;;
		cluster) [ ! -e "$root/no-spare" ] ;;
		esac`,
	"useradd": "", "chown": "", "journalctl": "", "sleep": "",
}

// machines are those of a bank's folder.
type machines struct {
	*bankFolder
	root string
}

// newMachines starts a bank with the coordinators a, b and c.
func newMachines(t *testing.T) *machines {
	m := &machines{newBankFolder(t, "--hosts=a,b,c --core-addr=127.0.0.1:8583"), t.TempDir()}
	m.putStandIns()
	m.deploy("+a +b +c", "")
	return m
}

func (m *machines) putStandIns() {
	for name, text := range standIns {
		m.put(name, "#!/bin/sh\n"+text+"\n")
	}
}

func (m *machines) put(name, text string) {
	m.Helper()
	if err := os.WriteFile(filepath.Join(m.root, name), []byte(text), script); err != nil {
		m.Fatal(err)
	}
}

func (m *machines) remove(name string) {
	m.Helper()
	if err := os.Remove(filepath.Join(m.root, name)); err != nil {
		m.Fatal(err)
	}
}

func (m *machines) holds(name, want string) {
	m.Helper()
	if got, err := os.ReadFile(filepath.Join(m.root, name)); string(got) != want {
		m.Errorf("%s has %q, want %q: %v", name, got, want, err)
	}
}

// set ends the settings of some folders with a comment.
func (m *machines) set(comment string, hosts ...string) {
	for _, host := range hosts {
		name := "nodes/" + host + "/" + NodeFile
		m.save(name, string(m.files[name])+"# "+comment+"\n")
	}
}

func (m *machines) script(name string, args ...string) ([]byte, error) {
	cmd := exec.Command("sh", append([]string{filepath.Join(m.dir, name)}, args...)...)
	cmd.Env = []string{"root=" + m.root, "PATH=" + m.root + ":" + os.Getenv("PATH")}
	return cmd.CombinedOutput()
}

// deploy runs deploy.sh, and compares the stops (-) and starts (+). failure is a part of the output; empty: it must succeed.
func (m *machines) deploy(acts, failure string, folders ...string) {
	m.Helper()
	m.put("acts", "")
	out, err := m.script("deploy.sh", folders...)
	done, _ := os.ReadFile(filepath.Join(m.root, "acts"))
	got := strings.Join(strings.Fields(string(done)), " ")
	if got != acts || (err != nil) != (failure != "") || !strings.Contains(string(out), failure) {
		m.Fatalf("did %q, want %q and the failure %q: %v\n%s", got, acts, failure, err, out)
	}
}

func TestDeploy_KnowsWhatRenewHasInstalled(t *testing.T) {
	m := newMachines(t)
	m.run("--renew")
	if out, err := m.script("renew.sh"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	m.put("a/etc/netbank/partner.pem", "from a public authority")
	m.deploy("", "", "nodes/a")
}

func TestDeploy_GivesNoFileToAnEarlierRelease(t *testing.T) {
	m := newMachines(t)
	m.set("for the new release", "a", "b", "c")
	m.put("a/version", cli.Version())
	m.put("b/version", "netbank 0.6.12, go1.27")
	m.deploy("", "is netbank 0.6.12, but nodes/b is for "+minorRelease())
	m.deploy("-a +a", "", "nodes/a")
	m.holds("b/etc/netbank/"+NodeFile, string(m.files["nodes/b/"+NodeFile]))
}

func TestDeploy_WantsOneActiveBalancer_AndCanLeaveOutADeadOne(t *testing.T) {
	m := &machines{newBankFolder(t, "--hosts=a --balancer=10.0.0.11,10.0.0.12 --virtual-ip=10.0.0.10"), t.TempDir()}
	m.putStandIns()
	m.save("haproxy/install.sh", `[ "$1" = check ] || echo "+$machine" >>"$root/acts"`)
	f := func(ip, failure string) {
		t.Helper()
		m.put("ip", "#!/bin/sh\n"+ip)
		m.deploy("+10.0.0.11 +10.0.0.12", failure, "haproxy")
	}
	f(`echo "$DESTDIR" | grep '12$'`, "")
	f("echo eth0", "10.0.0.10 is on 10.0.0.11 10.0.0.12")
	f("", "10.0.0.10 is on no balancer")
	m.deploy("+10.0.0.12", "", "10.0.0.12")
	m.put("ip", "#!/bin/sh\necho \"$DESTDIR\" | grep '11$'")
	m.deploy("+10.0.0.12 +10.0.0.11", "", "haproxy")
}
