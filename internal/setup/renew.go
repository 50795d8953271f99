package setup

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"netbank/internal/pki"
)

// issuedFiles are the names of the files in which init puts certificates. The simulated core's is pinned, and never ends.
var issuedFiles = []string{
	operatorsCA + ".pem", partnersCA + ".pem", "operator.pem", "partner.pem", "check.pem", "pay.pem", "monitoring.pem",
	path.Base(OperatorCert), path.Base(TestCert),
}

var certificateBlock = regexp.MustCompile(`(?s)-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----\r?\n?`)

// renew signs the certificates that init has issued again. Keys and names stay, so old and new ones work side by side, and the
// machines can get them in any order.
func (c *hostChange) renew() {
	folders := []string{"ca", "operator", HAProxyFolder, "prometheus", "test"}
	for _, n := range slices.Concat(c.plan.Nodes, c.plan.Standbys) {
		folders = append(folders, n.Folder)
	}
	c.Renewed = map[string][]string{}
	successors := map[string]string{} // so that the copies of an authority stay alike
	for _, folder := range folders {
		for _, file := range issuedFiles {
			name := path.Join(folder, file)
			info, err := os.Stat(filepath.Join(c.plan.Dir, name))
			if os.IsNotExist(err) {
				continue
			}
			old := c.read(name)
			if len(pki.Certificates([]byte(old))) == 0 {
				c.fail(fmt.Errorf("%s holds no certificate in PEM form; restore it from your copy of the folder", name))
				return
			}
			text := certificateBlock.ReplaceAllStringFunc(old, func(block string) string {
				for _, cert := range pki.Certificates([]byte(block)) {
					successors[block] = cmp.Or(successors[block], c.successor(name, cert))
				}
				return cmp.Or(successors[block], block)
			})
			if text == old {
				continue
			}
			c.write(name, info.Mode().Perm(), []byte(text))
			c.Renewed[folder] = append(c.Renewed[folder], file)
			if name == TestCert {
				c.renewTestPartner(old, text)
			}
		}
	}
}

func (c *hostChange) renewScript() {
	c.write("renew.sh", script, c.render("renew.sh", struct {
		*plan
		IssuedFiles []string
	}{c.plan, issuedFiles}))
}

// successor returns the certificate that takes the place of one in a file, in PEM form; empty: it stays.
func (c *hostChange) successor(file string, old *x509.Certificate) string {
	years := certificateYears
	if old.IsCA {
		// Partners must be given a renewed authority. So that is done seldom, and leaves them years for it.
		if years = authorityYears; old.NotAfter.After(time.Now().AddDate(2*certificateYears, 0, 0)) {
			return ""
		}
	}
	for _, by := range []*pki.Authority{c.operators, c.partners} {
		if by.Signed(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: old.Raw})) {
			text, err := by.Renew(old, years)
			c.fail(err)
			return string(text)
		}
	}
	c.note("%s: %q is not from an authority in ca. Renew it yourself before %s.", file, old.Subject, old.NotAfter.Format(time.DateOnly))
	return ""
}

// renewTestPartner puts the new fingerprint into the test partner's record.
func (c *hostChange) renewTestPartner(oldCert, newCert string) {
	from, oldErr := pki.Fingerprint([]byte(oldCert))
	to, err := pki.Fingerprint([]byte(newCert))
	c.fail(cmp.Or(oldErr, err))
	c.write(TestPartnerFile, public, []byte(strings.ReplaceAll(c.read(TestPartnerFile), from, to)))
}
