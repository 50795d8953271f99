//go:build install

package install

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"netbank/frontend/ops"
)

var standbys = []string{"10.0.0.21", "10.0.0.22"}

// TestStandbys_ServeAtTheConsolesButton is the end of a story, which starts it in its namespaces.
func TestStandbys_ServeAtTheConsolesButton(t *testing.T) {
	link := os.Getenv("NETBANK_TEST_CONSOLE")
	if link == "" {
		t.Skip("TestManual_CommandsPrintWhatThePagesShow runs it")
	}
	o := openConsole(t, link)
	o.visitOtherPort()
	payers := newPayers(t)
	o.scaleOutAndIn(payers, "at first")

	// The node behind the console becomes the leader, and loses power.
	for _, n := range o.members().Nodes {
		if n.Address == "10.0.0.1:7000" && !n.Leader {
			sh(t, fmt.Sprintf("netbank cluster lead %d --reason test --yes", n.Node))
		}
	}
	sh(t, "wipe 10.0.0.1")
	o.until("HAProxy has two coordinators", func() bool { return o.hasStatus("DOWN", "10.0.0.1") && o.hasStatus("UP", "10.0.0.2", "10.0.0.3") })
	o.until("there is a new leader", func() bool {
		return slices.ContainsFunc(o.members().Nodes, func(n ops.Node) bool { return n.Leader && n.Address != "10.0.0.1:7000" })
	})
	o.scaleOutAndIn(payers, "after a new leader")

	sh(t, "ssh 10.0.0.21 sudo systemctl restart netbank-worker")
	sh(t, "until netbank cluster status --json --operator https://10.0.0.21:9090 | grep -q standby; do sleep 0.2; done")
	o.scaleOutAndIn(payers, "after a restart")

	if log := sh(t, "netbank audit"); !regexp.MustCompile(`certificate.*after a restart`).MatchString(log) {
		t.Errorf("the audit log does not name the operator:\n%s", log)
	}
}

func sh(t *testing.T, command string) string {
	t.Helper()
	out, err := exec.Command("sh", "-c", command).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return string(out)
}

// operator has the console open in a browser.
type operator struct {
	*testing.T
	browser context.Context
	origin  string
}

// stepLimit ends a step before the reader loses patience, so that the test can say what it was waiting for.
const stepLimit = patience / 2

func openConsole(t *testing.T, link string) *operator {
	program := strings.TrimSpace(sh(t, "command -v chromium-headless-shell || command -v chromium || command -v chromium-browser || command -v google-chrome"))
	allocated, release := chromedp.NewExecAllocator(context.Background(), chromedp.ExecPath(program), chromedp.NoFirstRun, chromedp.Headless, chromedp.NoSandbox,
		chromedp.DisableGPU, chromedp.Flag("disable-background-networking", true), chromedp.Flag("disable-dev-shm-usage", true), chromedp.WSURLReadTimeout(stepLimit))
	browser, quit := chromedp.NewContext(allocated)
	t.Cleanup(func() { quit(); release() })
	check(t, chromedp.Do(browser))
	o := &operator{T: t, browser: browser}
	o.evaluate(fmt.Sprintf("location = %q", link))
	o.sees(`#live[data-state="live"]`)
	o.origin = o.evaluate("location.origin")
	return o
}

// evaluate returns the text of an expression, or nothing while the page is changing.
func (o *operator) evaluate(expression string) string {
	ctx, cancel := context.WithTimeout(o.browser, stepLimit)
	defer cancel()
	text, _ := chromedp.Run(ctx, chromedp.Evaluate[string]("String("+expression+")"))
	return text
}

func (o *operator) until(what string, so func() bool) {
	o.Helper()
	for began := time.Now(); !so(); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > stepLimit {
			o.Fatalf("in vain: %s. The page says:\n%s", what, o.evaluate("document.body.innerText"))
		}
	}
}

func (o *operator) sees(selector string) {
	o.Helper()
	o.until("the page has "+selector, func() bool {
		return o.evaluate(fmt.Sprintf(`document.readyState == "complete" && !!document.querySelector(%q)`, selector)) == "true"
	})
}

func (o *operator) click(selector string) {
	o.Helper()
	o.sees(selector)
	o.evaluate(fmt.Sprintf("document.querySelector(%q).click()", selector))
}

// visitOtherPort opens a page of another server on loopback, which gets neither cookie nor Referer, and whose link is refused.
func (o *operator) visitOtherPort() {
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.Cookies()) > 0 || strings.HasPrefix(r.Referer(), o.origin) {
			o.Errorf("another port gets %v", r.Header)
		}
		fmt.Fprintf(w, `<a id="other" href="%s/events">Events</a>`, o.origin)
	}))
	defer other.Close()
	o.evaluate(fmt.Sprintf("location = %q", strings.Replace(other.URL, "127.0.0.1", "localhost", 1)))
	o.click("#other")
	o.until("the link is refused", func() bool { return strings.Contains(o.evaluate("document.body.innerText"), "not from the browser") })
	check(o.T, chromedp.Do(o.browser, chromedp.Navigate(o.origin+"/events")))
}

// scale adds or removes both workers, and returns when the last button was pressed.
func (o *operator) scale(action, reason string) time.Time {
	o.Helper()
	o.click(`nav a[href="/scale"]`)
	o.click(`#workers a[href^="/actions/` + action + `"]`)
	o.sees(`#action [max="2"]`)
	o.evaluate(`document.querySelector("#action [max]").value = 2`)
	o.click("#action button")
	o.sees("#reason")
	o.evaluate(fmt.Sprintf("reason.value = %q", reason))
	pressed := time.Now()
	o.click("#confirm button")
	o.sees("#result.good")
	return pressed
}

func (o *operator) scaleOutAndIn(p *payers, when string) {
	o.until("both workers are idle", func() bool {
		idle := slices.DeleteFunc(o.members().Nodes, func(n ops.Node) bool { return n.Standby != ops.StandbyIdle || len(n.NotReady) > 0 })
		return len(idle) == len(standbys) && o.hasStatus("DOWN", standbys...)
	})
	// The client repeats some requests silently, as browsers do.
	failures := func() string {
		return fmt.Sprint(o.haproxy("customers", "econ"), o.haproxy("customers", "eresp"), o.haproxy("customers", "hrsp_5xx"))
	}
	failed, stop := failures(), p.start()
	defer func() {
		if stop(); failures() != failed {
			o.Errorf("%s, HAProxy's counts of failures went from %s to %s", when, failed, failures())
		}
	}()
	grows := func(backend, column string) func() bool {
		before := o.haproxy(backend, column)
		return func() bool {
			now := o.haproxy(backend, column)
			return !slices.ContainsFunc(standbys, func(host string) bool { return now[host] == before[host] })
		}
	}
	answers, partners := grows("customers", "hrsp_2xx"), grows("partners", "bout")
	pressed := o.scale("scale-out", when)
	o.until("both workers answer customers", answers)
	o.Logf("%s, both workers have answered customers %.1f s after the button", when, time.Since(pressed).Seconds())
	o.until("both workers answer partners", partners)
	o.scale("scale-in", when)
	o.until("the workers have no customers", func() bool {
		open := o.haproxy("customers", "scur")
		return o.hasStatus("DOWN", standbys...) && !slices.ContainsFunc(standbys, func(host string) bool { return open[host] != "0" })
	})
}

// members is empty while no node can tell.
func (o *operator) members() (m ops.Members) {
	out, _ := exec.Command("netbank", "cluster", "status", "--json").Output()
	_ = json.Unmarshal(out, &m)
	return m
}

// haproxy returns a column of the statistics of a backend, by host.
func (o *operator) haproxy(backend, column string) map[string]string {
	socket, err := net.Dial("unix", "/run/haproxy-10.0.0.11/admin.sock")
	check(o.T, err)
	defer socket.Close()
	_, err = io.WriteString(socket, "show stat "+backend+" 4 -1\n")
	check(o.T, err)
	rows, err := csv.NewReader(socket).ReadAll()
	check(o.T, err)
	values := map[string]string{}
	for _, row := range rows[1:] {
		host, _, _ := net.SplitHostPort(row[slices.Index(rows[0], "addr")])
		values[host] = row[slices.Index(rows[0], column)]
	}
	return values
}

func (o *operator) hasStatus(want string, hosts ...string) bool {
	status := o.haproxy("customers", "status")
	return !slices.ContainsFunc(hosts, func(host string) bool { return status[host] != want })
}
