package partner

import (
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func (h *fixture) lockPartner(on bool) {
	lock := &command.LockPartner{Partner: 1, On: on, Reason: "fraud", Operator: "ann"}
	h.must(&journal.Command{Body: &command.Command_LockPartner{LockPartner: lock}})
}

// locked gets the answers for a partner that operators have locked.
func (c *contract) locked() {
	h := newSaleFixture(c.t, 1000)
	mandate := h.link(termsJSON)
	debit := h.post(debitsOf(mandate), debitJSON("1.00")).text(c.t, "paymentId")
	h.lockPartner(true)
	for _, call := range [][3]string{
		{pathPayments, pathPayments, orderJSON},
		{pathMandates, pathMandates, termsJSON},
		{pathDebits, debitsOf(mandate), debitJSON("1.00")},
		{pathRefunds, refundsOf(debit), refundJSON("1.00")},
		{pathCampaigns, pathCampaigns, noticeJSON},
	} {
		r := c.check(h.fixture, "POST", call[0], call[1], call[2], 403, "Idempotency-Key", "locked")
		has(c.t, r, 403, `"code":"SERVICE_BLOCKED"`, `"reason":"partner-locked"`)
	}
}

func TestLockedPartner_LearnsTheOutcomeOfEarlierRequestsAndNotTheReason(t *testing.T) {
	h := newSaleFixture(t, 1000)
	mandate := h.link(termsJSON)
	debit := func(key string) reply {
		return h.call("POST", debitsOf(mandate), debitJSON("1.00"), "Idempotency-Key", key)
	}
	path := has(t, debit("before"), 201, "ACSC").Header.Get("Location")
	h.lockPartner(true)
	has(t, debit("before"), 201, "ACSC")
	has(t, h.call("GET", path, ""), 200, "ACSC")
	has(t, h.call("GET", pathCapacity, ""), 200, `"advice":"full"`)
	refused := has(t, debit("after"), 403, "ask the bank why")
	answer, ok := h.api.Why(refused.text(t, "reference"))
	if !ok || answer.Code != "partner-locked" || answer.Partner != 1 || strings.Contains(string(refused.body), "fraud") {
		t.Errorf("%s is explained as %+v", refused.body, answer)
	}
	h.lockPartner(false)
	has(t, debit("after"), 201, "ACSC")
}
