//go:build slow

package journal

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

func TestBoundConsent_GrantsMatchWhatTheCustomerSaw(t *testing.T) {
	outwaited := 0 // grants whose session has expired in the queue, the rarest kind
	check := func(t *rapid.T) {
		walk(t, newSmall(), func(s step) {
			a := confirmationIn(s.cmd)
			if a == nil || s.result.Verdict != Done {
				return
			}
			if a.SessionExpiresMs <= int64(s.m.Now()) {
				outwaited++
			}
			p, who := s.before[PaymentID(a.PaymentId)], s.access[CustomerID(a.Customer)]
			f := func(holds bool, what string) {
				t.Helper()
				if !holds {
					t.Fatalf("granted although %s:\n%+v\n%+v\n%+v", what, a, p, who)
				}
			}
			f(p.State == StateReceived && p.Reason == ReasonNone, "it was not received, or was accepted already")
			f(p.Amount == Money{a.AmountMinor, a.Currency}, "the amount differs")
			f(p.CreditorAccount == a.CreditorAccount && p.CreditorName == a.CreditorName, "the payee differs")
			f(p.DebtorAccount == "" || p.DebtorAccount == a.DebtorAccount, "the partner asked for another account")
			c, _ := s.m.CustomerByID(CustomerID(a.Customer))
			f(slices.ContainsFunc(c.Accounts, func(own Account) bool { return own.Number == a.DebtorAccount && own.Currency == a.Currency }), "the account is not the customer's")
			replacedSince := a.ClickedMs != 0 && a.SessionEpoch < uint64(who.Epoch) && s.clicked() <= who.SignedIn
			f((uint64(who.Epoch) == a.SessionEpoch || replacedSince) && !who.Ended, "the session is not in force")
			f(s.clicked()-who.SignedIn < 30*minute && int64(s.clicked()) < a.SessionExpiresMs, "the session was over at the click")
			f(p.Expires > s.m.Now(), "the payment had expired")
			f(a.Factor != command.Factor_FACTOR_TOTP || a.FactorStep > who.TOTPStep || a.ClickedMs != 0 && a.FactorStep < who.TOTPStep, "the code was used")
			payer := cmp.Or(s.result.Payment.Customer, s.result.Payment.Acceptance.Customer)
			f(s.result.Payment.DebtorAccount == a.DebtorAccount && payer == CustomerID(a.Customer), "something else is stored")
			f(a.Factor != command.Factor_FACTOR_TOTP || s.result.Access.TOTPStep == max(a.FactorStep, who.TOTPStep), "the code is still valid")
		})
	}
	checkUntil(t, &outwaited, 10, check)
}
