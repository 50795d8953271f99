//go:build slow

package journal

import (
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

func TestOutMeansOut_OnlyTheProviderBeginsItsCustomersSessions(t *testing.T) {
	sessions := 0
	checkUntil(t, &sessions, 20, func(t *rapid.T) {
		atProvider := map[CustomerID]bool{}
		walk(t, newSmall(), func(s step) {
			count := uint64(0)
			for id, before := range s.access {
				c, _ := s.m.CustomerByID(id)
				after, _ := s.m.Access(id)
				begun := after.Epoch != before.Epoch && !after.Ended
				byProvider := s.cmd.GetSignInByProvider() != nil
				switch {
				case c.ByProvider && len(c.PasswordSealed) > 0:
					t.Fatalf("%v has given customer %d a password", s.cmd, id)
				case c.ByProvider != atProvider[id] && s.cmd.GetPutCustomer().GetSignIn() == command.SignInWay_SIGN_IN_WAY_UNSPECIFIED:
					t.Fatalf("%v has moved customer %d", s.cmd, id)
				case begun && (byProvider != c.ByProvider || before.Blocked):
					t.Fatalf("%v has signed in %+v, %+v", s.cmd, c, before)
				case begun && byProvider:
					sessions++
				}
				atProvider[id] = c.ByProvider
				count += uint64(bit(c.ByProvider))
			}
			if got := s.m.ProviderCustomers(); got != count {
				t.Fatalf("%d customers of the provider are counted, want %d", got, count)
			}
		})
	})
}
