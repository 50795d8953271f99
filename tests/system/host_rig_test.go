//go:build system

package system

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/tests/programs"
)

// hostRig is a bank in front of the test host.
type hostRig struct {
	*rig
	host  *programs.Host
	setup hostSetup
	used  int // customers
}

// hostSetup describes a host, and the bank's settings for it.
type hostSetup struct {
	flags     []string // of the host
	behaviour string   // the switches that it always has
	preset    string   // the wire of both
	dialect   string   // the text of the bank's dialect file
	acquirer  string
	standby   string // the core's second address
	refunds   bool
	noLine    bool // a customer must get through while many others have not been answered
	customers int  // 0: enough for a few payments
}

// hostCases runs the cases of one test at once, each with a bank and a host of its own. They mostly wait, so the limit of
// t.Parallel, one test for each processor, would make them take many times as long.
type hostCases struct {
	t       *testing.T
	running sync.WaitGroup
}

// hostSlots bounds the banks that all hostCases have at a time.
var hostSlots = make(chan struct{}, 10)

// run starts a case. When it is over, the host must have no complaint.
func (c *hostCases) run(name string, s hostSetup, test func(r *hostRig)) {
	c.running.Go(func() {
		hostSlots <- struct{}{}
		defer func() { <-hostSlots }()
		c.t.Run(name, func(t *testing.T) {
			r := newHostRig(t, s)
			defer func() {
				if t.Failed() {
					t.Logf("the host: %+v\nthe bank: %s\n%s", r.host.Status(), r.status(), r.Node.Tail())
				}
			}()
			test(r)
			r.noComplaints()
		})
	})
}

func (c *hostCases) wait() { c.running.Wait() }

func newHostRig(t *testing.T, s hostSetup) *hostRig {
	t.Helper()
	const zone = "Asia/Shanghai" // so that local time is not UTC
	s.behaviour = cmp.Or(s.behaviour, "{}")
	r := &hostRig{rig: prepare(t, max(s.customers, 20), ""), setup: s}
	r.host = programs.StartHost(t, slices.Concat(s.flags,
		[]string{"--listen", r.Dev.CoreAddr, "--admin", r.Dev.CoreAdmin, "--wire", cmp.Or(s.preset, "netbank"), "--behaviour", s.behaviour, "--zone", zone})...)
	r.Dev.CoreDialect, r.Dev.CoreAcquirer, r.Dev.CoreLimit = s.preset, s.acquirer, time.Second
	r.Dev.CoreRefunds, r.Dev.NoLine = s.refunds, s.noLine
	if s.dialect != "" {
		r.Dev.CoreDialect = r.File("dialect.yaml", s.dialect)
	}
	args := append([]string{"TZ=" + zone, programs.Lab}, r.Dev.BankArgs()...)
	if s.standby != "" {
		args = append(args, "--core-addr", r.Dev.CoreAddr+","+s.standby)
	}
	r.Node = start(t, "env", r.LogFile("bank"), args...)
	r.Await("the bank", func() bool { return r.Answers(r.Demo.Operator.URL + "/readyz") }, r.Node)
	r.Seed()
	r.Connect()
	return r
}

// noComplaints fails the test if the host has received a request that is not of its wire.
func (r *hostRig) noComplaints() {
	r.T.Helper()
	if complaints := r.host.Status().Complaints; len(complaints) > 0 {
		r.T.Errorf("the host complains: %q", complaints)
	}
}

// behave gives the host these switches beside those of its setup.
func (r *hostRig) behave(format string, args ...any) {
	r.T.Helper()
	all := map[string]json.RawMessage{}
	for _, text := range []string{r.setup.behaviour, fmt.Sprintf(format, args...)} {
		if err := json.Unmarshal([]byte(text), &all); err != nil {
			r.T.Fatalf("%s: %v", text, err)
		}
	}
	text, err := json.Marshal(all)
	must(r.T, err)
	r.host.Behave(string(text))
}

const (
	price      = "12.34"
	priceMinor = 1234
)

// checkout is a customer with a payment, at the page that asks for the code.
type checkout struct {
	flow.Created
	browser *hand
	who     demo.Identity
	confirm func() // presses the button once
}

func (r *hostRig) checkout(amount string) *checkout {
	r.T.Helper()
	r.used++
	c := &checkout{browser: r.hand(r.Dev.CustomerAddr), who: r.Demo.Customers[r.used]}
	c.Created = r.order(c.who.Username, func(o *flow.Order) { o.Amount, o.CreditorName, o.CreditorAccount = amount, payeeName, payeeAccount })
	to, form := c.browser.toCode(c.Link, c.who)
	c.confirm = func() {
		if _, err := c.browser.send(http.MethodPost, to, typed(form, codeOf(r.T, c.who, 0))); err != nil {
			r.T.Error(err)
		}
	}
	return c
}

// pay has a new customer confirm a payment of the usual price.
func (r *hostRig) pay() *checkout {
	r.T.Helper()
	return r.confirm(r.checkout(price))
}

// confirm confirms a payment, again if the bank says "not now".
func (r *hostRig) confirm(c *checkout) *checkout {
	r.T.Helper()
	r.Await("the bank to take a confirmation", func() bool {
		c.confirm()
		return r.stands(c.PaymentID) != "RCVD"
	}, r.Node)
	return c
}

// payment returns the journal's line about a payment, and the host's entry, which is empty if it has none.
func (r *hostRig) payment(c *checkout) (ops.Payment, programs.HostEntry) {
	r.T.Helper()
	for _, p := range readLines[ops.Payment](r.rig, r.Demo.Operator.URL+"/api/v1/payments") {
		if p.ID == c.PaymentID {
			return p, r.host.Book()[p.RRN]
		}
	}
	r.T.Fatalf("the payment %s is not in the journal", c.PaymentID)
	return ops.Payment{}, programs.HostEntry{}
}

// ends waits for a payment's final status, and wants this one, and that the host has taken this much.
func (r *hostRig) ends(c *checkout, status string, takenMinor int64) (ops.Payment, programs.HostEntry) {
	r.T.Helper()
	r.Await("the payment to end as "+status, func() bool { return flow.Status{Status: r.stands(c.PaymentID)}.Final() }, r.Node)
	p, e := r.payment(c)
	if p.Status != status || e.Taken() != takenMinor {
		r.T.Fatalf("netbank says %s and the host took %d, want %s and %d\n%+v\n%+v\nbehaviour: %s", p.Status, e.Taken(), status, takenMinor, p, e, r.host.Get("/behaviour"))
	}
	return p, e
}

func (r *hostRig) isPaid(c *checkout) programs.HostEntry {
	r.T.Helper()
	_, e := r.ends(c, "ACSC", priceMinor)
	return e
}

// isNotCharged wants a rejected payment that the host has in this state.
func (r *hostRig) isNotCharged(c *checkout, atTheHost string) {
	r.T.Helper()
	if _, e := r.ends(c, "RJCT", 0); e.Status != atTheHost {
		r.T.Errorf("the host has the payment as %q, want %q", e.Status, atTheHost)
	}
}

// status returns the sentences of `netbank status`.
func (r *hostRig) status() string {
	r.T.Helper()
	s := readLines[ops.Status](r.rig, r.Demo.Operator.URL+"/api/v1/status")[0]
	return fmt.Sprintf("%s %s %v", s.Verdict, s.Advice, s.Checks)
}

// statusSays waits until the status has these words, and wants the command to print them.
func (r *hostRig) statusSays(words string) {
	r.T.Helper()
	r.Await(fmt.Sprintf("the status to say %q", words), func() bool { return strings.Contains(r.status(), words) }, r.Node)
	// Its exit code depends on the verdict.
	out, _ := exec.Command(programs.Bank, "status", "--operator", r.Demo.Operator.URL, "--operator-token-file", r.Demo.Path(r.Demo.Operator.TokenFile)).CombinedOutput()
	if !strings.Contains(strings.Join(strings.Fields(string(out)), " "), words) {
		r.T.Errorf("netbank status does not say %q:\n%s", words, out)
	}
}
