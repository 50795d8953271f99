package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"time"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal("testhost: ", err)
	}
}

func run(args []string) error {
	flags := flag.NewFlagSet("testhost", flag.ExitOnError)
	name := flags.String("wire", "netbank", "netbank, iso1987-ascii, iso1987-bcd, unionpay or iso1993-ascii")
	listen := flags.String("listen", "127.0.0.1:0", "address for ISO 8583")
	admin := flags.String("admin", "127.0.0.1:0", "address for HTTP")
	path := flags.String("book", "", "file of the book")
	switches := flags.String("behaviour", "{}", "switches, as JSON")
	var changes []func(*wire) error
	for _, property := range []string{"length", "header", "bitmap", "digits", "currency", "charset", "network", "accounts", "zone", "acquirer"} {
		flags.Func(property, "changes this property of the wire; see go doc", func(value string) error {
			changes = append(changes, func(w *wire) error { return w.set(property, value) })
			return nil
		})
	}
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *path == "" {
		return errors.New("--book FILE is required")
	}
	w, err := newWire(*name, changes...)
	if err != nil {
		return err
	}
	b, err := openBook(*path)
	if err != nil {
		return err
	}
	h := newHost(w, b)
	if err := h.behave(strings.NewReader(*switches)); err != nil {
		return err
	}
	messages, err := listenOnLoopback(*listen)
	if err != nil {
		return err
	}
	requests, err := listenOnLoopback(*admin)
	if err != nil {
		return err
	}
	fmt.Println(messages.Addr(), requests.Addr())

	done := make(chan error, 2)
	go func() { done <- h.serve(messages) }()
	go func() { done <- (&http.Server{Handler: h.admin(), ReadTimeout: time.Minute}).Serve(requests) }()
	return <-done
}

func listenOnLoopback(address string) (net.Listener, error) {
	if a, err := netip.ParseAddrPort(address); err != nil || !a.Addr().IsLoopback() {
		return nil, fmt.Errorf("%q is not a loopback address with a port, such as 127.0.0.1:0", address)
	}
	return net.Listen("tcp", address)
}
