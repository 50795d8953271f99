// Package commands has the commands of the program netbank, so that tests can also run them without a process.
package commands

import (
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"

	"netbank/internal/agent"
	"netbank/internal/cli"
	"netbank/internal/kubernetes"
)

const description = `A bank's net-banking front end: login and confirmation in front of its core.

Examples:
  netbank init --hosts 10.0.0.1,10.0.0.2,10.0.0.3
  netbank keygen --kek-file /etc/netbank/kek
  netbank serve --data-dir /var/lib/netbank --kek-file /etc/netbank/kek --operator-token-file /etc/netbank/operator.token \
      --partner-cert server.pem --partner-key server-key.pem --partner-ca partners.pem --customer-url https://pay.bank.example
  netbank partners import partners.ndjson --operator-token-file /etc/netbank/operator.token
  netbank customers import customers.ndjson --operator-token-file /etc/netbank/operator.token
  netbank status --operator-token-file /etc/netbank/operator.token
  netbank cluster status --operator https://node1.bank.example:9090 --operator-ca ca.pem --operator-cert me.pem --operator-key me-key.pem
  netbank scale out 3 --reason "sale on 11 November" --for 2h
  netbank policy set --close inquiry --reason "the core is slow"
  netbank node drain 2 --reason "kernel upgrade"
  netbank why 019ab0c4-5b7e-7c3a-9d2f-0123456789ab --operator-token-file support.token
  netbank reconcile core-20261111.csv --date 2026-11-11
  netbank report 2026-11 --format html --out report-2026-11.html
  netbank breached build pwned-passwords-sha1-ordered-by-hash.txt /var/lib/netbank-breached
  netbank backup --out netbank.backup --operator-token-file /etc/netbank/operator.token
  netbank restore --from netbank.backup --data-dir /var/lib/netbank-new --dry-run

Commands that ask a running node take the defaults of their --operator… flags from the environment: NETBANK_OPERATOR,
NETBANK_OPERATOR_TOKEN_FILE, NETBANK_OPERATOR_CA, NETBANK_OPERATOR_CERT and NETBANK_OPERATOR_KEY.

Exit codes:
   0  done
   1  failed or refused
  64  a flag or a file is wrong
  69  the address is in use, or the node does not answer
  70  the disk failed, or the journal cannot be applied
  73  the data directory cannot be used
  75  try again later: the node is not ready or cannot ask the leader, or the outcome is not known yet
  77  the token or the certificate was refused
  78  the data was written by a newer version of netbank`

// Program is the grammar of the command line.
type Program struct {
	Status    status           `cmd:"" group:"Incident:" help:"Show whether payments get through, and what to do if not."`
	Console   consoleCommand   `cmd:"" group:"Incident:" help:"Open the console in a browser."`
	Why       why              `cmd:"" group:"Incident:" help:"Explain a payment or a mandate, and what to tell a customer."`
	Cluster   clusterCommand   `cmd:"" group:"Incident:" help:"List, add and remove nodes; change the leader."`
	Node      nodeCommand      `cmd:"" group:"Incident:" help:"Drain a node before maintenance, and undrain it afterwards."`
	Approvals approvalsCommand `cmd:"" group:"Incident:" help:"Approve or reject changes that wait for a second operator."`
	Audit     auditCommand     `cmd:"" group:"Incident:" help:"List what operators have done, with time and reason."`

	Scale    scaleCommand    `cmd:"" group:"Sale:" help:"Add or remove workers; change how many calls the core gets."`
	Policy   policyCommand   `cmd:"" group:"Sale:" help:"Show or change who is admitted, and the core's capacity."`
	Plan     planCommand     `cmd:"" group:"Sale:" help:"Store, preview, activate and end contingency plans."`
	Notice   noticeCommand   `cmd:"" group:"Sale:" help:"Publish a short notice to customers who wait."`
	Campaign campaignCommand `cmd:"" group:"Sale:" help:"List the sales that partners announce; change their grants."`

	Customers customers       `cmd:"" group:"Customers and partners:" help:"Import, show, unlock, block and recover customers."`
	Partners  partners        `cmd:"" group:"Customers and partners:" help:"Import, show and lock partners; send their webhooks again."`
	Mandates  mandatesCommand `cmd:"" group:"Customers and partners:" help:"List, show, revoke and import mandates."`
	Limits    limitsCommand   `cmd:"" group:"Customers and partners:" help:"Show or set the bank's limits on what a customer can pay."`
	Messages  messagesCommand `cmd:"" group:"Customers and partners:" help:"List the templates of customers' text messages."`

	Payments      payments         `cmd:"" group:"Money:" help:"List and find payments; end those that stay in doubt."`
	Statement     statementCommand `cmd:"" group:"Money:" help:"Print a day's statement of payments, with totals."`
	Reconcile     reconcileCommand `cmd:"" group:"Money:" help:"Compare the core's end-of-day file with the journal."`
	Disagreements disagreements    `cmd:"" group:"Money:" help:"List and close payments that the core has contradicted."`
	Report        reportCommand    `cmd:"" group:"Money:" help:"Print a month's amounts, success rates and availability."`
	Events        eventsCommand    `cmd:"" group:"Money:" help:"Print or follow the feed of what was committed."`

	Init       initCommand           `cmd:"" group:"Set up:" help:"Write all that a new node or cluster needs."`
	Serve      serve                 `cmd:"" group:"Set up:" help:"Run a node."`
	Config     configCommand         `cmd:"" group:"Set up:" help:"Check a node's configuration."`
	Core       coreCommand           `cmd:"" group:"Set up:" help:"Test the connection to the core; list and check dialects."`
	Keygen     keygen                `cmd:"" group:"Set up:" help:"Create a key-encryption key."`
	Operators  operatorsCommand      `cmd:"" group:"Set up:" help:"List, issue and end operators' personal tokens."`
	Retention  retentionCommand      `cmd:"" group:"Set up:" help:"Show or change how long payments and receipts are kept."`
	Breached   breachedCommand       `cmd:"" group:"Set up:" help:"Prepare a list of leaked passwords."`
	Completion cli.CompletionCommand `cmd:"" group:"Set up:" help:"Print the script for shell completion."`
	Version    cli.VersionCommand    `cmd:"" group:"Set up:" help:"Print the version."`

	Backup  backup         `cmd:"" group:"Recover:" help:"Back up a running node, or the directory of a stopped one."`
	Archive archiveCommand `cmd:"" group:"Recover:" help:"Show how far the archive reaches, and check its parts."`
	Restore restore        `cmd:"" group:"Recover:" help:"Create a data directory from an archive or a backup."`
	Hold    holdCommand    `cmd:"" group:"Recover:" help:"Show or end the hold on debits and refunds after a restore."`
	Backlog backlogCommand `cmd:"" group:"Recover:" help:"Release accepted payments that are held after a restart."`

	HelpAll     cli.HelpAllFlag  `help:"Show also subcommands, examples, exit codes and all flags."`
	ShowVersion kong.VersionFlag `name:"version" help:"Print the version."`

	Derive agent.Derive `cmd:"" help:"Hash passwords for the node that started this process." hidden:""`

	Kubernetes kubernetes.Command `cmd:"" help:"What the chart's pods run beside the nodes." hidden:""`
}

// Main runs a command with the standard streams of the process, and returns the exit code.
func Main(args []string) int { return run(args, openTerminal(os.Stdin)) }

// Run runs a command without input, which reaches nodes through dial. --help ends the process.
func Run(args []string, dial Dial, out, err io.Writer) int {
	return run(args, &terminal{in: strings.NewReader(""), out: out, err: err, dial: dial}, onlyCommand(args...))
}

// onlyCommand leaves the other commands out of the grammar, which takes far longer to build than a command takes to run.
func onlyCommand(args ...string) kong.Option {
	var others []string
	parent := reflect.TypeFor[Program]()
	for _, arg := range args {
		chosen, _ := parent.FieldByNameFunc(func(name string) bool { return strings.EqualFold(name, arg) })
		if _, isCommand := chosen.Tag.Lookup("cmd"); !isCommand {
			break
		}
		for field := range parent.Fields() {
			if _, isCommand := field.Tag.Lookup("cmd"); isCommand && field.Name != chosen.Name {
				others = append(others, parent.Name()+`\.`+field.Name)
			}
		}
		parent = chosen.Type
	}
	return kong.IgnoreFields(`^(` + strings.Join(others, "|") + `)$`)
}

func parserFor(t *terminal, more ...kong.Option) *kong.Kong {
	return cli.Parser(&Program{}, "netbank", description, append(more, kong.Writers(t.out, t.err), kong.Bind(t))...)
}

// run runs a command and returns the exit code.
func run(args []string, t *terminal, more ...kong.Option) int {
	ctx, err := cli.Parse(parserFor(t, more...), args)
	if err != nil {
		return cli.Exit("netbank", err, t.err)
	}
	err = ctx.Run()
	code := cli.Exit("netbank", err, t.err)
	if other := new(notLeaderError); errors.As(err, &other) {
		where := "Run"
		if onLoopback(other.operator) {
			where = fmt.Sprintf("Run on node %d's machine", other.node)
		}
		fmt.Fprintf(t.err, "%s:\n  %s\n", where, other.retryCommand(args))
	}
	return code
}
