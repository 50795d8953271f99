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
)

// The customers of a day who pay on the pages, per second. Their hashes must fit two processors beside the bank.
const (
	shopRate     = 8
	saleRate     = 16 // more for the shop
	hospitalRate = 2
	// pagesCapacity is what the core's stated capacity leaves beside the debits: less than comes during the sale.
	pagesCapacity      = 20
	redirectPercentMin = 5 // that a policy may have
)

// pageStatuses has the audit's word for each certain answer of a page.
var pageStatuses = map[flow.Told]string{flow.ToldSettled: settled, flow.ToldRejected: rejected, flow.ToldRefused: audit.Refused}

// stateCapacity states a capacity with room for all debits, and for pagesCapacity.
func (t *trial) stateCapacity() error {
	var now ops.Policy
	if err := t.rig.operate(t.rig.nodes[0], http.MethodGet, "/api/v1/policy", nil, &now); err != nil {
		return err
	}
	capacity := t.rate + pagesCapacity
	share := float64(max(100*pagesCapacity/capacity, redirectPercentMin)) / 100
	next := ops.PolicyRequest{Fence: now.Version, Shares: now.Shares, CoreCapacity: &capacity, RedirectShare: &share, Reason: "chaos"}
	return t.rig.operate(t.rig.nodes[0], http.MethodPost, "/api/v1/policy", &next, nil)
}

// sendCustomers sends the customers of the shop and of the hospital, until the day ends.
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
	begins, ends := planSale(length)
	if t.sleepUntil(ctx, begins) {
		t.offer(ctx, ends, saleRate, shopPayment, t.payOnPages(shop))
	}
	all.Wait()
	return nil
}

// payOnPages returns the payer whose customers sign in with a password, and confirm with an authenticator's code.
func (t *trial) payOnPages(partner []*flow.Partner) payer {
	return func(ctx context.Context, via int) (paid bool, waited time.Duration) {
		order := flow.Order{EndToEndID: "order", Amount: "1.00", Currency: "CNY", CreditorAccount: shopAccount, CreditorName: shopName}
		created, err := partner[via].Create(&order, t.newKey())
		if err != nil || created.Link == "" {
			return false, 0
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
