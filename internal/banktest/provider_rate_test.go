package banktest

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

func TestProviderRate_IsStatedKeptAndCleared(t *testing.T) {
	Run(t, func(b *Bank) {
		ann, bob := twoOperators(b)
		ann(0, "policy set --provider-rate 40", "at most 40 customers a second")
		ann(0, "policy set --weight 1=2")
		for _, wrong := range []string{"-1", "100001"} {
			ann(64, "policy set --provider-rate="+wrong, "1 to 100000 sign-ins a second")
		}
		b.Restart()
		b.Operate(0, []string{"policy", "show"}, "can spare 40 sign-ins a second")

		ann(0, "policy set --provider-rate 0 --core-capacity 3000", "approve 1")
		bob(0, "approvals approve 1", "40 sign-ins a second no longer applies")
	})
}

func TestRush_TheIdentityProviderIsNamedAsTheBottleneck(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 100)
		b.UseProvider(2)
		b.Open()
		b.Operate(0, []string{"policy", "set", "--core-capacity", "500", "--reason", "sale", "--yes"})
		var all sync.WaitGroup
		for i := range b.Demo.Customers {
			all.Go(func() {
				created, err := b.Partner.Create(Order(fmt.Sprint(i)), fmt.Sprint(i))
				if err == nil {
					_, err = b.Customer(i).Pay(created.Link, false)
				}
				if err != nil {
					m.Errorf("customer %d: %v", i, err)
				}
			})
			time.Sleep(time.Second / 8)
		}
		time.Sleep(15 * time.Second)
		b.Operate(0, []string{"scale", "status"}, "bottleneck the identity provider", "more workers: all nodes share")
		b.Operate(0, []string{"status"}, "the identity provider is at its stated rate", "--provider-rate")
		all.Wait()
	})
}
