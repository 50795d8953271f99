package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"

	"netbank/core-adapter/postgres"
	"netbank/internal/cli"
	"netbank/internal/exit"
	"netbank/internal/lab/harness"
)

// postgresCore is the command that runs the reference server of docs/reference/core-api.yaml.
type postgresCore struct {
	Dir      string `help:"Directory for a private PostgreSQL server, which is started from the installed packages and ends with the core." type:"path"`
	Database string `help:"Instead of --dir: URL of a running database, such as postgres://user@host/db, which gets the schema netbank_core. Give a password in PGPASSWORD or ~/.pgpass." placeholder:"URL"`
	Addr     string `help:"Address of the API. Nodes on other machines can reach the core only with mutual TLS." default:"127.0.0.1:8583"`
	Cert     string `help:"Certificate of the core (PEM file). With --key and --client-ca it turns on mutual TLS. Default: none, plain HTTP." type:"path"`
	Key      string `help:"Private key of --cert (PEM file)." type:"path"`
	ClientCA string `name:"client-ca" help:"Certificate authority that signs the nodes' --core-cert (PEM file)." type:"path"`
	Admin    string `help:"Address of the admin port; empty: none." default:"127.0.0.1:8584"`
	EndOfDay string `help:"Write the end-of-day file for 'netbank reconcile', and exit. The core may be running." type:"path" placeholder:"FILE"`
}

func (c *postgresCore) Run() error {
	ctx, cancel := harness.Interruptible()
	defer cancel()
	switch err := c.run(ctx); {
	case errors.Is(err, postgres.ErrConfig), errors.Is(err, postgres.ErrNotInstalled):
		return exit.Usage("%w", err)
	case errors.Is(err, postgres.ErrDirectory):
		return &exit.Error{Code: exit.CodeDirectory, Err: err}
	case errors.Is(err, syscall.EADDRINUSE):
		return &exit.Error{Code: exit.CodeAddress, Err: err}
	default:
		return err
	}
}

func (c *postgresCore) run(ctx context.Context) error {
	database := postgres.Database{URL: c.Database, Dir: c.Dir}
	if c.EndOfDay != "" {
		return writeEndOfDay(c.EndOfDay, func(w io.Writer) error { return postgres.WriteEndOfDay(ctx, database, w) })
	}
	secured, err := c.mutualTLS()
	if err != nil {
		return exit.Usage("%w", err)
	}
	logger := cli.Logger(false)
	return postgres.Run(ctx, postgres.Config{
		Database: database, Addr: c.Addr, AdminAddr: c.Admin, TLS: secured, Logger: logger,
		Ready: func(api, admin net.Addr) {
			logger.Info("the reference core is ready", "api", fmt.Sprint(api), "admin", fmt.Sprint(admin), "mutualTLS", secured != nil)
		},
	})
}

// mutualTLS returns nil for plain HTTP.
func (c *postgresCore) mutualTLS() (*tls.Config, error) {
	if c.Cert+c.Key+c.ClientCA == "" {
		return nil, nil
	}
	if c.Cert == "" || c.Key == "" || c.ClientCA == "" {
		return nil, errors.New("--cert, --key and --client-ca belong together; give all three, or none for plain HTTP on loopback")
	}
	pair, err := tls.LoadX509KeyPair(c.Cert, c.Key)
	if err != nil {
		return nil, fmt.Errorf("--cert and --key: %w", err)
	}
	text, err := os.ReadFile(c.ClientCA)
	if err != nil {
		return nil, fmt.Errorf("--client-ca: %w", err)
	}
	clients := x509.NewCertPool()
	if !clients.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("--client-ca: %s holds no certificate; name a PEM file", c.ClientCA)
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: clients, ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13}, nil
}
