package simulated

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"

	"netbank/core-adapter/internal/labcore"
	"netbank/core-adapter/simulated/ledger"
)

// Report is the result of auditing a ledger's file.
type Report = ledger.Report

// Audit reads the ledger of a core, which may be running, and reports its sums. It changes nothing. It counts from the
// records alone, without the code that decided them.
func Audit(dir string) (Report, error) { return ledger.Audit(dir) }

// WriteEndOfDay writes the end-of-day file of a core, which may be running. It changes nothing.
func WriteEndOfDay(dir string, w io.Writer) error {
	return labcore.WriteEndOfDay(w, referencesOf(func(each func([]ledger.Entry) error) error { return ledger.ReadReferences(dir, each) }))
}

// Run runs a simulated core host until ctx ends, which is not an error, or until it cannot go on: because a port is
// taken, the directory is in use or damaged, or the disk fails.
func Run(ctx context.Context, cfg Config) error {
	if err := cfg.complete(); err != nil {
		return err
	}
	wire, err := labcore.Listen(cfg.Addr, "simulated: the core's wire")
	if err != nil {
		return err
	}
	defer wire.Close()
	var admin net.Listener
	var adminAddr net.Addr
	if cfg.AdminAddr != "" {
		if admin, err = labcore.Listen(cfg.AdminAddr, "simulated: the core's admin port"); err != nil {
			return err
		}
		defer admin.Close()
		adminAddr = admin.Addr()
	}
	s, err := NewServer(cfg)
	if err != nil {
		return err
	}
	if cfg.Accounts != nil {
		if _, err := s.OpenAccounts(cfg.Accounts); err != nil {
			return errors.Join(err, s.Close())
		}
	}
	cfg.Logger.Info("core: listening", "wire", wire.Addr().String(), "admin", addrText(adminAddr), "tls", cfg.TLS != nil, "model", cfg.Model.Kind, "sync", cfg.Sync)
	if !cfg.Sync {
		cfg.Logger.Warn("core: answers are given before the disk has them (sync is off): a crash of the machine loses acknowledged debits")
	}
	if cfg.Ready != nil {
		cfg.Ready(wire.Addr(), adminAddr)
	}
	secured := wire
	if cfg.TLS != nil {
		secured = tls.NewListener(wire, cfg.TLS)
	}
	return serve(ctx, s, secured, admin)
}

func addrText(a net.Addr) string {
	if a == nil {
		return ""
	}
	return a.String()
}

// serve runs both ports. It ends both when one ends, the ledger breaks or ctx ends.
func serve(ctx context.Context, s *Server, wire, admin net.Listener) error {
	ended := make(chan error, 2)
	running := 1
	go func() { ended <- s.Serve(wire) }()
	var web *http.Server
	if admin != nil {
		web = labcore.AdminServer(s.AdminHandler())
		running++
		go func() { ended <- web.Serve(admin) }()
	}
	var cause error
	select {
	case <-ctx.Done():
	case <-s.ledger.Broken(): // Close returns the reason
	case cause = <-ended:
		running--
	}
	if web != nil {
		web.Close()
	}
	cause = errors.Join(cause, s.Close())
	for ; running > 0; running-- {
		<-ended
	}
	s.cfg.Logger.Info("core: stopped")
	return cause
}
