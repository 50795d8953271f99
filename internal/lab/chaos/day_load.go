package chaos

import (
	"context"
	"net/http"
	"sync"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/cluster/gate"
	"netbank/frontend/ops"
	"netbank/internal/lab"
)

// The load and the core of a day. Rates are per second; the hashes must fit two processors beside the bank.
const (
	shopRate     = 8  // payments on the pages
	hospitalRate = 2  // the same, for a second partner
	saleExcess   = 8  // customers who come during the sale beyond what the core can serve
	pagesRateMin = 20 // that the core can serve beside the debits
	serverRate   = 25 // payments of each server of the simulated core
)

// debitRate is that of a day.
func (c *Command) debitRate() int { return max(int(c.Rate), 1) }

// dayServers returns the size of a day's core.
func dayServers(debits int) int { return (debits + pagesRateMin + serverRate - 1) / serverRate }

// pageStatuses has the audit's word for each certain answer of a page.
var pageStatuses = map[flow.Told]string{flow.ToldSettled: settled, flow.ToldRejected: rejected, flow.ToldRefused: audit.Refused}

// stateCapacity tells the bank its core's capacity. The pages' share is less than the debits leave, so that the sale refuses no debit.
func (t *trial) stateCapacity() error {
	var now ops.Policy
	if err := t.rig.operate(t.rig.nodes[0], http.MethodGet, "/api/v1/policy", nil, &now); err != nil {
		return err
	}
	capacity := dayServers(t.rate) * serverRate
	percent := 80 * (capacity - t.rate) / capacity
	share := max(float64(percent)/100, gate.RedirectShareMin)
	next := ops.PolicyRequest{Fence: now.Version, Shares: now.Shares, CoreCapacity: &capacity, RedirectShare: &share, Reason: "chaos"}
	return t.rig.operate(t.rig.nodes[0], http.MethodPost, "/api/v1/policy", &next, nil)
}

// sendCustomers sends the customers of the shop and of the hospital, until the day ends. The receiver of webhooks has only the
// shop's keys, so those of the hospital pile up.
func (t *trial) sendCustomers(ctx context.Context, length time.Duration) error {
	var shop, hospital []*flow.Partner // by endpoint
	for _, at := range t.load.endpoints {
		bank := *at.node.demo
		bank.Partner = lab.AsHospital(bank.Partner)
		client, err := flow.NewPartner(&bank, flow.Options{Timeout: callTimeout})
		if err != nil {
			return err
		}
		defer client.Close()
		hospital = append(hospital, client)
		shop = append(shop, at.partner)
	}
	var all sync.WaitGroup
	all.Go(func() { t.offer(ctx, length, shopRate, shopPayment, t.payOnPages(shop)) })
	all.Go(func() { t.offer(ctx, length, hospitalRate, hospitalPayment, t.payOnPages(hospital)) })
	spare := dayServers(t.rate)*serverRate - t.rate - linkRate - shopRate - hospitalRate
	begins, ends := planSale(length)
	if t.sleepUntil(ctx, begins) {
		t.offer(ctx, ends, spare+saleExcess, shopPayment, t.payOnPages(shop))
	}
	all.Wait()
	return nil
}

// payOnPages returns the payer whose customers sign in with a password, and confirm with an authenticator's code.
func (t *trial) payOnPages(partner []*flow.Partner) payer {
	return func(ctx context.Context, via int) (paid bool, waited lineWait) {
		order := flow.Order{EndToEndID: "order", Amount: "1.00", Currency: "CNY", CreditorAccount: shopAccount, CreditorName: shopName}
		created, err := partner[via].Create(&order, t.newKey())
		if err != nil || created.Link == "" {
			return false, lineWait{}
		}
		browser, address, waited := t.awaitTurn(ctx, via, created.Link)
		if browser == nil {
			return false, waited
		}
		told, err := browser.Pay(address, false)
		if status := pageStatuses[told]; err == nil && status != "" {
			t.lock.Lock()
			defer t.lock.Unlock()
			t.told = append(t.told, audit.Told{Payment: created.PaymentID, Source: audit.ByPage, Status: status})
		}
		return told == flow.ToldSettled, waited
	}
}
