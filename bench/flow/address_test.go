package flow

import (
	"context"
	"errors"
	"net"
	"testing"

	"netbank/bench/demo"
)

// recordingDialer notes the address, and connects to nothing.
type recordingDialer struct{ address string }

func (d *recordingDialer) DialContext(_ context.Context, _, address string) (net.Conn, error) {
	d.address = address
	return nil, errors.New("not connected")
}

func TestAURLWithoutAPortHasThatOfItsScheme(t *testing.T) {
	f := func(pages, connectTo, want string) {
		t.Helper()
		dialer := new(recordingDialer)
		site, err := NewSite(&demo.Demo{Customer: demo.Customer{URL: pages}}, Options{Dialer: dialer, ConnectTo: connectTo})
		if err != nil {
			t.Fatal(err)
		}
		defer site.Close()
		customer := &Customer{site: site}
		if _, err := customer.Open(pages + "/sign-in"); dialer.address != want {
			t.Errorf("%s leads to %q, want %s: %v", pages, dialer.address, want, err)
		}
	}
	f("https://pay.bank.example", "", "pay.bank.example:443")
	f("http://pay.bank.example", "", "pay.bank.example:80")
	f("https://pay.bank.example:", "", "pay.bank.example:443")
	f("https://[::1]", "", "[::1]:443")
	f("https://pay.bank.example:8443", "", "pay.bank.example:8443")
	f("https://pay.bank.example", "127.0.0.2:8080", "127.0.0.2:8080")
}
