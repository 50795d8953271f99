package chaos

import "testing"

func TestBoundConsent_TheBanksLimitCoversAllMandatesOfACustomer(t *testing.T) {
	by := func(debtor, mandate string, o Operation) Operation {
		o.Debtor, o.Parent = debtor, mandate
		return o
	}
	f := func(violations int, all ...Operation) {
		t.Helper()
		if found := overBankLimit(all); len(found) != violations {
			t.Errorf("found %+v, want %d", found, violations)
		}
	}
	whole, unanswered := by("anna", "m", paid("a", bankDebitsMax, 30)), by("anna", "n", debit("b", 1, 30, Never, "", 0, ""))
	f(0, whole, whole, unanswered, by("bob", "o", paid("c", 1, 40)), by("anna", "m", turnedDown("d", 1, 40, bankLimit)))
	f(1, whole, by("anna", "n", paid("b", 1, 40)))
	f(1, whole, unanswered, polled("b", 50, settled, 2))
	judgeLimit(t, true, turnedDown("a", 1, 30, bankLimit))
	judgeLimit(t, false, ofMandate(Revoke, 21, 22, ""), turnedDown("a", 1, 30, bankLimit))
}
