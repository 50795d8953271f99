package partner

import (
	"fmt"
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/frontend/edge"
)

type ownKeys struct{}

func (ownKeys) PartnerPublicKeys(id journal.PartnerID) []string {
	return []string{fmt.Sprint("key of ", id)}
}

func TestEachPartnerGetsItsOwnKeys(t *testing.T) {
	b := newBank(t)
	b.putRates(t, 7, fingerprintOf("seventh"), 0, 0)
	b.putRates(t, 8, fingerprintOf("eighth"), 0, 0)
	h := newFixture(t, b, func(c *Config) { c.PartnerKeys = ownKeys{} }, edge.Limits{})
	for name, want := range map[string]string{"seventh": `"key of 7"`, "eighth": `"key of 8"`} {
		if r := h.call("GET", "/v1/notification-keys", "", "X-Test-Partner", name); !strings.Contains(string(r.body), want) {
			t.Errorf("the %s partner gets %s", name, r.body)
		}
	}
}
