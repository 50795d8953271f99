//go:build browser

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"

	"netbank/bench/flow"
)

// calendar announces three campaigns, and grants and cancels in the console.
func (c *consoleLab) calendar(t *testing.T) {
	partner, err := flow.NewPartner(c.Demo, flow.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer partner.Close()
	soon := time.Now().Truncate(time.Hour).Add(5 * time.Hour)
	announce := func(name string, in time.Duration, tps ...int) string {
		t.Helper()
		n := flow.Notice{Name: name, Start: soon.Add(in), End: soon.Add(in), MandateShare: 1}
		for _, rate := range tps {
			n.Expected, n.End = append(n.Expected, flow.Step{From: n.End, TPS: rate}), n.End.Add(4*time.Hour)
		}
		campaign, err := partner.Announce(&n, fmt.Sprint(in))
		if err != nil {
			t.Fatal(err)
		}
		if in == 0 { // more than half of the core
			c.inspect(t, "calendar-proposed", "/calendar")
		}
		if campaign.Status == "PROPOSED" {
			c.netbank(t, "campaign", "grant", campaign.CampaignID, "--anew", "--reason", "in the contract", "--yes")
		}
		return campaign.CampaignID
	}
	c.netbank(t, "policy", "set", "--core-capacity", "1000", "--reason", "load test", "--yes")
	sale, tickets, late := announce("双11 零点开抢", 0, 600, 350, 120), announce("<b>Concert</b> tickets", 2*time.Hour, 500), announce("Flash sale", 20*time.Hour, 150, 950)
	c.netbank(t, "plan", "activate", "maintenance", "--at", soon.Add(14*time.Hour).Format(time.RFC3339), "--for", "2h", "--reason", "core upgrade", "--yes")

	o := c.operator(t, "en", true)
	o.goTo("/calendar")
	o.reads("<b>Concert</b> tickets")
	o.click("#campaign-" + tickets + ` a[href*="grant"]`)
	o.fill("#tps", "300")
	o.previews()
	o.reads("there is room for 200 payments a second")
	o.confirms("grant-campaign", "500 asked 200 300", "agreed by telephone")
	if said := c.netbank(t, "campaign", "show", tickets); !strings.Contains(said, "PARTIAL, ahead") || !strings.Contains(strings.Join(strings.Fields(said), " "), " 500 300 200 ") {
		t.Errorf("netbank campaign show:\n%s", said)
	}
	c.inspect(t, "calendar", "/calendar")
	o.goTo("/calendar?campaign=" + sale)
	o.inspect("calendar-steps")

	o.click("#campaign-" + late + ` a[href*="cancel"]`)
	o.confirms("cancel-campaign", "partial cancelled", "called off")
	c.netbank(t, "campaign", "grant", tickets, "--anew", "--reason", "no overbooking", "--yes")
	for _, id := range []string{sale, tickets} {
		c.netbank(t, "campaign", "cancel", id, "--reason", "called off", "--yes")
	}
	if said := c.netbank(t, "campaign", "list"); strings.Count(said, "CANCELLED") != 3 || !strings.Contains(said, "may fill 800") {
		t.Errorf("netbank campaign list:\n%s", said)
	}
	c.netbank(t, "plan", "deactivate", "maintenance", "--reason", "postponed", "--yes")
	c.netbank(t, "policy", "set", "--core-capacity", "0", "--reason", "measure it", "--yes")
}

// shopAdvice has plans give each advice, and looks at the shop.
func (c *consoleLab) shopAdvice(t *testing.T) {
	full := filepath.Join(t.TempDir(), "full.yaml")
	if err := os.WriteFile(full, []byte("name: full\nadvice: full\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.netbank(t, "plan", "put", full, "--reason", "agreed", "--yes")
	visitors := []*inspector{c.guest(t, "en", true).inspector, c.guest(t, "zh-CN", true).inspector}
	for _, i := range visitors {
		call(i.visitor, page.SetBypassCSP, page.SetBypassCSPParams{Enabled: true})
	}
	for _, step := range [][3]string{
		{"spare-core", "The bank is busy", "银行繁忙"},
		{"sign-in-storm", "One click is faster", "一键支付更快"},
		{"full", "send no payments until", "之前暂停发起付款"},
		{"maintenance", "It expects to be back at", "银行系统维护中"},
	} {
		c.netbank(t, "plan", "activate", step[0], "--for", "1h", "--reason", "sale", "--yes")
		for language, i := range visitors {
			eventually(t, "the shop follows "+step[0], func() bool {
				i.open(c.Shop.URL)
				i.sees("h1")
				return strings.Contains(i.text(), step[1+language])
			})
			if i.pictures != "" || step[0] == "maintenance" {
				i.look("console-shop-" + step[0])
			}
		}
		c.netbank(t, "plan", "deactivate", "--reason", "it is over", "--yes")
	}
}
