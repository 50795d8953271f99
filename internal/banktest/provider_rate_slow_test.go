//go:build slow

package banktest

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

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
