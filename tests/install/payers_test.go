//go:build install

package install

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/internal/setup"
)

// payers is a load through HAProxy, in which every failed request fails the test.
type payers struct {
	*testing.T
	bank      *setup.Bank
	demo      demo.Demo
	roots     *x509.CertPool
	who       demo.Identity
	customers atomic.Int32 // the number of the last who has paid; each pays once, since a code counts only once
}

const (
	payersAtOnce     = 3
	paymentsPerRound = 8
	customersMax     = 100
)

func newPayers(t *testing.T) *payers {
	bank, err := setup.Load("bank")
	check(t, err)
	p := &payers{T: t, bank: bank, roots: x509.NewCertPool()}
	p.demo.Customer.URL = bank.CustomerURL
	p.demo.Partner = demo.Partner{
		URL: bank.PartnerURL, CA: "bank/" + setup.OperatorCA, Cert: "bank/" + setup.TestCert, Key: "bank/" + setup.TestKey, RedirectURI: "https://test-partner.invalid/return",
	}
	p.roots.AppendCertsFromPEM([]byte(read(t, p.demo.Partner.CA)))
	check(t, json.Unmarshal([]byte(sh(t, "jq '{password, totp}' bank/test/customer.ndjson")), &p.who))
	first := os.Getpid() * customersMax // an earlier process has used the codes of its customers
	p.customers.Store(int32(first))
	sh(t, fmt.Sprintf(`jq -c '(%d + range(%d) + 1) as $n | .id = 1000 + $n | .username = "payer\($n)"' bank/test/customer.ndjson >payers.ndjson &&
		jq -c '.createsPerSecond = 100' bank/test/partner.ndjson >partner.ndjson &&
		netbank customers import payers.ndjson --reason test && netbank partners import partner.ndjson --reason test`, first, customersMax))
	return p
}

// start begins a round, in which some customers pay, and others open a payment that is then cancelled.
func (p *payers) start() (stop func()) {
	var (
		running sync.WaitGroup
		stopped atomic.Bool
		visits  atomic.Int32
	)
	for i := range payersAtOnce {
		running.Go(func() {
			for n := 0; !stopped.Load(); n++ {
				if err := p.visit(i == 0 && n%3 == 0 && n/3 < paymentsPerRound); err != nil {
					p.Errorf("a request has failed: %v", err)
					return
				}
				visits.Add(1)
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
	before := p.customers.Load()
	return func() {
		stopped.Store(true)
		running.Wait()
		p.Logf("%d payments were opened, and %d of them paid", visits.Load(), p.customers.Load()-before)
	}
}

// visit has connections of its own, as a new customer would.
func (p *payers) visit(pays bool) error {
	partner, err := flow.NewPartner(&p.demo, flow.Options{ConnectTo: p.bank.PublicEntrances()[0].Partner})
	if err != nil {
		return err
	}
	defer partner.Close()
	site, err := flow.NewSite(&p.demo, flow.Options{ConnectTo: p.bank.PublicEntrances()[0].Customer, Roots: p.roots})
	if err != nil {
		return err
	}
	defer site.Close()
	who := p.who
	if pays {
		who.Username = fmt.Sprint("payer", p.customers.Add(1))
	}
	customer, err := site.NewCustomer(who)
	if err != nil {
		return err
	}
	order := flow.Order{EndToEndID: rand.Text(), Amount: "0.01", Currency: "CNY", CreditorAccount: p.bank.Payee, CreditorName: "Test"}
	created, err := partner.Create(&order, order.EndToEndID)
	if err != nil {
		return err
	}
	if pays {
		if told, err := customer.Pay(created.Link, false); told != flow.ToldSettled {
			return fmt.Errorf("a payment is %s after %s: %w", told, customer.Last, err)
		}
		return nil
	}
	if page, err := customer.Open(created.Link); err != nil || page.Status != http.StatusOK {
		return fmt.Errorf("a link leads to %s: %w", customer.Last, err)
	}
	partner.Close() // a draining node may have closed the idle connection by now, which this client would not notice
	_, err = partner.Cancel(created.PaymentID)
	return err
}

// failoverMax is how soon after the loss of a balancer a new payment must be settled.
const failoverMax = 5 * time.Second

// payAround pays once. Payments must then succeed "throughout" a command, or "soon" after its beginning.
func payAround(t *testing.T, task, command string) {
	p := newPayers(t)
	p.awaitPayment()
	switch task {
	case "throughout":
		defer p.start()()
		t.Log(sh(t, command))
	case "soon":
		began := time.Now()
		sh(t, command)
		p.awaitPayment()
		took := time.Since(began)
		t.Logf("a new payment was settled %.1f s after: %s", took.Seconds(), command)
		if took > failoverMax {
			t.Errorf("that is more than %v", failoverMax)
		}
	}
}

// awaitPayment sends a new customer twice a second, until one has paid.
func (p *payers) awaitPayment() {
	results := make(chan error)
	limit := time.After(20 * time.Second)
	for arrival := time.After(0); ; {
		select {
		case <-arrival:
			arrival = time.After(500 * time.Millisecond)
			go func() { results <- p.visit(true) }()
		case err := <-results:
			if err == nil {
				return
			}
			p.Log(err)
		case <-limit:
			p.Fatal("no payment was settled")
		}
	}
}
