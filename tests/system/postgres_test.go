//go:build system

package system

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"netbank/tests/long"
	"netbank/tests/programs"
)

// postmaster returns the process ID of the core's private PostgreSQL server; 0 if it has been shut down.
func (r *rig) postmaster() int {
	text, _ := os.ReadFile(filepath.Join(r.Dev.DataDir, "core-postgres", "postgres", "data", "postmaster.pid"))
	first, _, _ := strings.Cut(string(text), "\n")
	pid, _ := strconv.Atoi(first)
	return pid
}

// endOfDayByCommand returns the file that the command of the rig's core writes.
func (r *rig) endOfDayByCommand() []byte {
	r.T.Helper()
	path := filepath.Join(r.T.TempDir(), "end-of-day.csv")
	if out, err := exec.Command(programs.Lab, append(r.Dev.CoreArgs(), "--end-of-day", path)...).CombinedOutput(); err != nil {
		r.T.Fatalf("--end-of-day: %v\n%s", err, out)
	}
	file, err := os.ReadFile(path)
	must(r.T, err)
	return file
}

// Invariants AtMostOneDebit and NothingAcknowledgedIsLost, over mutual TLS, with a core that loses one answer in a
// hundred. The first and the last kill take the database server too.
func TestPostgres_LoadWithLostAnswersAndCrashes(t *testing.T) {
	t.Parallel()
	payments, customers := crashLoad(t)
	r := prepare(t, customers, "")
	r.Dev.Core, r.Dev.CoreLimit = "postgres", 2*time.Second
	must(t, r.Dev.Prepare())
	r.Open()
	const faults = `{"dropAnswers":0.01}`
	r.Faults(faults)
	kills := 0
	r.payThroughCrashes(payments, crashingCore{
		kill: func() {
			if kills++; kills != 2 {
				if pid := r.postmaster(); pid <= 1 || syscall.Kill(pid, syscall.SIGKILL) != nil {
					t.Fatalf("cannot kill the database server, process %d", pid)
				}
			}
			r.Core.Kill()
		},
		start:    func() { r.StartCore(); r.Faults(faults) },
		endOfDay: r.endOfDayByCommand,
	})
	if code := r.Core.Stop(t); code != 0 || r.postmaster() != 0 {
		t.Errorf("the core ended with %d, and left the database server %d\n%s", code, r.postmaster(), r.Core.Tail())
	}
}

// What `make run CORE=postgres NODES=3` starts. It refunds, too.
func TestPostgres_TheDemoClusterPaysOverMutualTLS(t *testing.T) {
	long.Only(t)
	t.Parallel()
	r := newDemo(t, 60, "its ledger in PostgreSQL", "--core=postgres", "--core-model=ps", "--nodes=3")
	t.Cleanup(func() { r.Node.Stop(t) })
	l := r.startLoad(4)
	r.Await("payments", func() bool { return l.settled.Load() >= 10 }, r.Node)
	l.finish()
	r.refundsWork()

	roots := x509.NewCertPool()
	if text, err := os.ReadFile(filepath.Join(r.Dev.DataDir, "core-pki", "ca.pem")); err != nil || !roots.AppendCertsFromPEM(text) {
		t.Fatalf("the core's authority: %v", err)
	}
	admitted := func(dir, name string) bool {
		var shown tls.Certificate
		if name != "" {
			var err error
			base := filepath.Join(r.Dev.DataDir, dir, name)
			if shown, err = tls.LoadX509KeyPair(base+".pem", base+"-key.pem"); err != nil {
				t.Fatal(err)
			}
		}
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{
			RootCAs: roots, GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &shown, nil },
		}}}
		resp, err := client.Get("https://" + r.Dev.CoreAddr + "/v1/health")
		if err == nil {
			resp.Body.Close()
		}
		return err == nil
	}
	if bank, partner, stranger := admitted("core-pki", "bank"), admitted("pki", "partner"), admitted("", ""); !bank || partner || stranger {
		t.Errorf("the core admits the bank: %v, a partner: %v, a client without a certificate: %v", bank, partner, stranger)
	}
	if code := r.Node.Stop(t); code != 0 || r.postmaster() != 0 {
		t.Errorf("the demo ended with %d, and left the database server %d\n%s", code, r.postmaster(), r.Node.Tail())
	}
}
