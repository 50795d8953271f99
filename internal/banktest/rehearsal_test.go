package banktest

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/cluster/monitor"
	"netbank/cluster/verdict"
	"netbank/frontend/ops"
	"netbank/internal/pki"
)

// Nothing cleans up here, as after a rehearsal that was killed.
func TestStoppedTraffic_IsNamedUnlessItWasARehearsals(t *testing.T) {
	Simulate(t, func(m Machine) {
		const customers = 120
		b := Prepare(m, customers)
		b.Open()
		shop := b.Partner
		rehearsal := importRehearsalPartner(b)
		f := func(load string, want verdict.Cause, partners ...*flow.Partner) {
			m.Helper()
			for i := range customers {
				b.Partner = partners[i%len(partners)]
				b.Pay(b.Customer(i), fmt.Sprint(load, i), flow.ToldSettled)
				time.Sleep(250 * time.Millisecond)
			}
			time.Sleep(time.Minute)
			var status ops.Status
			if err := json.Unmarshal([]byte(b.Operate(0, []string{"status", "--json"})), &status); err != nil {
				m.Fatal(err)
			}
			if status.Health.Cause != want {
				m.Errorf("a minute after the %s load: %s; want %s", load, status.Health.Cause, want)
			}
		}
		f("rehearsed", verdict.None, rehearsal)
		f("real", verdict.TrafficStopped, shop)
		f("mixed", verdict.TrafficStopped, shop, rehearsal)
	})
}

// importRehearsalPartner moves the demo shop's certificate to the partner of rehearsals.
func importRehearsalPartner(b *Bank) *flow.Partner {
	d := *b.Demo
	d.Partner.Cert = "pki/shop.pem"
	d.Partner.Key = "pki/shop-key.pem"
	d.Partner.NotificationURI = ""
	cert, err := os.ReadFile(d.Path(d.Partner.Cert))
	if err != nil {
		b.T.Fatal(err)
	}
	fingerprint, err := pki.Fingerprint(cert)
	if err != nil {
		b.T.Fatal(err)
	}
	put := func(id uint32, fingerprints ...string) {
		line, _ := json.Marshal(ops.Partner{
			ID: id, Name: "Test", Fingerprints: fingerprints, RedirectURIs: []string{d.Partner.RedirectURI},
			OpenPaymentsMax: 100, CreatesPerSecond: 100, PollsPerSecond: 100,
		})
		b.Import("partners", string(line))
	}
	put(1)
	put(monitor.RehearsalPartner, fingerprint)
	return b.NewPartner(&d, b.Dev.PartnerAddr)
}
