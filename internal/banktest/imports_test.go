package banktest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/bench/demo"
	"netbank/cluster/kek"
	"netbank/frontend/ops"
)

const (
	firstPassword, otherPassword = "six-herons-by-the-lake", "seven-cranes-over-the-bay"
	phoneA, phoneB, phoneC       = "+8613900000001", "+8613900000002", "+8613900000003"
)

// customerLine returns a line of the nightly file, after replacements.
func customerLine(id int, oldNew ...string) string {
	const format = `{"id":%d,"username":"u%[1]d","name":"Lin","tier":1,"password":%q,"phone":%q,"accounts":[{"number":"77%[1]d","currency":"CNY"}]}` + "\n"
	return strings.NewReplacer(oldNew...).Replace(fmt.Sprintf(format, id, firstPassword, phoneA))
}

func partnerLine(key, more string) string {
	return fmt.Sprintf(`{"id":7,"name":"Shop","redirectURIs":["https://shop.example/"],"fingerprints":[%q]%s}`, strings.Repeat(key, 64), more)
}

func (b *Bank) does(command string, words ...string) string {
	b.T.Helper()
	return b.Operate(0, strings.Fields(command+" --reason test --yes"), words...)
}

func (b *Bank) imports(code int, kind, text, flags string, words ...string) string {
	b.T.Helper()
	return b.Operate(code, append([]string{kind, "import", b.File(kind, text)}, strings.Fields(flags)...), words...)
}

func (b *Bank) signsIn(username, password string, want bool) {
	b.T.Helper()
	c, err := b.Site.NewCustomer(demo.Identity{Username: username, Password: password, TOTP: b.Demo.Customers[0].TOTP})
	must(b.T, err)
	if err := c.SignIn(); (err == nil) != want {
		b.T.Errorf("%s signs in with %q: %v; want success: %v", username, password, err, want)
	}
}

// replaceKey replaces the key-encryption key, and deletes the old one.
func (b *Bank) replaceKey() {
	path := b.Demo.Path("kek")
	_, err := kek.Add(path)
	must(b.T, err)
	time.Sleep(time.Minute)
	keys, err := os.ReadFile(path)
	must(b.T, err)
	must(b.T, os.WriteFile(path, []byte(strings.Fields(string(keys))[1]+"\n"), 0o600))
	b.Restart()
}

func TestImport_AnUnchangedLineWritesNothing(t *testing.T) {
	Run(t, func(b *Bank) {
		applied := func() uint64 {
			var status ops.Status
			must(t, json.Unmarshal([]byte(b.Operate(0, []string{"status", "--json"})), &status))
			return status.Applied
		}
		customers := customerLine(101) + customerLine(102, `"tier"`, `"resetPassword":true,"samePerson":true,"tier"`) + customerLine(103)
		partner := partnerLine("a", `,"webhookSecret":"whsec_`+strings.Repeat("A", 32)+`"`)
		b.Import("customers", customers)
		b.Import("partners", partner)
		b.does("customers recover u103 --phone " + phoneB)
		b.Restart()
		time.Sleep(time.Minute + 10*time.Millisecond)
		before := applied()
		b.imports(0, "customers", customers, "--json", `"unchanged":3`)
		b.imports(0, "partners", partner, "--json", `"unchanged":1`)
		if entries := applied() - before; entries != 2 {
			t.Errorf("%d entries were written; want the two audit events", entries)
		}
	})
}

func TestImport_ARevokedCredentialNeverReturns_AlsoUnderAnotherKey(t *testing.T) {
	Run(t, func(b *Bank) {
		b.Import("customers", customerLine(101))
		b.does("customers recover u101 --phone " + phoneB)
		b.replaceKey()

		stolen := customerLine(101, `"tier"`, `"resetPassword":true,"resetPhone":true,"tier"`)
		b.imports(1, "customers", stolen, "--strict", "a revoked one")
		b.Import("customers", stolen, "the password is not replaced", "the phone is not replaced")
		b.signsIn("u101", firstPassword, false)
		b.Import("customers", customerLine(101, phoneA, phoneB))
		b.Import("customers", customerLine(101, phoneA, phoneC), "phones replaced: 1")
		b.Import("customers", stolen, "the phone is not replaced")
		b.Import("customers", strings.Replace(stolen, firstPassword, otherPassword, 1), "passwords replaced: 1")
		b.signsIn("u101", otherPassword, true)
	})
}

func TestImport_ALockRevokesReplacedCertificates(t *testing.T) {
	Run(t, func(b *Bank) {
		for _, key := range []string{"a", "b", "a"} { // without a lock, a mistake can be undone
			b.Import("partners", partnerLine(key, ""))
		}
		b.does("partners lock 7")
		b.Import("partners", partnerLine("c", ""), "partner 7: new fingerprint cccc")
		b.imports(1, "partners", partnerLine("a", ""), "", "a lock has revoked")
		b.does("partners unlock 7")
		b.imports(1, "partners", partnerLine("a", ""), "", "a lock has revoked")
		b.imports(1, "partners", partnerLine("b", ""), "", "a lock has revoked")
		b.imports(0, "partners", partnerLine("c", ""), "--json", `"unchanged":1`)
	})
}

func TestImport_AMissingFieldNeverWidensSilently(t *testing.T) {
	Run(t, func(b *Bank) {
		var all string
		for id := range ops.ImportActsMax + 20 {
			all += customerLine(1000 + id)
		}
		b.Import("customers", all)
		all = strings.ReplaceAll(all, `"tier":1,`, "")
		b.imports(1, "customers", all, "--strict", "customer 1000: the line has no tier", "nothing was changed")
		table := "id,username,name,tier,password,phone,account,currency\n1000,u1000,Lin,%s," + firstPassword + "," + phoneA + ",771000,CNY\n"
		b.imports(1, "customers", fmt.Sprintf(table, ""), "--strict", "the line has no tier")
		b.imports(0, "customers", fmt.Sprintf(table, "0"), "--strict --dry-run", "line 2: customer 1000: tier 1 to 0")
		said, audit := b.Import("customers", all), b.Operate(0, []string{"audit"})
		for id := 1000; id < 1000+ops.ImportActsMax+20; id++ {
			if !strings.Contains(said, fmt.Sprintf("customer %d: tier 1 to 0", id)) || !strings.Contains(audit, fmt.Sprint(" ", id)) {
				t.Fatalf("customer %d is not named:\n%s\n%s", id, said, audit)
			}
		}

		secret := `,"webhookSecret":"whsec_` + strings.Repeat("A", 32) + `"`
		b.Import("partners", partnerLine("a", secret+`,"webhookSignatures":"symmetric","debitsPerSecond":5`))
		b.imports(1, "partners", partnerLine("a", secret+`,"debitsPerSecond":5`), "--strict", "the line has no webhookSignatures")
		b.Import("partners", partnerLine("a", secret), "debitsPerSecond 5 to 1000; webhookSignatures symmetric to both")
	})
}

func TestImport_WideningLinesWaitForASecondOperator(t *testing.T) {
	Run(t, func(b *Bank) {
		tokens := b.T.TempDir()
		as := func(name string, code int, command string, words ...string) string {
			t.Helper()
			return b.OperateAt(b.Dev.OperatorAddr, filepath.Join(tokens, name), code, strings.Fields(command+" --reason test"), words...)
		}
		approval := regexp.MustCompile(`approvals approve \d+`).FindString
		nightly := customerLine(101) + customerLine(102) + customerLine(103) + customerLine(104)
		b.Import("customers", nightly)
		for _, name := range []string{"ann", "bob"} {
			b.does("operators add " + name + " --role operator --out " + filepath.Join(tokens, name))
		}
		b.does("approvals on")
		b.Operate(0, []string{"status"}, "approvals on --imports")
		b.does("approvals on --imports")
		b.does("approvals on") // it ends nothing
		b.Import("customers", customerLine(104, `{"number":"77104","currency":"CNY"}`, ""))

		text := customerLine(101, firstPassword, otherPassword, phoneA, phoneB) + customerLine(102, `"tier":1`, `"tier":0`) + customerLine(103, "77103", "77101") +
			customerLine(105) + customerLine(106, "77106", "077102") + customerLine(107, "77107", "77104")
		run := "customers import " + b.File("customers", text)
		b.imports(1, "customers", text, "", "imported 1, rejected 5", "is no person")
		b.signsIn("u105", firstPassword, true)
		said := as("ann", 75, run, "waiting for a second operator 5")
		b.Import("customers", customerLine(102, "Lin", "Lin Hai")) // it widens nothing, so the request stays
		digest := regexp.MustCompile(`digest \w+`).FindString(said)
		as("ann", 75, run, approval(said))
		as("ann", 1, approval(said)+" --yes")
		b.Restart()
		as("bob", 0, run+" --dry-run", digest)
		as("bob", 0, approval(said)+" --yes", digest, "101: new password; new phone", "102: tier 1 to 0", "103: accounts added 1", "106: is new", "107: is new")
		as("ann", 75, "customers import "+b.File("other", customerLine(101, phoneA, phoneC)))
		b.signsIn("u101", otherPassword, false)
		as("ann", 0, run, "imported 6")
		b.signsIn("u101", otherPassword, true)
		b.Operate(0, []string{"audit"}, "customer 102: tier 1 to 0")

		// An approval is used up.
		raise := "customers import " + b.File("raise", customerLine(105, `"tier":1`, `"tier":0`))
		as("bob", 75, raise)
		as("bob", 0, approval(as("ann", 75, raise))+" --yes")
		as("ann", 0, raise)
		b.Import("customers", customerLine(105))
		as("ann", 75, raise)
	})
}
