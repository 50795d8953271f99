package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"netbank/cluster/gate"
	"netbank/cluster/kek"
	"netbank/cluster/membership"
	"netbank/cluster/peer"
	"netbank/cluster/replica"
	"netbank/cluster/scaling"
	"netbank/frontend/partner"
	"netbank/internal/agent/archiving"
	"netbank/internal/agent/config"
	"netbank/internal/agent/host"
)

// Severity says what a finding means for the node.
type Severity string

// The severities.
const (
	SeverityOK      Severity = "ok"
	SeverityNote    Severity = "note"    // a safeguard is off
	SeverityWarning Severity = "warning" // it may be meant, or can wait
	SeverityError   Severity = "error"   // the node would not start, or some of its clients could not use it
)

// Finding is one result of Check.
type Finding struct {
	Severity Severity
	Text     string
}

// checker collects the findings about a configuration. The functions that it calls are those of the start.
type checker struct {
	*Agent
	findings []Finding
	holder   int // the process that has the data directory open; 0: none
}

func newChecker(c config.Config) *checker {
	return &checker{Agent: &Agent{config: c, logger: slog.New(slog.DiscardHandler)}}
}

// Check tests a configuration and the files and addresses that it names. It changes nothing and connects only to the identity provider.
func Check(ctx context.Context, c config.Config) []Finding {
	wrong := errors.Join(c.IsolateDrill(), archiving.CheckSuperseded(&c), errors.Join(c.Mistakes()...)) // before c is copied: it completes the flags
	k := newChecker(c)
	k.failed(wrong)
	k.checkBrand()
	k.checkSettings()
	k.checkScaling()
	k.checkDataDir()
	k.checkArchive(ctx)
	k.checkCertificates()
	k.checkListeners()
	k.checkNames(ctx)
	k.checkIdentity(ctx)
	for _, note := range c.SafeguardsOff() {
		k.add(SeverityNote, "%s", note)
	}
	for _, ignored := range k.bookLaterConditions() {
		k.add(SeverityWarning, "%s", ignored.Text)
	}
	if c.HidesCustomers() {
		k.add(SeverityWarning, "%s", config.HiddenCustomers)
	}
	if _, _, note := host.ConnectionLimits(); note != "" {
		k.add(SeverityWarning, "in this shell, %s", note)
	}
	return k.findings
}

// CheckConnections is the part of Check about the core and the message gateway, for a node whose other files do not exist
// yet. It does not read --core-pin.
func CheckConnections(c config.Config) error {
	if err := errors.Join(c.CoreConnection.Check(), c.CheckCapacity(), c.CheckFactors()); err != nil {
		return err
	}
	k := newChecker(c)
	k.checkSecrets()
	k.checkCore()
	k.config.CorePin = ""
	k.checkCertificates()
	return k.err()
}

// checkSettings is the part of Check that a start runs too. It leaves out the programs for scaling, without which a node still serves.
func (k *checker) checkSettings() {
	k.checkSecrets()
	k.checkLists()
	k.checkCore()
	if k.config.Role != peer.Worker.String() {
		_, err := k.provider()
		k.failed(err)
		_, err = config.ParseTraffic(k.config.Traffic)
		k.failed(err)
	}
}

// err joins the findings that are errors.
func (k *checker) err() error {
	var wrong []error
	for _, f := range k.findings {
		if f.Severity == SeverityError {
			wrong = append(wrong, errors.New(f.Text))
		}
	}
	return errors.Join(wrong...)
}

func (k *checker) add(s Severity, format string, args ...any) {
	if f := (Finding{s, strings.TrimPrefix(fmt.Sprintf(format, args...), "bank: ")}); !slices.Contains(k.findings, f) {
		k.findings = append(k.findings, f)
	}
}

// failed records each line of an error, and reports whether there was one.
func (k *checker) failed(err error) bool {
	if err == nil {
		return false
	}
	for line := range strings.SplitSeq(err.Error(), "\n") {
		k.add(SeverityError, "%s", line)
	}
	return true
}

func (k *checker) checkBrand() {
	if _, err := k.config.Brand(); k.failed(err) {
		return
	}
	if k.config.BankWords != "" {
		k.add(SeverityOK, "--bank-words: %s can be shown", k.config.BankWords)
	}
	if k.config.BankLogo != "" {
		k.add(SeverityOK, "--bank-logo: %s can be shown", k.config.BankLogo)
	}
}

func (k *checker) checkSecrets() {
	c := k.config
	if c.KEKFile != "" {
		var err error
		if k.key, err = c.LoadKey(); !k.failed(err) {
			k.add(SeverityOK, "--kek-file: %s has key %s", c.KEKFile, strings.Join(k.key.IDs(), " and "))
		}
	}
	good := true
	for _, token := range []struct {
		flag string
		path *string
	}{{"--operator-token-file", &c.OperatorTokenFile}, {"--support-token-file", &c.SupportTokenFile}} {
		path := *token.path
		if _, err := os.Lstat(path); path != "" && errors.Is(err, fs.ErrNotExist) {
			if err := unix.Access(filepath.Dir(path), unix.W_OK|unix.X_OK); err != nil {
				k.failed(config.FlagError(token.flag, config.UncreatableToken(path, err)))
			} else {
				k.add(SeverityOK, "%s: %s will be created at the start", token.flag, path)
			}
			*token.path = ""
		} else if _, err := config.TokenOf(token.flag, path); k.failed(err) {
			good = false
		}
	}
	if good && c.OperatorTokenFile != "" {
		_, err := c.Tokens()
		k.failed(config.FlagError("--operator-token-file and --support-token-file", err))
	} else if c.SupportTokenFile == "" && k.config.SupportTokenFile != "" && k.config.SupportTokenFile == k.config.OperatorTokenFile {
		k.add(SeverityError, "--support-token-file is the same as --operator-token-file; name another file")
	}
	_, err := c.RiskToken()
	k.failed(err)
	_, err = c.OIDCSecret()
	k.failed(err)
	_, err = c.GatewayToken()
	k.failed(err)
	k.failed(c.CoreGateway.CheckSecrets())
}

func (k *checker) checkDataDir() {
	c := &k.config
	if c.DataDir != "" {
		var err error
		if k.holder, err = replica.Inspect(c.DataDir); k.failed(config.FlagError("--data-dir", err)) {
			return
		}
		_, err = readClockOffset(c.DataDir)
		k.failed(err)
		switch _, err := os.Stat(c.DataDir); {
		case err != nil:
			k.add(SeverityOK, "--data-dir: %s will be created at the start", c.DataDir)
		case k.holder != 0:
			k.add(SeverityOK, "--data-dir: %s is open in process %d, which must stop before another starts", c.DataDir, k.holder)
		default:
			k.add(SeverityOK, "--data-dir: %s can be written", c.DataDir)
		}
	}
	switch {
	case k.key == nil:
	case c.RunsAlone():
		k.failed(membership.CheckStandalone(c.DataDir, k.key))
	default:
		k.failed(membership.Check(k.membershipConfig()))
	}
}

func (k *checker) checkLists() {
	c := &k.config
	if c.PlannedOutages != "" {
		_, err := partner.OpenOutages(c.PlannedOutages, k.logger)
		k.failed(config.FlagError("--planned-outages", err))
	}
	_, _, err := k.openBreached()
	k.failed(err)
	if k.breached != nil {
		k.breached.Close()
	}
}

func (k *checker) checkCore() {
	c := &k.config
	if c.CoreURL == "" && c.Dialect == nil {
		return // Config.check has said why
	}
	o := config.ConnectOptions{Calls: gate.CeilingMax}
	for _, one := range c.Each() {
		if c.CoreURL != "" {
			k.failed(config.FlagError("--core-url", one.HTTPConfig(o).Check()))
		} else {
			k.failed(config.FlagError("the connection to --core-addr", one.LinkConfig(o).Check()))
		}
	}
}

func (k *checker) checkScaling() {
	c := &k.config
	if c.Role == peer.Worker.String() {
		return
	}
	program := func(flag string, words []string) {
		if _, err := exec.LookPath(words[0]); err != nil {
			k.add(SeverityError, "%s: %v; install the program, and make it executable", flag, err)
		}
	}
	provider, _ := k.provider() // checkSettings reports the errors
	switch p := provider.(type) {
	case *scaling.Exec:
		program("--scale-exec", p.Words)
	case *scaling.Local:
		if err := replica.CheckWritable(p.Dir); err != nil {
			k.add(SeverityError, "--scale-dir: %v; name a directory that this user may write to", err)
		}
	}
	balancers, _ := config.ParseTraffic(c.Traffic)
	for _, b := range balancers {
		if hook, ok := b.(*scaling.Hook); ok {
			program("--traffic", hook.Words)
		}
	}
}

// checkKeyFile warns of a private key that others can read. The start accepts it.
func (k *checker) checkKeyFile(flag, path string) {
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		if err := kek.CheckSecret(path, info); err != nil {
			k.add(SeverityWarning, "%s: %v", flag, err)
		}
	}
}

// checkArchive looks at a directory. The node itself finds out whether it is shared.
func (k *checker) checkArchive(ctx context.Context) {
	location := k.config.Archive
	if location == "" || strings.Contains(location, "://") || k.config.Role == peer.Worker.String() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	// Another process looks, because one that waits for a FUSE mount cannot even exit.
	answer := make(chan error, 1)
	go func() { answer <- exec.CommandContext(ctx, "test", "-d", location).Run() }()
	select {
	case err := <-answer:
		if errors.As(err, new(*exec.ExitError)) {
			k.add(SeverityWarning, "--archive: this user finds no directory %s; the node starts, and creates it if it can, but it must be storage that all coordinators share", location)
		}
	case <-ctx.Done():
		k.add(SeverityWarning, "--archive: %s has not answered for %v; the node starts, but archives nothing until the mount works", location, lookupWait)
	}
}
