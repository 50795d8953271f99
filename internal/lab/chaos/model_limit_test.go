package chaos

import (
	"fmt"
	"testing"
)

// debit is a call under the mandate "m", which allows 300 at once and 500 in all.
func debit(key string, minor, call, ret int64, status string, version uint32, reason string) Operation {
	o := Operation{Kind: Debit, Key: key, Parent: "m", Minor: minor, Max: 300, Limit: 500, Call: call, Return: ret, Status: status, Version: version, Reason: reason}
	if version > 0 {
		o.Payment = "id-" + key
	}
	return o
}

func paid(key string, minor, call int64) Operation {
	return debit(key, minor, call, call+5, settled, 2, "")
}

func turnedDown(key string, minor, call int64, reason string) Operation {
	return debit(key, minor, call, call+5, rejected, 1, reason)
}

func polled(key string, call int64, status string, version uint32) Operation {
	return Operation{Kind: Read, Key: key, Parent: "m", Payment: "id-" + key, Call: call, Return: call + 1, Status: status, Version: version}
}

func ofMandate(kind Kind, call, ret int64, status string) Operation {
	return Operation{Kind: kind, Parent: "m", Call: call, Return: ret, Status: status}
}

func refund(limit int64, o Operation) Operation {
	o.Kind, o.Max, o.Limit = Refund, 0, limit
	return o
}

// judgeLimit checks a history that begins with a consent.
func judgeLimit(t *testing.T, fine bool, all ...Operation) *Verdict {
	t.Helper()
	v := Check(append(all, ofMandate(Consent, 10, 20, "")), Rules{Stale: true})
	if v.OK() != fine || v.Limits != 1 || v.Inconclusive > 0 {
		t.Errorf("fine is %t, want %t:\n%s", v.OK(), fine, v)
	}
	return v
}

func TestBoundConsent_ADebitNeedsAMandateInForce(t *testing.T) {
	revoked := ofMandate(Revoke, 50, 60, "")
	judgeLimit(t, false, paid("a", 1, 1))
	judgeLimit(t, true, turnedDown("a", 1, 12, notInForce), paid("b", 1, 12))
	judgeLimit(t, false, turnedDown("a", 1, 30, notInForce))
	judgeLimit(t, true, revoked, paid("a", 1, 55), turnedDown("b", 1, 55, notInForce), turnedDown("c", 1, 61, notInForce))
	judgeLimit(t, true, revoked, debit("a", 1, 40, Never, "", 0, ""), paid("a", 1, 70)) // an earlier grant finishes
	judgeLimit(t, false, revoked, paid("a", 1, 61))
	judgeLimit(t, false, revoked, debit("a", 1, 61, 70, rejected, 4, "reversed"))
	judgeLimit(t, false, revoked, debit("a", 1, 61, Never, "", 0, ""), polled("a", 70, settled, 2))

	unanswered := ofMandate(Revoke, 50, Never, "")
	judgeLimit(t, true, unanswered, paid("a", 1, 70), turnedDown("b", 1, 80, notInForce))
	judgeLimit(t, false, unanswered, turnedDown("b", 1, 70, notInForce), paid("a", 1, 80))
	judgeLimit(t, false, unanswered, ofMandate(ReadMandate, 60, 61, cancelled), paid("a", 1, 70))
	judgeLimit(t, false, revoked, ofMandate(ReadMandate, 61, 62, inForce))
	judgeLimit(t, false, ofMandate(ReadMandate, 61, 62, cancelled))
}

func TestBoundConsent_ADebitNeedsTheActivation(t *testing.T) {
	asked, activated := ofMandate(AskActivation, 1, 2, ""), ofMandate(Activate, 50, 60, "")
	judgeLimit(t, false, asked, paid("a", 1, 30))
	judgeLimit(t, false, asked, activated, paid("a", 1, 30))
	judgeLimit(t, false, asked, activated, ofMandate(ReadMandate, 30, 31, inForce))
	judgeLimit(t, true, asked, activated, turnedDown("a", 1, 30, notInForce), paid("b", 1, 52), turnedDown("c", 1, 52, notInForce), paid("d", 1, 61))
	judgeLimit(t, false, asked, activated, turnedDown("a", 1, 61, notInForce))
	judgeLimit(t, false, asked, activated, ofMandate(Revoke, 30, 40, ""))
	judgeLimit(t, true, asked, ofMandate(Activate, 50, Never, ""), turnedDown("a", 1, 60, notInForce), paid("b", 1, 70))
}

func TestBoundConsent_LimitsAreExact(t *testing.T) {
	judgeLimit(t, true, paid("a", 300, 30), paid("b", 200, 30), turnedDown("c", 1, 30, periodLimit), turnedDown("d", 301, 30, singleLimit))
	judgeLimit(t, false, paid("a", 301, 30))
	judgeLimit(t, false, paid("a", 300, 30), paid("b", 201, 30))
	judgeLimit(t, false, paid("a", 300, 30), turnedDown("b", 200, 40, periodLimit))
	judgeLimit(t, true, paid("a", 300, 30), paid("a", 300, 30), paid("a", 300, 40), paid("b", 200, 50)) // repeats count once
	judgeLimit(t, true, debit("a", 300, 30, Never, "", 0, ""), turnedDown("b", 300, 40, periodLimit), paid("c", 300, 50))

	doubt := debit("a", 300, 30, 35, inDoubt, 2, "")
	judgeLimit(t, false, doubt, paid("b", 300, 40), polled("a", 50, settled, 3))
	judgeLimit(t, true, doubt, turnedDown("b", 300, 40, periodLimit), polled("a", 50, rejected, 4), paid("c", 300, 60))
	judgeLimit(t, false, doubt, polled("a", 50, rejected, 4), turnedDown("b", 300, 60, periodLimit))
	judgeLimit(t, false, paid("b", 300, 21), doubt, polled("a", 50, rejected, 4)) // a release does not excuse its own grant
}

func TestAtMostOneDebit_OneKeyHasOneDebit(t *testing.T) {
	other := paid("a", 1, 40)
	other.Payment = "another"
	judgeLimit(t, false, paid("a", 1, 30), other)
	judgeLimit(t, false, turnedDown("a", 301, 30, singleLimit), paid("a", 301, 40))
	judgeLimit(t, true, debit("a", 1, 30, Never, "", 0, ""), polled("a", 40, authorised, 1), polled("a", 50, settled, 2))
	lost := Operation{Kind: Read, Key: "a", Parent: "m", Call: 40, Return: 41, Status: NotFound}
	judgeLimit(t, false, paid("a", 1, 30), lost)
}

func TestRefundsStayWithinASettledOriginal(t *testing.T) {
	doubt := refund(100, debit("a", 60, 30, 35, inDoubt, 2, ""))
	judgeLimit(t, true, doubt, refund(100, turnedDown("b", 50, 40, refundLimit)), refund(100, paid("c", 40, 50)))
	judgeLimit(t, false, doubt, refund(100, paid("b", 50, 40)), polled("a", 50, settled, 3))
	judgeLimit(t, true, refund(0, turnedDown("a", 1, 30, notRefundable)))
	judgeLimit(t, false, refund(0, paid("a", 1, 30)))
}

func TestAViolationOfALimitIsToldWithoutWhatItDoesNotNeed(t *testing.T) {
	all := []Operation{ofMandate(Revoke, 50, 60, ""), paid("late", 1, 61)}
	for i := range 5 {
		all = append(all, paid(fmt.Sprint("paid", i), 100, 30), turnedDown(fmt.Sprint("over", i), 100, 30, periodLimit))
	}
	if v := judgeLimit(t, false, all...); len(v.Violations) != 1 || len(v.Violations[0].Operations) != 3 {
		t.Error(v)
	}
}
