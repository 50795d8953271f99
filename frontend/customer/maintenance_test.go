package customer

import (
	"testing"
	"time"

	"netbank/cluster/journal"
)

func TestMaintenance_CustomersReadWhenTheBankIsBack(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		_, link := h.pay()
		f := func(in time.Duration) page {
			t.Helper()
			back := h.bank.Now().Time().Add(in).Truncate(time.Minute)
			h.pages.Maintenance = func() journal.Millis { return journal.MillisOf(back) - 1000 }
			p := h.browser().open(link)
			p.want(t, 503, h.says("unavailable-title"), h.says("unavailable-text"), "planned maintenance", back.UTC().Format("2006-01-02 15:04 MST"))
			p.wantNot(t, `type="password"`)
			return p
		}
		soon := f(2 * time.Minute)
		soon.want(t, 503, h.says("follow-look"))
		soon.wantNot(t, h.says("locked-expires"))
		late := f(5 * time.Hour)
		late.want(t, 503, h.says("locked-expires"))
		late.wantNot(t, h.says("follow-look"))

		h.browser().open(stepOf(link, "wait")).want(t, 503, "planned maintenance") // those in line, too

		// Customers can still sign in to revoke a mandate.
		h.browser().open("/").want(t, 200)
		h.pages.Maintenance = func() journal.Millis { return 0 }
		h.browser().open(link).want(t, 200, `type="password"`)
	})
}
