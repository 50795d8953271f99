package commands

import (
	"context"
	"errors"
	"fmt"

	"github.com/alecthomas/kong"

	"netbank/internal/agent"
	"netbank/internal/cli"
	"netbank/internal/exit"
)

type configCommand struct {
	Check configCheck `cmd:"" help:"Test a node's configuration, with its files, certificates and addresses, without starting it."`
}

type configCheck struct {
	Node nodeFlags `embed:""`

	mistakes []error // in the file
}

// Help is what `netbank config check --help` says first.
func (*configCheck) Help() string {
	return `Examples:
  sudo -u netbank netbank config check --config /etc/netbank/netbank.yaml

It takes the file and the flags of 'netbank serve', changes nothing, and also works while the node runs. Run it as the node's
user, whose permissions count. It exits with 64 if there are errors; notes and warnings do not fail it.`
}

// Abridge leaves the same flags in --help as for serve.
func (*configCheck) Abridge(ctx *kong.Context) { showOnly(ctx, essentialFlags()...) }

// BeforeResolve reads the configuration file.
func (c *configCheck) BeforeResolve(ctx *kong.Context) (err error) {
	c.mistakes, err = c.Node.Load(ctx)
	return err
}

// Run prints all findings, the errors last.
func (c *configCheck) Run(t *terminal) error {
	found := map[agent.Severity][]error{agent.SeverityError: c.mistakes}
	if err := cli.CheckZone(); err != nil {
		found[agent.SeverityError] = append(found[agent.SeverityError], err)
	}
	for _, f := range agent.Check(context.Background(), c.Node.Config) {
		text := errors.New(f.Text)
		if f.Severity == agent.SeverityOK {
			text = errors.New(c.Node.InKeys(f.Text))
		}
		found[f.Severity] = append(found[f.Severity], c.Node.Explain(text))
	}
	for _, severity := range []agent.Severity{agent.SeverityOK, agent.SeverityNote, agent.SeverityWarning, agent.SeverityError} {
		for _, text := range found[severity] {
			t.say("%-8s %v", severity, text)
		}
	}
	total := fmt.Sprintf("errors: %d, warnings: %d", len(found[agent.SeverityError]), len(found[agent.SeverityWarning]))
	if len(found[agent.SeverityError]) > 0 {
		return &exit.Error{Code: exit.CodeUsage, Err: errors.New("the configuration cannot be used; " + total)}
	}
	t.say("The configuration can be used; %s. 'netbank core check' tests the core itself.", total)
	return nil
}
