package banktest

import (
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/ops"
)

// webhookBank has a partner whose webhooks go to hook.
type webhookBank struct {
	*Bank
	hook     string
	received *atomic.Int64
}

func runWithWebhooks(t *testing.T, test func(webhookBank)) {
	Run(t, func(bank *Bank) {
		b := webhookBank{Bank: bank, received: new(atomic.Int64)}
		server := b.Serve(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { b.received.Add(1) }))
		b.hook = server + "/hooks/old"
		b.registers("", b.hook)
		d := *b.Demo
		d.Partner.NotificationURI = b.hook + "/shop?key=hidden"
		b.Partner = b.NewPartner(&d, "")
		test(b)
	})
}

// registers imports the partner with these notificationURIs.
func (b webhookBank) registers(flags string, uris ...string) string {
	b.T.Helper()
	var p ops.PartnerState
	must(b.T, json.Unmarshal([]byte(b.Operate(0, []string{"partners", "show", "2", "--json"})), &p))
	line, err := json.Marshal(ops.Partner{ID: p.ID, Name: p.Name, Fingerprints: p.Fingerprints, RedirectURIs: p.RedirectURIs, NotificationURIs: uris, DebitMax: p.DebitMax})
	must(b.T, err)
	said := b.imports(0, "partners", string(line), flags)
	time.Sleep(2 * time.Second)
	return said
}

func (b webhookBank) failedWebhooks(words ...string) string {
	b.T.Helper()
	time.Sleep(time.Second)
	return b.Operate(0, []string{"partners", "webhooks", "2", "--failed"}, words...)
}

func TestWebhooks_AnImportWarnsOfWhatLosesItsAddress(t *testing.T) {
	runWithWebhooks(t, func(b webhookBank) {
		const other = "https://new.example/hooks"
		f := func(want string, uris ...string) {
			t.Helper()
			said := b.registers("--dry-run", uris...)
			if !strings.Contains(said, want) || strings.Contains(said, "withheld") != (want != "") {
				t.Errorf("with %q, want the warning %q:\n%s", uris, want, said)
			}
		}
		f("", other) // nothing uses the address yet
		b.Link(b.Customer(0), "link")
		_, err := b.Partner.CreateMandate(Terms(), "awaiting")
		must(t, err)
		_, err = b.Partner.Create(Order("open"), "open")
		must(t, err)
		b.Pay(b.Customer(1), "paid", flow.ToldSettled)
		time.Sleep(time.Second)

		const counts = "mandates: 2, open payments: 1, waiting webhooks: 0"
		f(counts, other)
		f(counts)
		f(counts, b.hook+"/other")
		f("", b.hook)
		f("", other, b.hook)
		f("", strings.TrimSuffix(b.hook, "/old"))
		f("", b.hook+"/shop")
		if said := b.registers("", other); !strings.Contains(said, counts) || strings.Contains(said, "hidden") {
			t.Errorf("the import says:\n%s", said)
		}
		f("", other) // the next night
	})
}

func TestWebhooks_AnImportCountsThoseThatWaitForTheOldServer(t *testing.T) {
	runWithWebhooks(t, func(b webhookBank) {
		dead := "http://" + b.T.Addrs(1)[0] + "/hook"
		b.registers("", dead)
		d := *b.Demo
		d.Partner.NotificationURI = dead
		b.Partner = b.NewPartner(&d, "")
		b.Pay(b.Customer(0), "paid", flow.ToldSettled)
		if said := b.registers("", b.hook); !strings.Contains(said, "mandates: 0, open payments: 0, waiting webhooks: 2") {
			t.Errorf("the import says:\n%s", said)
		}
	})
}

func TestWebhooks_ThoseForARemovedAddressAreListedAndNotSent(t *testing.T) {
	runWithWebhooks(t, func(b webhookBank) {
		mandate := b.Link(b.Customer(0), "link")
		open, err := b.Partner.Create(Order("open"), "open")
		must(t, err)
		b.failedWebhooks("Attempts: 0.")
		before := b.received.Load()

		b.registers("", "https://new.example/hooks")
		_, err = b.Partner.Revoke(mandate)
		must(t, err)
		_, err = b.Partner.Cancel(open.PaymentID)
		must(t, err)
		said := b.failedWebhooks("Attempts: 2.", mandate, open.PaymentID, "withheld", "none of the partner's notificationURIs")
		if b.received.Load() != before || strings.Contains(said, "hidden") {
			t.Errorf("%d webhooks were sent:\n%s", b.received.Load()-before, said)
		}

		b.registers("", b.hook)
		time.Sleep(10 * time.Second)
		if n := b.received.Load() - before; n != 2 {
			t.Errorf("%d webhooks arrived after the address was registered again, want 2", n)
		}
	})
}
