package corehttp

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

func TestADebitNamesItsPartnerChannelAndFactor(t *testing.T) {
	d, c := testDebit(), Client{cfg: Config{Now: time.Now}}
	d.Partner, d.Channel, d.Factor = 2, "redirect", "passkey"
	if body, err := json.Marshal(c.debitRequest(&d, false)); !strings.Contains(string(body), `"partner":2,"channel":"redirect","factor":"passkey"`) {
		t.Errorf("the body is %s, %v", body, err)
	}
}
