package lab

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"netbank/core-adapter/postgres"
)

// The directories of the two cores, in the data directory.
const (
	SimulatedDir = "core"
	postgresDir  = "core-postgres"
)

// startsCore reports whether the demo bank starts a core, or uses one that is running.
func (d *Dev) startsCore() bool { return !d.OwnCore && d.CoreURL == "" }

func (d *Dev) onPostgres() bool { return d.Core == "postgres" }

// PostgresDir returns the directory of the PostgreSQL core.
func (d *Dev) PostgresDir() string { return d.path(postgresDir) }

// checkCore refuses flags about the core that contradict each other or the data directory.
func (d *Dev) checkCore() error {
	switch {
	case d.onPostgres() && !d.startsCore():
		return errors.New("--core postgres starts a core; leave out --own-core and --core-url, or leave it out to use your own")
	case d.CoreDialect != "" && d.CoreURL != "":
		return errors.New("--core-dialect describes ISO 8583, but --core-url selects JSON over HTTP; leave out one of them")
	case d.CoreDialect != "" && !d.OwnCore:
		return errors.New("--core-dialect needs --own-core, because the simulated core speaks only the built-in dialect; start your core and add --own-core --core-addr HOST:PORT")
	case !d.startsCore():
		return nil
	case d.CorePin+d.CoreCA+d.CoreCert+d.CoreKey != "":
		return errors.New("--core-pin, --core-ca, --core-cert and --core-key are for your own core; add --own-core or --core-url, or leave them out")
	case d.onPostgres() && (d.CoreModel != "" && d.CoreModel != "ps" || d.CoreNoSync):
		return errors.New("--core-model and --core-no-sync are only for the simulated core; leave them out with --core postgres")
	}
	// Another core would know neither the accounts nor the payments of this journal.
	other, otherDir := "postgres", postgresDir
	if d.onPostgres() {
		other, otherDir = "simulated", SimulatedDir
	}
	if _, err := os.Stat(d.path(otherDir)); err == nil {
		return fmt.Errorf("%s has the data of a bank with --core %s; use that flag, choose another --data-dir, or delete the data with `%s`", d.DataDir, other, d.resetCommand())
	}
	if d.onPostgres() {
		return postgres.CheckInstalled()
	}
	return nil
}

// CoreArgs returns the command line of the core: netbank-lab's command "core" or "postgres-core", and its flags.
func (d *Dev) CoreArgs() []string {
	if d.onPostgres() {
		return []string{
			"postgres-core", "--addr", d.CoreAddr, "--admin", d.CoreAdmin, "--dir", d.PostgresDir(),
			"--cert", d.path(corePKIDir, serverCertFile), "--key", d.path(corePKIDir, serverKeyFile), "--client-ca", d.path(corePKIDir, caFile),
		}
	}
	args := []string{"core", "--addr", d.CoreAddr, "--admin", d.CoreAdmin, "--dir", d.path(SimulatedDir), "--model", d.CoreModel}
	if d.CoreNoSync {
		args = append(args, "--no-sync")
	}
	return args
}

// connectorArgs returns the flags with which a node reaches the core. What was not given keeps the node's default.
func (d *Dev) connectorArgs() []string {
	url, pin, cert, key := d.CoreURL, d.CorePin, d.CoreCert, d.CoreKey
	if d.onPostgres() {
		url, pin = "https://"+d.CoreAddr, d.path(corePKIDir, serverCertFile)
		cert, key = d.path(corePKIDir, bankCertFile), d.path(corePKIDir, bankKeyFile)
	}
	var args []string
	if url == "" {
		args = []string{"--core-addr", d.CoreAddr}
	}
	add := func(flag, value string) {
		if value != "" {
			args = append(args, flag+"="+value) // one argument, so that a value may begin with a dash
		}
	}
	add("--core-url", url)
	add("--core-pin", pin)
	add("--core-ca", d.CoreCA)
	add("--core-cert", cert)
	add("--core-key", key)
	add("--core-dialect", d.CoreDialect)
	add("--core-acquirer", d.CoreAcquirer)
	add("--core-terminal", d.CoreTerminal)
	add("--core-acceptor", d.CoreAcceptor)
	if d.CoreRefunds || d.startsCore() && d.CoreDialect == "" {
		add("--core-refunds", "true")
	}
	if d.CoreLimit != 0 {
		add("--core-timeout", d.CoreLimit.String())
	}
	if d.CoreConns != 0 {
		add("--core-conns", strconv.Itoa(d.CoreConns))
	}
	return args
}

// aboutCore returns what the welcome text lists as real, and as simulated, about the core.
func (d *Dev) aboutCore() (genuine, simulated string) {
	switch {
	case d.onPostgres():
		return "JSON over mutual TLS to a reference core, its ledger in PostgreSQL", "the core's accounts and money, "
	case d.CoreURL != "":
		scheme, _, _ := strings.Cut(d.CoreURL, ":")
		return "JSON over " + strings.ToUpper(scheme) + " to your core", ""
	case d.OwnCore:
		return "ISO 8583 to your core", ""
	}
	return "ISO 8583 to the core", "the core banking system (" + d.CoreModel + "), "
}
