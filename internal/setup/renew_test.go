package setup

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netbank/internal/pki"
)

const year = 365 * 24 * time.Hour

func TestRenew_OldAndNewCertificatesWorkSideBySide(t *testing.T) {
	f := func(age time.Duration, newAuthority bool) {
		synctest.Test(t, func(t *testing.T) {
			b := newBankFolder(t, threeHosts+" --standby=10.0.0.21 --customer-url=https://pay.bank.example")
			old := b.files
			time.Sleep(age)
			b.run("--renew")
			if bytes.Equal(old[OperatorCA], b.files[OperatorCA]) == newAuthority || !bytes.Equal(b.files[OperatorCA], b.files["nodes/10.0.0.2/operators-ca.pem"]) {
				t.Errorf("after %v, the authority is wrong", age)
			}
			for name, was := range old {
				now := b.files[name]
				certs := pki.Certificates(now)
				if len(certs) == 0 || certs[0].Subject.CommonName == "simulated core" {
					if !bytes.Equal(was, now) && name != "printed" && name != TestPartnerFile {
						t.Errorf("%s has changed", name)
					}
					continue
				}
				cert, before := certs[0], pki.Certificates(was)[0]
				if time.Until(cert.NotAfter) < 2*year || !bytes.Equal(cert.RawSubjectPublicKeyInfo, before.RawSubjectPublicKeyInfo) ||
					cert.Subject.String() != before.Subject.String() || len(cert.IPAddresses) != len(before.IPAddresses) {
					t.Errorf("%s is for %v until %v", name, cert.Subject, cert.NotAfter)
				}
				for _, trusted := range []map[string][]byte{old, b.files} {
					roots := x509.NewCertPool()
					roots.AppendCertsFromPEM(trusted[OperatorCA])
					roots.AppendCertsFromPEM(trusted["ca/partners-ca.pem"])
					if _, err := cert.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: before.ExtKeyUsage}); err != nil && !cert.IsCA {
						t.Errorf("%s: %v", name, err)
					}
				}
			}
			if _, err := tls.X509KeyPair(b.files["haproxy/check.pem"], b.files["haproxy/check.pem"]); err != nil {
				t.Error(err)
			}
			fingerprint, _ := pki.Fingerprint(b.files[TestCert])
			b.has(TestPartnerFile, fingerprint)
		})
	}
	f(year, false)
	f(7*year, true)
}

func TestRenew_KeepsForeignCertificatesAndChangesNothingAfterAnError(t *testing.T) {
	b := newBankFolder(t, threeHosts)
	foreign := string(newBankFolder(t, "").files["haproxy/check.pem"])
	b.save("haproxy/pay.pem", foreign)
	b.run("--renew")
	b.has("haproxy/pay.pem", foreign)
	b.has("printed", "Renew it yourself")
	b.save("nodes/10.0.0.3/partner.pem", "cut")
	before := filesOf(t, b.dir)
	for flag, want := range map[string]string{"--renew": "partner.pem holds no certificate", "--add=10.0.0.4": "takes no other flag"} {
		err := Write(options(t, "--renew", flag, "--dir", b.dir), io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) || !maps.EqualFunc(before, filesOf(t, b.dir), bytes.Equal) {
			t.Errorf("with %s: %v", flag, err)
		}
	}
}

func TestRenew_TheScriptReplacesOnlyFilesThatCameFromTheFolder(t *testing.T) {
	b, root := newBankFolder(t, threeHosts), t.TempDir()
	homes := map[string]string{"haproxy": "10.0.0.10/etc/haproxy"}
	for _, host := range []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"} {
		homes["nodes/"+host] = host + "/etc/netbank"
	}
	for folder, home := range homes {
		if err := os.CopyFS(filepath.Join(root, home), os.DirFS(filepath.Join(b.dir, folder))); err != nil {
			t.Fatal(err)
		}
	}
	const changed = "10.0.0.2/etc/netbank/partner.pem"
	for name, text := range map[string]string{"ssh": `DESTDIR=` + root + `/$1 sh -c "$2"`, "sudo": `shift; "$@"`, "systemctl": `echo "$@"`, changed: ""} {
		if err := os.WriteFile(filepath.Join(root, name), []byte("#!/bin/sh\n"+text), script); err != nil {
			t.Fatal(err)
		}
	}
	b.run("--renew")
	for range 2 {
		cmd := exec.Command("sh", filepath.Join(b.dir, "renew.sh"))
		cmd.Env = []string{"PATH=" + root + ":" + os.Getenv("PATH")}
		if out, err := cmd.CombinedOutput(); err == nil || !bytes.Contains(out, []byte("not renewed: 10.0.0.2;")) || !bytes.Contains(out, []byte("reload haproxy")) {
			t.Fatalf("%v: %s", err, out)
		}
	}
	for name, want := range b.files {
		if home := homes[filepath.Dir(name)]; home != "" {
			file := filepath.Join(home, filepath.Base(name))
			if got, _ := os.ReadFile(filepath.Join(root, file)); bytes.Equal(got, want) == (file == changed) {
				t.Errorf("%s has\n%s", file, got)
			}
		}
	}
}
