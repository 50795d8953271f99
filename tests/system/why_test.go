package system

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/frontend/edge"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
)

// shownReference is at the foot of every page: the request's name and, where something was refused, why.
var shownReference = regexp.MustCompile(`class="ref">([^ <]+)(?: ([^ <]+))?<`)

func (c *testCluster) explained(n *testNode, reference string) (e ops.Case) {
	c.T.Helper()
	c.Await(n.Name+" to explain "+reference, func() bool {
		return c.call(n, http.MethodGet, "/api/v1/support/"+url.PathEscape(reference), nil, &e) == nil
	})
	return e
}

// finds searches for a payment with both commands, as support staff do.
func (c *testCluster) finds(n *testNode, id string, search ...string) {
	c.T.Helper()
	for _, command := range [][]string{{"why"}, {"payments", "find"}} {
		c.OperateAt(n.Operator, c.Dev.DataDir+"/support.token", 0, slices.Concat(command, search), id)
	}
}

// partnerRefusedAs has the partner create a payment at a node's own address, which must refuse it for this reason.
func (c *testCluster) partnerRefusedAs(n *testNode, want string) {
	c.T.Helper()
	_, err := c.partnerAt(n).Create(banktest.Order("refused"), "refused")
	var refused *flow.Problem
	if !errors.As(err, &refused) || !refused.Refused() || refused.Reason != want {
		c.T.Fatalf("%s answers the partner %v, want the reason %s", n.Name, err, want)
	}
	if line := fmt.Sprintf("netbank_partner_refused_total{code=%q} 1\n", want); !strings.Contains(string(c.fetch("http://"+n.Operator+"/metrics")), line) {
		c.T.Errorf("%s does not count the refusal", n.Name)
	}
	c.why(refused.Reference, want, n)
	if node, ok := edge.NodeIn(refused.Reference); !ok || node == 0 {
		c.T.Errorf("the reference %s does not say which node has answered", refused.Reference)
	}
}

// confirms pays, at a node's own address, and returns the reference of the last page.
func (c *testCluster) confirms(n *testNode, created flow.Created, who demo.Identity) (reference string) {
	c.T.Helper()
	h := c.hand(n.Customer)
	to, form := h.toCode(created.Link, who)
	code := codeOf(c.T, who, 0)
	c.Await("a confirmation at "+n.Name, func() bool { // the gate remembers for a while how slow the core was
		p := h.goOn(http.MethodPost, to, typed(form, code))
		if p.Asks("one-time-code") != nil {
			c.T.Fatalf("%s: %s:\n%s", n.Name, p.URL, p.Body)
		}
		if m := shownReference.FindSubmatch(p.Body); m != nil {
			reference = string(m[1])
		}
		return p.Status == http.StatusOK
	})
	return reference
}

// whyRefused has several customers press at once where the core takes one at a time and needs longer than anybody may
// wait.
func (c *testCluster) whyRefused(n *testNode, people []demo.Identity) {
	c.T.Helper()
	c.Faults(`{"extraLatencyMillis":900}`)
	defer c.Faults(`{}`)
	var all sync.WaitGroup
	pages := make([]*shown, len(people))
	press := make(chan struct{}) // when all are ready: on a busy machine that takes them longer than the core a payment
	for i, who := range people {
		h := c.hand(n.Customer)
		to, form := h.toCode(c.order("refused-"+who.Username, nil).Link, who)
		all.Go(func() {
			<-press
			pages[i] = h.tries(http.MethodPost, to, typed(form, codeOf(c.T, who, 0)))
		})
	}
	close(press)
	all.Wait()
	c.Await("the core to be free again", func() bool {
		s, err := c.Auditor.Standing(c.T.Context())
		return err == nil && s.Seats == 0
	})
	refused := 0
	for _, p := range pages {
		if strings.Contains(p.location, "/busy") {
			refused++
			reference := c.refusedAs(n, c.hand(n.Customer).open(p.location), "")
			c.why(reference, c.explained(n, reference).Code, c.nodes...)
		}
	}
	if refused == 0 {
		c.T.Error("nobody was refused by a core that takes one at a time")
	}
}

// sendsOn asks a node about a page of another, and expects to be told which one to ask, and how.
func (c *testCluster) sendsOn(asked, knows *testNode, reference string) {
	c.T.Helper()
	out, code := c.T.Netbank("why", reference, "--operator", "http://"+asked.Operator,
		"--operator-token-file", c.Dev.DataDir+"/support.token")
	if code == 0 || !strings.Contains(out, "netbank why "+reference+" --operator http://"+knows.Operator) {
		c.T.Errorf("%s does not send on to %s (%v): %s", asked.Name, knows.Name, code, out)
	}
}

// refusedAs holds a page that refuses something to its one word, which is this one, or if that is empty whichever the
// page has. It returns the page's reference.
func (c *testCluster) refusedAs(n *testNode, p *shown, want string) string {
	c.T.Helper()
	m := shownReference.FindSubmatch(p.Body)
	if m == nil || len(m[2]) == 0 || want != "" && string(m[2]) != want {
		c.T.Errorf("%s: the page %s (%d) is no refusal as %q: %q", n.Name, p.URL, p.Status, want, m)
		return ""
	}
	reference, code := string(m[1]), string(m[2])
	metrics := string(c.fetch("http://" + n.Operator + "/metrics"))
	if line := fmt.Sprintf("netbank_pages_refused_total{code=%q} ", code); !strings.Contains(metrics, line) || strings.Contains(metrics, line+"0\n") {
		c.T.Errorf("%s: %s is not counted", n.Name, code)
	}
	text, err := os.ReadFile(n.Log)
	if err != nil || !strings.Contains(string(text), fmt.Sprintf(`"msg":"customer: refused","code":%q`, code)) {
		c.T.Errorf("%s: the log does not say %s (%v)", n.Name, code, err)
	}
	c.why(reference, code, n)
	c.why(reference+" "+code, code, n) // as a customer reads it out
	return reference
}

// why asks some nodes why, and the last of them in every way that there is.
func (c *testCluster) why(reference, want string, nodes ...*testNode) {
	c.T.Helper()
	token := c.Dev.DataDir + "/support.token"
	for _, n := range nodes {
		c.Await(n.Name+" to explain "+reference+" as "+want, func() bool { // it may be behind by an entry
			var e ops.Case
			err := c.call(n, http.MethodGet, "/api/v1/support/"+url.PathEscape(reference), nil, &e)
			return err == nil && e.Code == want && e.Meaning != ""
		})
	}
	n := nodes[len(nodes)-1]
	out, code := c.T.Netbank("why", reference, "--operator", "http://"+n.Operator, "--operator-token-file", token)
	if first, _, _ := strings.Cut(out, "\n"); code != 0 || !strings.HasSuffix(first, ": "+want) {
		c.T.Errorf("%s: netbank why %s says (%v), want %s:\n%s", n.Name, reference, code, want, out)
	}
	secret, err := os.ReadFile(token)
	must(c.T, err)
	req, err := http.NewRequest(http.MethodGet, "http://"+n.Operator+"/support?reference="+url.QueryEscape(reference), nil)
	must(c.T, err)
	req.SetBasicAuth("support", strings.TrimSpace(string(secret)))
	resp, err := c.HTTP.Do(req)
	must(c.T, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK || !strings.Contains(string(page), want) {
		c.T.Errorf("%s: the page of support is %d (%v) and does not say %q of %s", n.Name, resp.StatusCode, err, want, reference)
	}
}
