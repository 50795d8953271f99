package lab

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/internal/agent/config"
	"netbank/internal/exit"
	"netbank/internal/lab/shop"
)

// newShop returns the demo shop, which calls the bank with its own certificate.
func (d *Dev) newShop() (*shop.Shop, error) {
	site := "http://" + d.ShopAddr
	bank, err := flow.NewPartner(&demo.Demo{Partner: demo.Partner{
		URL: "https://" + d.PartnerAddr, CA: d.path("pki", caFile), Cert: d.path("pki", shopCertFile), Key: d.path("pki", shopKeyFile),
		RedirectURI: site + "/return", NotificationURI: site + "/webhook",
	}}, flow.Options{Conns: 32, Timeout: shop.CallTimeout})
	if err != nil {
		return nil, err
	}
	links := shop.Links{Bank: d.customerURL(d.CustomerAddr)}
	if !d.NoPhone {
		links.Phone = "http://" + d.OperatorAddr + "/demo-phone"
	}
	return shop.New(bank, links, slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))), nil
}

func (d *Dev) startShop(failures chan error) (*http.Server, error) {
	pages, err := d.newShop()
	if err != nil {
		return nil, err
	}
	token, err := config.ReadToken(d.path(gatewayToken))
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux() // the message gateway shares the shop's listener
	mux.Handle("/", pages.Handler())
	mux.Handle(messagesPath, &gateway{token: token})
	if err := d.mountSandbox(mux); err != nil {
		return nil, err
	}
	return serve(d.ShopAddr, "--shop-addr", mux, 30*time.Second, func(err error) { failures <- fmt.Errorf("lab: the shop: %w", err) })
}

// serve serves HTTP at the address of a flag until the server is closed. If it ends before that, it calls failed.
func serve(addr, flag string, h http.Handler, writeTimeout time.Duration, failed func(error)) (*http.Server, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		err = fmt.Errorf("cannot listen on %s: %w; choose another address with %s", addr, rootCause(err), flag)
		return nil, &exit.Error{Code: exit.CodeAddress, Err: err}
	}
	server := &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: writeTimeout, MaxHeaderBytes: 16 << 10}
	go func() {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			failed(err)
		}
	}()
	return server, nil
}
