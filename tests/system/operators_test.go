//go:build system

package system

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"netbank/bench/ports"
	"netbank/frontend/ops"
	"netbank/tests/programs"
)

// namedOperators is a cluster in which only the first coordinator has --scale-approval. Of its two workers, one has the
// certificates that `netbank init` has written to dir.
type namedOperators struct {
	*testCluster
	coordinators []*testNode
	plain        []*testNode // the coordinators and the other worker
	secure       *testNode
	dir          string
}

func TestOperatorsHaveNames(t *testing.T) {
	o := &namedOperators{testCluster: prepareCluster(t, 2), dir: filepath.Join(t.TempDir(), "bank")}
	o.coordinators = slices.Clone(o.addFounders())
	o.coordinators[0].args = append(o.coordinators[0].args, "--scale-approval")
	o.open(o.coordinators...)
	o.says(t, 0, "Wrote", "init", "--dir", o.dir)
	node := filepath.Join(o.dir, "nodes", "localhost")
	o.secure = o.invite("secure", ops.RoleWorker, 1, ports.ForTest(t, 3).Addrs, "--operator-key", filepath.Join(node, "operator-key.pem"),
		"--operator-cert", filepath.Join(node, "operator.pem"), "--operator-ca", filepath.Join(node, "operators-ca.pem"))
	o.launch(o.secure)
	o.plain = append(slices.Clone(o.coordinators), o.works("worker"))
	o.await("the rule", func() bool {
		out, _ := netbankSays(o.byCertificate("operator/me", "approvals")...)
		return strings.Contains(out, "Approval is on")
	}, o.secure.process)

	_ = t.Run("the rule holds under a leader without the flag", o.ruleHolds) &&
		t.Run("the files of init are one person", o.initIsOnePerson) &&
		t.Run("a third operator needs two", o.thirdNeedsTwo) &&
		t.Run("pages without sign-in name nobody", o.pagesNameNobody) &&
		t.Run("support only looks up and blocks", o.supportBlocks) &&
		t.Run("a removed operator is out everywhere", o.removedIsOut) &&
		t.Run("a sign-out and the end of the rule survive a restart", o.restart) &&
		t.Run("a token reads the status without a quorum", o.noQuorum)
}

func netbankSays(args ...string) (out string, code int) {
	cmd := exec.Command(programs.Bank, args...)
	text, _ := cmd.CombinedOutput()
	return string(text), cmd.ProcessState.ExitCode()
}

func (o *namedOperators) says(t *testing.T, code int, pattern string, args ...string) {
	t.Helper()
	if out, got := netbankSays(args...); got != code || !regexp.MustCompile(pattern).MatchString(out) {
		t.Fatalf("%q: exit code %d, want %d and %q:\n%s", args, got, code, pattern, out)
	}
}

// tokenFile returns the file with a personal token, or with the shared one.
func (o *namedOperators) tokenFile(name string) string {
	if name == "shared" {
		return o.dev.OperatorTokenFile()
	}
	return filepath.Join(o.dir, name+".token")
}

func (o *namedOperators) by(name string, at *testNode, args ...string) []string {
	return append(args, "--operator", "http://"+at.Operator, "--operator-token-file", o.tokenFile(name))
}

// byCertificate sends the shared token and a certificate of init.
func (o *namedOperators) byCertificate(pair string, args ...string) []string {
	cert, key := filepath.Join(o.dir, pair+".pem"), filepath.Join(o.dir, pair+"-key.pem")
	if _, err := os.Stat(key); err != nil {
		key = cert
	}
	return append(args, "--operator", "https://"+strings.Replace(o.secure.Operator, "127.0.0.1", "localhost", 1),
		"--operator-token-file", o.tokenFile("shared"),
		"--operator-ca", filepath.Join(o.dir, "operator", "operators-ca.pem"), "--operator-cert", cert, "--operator-key", key)
}

func agreed(args ...string) []string { return append(args, "--yes", "--reason=a secret reason") }

func (o *namedOperators) adding(name, role string) []string {
	return agreed("operators", "add", name, "--role", role, "--out", o.tokenFile(name))
}

// browse asks for a page, or sends a form, and follows no redirect.
func browse(t *testing.T, at *testNode, path, session string, form url.Values) (*http.Response, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+at.Operator+path, strings.NewReader(form.Encode()))
	if err != nil {
		t.Fatal(err)
	}
	if r.AddCookie(&http.Cookie{Name: "netbank-console-" + r.URL.Port(), Value: session}); form != nil {
		r.Method = http.MethodPost
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	page, _ := io.ReadAll(resp.Body)
	return resp, string(page)
}

// signIn returns the cookie of a session, which all nodes take.
func (o *namedOperators) signIn(t *testing.T, name string) (session string) {
	t.Helper()
	token, _ := os.ReadFile(o.tokenFile(name))
	resp, page := browse(t, o.plain[3], "/sign-in", "", url.Values{"token": {string(token)}})
	if len(resp.Cookies()) == 0 {
		t.Fatalf("%s cannot sign in:\n%s", name, page)
	}
	o.opens(t, resp.Cookies()[0].Value, http.StatusOK)
	return resp.Cookies()[0].Value
}

func (o *namedOperators) opens(t *testing.T, session string, status int) {
	t.Helper()
	for _, n := range o.plain {
		if resp, _ := browse(t, n, "/support", session, nil); resp.StatusCode != status {
			t.Fatalf("%s answers the session with %d, want %d", n.Name, resp.StatusCode, status)
		}
	}
}

func (o *namedOperators) ruleHolds(t *testing.T) {
	if o.leader() == o.coordinators[0] {
		o.await("another leader", func() bool {
			netbankSays(o.by("shared", o.coordinators[0], agreed("cluster", "lead")...)...)
			return o.leader() != o.coordinators[0]
		})
	}
	o.says(t, 0, "A second operator must approve", o.byCertificate("operator/me", agreed("scale", "level", "reserve")...)...)
	var s ops.Scale
	if err := o.call(o.leader(), http.MethodGet, "/api/v1/scale", nil, &s); err != nil || s.Level.Value != 0 || s.Level.Pending == nil {
		t.Fatalf("the level is %+v (%v)", s.Level, err)
	}
}

func (o *namedOperators) initIsOnePerson(t *testing.T) {
	approve := agreed("scale", "approve", "level")
	o.says(t, 1, `"prometheus" is no person`, o.byCertificate("prometheus/monitoring", approve...)...)
	o.says(t, 1, `"haproxy" is no person`, o.byCertificate("haproxy/check", approve...)...)
	o.says(t, 1, "token is no person", o.by("shared", o.plain[3], approve...)...)
	o.says(t, 0, "Done", o.by("shared", o.plain[3], o.adding("sue", "support")...)...)
	o.says(t, 0, "Done", o.by("shared", o.plain[3], o.adding("annika", "operator")...)...)
	o.says(t, 1, "may also have your personal token", o.by("annika", o.plain[3], approve...)...)
}

func (o *namedOperators) thirdNeedsTwo(t *testing.T) {
	o.says(t, 0, "Done", o.by("annika", o.plain[0], o.adding("boris", "operator")...)...)
	o.says(t, 1, "token is no person", o.by("shared", o.plain[1], o.adding("cat", "operator")...)...)
	o.says(t, 0, "(?s)approvals approve 1 .*Nothing has changed yet", o.by("annika", o.plain[3], o.adding("cat", "operator")...)...)
	o.says(t, 77, "token", o.by("cat", o.plain[3], "operators")...)
	o.says(t, 1, "your own request", o.by("annika", o.plain[1], agreed("approvals", "approve", "1")...)...)
	o.says(t, 0, `1 +operator-add \(cat, operator\) +annika`, o.by("boris", o.plain[2], "approvals", "list")...)
	o.says(t, 0, "Done", o.by("boris", o.plain[2], agreed("approvals", "approve", "1")...)...)
	o.says(t, 0, `operator-add \(cat, operator\) +annika, and boris`, o.by("cat", o.plain[3], "audit")...)
	o.says(t, 0, `sue +support`, o.by("cat", o.plain[3], "operators", "list")...)
}

func (o *namedOperators) pagesNameNobody(t *testing.T) {
	worker := fmt.Sprint(o.number(o.plain[3]))
	o.says(t, 0, "", o.by("annika", o.plain[0], agreed("scale", "level", "reserve")...)...)
	o.says(t, 0, "Done", o.by("boris", o.plain[0], agreed("scale", "approve", "level")...)...)
	o.says(t, 0, "", o.by("annika", o.plain[0], agreed("scale", "level", "normal")...)...)
	o.says(t, 0, "", o.by("annika", o.plain[0], agreed("node", "drain", worker)...)...)
	o.await("the drain", func() bool { return !o.answers(o.plain[3].ReadyURL()) })
	names, session := regexp.MustCompile(`annika|boris|a secret reason`), o.signIn(t, "cat")
	for _, n := range o.plain {
		for _, path := range []string{"/", "/cluster", "/scale", "/readyz?verbose", "/metrics"} {
			if _, page := browse(t, n, path, "", nil); names.MatchString(page) {
				t.Errorf("%s of %s shows %q", path, n.Name, names.FindString(page))
			}
		}
	}
	for _, path := range []string{"/cluster", "/scale"} {
		if _, page := browse(t, o.leader(), path, session, nil); !names.MatchString(page) {
			t.Errorf("%s hides the reason from an operator", path)
		}
	}
	o.says(t, 0, "", o.by("annika", o.plain[0], agreed("node", "undrain", worker)...)...)
}

func (o *namedOperators) supportBlocks(t *testing.T) {
	customer := o.demo.Customers[0].Username
	o.says(t, 0, "Done", o.by("sue", o.plain[3], agreed("customers", "block", customer)...)...)
	o.says(t, 0, "by sue", o.by("sue", o.plain[3], "customers", "show", customer)...)
	o.says(t, 77, "sue has the role support", o.by("sue", o.plain[3], agreed("customers", "unblock", customer)...)...)
}

func (o *namedOperators) removedIsOut(t *testing.T) {
	session := o.signIn(t, "cat")
	o.says(t, 0, "request 2", o.by("cat", o.plain[3], agreed("approvals", "off")...)...)
	o.says(t, 0, "Done", o.by("annika", o.plain[1], agreed("operators", "remove", "cat")...)...)
	o.opens(t, session, http.StatusUnauthorized)
	for _, n := range o.plain {
		o.says(t, 77, "token", o.by("cat", n, "status")...)
	}
	o.says(t, 1, "its operator was removed", o.by("annika", o.plain[1], agreed("approvals", "approve", "2")...)...)
}

func (o *namedOperators) restart(t *testing.T) {
	o.says(t, 0, "request 3", o.by("annika", o.plain[0], agreed("approvals", "off")...)...)
	o.says(t, 0, "Done", o.by("boris", o.plain[0], agreed("approvals", "approve", "3")...)...)
	other, ended := o.signIn(t, "shared"), []string{o.signIn(t, "shared"), o.signIn(t, "boris")}
	for i, session := range ended {
		_, page := browse(t, o.plain[2+i], "/support", session, nil)
		browse(t, o.plain[2+i], "/sign-out", session, url.Values{"csrf": regexp.MustCompile(`name="csrf" value="([^"]+)"`).FindStringSubmatch(page)[1:]})
		o.opens(t, session, http.StatusUnauthorized)
	}
	flagged := o.coordinators[0]
	flagged.Kill()
	o.launch(flagged)
	o.awaitReady(flagged)
	o.opens(t, ended[0], http.StatusUnauthorized)
	o.opens(t, ended[1], http.StatusUnauthorized)
	o.opens(t, other, http.StatusOK)
	o.says(t, 0, "`--scale-approval` has no effect", o.by("boris", flagged, "status")...)
	o.says(t, 0, "Approval is off", o.by("boris", flagged, "approvals")...)
}

func (o *namedOperators) noQuorum(t *testing.T) {
	o.coordinators[0].Kill()
	o.coordinators[1].Kill()
	o.await("a status without a quorum", func() bool {
		out, _ := netbankSays(o.by("boris", o.coordinators[2], "status")...)
		return strings.Contains(out, "here is no quorum")
	})
	o.says(t, 77, "token", o.by("cat", o.coordinators[2], "status")...)
}
