//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"uuid"

	"netbank/bench/flow"
	"netbank/cluster/journal"
	"netbank/session/passkeytest"
	"netbank/tests/programs"
)

// recording uses a bank as its partner, customers and operators do, and notes how to read what they have stored.
type recording struct {
	*node
	t         *testing.T
	coreAdmin string
	partner   *flow.Partner
	payer     *flow.Customer // has a passkey, and consents to all mandates
	orders    int
	index     index
}

// newRecording imports the partner, whose certificate has the fingerprint, and the customers, and gives the payer a passkey.
func newRecording(t *testing.T, n *node, fingerprint, coreAdmin string) *recording {
	r := seededRecording(t, n, fingerprint, coreAdmin)
	r.enrolPayer()
	return r
}

// seededRecording is newRecording without the passkey, whose one-time code needs a right clock.
func seededRecording(t *testing.T, n *node, fingerprint, coreAdmin string) *recording {
	r := &recording{t: t, coreAdmin: coreAdmin}
	r.connect(n)
	r.seed(fingerprint)
	month := time.Now().UTC().Format("2006-01")
	r.index.Operator = []string{"partners", "retention", "plans", "campaigns", "reports/" + month, "limits", "operators", "approvals", "denials"}
	r.index.Partner = []string{"campaigns", "reports/" + month, "statements/" + time.Now().UTC().Format(time.DateOnly)}
	return r
}

// connect waits until a node is ready, and uses it from now on.
func (r *recording) connect(n *node) {
	n.get(r.t, n.operatorURL+"/readyz")
	r.node = n
	r.partner = n.newPartner(r.t)
	r.payer = n.customer(r.t, withPasskey)
}

func (r *recording) enrolPayer() {
	check(r.t, r.payer.SignIn())
	r.addPasskey(passkeyName)
}

func (r *recording) send(method, url, body string) {
	r.t.Helper()
	_, err := r.fetch(method, url, body)
	check(r.t, err)
}

func (r *recording) core(path, body string) {
	r.t.Helper()
	r.send(http.MethodPut, r.coreAdmin+path, body)
}

func (r *recording) seed(fingerprint string) {
	r.send(http.MethodPost, r.operatorURL+"/api/v1/partners?reason=first+import", fmt.Sprintf(
		`{"id": 1, "name": "Example Shop 示例商店", "fingerprints": [%q], "redirectURIs": [%q], "openPaymentsMax": 100, "createsPerSecond": 100, `+
			`"pollsPerSecond": 1000, "debitMax": [{"currency": "CNY", "amount": "1000.00"}], "debitsPerSecond": 200}`,
		fingerprint, redirectURI))
	var accounts, customers strings.Builder
	for i, name := range usernames {
		number := fmt.Sprintf("6222%015d", i+1)
		fmt.Fprintf(&accounts, `{"number": %q, "currency": "CNY", "balanceMinor": 10000000}`+"\n", number)
		fmt.Fprintf(&customers, `{"id": %d, "username": %q, "password": %q, "totp": %q, "name": "客户 %[1]d", "reservedMessage": "预留信息", "tier": 1, "locale": "en", `+
			`"accounts": [{"number": %[5]q, "currency": "CNY", "label": "Savings"}]}`+"\n", i+1, name, password, totpSeed, number)
	}
	r.send(http.MethodPost, r.coreAdmin+"/accounts", accounts.String())
	r.send(http.MethodPost, r.operatorURL+"/api/v1/customers?reason=first+import", customers.String())
}

// open returns a page of the payer's account.
func (r *recording) open(path string) *flow.Page {
	page, err := r.payer.Open(r.customerURL + path)
	check(r.t, err)
	return page
}

// submit has the payer fill in and send the page's form whose action begins with the path.
func (r *recording) submit(page *flow.Page, path string, values map[string]string) *flow.Page {
	i := slices.IndexFunc(page.Forms, func(f flow.Form) bool { return strings.HasPrefix(f.Action, path) })
	if i < 0 {
		r.t.Fatalf("%s has no form for %s:\n%s", page.URL, path, page.Body)
	}
	for j, field := range page.Forms[i].Fields {
		if value, ok := values[field.Name]; ok {
			page.Forms[i].Fields[j].Value = value
		}
	}
	next, err := r.payer.Submit(page, &page.Forms[i])
	check(r.t, err)
	return next
}

// addPasskey gives the payer a passkey. The first is confirmed with the authenticator app, and later ones with the first.
func (r *recording) addPasskey(name string) {
	page, device := r.open("/factors/new"), passkeytest.New(r.customerURL)
	_, err := page.SignedBy(device.Create)
	check(r.t, err)
	page = r.submit(page, "/factors/new", map[string]string{"name": name})
	if r.payer.Passkey == nil {
		authenticator, err := flow.NewAuthenticator(totpSeed)
		check(r.t, err)
		code, _, _ := authenticator.Next(time.Now())
		r.submit(page, "/factors/code", map[string]string{"code": code})
		r.payer.Passkey = device
		return
	}
	form, err := page.SignedBy(r.payer.Passkey.Get)
	check(r.t, err)
	_, err = r.payer.Submit(page, form)
	check(r.t, err)
	r.index.Passkeys = append(r.index.Passkeys, name)
}

// lowerDailyLimit sets the payer's own limit. Only raising it needs a second factor.
func (r *recording) lowerDailyLimit(amount string) {
	r.submit(r.open("/security"), "/security/limit", map[string]string{"amount": amount})
}

// order returns an order whose fields differ from those of all others.
func (r *recording) order(expiresIn time.Duration) *flow.Order {
	r.orders++
	return &flow.Order{
		EndToEndID: fmt.Sprintf("order-%d", r.orders), Amount: fmt.Sprintf("%d.%02d", 10*r.orders, r.orders), Currency: "CNY",
		CreditorAccount: fmt.Sprintf("62284800000000%05d", r.orders), CreditorName: fmt.Sprintf("商店 %d", r.orders),
		Remittance: fmt.Sprintf("Invoice %d", r.orders), ExpiresAt: time.Now().Add(expiresIn),
	}
}

func (r *recording) create(expiresIn time.Duration) flow.Created {
	created, err := r.partner.Create(r.order(expiresIn), uuid.New().String())
	check(r.t, err)
	return created
}

func (r *recording) cancel() {
	_, err := r.partner.Cancel(r.create(time.Hour).PaymentID)
	check(r.t, err)
}

// pay has a customer confirm a new payment, and waits until it has reached a state.
func (r *recording) pay(username, state string) (id string) {
	r.t.Helper()
	created, c := r.create(time.Hour), r.customer(r.t, username)
	go func() { _, _ = c.Pay(created.Link, false) }() // it does not return while the core is silent
	r.await(created.PaymentID, state)
	return created.PaymentID
}

func (r *recording) await(id, state string) {
	r.t.Helper()
	eventually(r.t, func() error {
		var payment struct{ PaymentID, State string }
		for line := range strings.Lines(string(r.get(r.t, r.operatorURL+"/api/v1/payments"))) {
			if err := json.Unmarshal([]byte(line), &payment); err != nil || payment.PaymentID == id && payment.State == state {
				return err
			}
		}
		return fmt.Errorf("payment %s is not %s", id, state)
	})
}

// useMandates leaves a mandate in force, one that is revoked and one that awaits consent, with settled and rejected
// debits and refunds. It returns the first mandate and a settled debit.
func (r *recording) useMandates(paid string) (mandate, debit string) {
	mandate, revoked := r.link(), r.link()
	r.createMandate()
	debit = r.debit(mandate, "100.00", "settled")
	r.debit(mandate, "999.00", "rejected")
	r.refund(debit, "60.00", "settled")
	r.refund(debit, "41.00", "rejected")
	r.refund(paid, "1.00", "settled")
	r.debit(revoked, "5.00", "settled")
	check(r.t, r.payer.Revoke(revoked))
	return mandate, debit
}

// createMandate creates a mandate whose terms differ from those of all others.
func (r *recording) createMandate() flow.Mandate {
	r.orders++
	m, err := r.partner.CreateMandate(&flow.Terms{
		CreditorAccount: fmt.Sprintf("62284800000000%05d", r.orders), CreditorName: fmt.Sprintf("商店 %d", r.orders),
		ValidTo: time.Now().AddDate(1, 0, r.orders).Format(time.DateOnly), Currency: "CNY", DebitMax: fmt.Sprintf("%d.00", 200+r.orders),
		Limits: []flow.Limit{{Period: "day", Amount: "500.00"}, {Period: "month", Alignment: "consent", Amount: "3000.00"}},
	}, uuid.New().String())
	check(r.t, err)
	r.index.Operator, r.index.Partner = append(r.index.Operator, "mandates/"+m.MandateID), append(r.index.Partner, "mandates/"+m.MandateID)
	return m
}

// link returns a new mandate that is in force.
func (r *recording) link() string {
	m := r.createMandate()
	if told, err := r.payer.Consent(m.Link); err != nil || told != flow.ToldSettled {
		r.t.Fatalf("the consent ended with %q at %s: %v", told, r.payer.Last, err)
	}
	return m.MandateID
}

func (r *recording) debit(mandate, amount, state string) (id string) {
	r.t.Helper()
	return r.request(express{Parent: mandate, Amount: amount}, state)
}

func (r *recording) refund(payment, amount, state string) (id string) {
	r.t.Helper()
	return r.request(express{Parent: payment, Amount: amount, Refund: true}, state)
}

// request sends a debit or refund with a new key, and waits until it has reached a state.
func (r *recording) request(x express, state string) (id string) {
	r.t.Helper()
	r.orders++
	x.Key = fmt.Sprintf("key-%d", r.orders)
	eventually(r.t, func() error {
		answer, err := x.send(r.partner)
		id = answer.PaymentID
		return err
	})
	r.await(id, state)
	r.index.Express = append(r.index.Express, x)
	return id
}

// planSale stores a plan and activates it with the flags, and announces two campaigns, of which it cancels one.
func (r *recording) planSale(name string, activation ...string) {
	r.send(http.MethodPost, r.operatorURL+"/api/v1/plans", fmt.Sprintf(
		`{"plan": {"name": %q, "description": "大促", "weights": {"1": %d}, "redirectShare": 0.4, "lineWaitMaxSeconds": 300, `+
			`"noticeEn": "A sale.", "noticeZh": "大促。"}, "reason": "agreed"}`,
		name, len(name)))
	check(r.t, r.operate(append([]string{"plan", "activate", name, "--reason", "a sale", "--yes"}, activation...)...))
	check(r.t, r.operate("policy", "set", "--core-capacity", fmt.Sprint(1000+r.orders), "--reason", "load test", "--yes"))
	r.act("policy", "set", "--line-wait-max", fmt.Sprint(600+r.orders, "s"))
	announce := func() string {
		r.orders++
		start := time.Now().AddDate(0, 0, r.orders).Truncate(time.Hour)
		c, err := r.partner.Announce(&flow.Notice{
			Name: fmt.Sprintf("双11 %d", r.orders), Start: start, End: start.Add(2 * time.Hour), MandateShare: 1,
			Expected: []flow.Step{{TPS: 2000}, {From: start.Add(time.Hour), TPS: r.orders}},
		}, uuid.New().String())
		check(r.t, err)
		return c.CampaignID
	}
	announce()
	check(r.t, r.partner.CancelCampaign(announce()))
}

// act runs a command that changes something.
func (r *recording) act(args ...string) {
	r.t.Helper()
	check(r.t, r.operate(append(args, "--reason", "ticket 4711", "--yes")...))
}

// administer stores an operator, limits, a locked partner, a recovered and a removed customer, and an imported mandate
// with a debit that the risk engine denies. It returns the mandate. The new records have numbers from id on.
func (r *recording) administer(id int) (mandate string) {
	dir, name := r.t.TempDir(), func(i int) string { return fmt.Sprint("user", id+i) }
	r.act("operators", "add", fmt.Sprint("operator", id), "--role", "operator", "--out", filepath.Join(dir, "token"))
	r.act("limits", "set", "--payment", fmt.Sprint("CNY=", 100*id), "--day", "CNY=50000", "--mandate-day", "CNY=5000")
	r.send(http.MethodPost, r.operatorURL+"/api/v1/partners?reason=new", partnerLine(id, id))
	r.act("partners", "lock", fmt.Sprint(id))
	r.send(http.MethodPost, r.coreAdmin+"/accounts", fmt.Sprintf(`{"number": "6222%015d", "currency": "CNY", "balanceMinor": 10000000}`, id))
	for i := range 3 {
		r.send(http.MethodPost, r.operatorURL+"/api/v1/customers?reason=new", customerLine(id+i, id+i))
	}
	r.act("customers", "recover", name(1))
	r.act("customers", "remove", name(2))
	mandate = r.importMandate(id)
	r.debit(mandate, riskyAmount, "rejected")
	r.index.Operator = append(r.index.Operator, "customers/"+name(0), "customers/"+name(1), "mandates/"+mandate)
	return mandate
}

func partnerLine(id, fingerprint int) string {
	return fmt.Sprintf(
		`{"id": %d, "name": "Shop %[1]d", "fingerprints": ["%064d"], "redirectURIs": [%q], "openPaymentsMax": 1, "createsPerSecond": 1, "pollsPerSecond": 1}`,
		id, fingerprint, redirectURI)
}

// customerLine takes the last three digits of the phone number.
func customerLine(id, phone int) string {
	return fmt.Sprintf(`{"id": %d, "username": "user%[1]d", "accounts": [{"number": "6222%015[1]d", "currency": "CNY"}], "phone": "+8613800000%d", "password": %q}`,
		id, phone, password)
}

// importMandate imports an agreement of the customer with the id, which is longer than a mandate may be.
func (r *recording) importMandate(id int) string {
	dir := r.t.TempDir()
	writeLines(r.t, dir, "mandates.csv", []string{fmt.Sprintf(
		"customer,account,agreement,partner,creditorAccount,creditorName,currency,debitMax,dayLimit,validTo\n"+
			"%d,6222%015[1]d,XY%[1]d,1,6228480000000000001,商店,CNY,200.00,500.00,%s", id, time.Now().AddDate(5, 0, 0).Format(time.DateOnly))})
	check(r.t, r.operate("mandates", "import", filepath.Join(dir, "mandates.csv"), "--reason", "moving in"))
	return journal.ImportedID(fmt.Sprint("XY", id)).String()
}

// protect adds to the records of administer(id): lists of blocks and locks, revoked credentials, and a reset code from support.
func (r *recording) protect(id int) {
	robbed := id + 3
	name := fmt.Sprint("user", robbed)
	r.send(http.MethodPost, r.operatorURL+"/api/v1/customers?reason=new", customerLine(robbed, robbed))
	for _, reason := range []string{"phone stolen", "court order"} {
		check(r.t, r.operate("customers", "block", name, "--reason", reason, "--yes"))
	}
	hasty := r.addOperator(fmt.Sprint("hasty", id), "operator")
	for _, verb := range []string{"block", "unblock"} {
		check(r.t, hasty.operate("customers", verb, name, "--reason", "a mistake", "--yes"))
	}
	check(r.t, r.operate("partners", "lock", fmt.Sprint(id), "--reason", "key stolen", "--yes"))
	r.index.Operator = append(r.index.Operator, "customers/"+name, fmt.Sprint("partners/", id))

	// What is replaced during a block or a lock is revoked.
	r.send(http.MethodPost, r.operatorURL+"/api/v1/customers?reason=theft", customerLine(robbed, robbed+1))
	r.send(http.MethodPost, r.operatorURL+"/api/v1/partners?reason=theft", partnerLine(id, id+1))
	r.index.Revoked = append(r.index.Revoked, importLine{"customers", customerLine(robbed, robbed)}, importLine{"partners", partnerLine(id, id)})

	support := r.addOperator(fmt.Sprint("support", id), "support")
	forgetful := fmt.Sprint("user", id)
	check(r.t, support.operate("customers", "unlock", forgetful, "--reason", "mistyped"))
	said := output(r.t, ".", programs.Bank, "customers", "reset-code", forgetful, "--reason", "forgotten", "--yes",
		"--operator", r.operatorURL, "--operator-token-file", support.tokenFile)
	r.index.ResetCodes = append(r.index.ResetCodes, resetCode{forgetful, string(regexp.MustCompile(`\d{4} \d{4} \d{4}`).Find(said))})
}

// moveToProvider imports a new customer with a password, moves the customer to the identity provider, and states its rate.
func (r *recording) moveToProvider(id int) {
	line := customerLine(id, id)
	moved := strings.Replace(line, fmt.Sprintf(`"password": %q`, password), `"signIn": "provider"`, 1)
	r.send(http.MethodPost, r.operatorURL+"/api/v1/customers?reason=new", line)
	r.send(http.MethodPost, r.operatorURL+"/api/v1/customers?reason=move", moved)
	r.act("policy", "set", "--provider-rate", fmt.Sprint(id))
	r.index.Operator = append(r.index.Operator, fmt.Sprint("customers/user", id))
}

// addOperator returns the node as a new person uses it.
func (r *recording) addOperator(name, role string) *node {
	person := *r.node
	person.tokenFile = filepath.Join(r.t.TempDir(), "token")
	r.act("operators", "add", name, "--role", role, "--out", person.tokenFile)
	return &person
}

// awaitApproval leaves an approved import that is not used yet, and one whose approval was withdrawn. Another import, a new
// customer, a recovery and more seats wait for a second operator.
func (r *recording) awaitApproval() {
	person := r.addOperator("ann", "operator")
	approver := r.addOperator("bob", "operator")
	r.act("policy", "set", "--seats", "1")
	r.act("approvals", "on", "--new-records")
	approved := customerLine(200, 998)
	check(r.t, approver.operate("approvals", "approve", r.requestImport(person, approved), "--reason", "checked", "--yes"))
	r.index.Approved = append(r.index.Approved, importLine{"customers", approved})
	withdrawn := customerLine(201, 997)
	request := r.requestImport(person, withdrawn)
	check(r.t, approver.operate("approvals", "approve", request, "--reason", "checked", "--yes"))
	check(r.t, approver.operate("approvals", "reject", request, "--reason", "a mistake", "--yes"))
	r.index.Withdrawn = append(r.index.Withdrawn, importLine{"customers", withdrawn})
	r.requestImport(person, customerLine(100, 999))
	r.requestImport(person, customerLine(300, 300))
	check(r.t, person.operate("customers", "recover", "settles", "--reason", "theft", "--yes"))
	check(r.t, person.operate("policy", "set", "--seats", "48", "--reason", "a sale", "--yes"))
}

// requestImport imports a customer's line that widens access, and returns the number of the request for approval.
func (r *recording) requestImport(person *node, line string) string {
	dir := r.t.TempDir()
	writeLines(r.t, dir, "customers.ndjson", []string{line})
	err := person.operate("customers", "import", filepath.Join(dir, "customers.ndjson"), "--reason", "new phone")
	request := regexp.MustCompile(`approvals approve (\d+)`).FindStringSubmatch(fmt.Sprint(err))
	if request == nil || !strings.Contains(fmt.Sprint(err), "waiting for a second operator 1") {
		r.t.Fatalf("the import does not wait: %v", err)
	}
	return request[1]
}

func (r *recording) newestCursor() string {
	time.Sleep(time.Second) // the feed follows the journal
	return cursorOf(r.t, r.feed(r.t))
}

const riskyAmount = "13.13"

// startRiskEngine returns the URL of an engine that denies only riskyAmount.
func startRiskEngine(t *testing.T) string {
	engine := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		decision := "allow"
		if question, _ := io.ReadAll(r.Body); strings.Contains(string(question), `"minor":1313`) {
			decision = "deny"
		}
		fmt.Fprintf(w, `{"result": {"decision": %q, "reason": "rule 13"}}`, decision)
	}))
	t.Cleanup(engine.Close)
	return engine.URL
}
