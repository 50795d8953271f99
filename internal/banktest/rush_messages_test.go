package banktest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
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
