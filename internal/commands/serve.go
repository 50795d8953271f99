package commands

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"netbank/cluster/kek"
	"netbank/internal/agent/config"
	"netbank/internal/cli"
	"netbank/internal/configfile"
	"netbank/internal/exit"
)

// nodeFlags are the flags of `netbank serve` and `netbank config check`.
type nodeFlags struct {
	configfile.File
	config.Config
	Verbose bool `help:"Also log debug messages."`
}

type serve struct {
	Node nodeFlags `embed:""`
}

// BeforeResolve reads the configuration file.
func (s *serve) BeforeResolve(ctx *kong.Context) error {
	mistakes, err := s.Node.Load(ctx)
	return errors.Join(append(mistakes, err)...)
}

// Help is what `netbank serve --help` says first.
func (*serve) Help() string {
	return `Examples:
  netbank serve --config /etc/netbank/netbank.yaml
  netbank serve --data-dir /var/lib/netbank --kek-file /etc/netbank/kek --operator-token-file /etc/netbank/operator.token \
      --partner-cert server.pem --partner-key server-key.pem --partner-ca partners.pem --customer-url https://pay.bank.example \
      --core-addr core.bank.example:8583 --core-pin core.pem

The second example runs one node alone. docs/install.md says how to run several. Terminate TLS for customers in front of --customer-addr.` + howToSet
}

// howToSet is left to --help-all.
const howToSet = `

A flag is shown with its default. One that is shown with a placeholder, such as FILE, has none unless its text names one. Switches are off.

In the YAML file of --config, a flag is a key without the dashes in front:
  core-seats: 64
  no-line: true
  proxy-from: [10.0.0.8, 10.0.0.9]

Environment variables set no flag, except where its text names one.`

func essentialFlags() []string {
	return []string{
		"config", "data-dir", "kek-file", "core-addr", "core-pin", "core-capacity", "core-seats", "customer-url",
		"partner-cert", "partner-key", "partner-ca", "operator-token-file", "archive",
	}
}

// Abridge leaves the essential flags in --help.
func (*serve) Abridge(ctx *kong.Context) {
	ctx.Selected().Detail = strings.TrimSuffix(ctx.Selected().Detail, howToSet)
	showOnly(ctx, essentialFlags()...)
}

func showOnly(ctx *kong.Context, flags ...string) {
	for _, flag := range ctx.Selected().Flags {
		flag.Hidden = !slices.Contains(flags, flag.Name)
	}
}

// Run runs a node until it is told to stop.
func (s *serve) Run() error {
	n := &s.Node
	return n.Explain(cli.RunNode(n.Config, n.Verbose, "serve", fmt.Sprintf("--verbose=%v", n.Verbose)))
}

type keygen struct {
	KEKFile string `name:"kek-file" help:"File to write; it must not exist, unless --add is given." required:"" type:"path"`
	Add     bool   `help:"Add a key to the file, to replace the one that is there. docs/certificates.md says what to do next."`
}

// Help is what `netbank keygen --help` says first.
func (*keygen) Help() string {
	return `Examples:
  netbank keygen --kek-file /etc/netbank/kek
  netbank keygen --kek-file /etc/netbank/kek --add

The key encrypts the secrets in the journal and in backups. All nodes of a cluster need the same file. Keep a copy, but not with the backups.`
}

// Run writes a new key.
func (k *keygen) Run(t *terminal) error {
	if k.Add {
		id, err := kek.Add(k.KEKFile)
		if err != nil {
			return &exit.Error{Code: exit.CodeUsage, Err: err}
		}
		fmt.Fprintf(t.out, "added key %s to %s; copy the file to all nodes, and keep a copy, but not with the backups. netbank status says when the old key can be removed\n", id, k.KEKFile)
		return nil
	}
	if err := kek.Generate(k.KEKFile); err != nil {
		return &exit.Error{Code: exit.CodeUsage, Err: err}
	}
	key, err := kek.Load(k.KEKFile)
	if err != nil {
		return &exit.Error{Code: exit.CodeUsage, Err: err}
	}
	fmt.Fprintf(t.out, "created %s with key %s; keep a copy of it, but not with the backups: without it nobody can sign in after a restore\n", k.KEKFile, key.IDs()[0])
	return nil
}
