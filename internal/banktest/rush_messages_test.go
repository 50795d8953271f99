package banktest

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
)

// payByMessage pays with a code by message, which the customer asks for only once. Each page takes three seconds.
func payByMessage(b *Bank, i int) (lined bool, err error) {
	created, err := b.Partner.Create(Order(fmt.Sprint(i)), fmt.Sprint(i))
	if err != nil {
		return false, err
	}
	c, who := b.Customer(i), b.Demo.Customers[i]
	page, err := c.Open(created.Link)
	for err == nil && page.Asks("current-password") == nil && page.Again != "" {
		lined = true
		time.Sleep(page.In)
		page, err = c.Open(b.Demo.Customer.URL + page.Again)
	}
	submit := func(action string, typed map[string]string) {
		if err != nil {
			return
		}
		n := slices.IndexFunc(page.Forms, func(f flow.Form) bool { return strings.Contains(f.Action, action) })
		if n < 0 {
			err = fmt.Errorf("%s has no form %s: %+v", page.URL, action, page.Forms)
			return
		}
		form := &page.Forms[n]
		for k, field := range form.Fields {
			if value, ok := typed[field.Name]; ok {
				form.Fields[k].Value = value
			}
		}
		time.Sleep(3 * time.Second)
		page, err = c.Submit(page, form)
	}
	submit("/sign-in", map[string]string{"username": who.Username, "password": who.Password})
	submit("/confirm", nil)
	submit("/message", nil)
	for asked := time.Now(); err == nil; time.Sleep(time.Second) {
		if texts, _ := b.Gateway.Texts(who.Phone); len(texts) > 0 {
			submit("/code", map[string]string{"code": texts[0][:6]})
			break
		}
		if time.Since(asked) > 30*time.Second {
			err = errors.New("no code has come")
		}
	}
	if err == nil && !strings.Contains(c.Last, "/result") {
		err = fmt.Errorf("ended at %s", page.URL)
	}
	return lined, err
}

// rush opens the bank, and has all its customers pay, 60 a second. It returns how many stood in line.
func rush(b *Bank, meanwhile func()) int64 {
	b.Dev.TOTPMax = "CNY=1.00"
	b.Open()
	b.Operate(0, []string{"policy", "set", "--core-capacity", "500", "--reason", "sale", "--yes"})
	var all sync.WaitGroup
	var lined, failed atomic.Int64
	all.Go(meanwhile)
	for i := range b.Demo.Customers {
		all.Go(func() {
			waited, err := payByMessage(b, i)
			if waited {
				lined.Add(1)
			}
			if err != nil && failed.Add(1) == 1 {
				b.T.Errorf("customer %d: %v", i, err)
			}
		})
		time.Sleep(time.Second / 60)
	}
	all.Wait()
	return lined.Load()
}

func TestRush_ASlowGatewayServesEverybody(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 300)
		b.OpenGateway()
		b.Gateway.LatencyMs.Store(400)
		rush(b, func() {
			time.Sleep(18 * time.Second) // the last customer comes after 5 s, and types for 9 s
			if texts, _ := b.Gateway.Texts(b.Demo.Customers[299].Phone); len(texts) != 1 {
				m.Errorf("the last customer has %d codes", len(texts))
			}
		})
	})
}

func TestRush_AProvidersRateLimitSetsThePace(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 1000)
		var lock sync.Mutex
		var taken atomic.Int64
		tries := map[int64]int{}
		b.Dev.Gateway = b.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			lock.Lock()
			defer lock.Unlock()
			if tries[time.Now().Unix()]++; tries[time.Now().Unix()] > 20 {
				w.WriteHeader(http.StatusTooManyRequests)
				return
			}
			taken.Add(1)
			b.Gateway.ServeHTTP(w, r)
		}))
		lined := rush(b, func() {
			time.Sleep(30 * time.Second)
			b.Operate(0, []string{"scale", "status"}, "the message gateway")
			b.Operate(0, []string{"status"}, "the message gateway is at its limit")
			time.Sleep(24 * time.Second)
			if m.Log(taken.Load(), "codes in 45 s"); taken.Load() < 45*18 {
				m.Errorf("less than 90 %% of the limit was used")
			}
		})
		if lined < 300 {
			m.Errorf("only %d stood in line", lined)
		}
	})
}
