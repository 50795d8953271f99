package webhook

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// aged is an outbox that has only what is left of a payment after four days: of a granted one the receipt, and nothing of
// a request for consent.
type aged struct{ *outbox }

func (o aged) Payment(id journal.PaymentID) (journal.Payment, bool, error) {
	p, ok, err := o.outbox.Payment(id)
	p.Receipt, p.NotificationURI = true, ""
	return p, ok && p.Kind != journal.KindMandate, err
}

func (o aged) Mandate(id journal.MandateID) (journal.Mandate, bool, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	m, ok := o.machine.Mandate(id)
	return m, ok, nil
}

func TestMandateIsToldOfWithoutItsRequestForConsent_AndAReceiptIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t)
		o.do(t, &command.Command_PutPartner{PutPartner: &command.PutPartner{
			Id: 1, Name: "Shop", RedirectUris: []string{hook}, NotificationUris: []string{hook}, DebitMax: []*command.Money{{Minor: 100, Currency: "CNY"}},
		}})
		o.change(t, 1, hook)
		id := journal.NewExpressID(o.Now(), 1, journal.PaymentID{}, nil)
		for _, cmd := range []*journal.Command{
			{Body: &command.Command_CreateMandate{CreateMandate: &command.CreateMandate{
				Request: &command.CreatePayment{
					PaymentId: id[:], Partner: 1, IdempotencyKey: id[:], RequestHash: id[:], AmountMinor: 100, Currency: "CNY", CreditorAccount: "1", CreditorName: "Shop",
					NotificationUri: hook + "?mandate", ExpiresMs: time.Now().Add(time.Hour).UnixMilli(),
				},
				ValidTo: int32(journal.DayOf(o.Now(), 0) + 1), Limits: []*command.PeriodicLimit{{Minor: 100}},
			}}},
			{Body: &command.Command_RevokeMandate{RevokeMandate: &command.RevokeMandate{MandateId: id[:], Partner: 1}}},
		} {
			if res, err := o.Submit(cmd, time.Time{}); err != nil || res.Verdict != journal.Done {
				t.Fatalf("%T: %v %v", cmd.Body, res.Verdict, err)
			}
		}
		s := &fakeEndpoint{answer: func(*http.Request) *http.Response { return status(204) }}
		d, err := New(Config{Outbox: aged{o}, PartnerSigner: oneKey{newKey(t)}, Transport: s, Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
		if err != nil {
			t.Fatal(err)
		}
		if _, _, kept, _ := d.lookUp(o.Notices(1, 0, 1)[0]); kept {
			t.Error("the notice of a receipt would count as delivered")
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		d.Run(ctx)
		if came := s.arrivals(); len(came) != 1 || came[0].id != id.String()+"-v2" || came[0].to != hook+"?mandate" || left(o) != 0 {
			t.Fatalf("%+v came, and %d are left in the outbox", came, left(o))
		}
	})
}
