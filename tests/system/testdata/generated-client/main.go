// This program makes every call of the partner API with a client from openapi-generator. Build it inside the client's module, and run it
// in the demo bank's directory. It sees answers and webhooks as a later version might send them: with new fields and a new reason.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	bank "github.com/GIT_USER_ID/GIT_REPO_ID"
)

var (
	demo struct {
		Partner struct{ URL, CA, Cert, Key, RedirectURI, NotificationURI string }
		Sandbox struct{ URL string }
	}
	ctx      = context.Background()
	api      *bank.DefaultAPIService
	webhooks = make(chan []byte, 100)
	amount   = *bank.NewAmount("CNY", "12.50")
	payee    = bank.Account{Other: &bank.AccountOther{String: bank.PtrString("6228480000000000017")}}
	later    = strings.NewReplacer(`{"`, `{"addedLater":{"a":[1]},"`, `"reason":"cancelled-by-partner"`, `"reason":"added-later"`)
)

func main() {
	check(json.Unmarshal(must(os.ReadFile("demo.json")), &demo))
	connect()
	listen()
	payAndRefund()
	cancel()
	debit()
	announce()
	readRecords()
}

func connect() {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(demo.Partner.CA)))
	certificate := must(tls.LoadX509KeyPair(demo.Partner.Cert, demo.Partner.Key))
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{certificate}}}
	config := bank.NewConfiguration()
	config.Servers[0].URL = demo.Partner.URL
	config.HTTPClient = &http.Client{Transport: laterVersion{transport}, Timeout: time.Minute}
	api = bank.NewAPIClient(config).DefaultAPI
}

type laterVersion struct{ http.RoundTripper }

func (l laterVersion) RoundTrip(r *http.Request) (*http.Response, error) {
	response := must(l.RoundTripper.RoundTrip(r))
	defer response.Body.Close()
	response.Body = io.NopCloser(bytes.NewReader(readAsLater(response.Body)))
	return response, nil
}

func readAsLater(body io.Reader) []byte { return []byte(later.Replace(string(must(io.ReadAll(body))))) }

// listen receives webhooks. A real partner verifies their signatures, as docs/partner.py does.
func listen() {
	listener := must(net.Listen("tcp", must(url.Parse(demo.Partner.NotificationURI)).Host))
	go http.Serve(listener, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { webhooks <- readAsLater(r.Body) }))
}

func awaitWebhook(kind string, into json.Unmarshaler) {
	for {
		select {
		case body := <-webhooks:
			if bytes.Contains(body, []byte(kind)) {
				check(into.UnmarshalJSON(body))
				return
			}
		case <-time.After(time.Minute):
			log.Fatalf("no webhook %s within a minute", kind)
		}
	}
}

// confirm lets the sandbox play the customer, and returns the query of the way back.
func confirm(link *bank.Link) url.Values {
	response := must(http.Post(demo.Sandbox.URL+"confirm", "application/json", strings.NewReader(fmt.Sprintf(`{"link":%q}`, link.Href))))
	defer response.Body.Close()
	var result struct{ Redirect, Detail string }
	check(json.NewDecoder(response.Body).Decode(&result))
	expect("confirm", result.Detail, "")
	return must(url.Parse(result.Redirect)).Query()
}

func order() bank.ApiCreatePaymentRequest {
	body := bank.NewOrder(amount, payee, "Shop")
	body.SetExpiresAt(time.Now().Add(time.Hour))
	return api.CreatePayment(ctx).Order(*body).TPPRedirectURI(demo.Partner.RedirectURI).TPPNotificationURI(demo.Partner.NotificationURI)
}

func payAndRefund() {
	_, _, err := order().Execute()
	problem := err.(*bank.GenericOpenAPIError).Model().(bank.Problem)
	expect("a create without a key", strings.Contains(problem.Detail, "Idempotency-Key"), true)

	created := answer(order().IdempotencyKey("order-1").Execute())
	id := created.PaymentId
	expect("createPayment", created.TransactionStatus, "RCVD")
	expect("getPayment", answer(api.GetPayment(ctx, id).Execute()).Details.GetCreditorName(), "Shop")
	expect("getPlaceInLine", placeInLine(created).State, "turn")
	confirm(created.Links.ScaRedirect)
	var event bank.Notification
	awaitWebhook("payment.settled", &event)
	expect("paymentChanged", event.Data.PaymentId, id)
	expect("getPaymentStatus", answer(api.GetPaymentStatus(ctx, id).Execute()).TransactionStatus, bank.ACSC)
	expect("getScaStatus", answer(api.GetScaStatus(ctx, id, id).Execute()).ScaStatus, "finalised")

	refund := answer(api.CreateRefund(ctx, id).IdempotencyKey("refund-1").Refund(*bank.NewRefund(amount)).Execute())
	expect("createRefund", refund.TransactionStatus, bank.ACSC)
	expect("getRefund", answer(api.GetRefund(ctx, id, refund.PaymentId).Execute()).ExpressDetails.GetOriginalPaymentId(), id)
}

// placeInLine calls the customers' pages, which have an address of their own.
func placeInLine(created *bank.Created) *bank.Standing {
	link := must(url.Parse(created.Links.ScaRedirect.Href))
	config := bank.NewConfiguration()
	config.Scheme = link.Scheme
	config.Host = link.Host
	config.HTTPClient = &http.Client{Transport: laterVersion{http.DefaultTransport}, Timeout: time.Minute}
	return answer(bank.NewAPIClient(config).DefaultAPI.GetPlaceInLine(ctx, created.PaymentId).S(link.Query().Get("s")).Execute())
}

func cancel() {
	id := answer(order().IdempotencyKey("order-2").Execute()).PaymentId
	answer(api.CancelPayment(ctx, id).Execute())
	expect("cancelPayment", answer(api.GetPaymentStatus(ctx, id).Execute()).GetReason(), "added-later")
}

func debit() {
	limits := []bank.PeriodicLimit{*bank.NewPeriodicLimit(bank.DAY, bank.CALENDAR, "CNY", "500.00")}
	terms := bank.NewMandateTerms(payee, "Shop", time.Now().AddDate(1, 0, 0).Format(time.DateOnly), amount, limits)
	terms.SetActivation("code")
	create := api.CreateMandate(ctx).TPPRedirectURI(demo.Partner.RedirectURI).TPPNotificationURI(demo.Partner.NotificationURI)
	mandate := answer(create.IdempotencyKey("mandate-1").MandateTerms(*terms).Execute())
	id := mandate.MandateId
	expect("createMandate", mandate.Status, bank.MANDATE_AWAU)
	code := bank.NewActivateMandateRequest(confirm(mandate.Links.ScaRedirect).Get("code"))
	expect("activateMandate", answer(api.ActivateMandate(ctx, id).ActivateMandateRequest(*code).Execute()).Status, bank.MANDATE_AUTH)
	var event bank.MandateNotification
	awaitWebhook("mandate.authorised", &event)
	expect("mandateChanged", event.Data.MandateId, id)
	expect("getMandate", answer(api.GetMandate(ctx, id).Execute()).Mandate.GetCreditorName(), "Shop")

	debit := answer(api.CreateDebit(ctx, id).IdempotencyKey("debit-1").Debit(*bank.NewDebit(amount)).Execute())
	expect("createDebit", debit.TransactionStatus, bank.ACSC)
	expect("getDebit", answer(api.GetDebit(ctx, id, debit.PaymentId).Execute()).ExpressDetails.GetMandateId(), id)
	answer(api.RevokeMandate(ctx, id).Execute())
	expect("revokeMandate", answer(api.GetMandate(ctx, id).Execute()).Mandate.GetStatus(), bank.MANDATE_CANC)
}

func announce() {
	start := time.Now().Add(time.Hour)
	notice := bank.NewNotice("Sale", start, start.Add(time.Hour), []bank.NoticeExpectedTpsInner{{Tps: 5}})
	campaign := answer(api.NoticeCampaign(ctx).IdempotencyKey("sale-1").Notice(*notice).Execute())
	expect("noticeCampaign", campaign.Name, "Sale")
	expect("listCampaigns", len(answer(api.ListCampaigns(ctx).Execute()).Campaigns), 1)
	expect("cancelCampaign", must(api.CancelCampaign(ctx, campaign.CampaignId).Execute()).StatusCode, http.StatusNoContent)
	expect("getCampaign", answer(api.GetCampaign(ctx, campaign.CampaignId).Execute()).Status, "CANCELLED")
	expect("getCapacity", answer(api.GetCapacity(ctx).Execute()).GrantedTps, 0)
}

func readRecords() {
	search := api.SearchPayments(ctx).From(time.Now().Add(-time.Hour)).TransactionStatus([]bank.TransactionStatus{bank.ACSC, bank.CANC})
	found := answer(search.Execute()).Payments
	expect("searchPayments", len(found), 4)
	settled := found[0].Details.ChangedAt.Local()
	expect("getStatement", answer(api.GetStatement(ctx, settled.Format(time.DateOnly)).Execute()).Lines[0].Amount, amount.Amount)
	expect("getReport", len(answer(api.GetReport(ctx, settled.Format("2006-01")).Execute()).Channels), 3)
	expect("getNotificationKeys", answer(api.GetNotificationKeys(ctx).Execute()).Keys[0].Algorithm, "ed25519")
	expect("getServiceStatus", answer(api.GetServiceStatus(ctx).Execute()).AsOf.IsZero(), false)
	expect("getOutages", len(answer(api.GetOutages(ctx).Execute()).Outages), 0)
}

func expect[T comparable](what string, got, want T) {
	if got != want {
		log.Fatalf("%s: %v, want %v", what, got, want)
	}
	fmt.Println(what + ": ok")
}

func answer[T any](value T, _ *http.Response, err error) T { return must(value, err) }

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
