//go:build browser

package browser

import (
	"testing"

	"netbank/tests/long"
	"netbank/tests/programs"
)

// A customer goes from the shop to the bank and back, and the money moves in a host that shares no code with netbank.
func TestPayingThroughAnIndependentHost(t *testing.T) {
	long.Only(t)
	t.Parallel()
	browser := startBrowser(t)
	host := programs.StartHost(t, "--wire", "unionpay", "--acquirer", "01020000")
	lab := startLab(t, "--own-core", "--core-addr", host.Addr, "--core-dialect", "unionpay", "--core-acquirer", "01020000")
	fromTheShopAndBack(visit(t, browser, lab, "zh-CN", true), "zh-CN", true)

	book := host.Book()
	if len(book) != 1 {
		t.Errorf("the host has %d entries, want one: %+v", len(book), book)
	}
	for _, e := range book {
		if e.Taken() != 12800 || e.Currency != "CNY" || e.PayeeName != "Demo Shop 示例商店" {
			t.Errorf("the host booked %+v, want CNY 128.00 to Demo Shop 示例商店", e)
		}
	}
	if complaints := host.Status().Complaints; len(complaints) > 0 {
		t.Errorf("the host complains: %q", complaints)
	}
}
