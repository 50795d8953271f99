package lab

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/internal/exit"
	"netbank/internal/lab/harness"
)

// DemoPayee is an account at another bank.
const DemoPayee = "6228480000000000017"

// Crowd sends customers to a running demo bank. Each pays once, and waits in line if there is one.
type Crowd struct {
	runningBank
	People    int     `help:"Number of customers. The first two demo customers, wang and smith, are left for you." default:"60"`
	PerSecond float64 `help:"How many of them arrive per second." default:"5"`
}

const (
	crowdRateMax = 1000            // more than this command can send
	crowdTries   = 20              // of one payment: the bank may say "not now", and a node may die or be busy
	crowdPause   = 5 * time.Second // before the next one
)

// crowd counts the customers by what happened to them.
type crowd struct{ came, paid, gone atomic.Int64 }

func (c *crowd) String() string {
	came, paid, gone := c.came.Load(), c.paid.Load(), c.gone.Load()
	return fmt.Sprintf("%d customers have come: %d are at the bank or in line, %d have paid, %d left without paying", came, came-paid-gone, paid, gone)
}

// Run sends them, and prints a summary every other second.
func (c *Crowd) Run() error {
	d, err := c.load()
	if err != nil {
		return err
	}
	if most := len(d.Customers) - 2; c.People < 1 || c.People > most {
		return exit.Usage("--people is %d; with this demo bank it must be 1 to %d. For more, start the bank with a higher --customers", c.People, most)
	}
	if !(c.PerSecond > 0 && c.PerSecond <= crowdRateMax) {
		return exit.Usage("--per-second is %v; it must be above 0 and at most %d", c.PerSecond, crowdRateMax)
	}
	// They wait in the lanes of both partners, so that a line forms before the shop's visitors and before `netbank-lab pay`.
	// The shop does not know their orders, and gets no webhooks.
	var shops []*flow.Partner
	for _, partner := range []demo.Partner{asShop(d), d.Partner} {
		as := *d
		as.Partner = partner
		shop, err := flow.NewPartner(&as, flow.Options{})
		if err != nil {
			return err
		}
		defer shop.Close()
		shops = append(shops, shop)
	}
	site, err := flow.NewSite(d, flow.Options{Conns: c.People})
	if err != nil {
		return err
	}
	defer site.Close()
	ctx, cancel := harness.Interruptible()
	defer cancel()

	var all crowd
	done := make(chan struct{})
	go func() {
		defer close(done)
		var people sync.WaitGroup
		next := time.NewTicker(time.Duration(float64(time.Second) / c.PerSecond))
		defer next.Stop()
		for i := range c.People {
			who := d.Customers[len(d.Customers)-1-i]
			people.Go(func() { all.pay(shops[i%len(shops)], site, who) })
			select {
			case <-next.C:
			case <-ctx.Done():
				return
			}
		}
		people.Wait()
	}()
	look := time.NewTicker(2 * time.Second)
	defer look.Stop()
	for {
		select {
		case <-look.C:
			fmt.Println(&all)
		case <-ctx.Done():
			fmt.Printf("%v. Customers who were waiting have left the line\n", &all)
			return nil
		case <-done:
			fmt.Println(&all)
			return nil
		}
	}
}

// pay lets one customer pay, and prints why if that fails.
func (c *crowd) pay(shop *flow.Partner, site *flow.Site, who demo.Identity) {
	c.came.Add(1)
	switch told, err := orderAndPay(shop, site, who); {
	case told == flow.ToldSettled:
		c.paid.Add(1)
		return
	case err != nil:
		fmt.Printf("%s left without paying: %v\n", who.Username, err)
	default:
		fmt.Printf("%s left without paying: the payment is %s\n", who.Username, told)
	}
	c.gone.Add(1)
}

// orderAndPay orders something and pays for it.
func orderAndPay(shop *flow.Partner, site *flow.Site, who demo.Identity) (flow.Told, error) {
	customer, err := site.NewCustomer(who)
	if err != nil {
		return flow.ToldOther, err
	}
	key := make([]byte, 8)
	rand.Read(key)
	order := flow.Order{
		EndToEndID: "crowd-" + hex.EncodeToString(key), Amount: "12.50", Currency: "CNY", CreditorAccount: DemoPayee, CreditorName: "A busy shop",
	}
	return patiently(func() (flow.Told, error) {
		created, err := shop.Create(&order, order.EndToEndID) // again under the same key, it is the same payment
		if err != nil {
			return flow.ToldOther, err
		}
		return customer.Pay(created.Link, false)
	})
}

// patiently tries to pay again, as people do, until the bank has said what became of the payment.
func patiently(pay func() (flow.Told, error)) (told flow.Told, err error) {
	for try := range crowdTries {
		if try > 0 {
			time.Sleep(crowdPause)
		}
		if told, err = pay(); err == nil && told != flow.ToldRefused {
			break
		}
	}
	return told, err
}
