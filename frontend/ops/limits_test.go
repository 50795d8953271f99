package ops

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// limitedBank allows 500.00 a day, and tier 0 900.00.
type limitedBank struct{ *fakeBank }

func (limitedBank) BankLimits() journal.BankLimits {
	return journal.BankLimits{
		{Money: journal.Money{Minor: 500_00, Currency: "CNY"}, Kind: journal.LimitDay, Tier: journal.AllTiers},
		{Money: journal.Money{Minor: 900_00, Currency: "CNY"}, Kind: journal.LimitDay, Tier: 0},
	}
}

func (limitedBank) CountTiers(context.Context) ([journal.Tiers]int, bool) {
	return [journal.Tiers]int{20, 1000}, true
}

func limitsPort(t *testing.T, b *fakeBank, err error) http.Handler {
	return changedPort(t, io.Discard, b, three(), func(c *Config) { c.Bank, c.Records = limitedBank{b}, fakeArchive{err: err} })
}

const limitsPath = "/api/v1/limits"

func checkLimitsContract(c *contract) {
	const set = `{"tier":1,"day":{"CNY":"100"},"reason":"x"}`
	h := limitsPort(c.t, &fakeBank{}, nil)
	for method, body := range map[string]string{"GET": "", "POST": set} {
		c.check(h, method, limitsPath, "", body, 200)
		c.check(h, method, limitsPath, "", body, 403, "Host", "rebound.example")
		c.check(limitsPort(c.t, &fakeBank{}, cluster.ErrWorker), method, limitsPath, "", body, 404)
		c.check(limitsPort(c.t, &fakeBank{}, cluster.ErrNoLeader), method, limitsPath, "", body, 503)
	}
	c.check(h, "POST", limitsPath, "", `{"reason":"x"}`, 400)
	c.check(limitsPort(c.t, &fakeBank{verdict: journal.NotUpgraded}, nil), "POST", limitsPath, "", set, 409)
}

func TestSetLimits_SaysWhomItReaches_AndRefusesBadValues(t *testing.T) {
	b := &fakeBank{}
	h := limitsPort(t, b, nil)
	f := func(fields string, status int, words ...string) {
		t.Helper()
		w := send(h, "POST", limitsPath, token, `{`+fields+`,"reason":"x"}`)
		for _, word := range words {
			if w.Code != status || !strings.Contains(strings.ReplaceAll(w.Body.String(), "\u00a0", " "), word) {
				t.Errorf("%s: %d without %q: %s", fields, w.Code, word, w.Body)
			}
		}
	}
	f(`"tier":4,"day":{"CNY":"1"}`, 400, "tier is 4", "choose 0 to 3")
	f(`"tier":-1,"day":{"CNY":"1"}`, 400, "tier is -1")
	f(`"day":{"RMB":"1"}`, 400, "RMB", "such as CNY")
	f(`"day":{}`, 400, "changes nothing")
	for _, amount := range []string{"", "-1", "1.001", "10000000000", "1e3", "12,50"} {
		f(`"payment":{"CNY":"1"},"mandateDay":{"CNY":"`+amount+`"}`, 400, "mandate-day in CNY", "0 to 9999999999.99")
	}
	if len(b.commands) > 0 {
		t.Fatalf("refused requests committed %v", b.commands)
	}
	f(`"day":{"CNY":"0"}`, 200, "Tier 0 (customers: 20): the limit on a day stays CNY 900.00",
		"Tier 1, 2, 3 (customers: 1,000): the limit on a day becomes CNY 0.00", "reaches 1,000 of 1,020", "applies at once")
	f(`"tier":0,"day":{"CNY":"none"}`, 200, "becomes CNY 500.00 (now CNY 900.00)", "reaches 20 of", "no tier is in tier 0")
	f(`"tier":2,"day":{"CNY":"500.01"}`, 200, "Warning: The setting reaches 0 of", "Warning: This allows more")
	if c := b.commands[1].GetSetBankLimits(); c.Tier == nil || !c.Changes[0].Remove || c.Detail != "tier 0: day CNY=none" {
		t.Errorf("committed %v", c)
	}
}
