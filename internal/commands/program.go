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
)

const description = `A bank's net-banking front end: the login and confirmation pages in front of the core banking system.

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
	Init          initCommand      `cmd:"" help:"Write all that a new node or cluster needs, and print the next steps."`
	Serve         serve            `cmd:"" help:"Run a node."`
	Config        configCommand    `cmd:"" help:"Check a node's configuration."`
	Keygen        keygen           `cmd:"" help:"Create a key-encryption key."`
	Status        status           `cmd:"" help:"Show whether payments are getting through, and what to do if not."`
	Console       consoleCommand   `cmd:"" help:"Open the console in a browser, with your certificate and token."`
	Cluster       clusterCommand   `cmd:"" help:"List, add and remove nodes; change the leader."`
	Node          nodeCommand      `cmd:"" help:"Drain a node before maintenance, and undrain it afterwards."`
	Why           why              `cmd:"" help:"Explain the state of a payment or a mandate, and what to tell the customer."`
	Scale         scaleCommand     `cmd:"" help:"Add or remove workers; change how many calls the core gets at once."`
	Policy        policyCommand    `cmd:"" help:"Show or change the admission policy: guaranteed shares, partner weights, seats, closed classes."`
	Limits        limitsCommand    `cmd:"" help:"Show or set the bank's limits on a payment, a day, and a day's debits."`
	Plan          planCommand      `cmd:"" help:"List, store, preview, activate and end contingency plans."`
	Campaign      campaignCommand  `cmd:"" help:"List the sales that partners have announced; change or cancel their grants."`
	Operators     operatorsCommand `cmd:"" help:"List, issue and end personal tokens."`
	Approvals     approvalsCommand `cmd:"" help:"List, approve and reject changes that wait for a second operator; turn that rule on or off."`
	Audit         auditCommand     `cmd:"" help:"List what operators have done, with time and reason."`
	Events        eventsCommand    `cmd:"" help:"Print or follow the feed of what was committed, as JSON lines."`
	Report        reportCommand    `cmd:"" help:"Print a month's report: amounts, success rates, refusals, latency, availability."`
	Statement     statementCommand `cmd:"" help:"Print a day's statement: every payment that moved money or is in doubt, with totals."`
	Payments      payments         `cmd:"" help:"List payments, debits and refunds as JSON, and end those that stay in doubt."`
	Mandates      mandatesCommand  `cmd:"" help:"List a customer's mandates; show or revoke one."`
	Retention     retentionCommand `cmd:"" help:"Show or change how long payments and receipts are kept, and how many at most."`
	Reconcile     reconcileCommand `cmd:"" help:"Compare the core's end-of-day file with the journal, and list the differences."`
	Hold          holdCommand      `cmd:"" help:"After a restore: show why debits and refunds are held, or end the hold."`
	Core          coreCommand      `cmd:"" help:"Test the connection to the core before opening; list, print and check dialects."`
	Disagreements disagreements    `cmd:"" help:"List payments whose final state the core has contradicted, to be checked by hand, and close them."`
	Partners      partners         `cmd:"" help:"Import, list and show partners (payment platforms); list their webhooks, and send one again."`
	Customers     customers        `cmd:"" help:"Import, show, unlock, block and recover customers, and reset their second factors."`
	Messages      messagesCommand  `cmd:"" help:"List the templates of customers' text messages."`
	Breached      breachedCommand  `cmd:"" help:"Prepare a list of leaked passwords."`
	Archive       archiveCommand   `cmd:"" help:"Show how far the archive reaches, and check its parts."`
	Backup        backup           `cmd:"" help:"Back up a running node, or the data directory of a stopped one."`
	Restore       restore          `cmd:"" help:"Create a data directory from an archive or a backup."`

	Completion  cli.CompletionCommand `cmd:"" help:"Print the script for shell completion."`
	Version     cli.VersionCommand    `cmd:"" help:"Print the version."`
	ShowVersion kong.VersionFlag      `name:"version" help:"Print the version."`

	Derive agent.Derive `cmd:"" help:"Hash passwords for the node that started this process." hidden:""`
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
