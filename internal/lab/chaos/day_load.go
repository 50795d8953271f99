package chaos

import (
	"context"
	"net/http"
	"sync"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/lab"
	"netbank/internal/waiting/pacing"
)

// The load and the core of a day. Rates are per second; the hashes must fit two processors beside the bank.
const (
	shopRate     = 8  // payments on the pages, of which half have a bookBy
	hospitalRate = 2  // payments on the pages, for a second partner
	saleExcess   = 8  // customers who come during the sale beyond what the core can serve
	pagesRateMin = 20 // that the core can serve beside the debits
	serverRate   = 25 // payments of each server of the simulated core
)

// debitRate is that of a day.
func (c *Command) debitRate() int { return max(int(c.Rate), 1) }

// dayServers returns the size of a day's core.
func dayServers(debits int) int { return (debits + pagesRateMin + serverRate - 1) / serverRate }

// pageStatuses has the audit's word for each certain answer of a page.
var pageStatuses = map[flow.Told]string{
	flow.ToldSettled: settled, flow.ToldAccepted: accepted, flow.ToldRejected: rejected, flow.ToldRefused: audit.Refused,
}

// stateCapacity tells the bank its core's capacity. The pages' share is less than the debits leave, so that the sale refuses no debit.
func (t *trial) stateCapacity() error {
	var now ops.Policy
	if err := t.rig.operate(t.rig.nodes[0], http.MethodGet, "/api/v1/policy", nil, &now); err != nil {
		return err
	}
	capacity := dayServers(t.rate) * serverRate
	percent := 80 * (capacity - t.rate) / capacity
	share := max(float64(percent)/100, pacing.RedirectShareMin)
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
	sendToShop := func(until time.Duration, rate int) {
		all.Go(func() { t.offer(ctx, until, rate-rate/2, shopPayment, t.payOnPages(shop, 0)) })
		all.Go(func() { t.offer(ctx, until, rate/2, laterPayment, t.payOnPages(shop, bookLater)) })
	}
	sendToShop(length, shopRate)
	all.Go(func() { t.offer(ctx, length, hospitalRate, hospitalPayment, t.payOnPages(hospital, 0)) })
	spare := dayServers(t.rate)*serverRate - t.rate - linkRate - shopRate - hospitalRate
	begins, ends := planSale(length)
	if t.sleepUntil(ctx, begins) {
		sendToShop(ends, spare+saleExcess)
	}
	all.Wait()
	return nil
}

// payOnPages returns the payer whose customers sign in with a password, and confirm with an authenticator's code.
// bookWithin is the time until the payments' bookBy; 0: they have none.
func (t *trial) payOnPages(partner []*flow.Partner, bookWithin time.Duration) payer {
	return func(ctx context.Context, via int) (paid bool, waited lineWait) {
		order := flow.Order{EndToEndID: "order", Amount: "1.00", Currency: "CNY", CreditorAccount: shopAccount, CreditorName: shopName}
		if bookWithin > 0 {
			order.BookBy = time.Now().Add(bookWithin)
		}
		created, err := partner[via].Create(&order, t.newKey())
		if err != nil || created.Link == "" {
			return false, lineWait{}
		}
		if bookWithin > 0 {
			t.lock.Lock()
			t.withBookBy = append(t.withBookBy, created.PaymentID)
			t.lock.Unlock()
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
		return told == flow.ToldSettled || told == flow.ToldAccepted, waited
	}
}

// askForUnpaid requests the status of the payments with a bookBy that have not settled. The audit demands that the shop can learn of them.
func (t *trial) askForUnpaid(ctx context.Context, auditor *audit.Bank, shop *flow.Partner) error {
	if len(t.withBookBy) == 0 {
		return nil
	}
	paid := make(map[string]bool)
	if err := auditor.SettledPayments(ctx, func(payment string, _ time.Time, _ bool) { paid[payment] = true }); err != nil {
		return err
	}
	for _, payment := range t.withBookBy {
		if paid[payment] {
			continue
		}
		s, err := shop.Status(payment)
		if err != nil {
			return err
		}
		t.told = append(t.told, audit.Told{Payment: payment, Source: audit.ByAPI, Status: s.Status, Version: s.Version})
	}
	return nil
}
