package people

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"netbank/bench/demo"
	"netbank/bench/load"
)

const mandates = "/v1/mandates"

// Limits of the making of mandates.
const (
	// consentsInRound is how many mandates must be made within PrepareMax.
	consentsInRound = 5000
	// messageWait is how long a customer waits for a code.
	messageWait = 30 * time.Second
)

// Mandate asks for mandate n, which is valid until the given day. Its limits are those of a demo account, so that no run
// reaches them, but the bank counts every debit against all three.
func (m *Maker) Mandate(b []byte, n int64, validTo time.Time, notify string) []byte {
	body := `{"creditorAccount":{"other":{"identification":"6228480000000000017"}},"creditorName":"Demo Shop","validTo":"` + validTo.Format(time.DateOnly) +
		`","maximumIndividualAmount":{"currency":"CNY","amount":"1000.00"},"periodicLimits":[` +
		`{"period":"day","alignment":"calendar","currency":"CNY","amount":"100000.00"},` +
		`{"period":"week","alignment":"consent","currency":"CNY","amount":"100000.00"},` +
		`{"period":"month","alignment":"consent","currency":"CNY","amount":"100000.00"}]}`
	b = m.post(append(b, "POST "+mandates...), n)
	b = append(b, m.Run+"mandate-"+strconv.FormatInt(n, 10)+"\r\nTPP-Redirect-URI: "+m.Redirect+"\r\nTPP-Notification-URI: "+notify...)
	return appendBody(b, []byte(body))
}

// Debit makes debit n, of up to CNY 10, under one of the mandates. The mandate and the idempotency key are random.
func (m *Maker) Debit(b []byte, among []string, n int64) []byte {
	random := load.Mix(m.Seed, uint64(n))
	var room [256]byte
	body := m.appendOrder(room[:0], n, 1+int64(random>>40%1000))
	body = strconv.AppendInt(append(body, `,"remittanceInformationUnstructured":"Order `...), n, 10)
	b = append(append(b, "POST "+mandates+"/"...), among[random%uint64(len(among))]...)
	b = appendRequestID(m.post(append(b, "/debits"...), n), m.Seed+1, n)
	return appendBody(b, append(body, `"}`...))
}

// Consents gives each of some customers a mandate with the demo partner, and returns the mandates' ids. The partner asks
// for each over its API, with its address for webhooks. The customer follows the link, signs in, chooses an account, and
// consents with a code that the bank sends to phones.
func Consents(ctx context.Context, d *demo.Demo, customers []demo.Identity, phones *Phones, seed uint64) ([]string, error) {
	bank, err := DoorsOf(d)
	if err != nil {
		return nil, err
	}
	shop, err := load.NewPool(ctx, bank.Partner, min(SignInsAtOnce, len(customers)))
	if err != nil {
		return nil, err
	}
	defer shop.Close()
	site, err := load.NewPool(ctx, bank.Customer, len(shop.Clients))
	if err != nil {
		return nil, err
	}
	defer site.Close()
	m, validTo := bank.Maker(seed), time.Now().AddDate(1, 0, 0)
	ids := make([]string, 0, len(customers))
	for round := range slices.Chunk(customers, consentsInRound) {
		orders := make([]Order, len(round))
		err := each(ctx, site, len(round), func(c *load.Client, i int) (v load.Verdict) {
			if partner := shop.Clients[c.Index]; orders[i].ID == "" {
				partner.Scratch = m.Mandate(partner.Scratch[:0], int64(len(ids)+i), validTo, d.Partner.NotificationURI)
				if orders[i], v = place(partner, "mandateId"); v.Outcome != load.Completed {
					return v
				}
			}
			return Browser{m, c}.consent(ctx, orders[i], &round[i], phones)
		})
		if err != nil {
			return nil, fmt.Errorf("people: after %d mandates: %w", len(ids), err)
		}
		for _, o := range orders {
			ids = append(ids, o.ID)
		}
	}
	return ids, nil
}

// consent takes a customer from a mandate's link to the redirect to its result.
func (w Browser) consent(ctx context.Context, o Order, who *demo.Identity, phones *Phones) load.Verdict {
	v := Checkout{Order: o, Who: Person{Username: who.Username, Password: who.Password}}
	if verdict := w.Arrive(&v, func(int) {}); verdict.Outcome != load.Completed {
		return verdict
	}
	page, bad := w.Open(v.Code, &v.Cookie)
	if bad != nil {
		return *bad
	}
	send := formTo(page.Body, "message")
	if send == "" {
		return failed("a code page that offers no message")
	}
	sent, stop := phones.watch(who.Phone)
	defer stop()
	if v.Code, bad = w.Send(send, &v.Cookie, "code", "csrf", v.CSRF); bad != nil {
		return *bad
	}
	select {
	case code := <-sent:
		if _, bad := w.Send(v.Code, &v.Cookie, "result", "csrf", v.CSRF, "code", code); bad != nil {
			return *bad
		}
		return load.Verdict{}
	case <-time.After(messageWait):
	case <-ctx.Done():
	}
	return failed("no message with a code")
}
