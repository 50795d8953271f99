package banktest

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
)

func TestAPaymentReachesTheCoreTheFeedAndThePartner(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 2)
		var notified atomic.Value
		b.OnWebhook = func(n flow.Notification) { notified.Store(n.PaymentID + " " + n.Status.Status) }
		b.Open()
		paid := b.Pay(b.Customer(0), "1", flow.ToldSettled).PaymentID
		b.Await("the webhook", func() bool { return notified.Load() == paid+" ACSC" })
		b.Faults(`{"dropAnswers":1}`)
		b.Pay(b.Customer(1), "2", flow.ToldInDoubt)
		b.Operate(0, []string{"events"}, `"payment.settled","payment":"`+paid)
	})
}

func TestARestartAndAKillKeepImportsAndNotices(t *testing.T) {
	Run(t, func(b *Bank) {
		mandate := b.Link(b.Customer(0), "1")
		b.Gateway.Refusal.Store(http.StatusTooManyRequests)
		debit, err := b.Partner.Debit(mandate, &flow.Debit{EndToEndID: "2", Amount: "1.00", Currency: "CNY"}, "2")
		must(b.T, err)
		b.Restart()
		b.Import("customers", "id,username,password,phone\n77,lin,six-herons-by-the-lake,+8613800001234\n", "imported 1")
		b.Node.Kill()
		if b.Gateway.Has("debit-"+debit.PaymentID) || b.Answers(b.Demo.Operator.URL+"/livez") {
			b.T.Error("a gateway that refuses has taken a notice, or a killed node answers")
		}
		b.Gateway.Refusal.Store(0)
		b.Gateway.LatencyMs.Store(400)
		b.Start()
		b.Operate(0, []string{"customers", "show", "lin"}, "77")
		b.Await("the notice", func() bool { return b.Gateway.Has("debit-" + debit.PaymentID) })
	})
}

func TestARestoreHasWhatTheArchiveOrTheBackupHad(t *testing.T) {
	archive := t.TempDir()
	Run(t, func(b *Bank) {
		b.Pay(b.Customer(0), "1", flow.ToldSettled)
		backup := b.Backup()
		b.Pay(b.Customer(1), "2", flow.ToldSettled)
		time.Sleep(2 * time.Second)
		b.Restore(archive)
		b.Operate(0, []string{"payments"}, "2 payments")
		b.Restore(backup)
		b.Operate(0, []string{"payments"}, "1 payments")
	}, "--archive", archive)
}
