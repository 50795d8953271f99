package agent

import (
	"strings"
	"testing"
	"testing/synctest"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/cluster/replica"
	"netbank/internal/banktest/nodetest"
	"netbank/internal/health"
)

func TestTheLeaderIsToldOfANodesDiskAndClock(t *testing.T) {
	s := cluster.Status{Replica: replica.Stats{DiskFree: 1 << 20, DiskLow: 1 << 30}, Clock: cluster.ClockStatus{Remedy: "set the clock right"}}
	all := strings.Join(phrase.Texts(reportedWarnings(nil, &s)), "\n")
	if !strings.Contains(all, "nearly full: 1 MB are free") || !strings.Contains(all, "set the clock right") {
		t.Errorf("the leader is told %q", all)
	}
}

func TestANodeWithoutAnIssuerWarnsOnlyIfTheBankHasCustomersAtAProvider(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.Open(t)
		a := &Agent{node: n.Node}
		if got := a.missingProviderConditions(); got != nil {
			t.Errorf("without such customers: %v", got)
		}
		put := &command.PutCustomer{Id: 1, Username: "carol", SignIn: command.SignInWay_SIGN_IN_WAY_PROVIDER}
		n.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: put}})
		if got := a.missingProviderConditions(); len(got) != 1 || got[0].Code != "provider-not-configured" || got[0].Severity != health.Warning {
			t.Errorf("with one: %v", got)
		}
		a.config.OIDCIssuer = "https://login.bank.example"
		if got := a.missingProviderConditions(); got != nil {
			t.Errorf("with an issuer: %v", got)
		}
	})
}
