package commands

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"netbank/cluster/peer"
	"netbank/frontend/ops"
	"netbank/internal/cli"
	"netbank/internal/exit"
)

type clusterCommand struct {
	Status  clusterStatus  `cmd:"" help:"List the nodes, and what needs attention."`
	Token   clusterToken   `cmd:"" help:"Create a token with which new nodes join the cluster."`
	Remove  clusterRemove  `cmd:"" help:"Remove a node for good."`
	Promote clusterPromote `cmd:"" help:"Give a coordinator its vote now."`
	Lead    clusterLead    `cmd:"" help:"Make another coordinator the leader."`

	RotateAuthority clusterRotate `cmd:"" help:"Replace the certificate authority that signs the nodes' certificates."`
}

// Help is what `netbank cluster --help` says first.
func (*clusterCommand) Help() string {
	return `Examples:
  netbank cluster status
  netbank cluster token --role worker --uses 4 --for 2h --out workers.token --reason "sale on 11 November"
  netbank cluster remove 3 --reason "disk failed" --dry-run
  netbank cluster lead 2 --reason "kernel upgrade on node 1"
  netbank cluster rotate-authority --reason "yearly rotation"

Commands that change something show the effect and ask first. --yes skips the question; --dry-run changes nothing. Exit code 75 means that
the leader cannot be asked (the message says what to do), or that the outcome is not known yet (repeat the command). All exit codes: "netbank --help-all".`
}

type clusterStatus struct{ reading }

// Help is what `netbank cluster status --help` says first.
func (*clusterStatus) Help() string {
	return `Examples:
  netbank cluster status
  netbank cluster status --json | jq '.nodes[] | select(.state == "down")'

Any node answers with what the leader knows. Without a leader, it says which coordinators are missing.

Exit codes: 0 the cluster is healthy; 75 it is not, and the output says why, or the leader cannot be asked; 69 the node does not answer.`
}

// Run lists the nodes.
func (s *clusterStatus) Run(t *terminal) error {
	var m ops.Members
	if err := s.read(t, s.JSON, "/api/v1/cluster", &m, func() { t.printMembers(&m, &s.operator) }); err != nil {
		return err
	}
	switch {
	case !m.Well:
		return &exit.Error{Code: exitNotNow, Err: errors.New("the cluster is not healthy")}
	case m.VotersUp < 0:
		return &exit.Error{Code: exitNotNow, Err: fmt.Errorf("only the leader, node %d, knows whether the cluster is healthy", m.Leader)}
	}
	return nil
}

func (t *terminal) printMembers(m *ops.Members, asked *operator) {
	t.say("%s.", m.Verdict)
	for _, a := range m.Advice {
		t.say("  ! %s", a.Text)
		if a.Command != "" {
			asked.command(t, a.Command)
		}
	}
	if a := m.Authority; a != nil {
		t.say("certificate authority %.16s…%s", a.Fingerprint, authorityColumn(a))
	}
	t.say("")
	table := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NODE\tROLE\tSTATE\tREADY\tCORE\tENTRY\tBEHIND\tCERTIFICATE UNTIL\tADDRESS\tOPERATOR\tVERSION")
	for _, n := range m.Nodes {
		fmt.Fprintln(table, strings.Join([]string{
			nodeColumn(n), roleColumn(n), n.State, readyColumn(n), coreColumn(n), numberColumn(n.Applied), numberColumn(n.Lag), dayColumn(n.CertificateEnd),
			dash(cmp.Or(n.Address, n.Host)), dash(n.Operator), dash(n.Version),
		}, "\t"))
	}
	_ = table.Flush()
}

func nodeColumn(n ops.Node) string {
	if n.Self {
		return fmt.Sprintf("%d*", n.Node)
	}
	return fmt.Sprint(n.Node)
}

func roleColumn(n ops.Node) string {
	switch {
	case n.Leader:
		return "leader"
	case n.Role == ops.RoleCoordinator && !n.Voter:
		return "coordinator (no vote)"
	}
	return n.Role
}

func readyColumn(n ops.Node) string {
	switch {
	case n.Ready:
		return "yes"
	case len(n.NotReady) > 0:
		return "no"
	case n.Standby == ops.StandbyIdle:
		return "standby"
	}
	return "-"
}

func coreColumn(n ops.Node) string {
	switch {
	case n.Core == nil:
		return "-"
	case n.Core.Reachable:
		return "yes"
	}
	return "no"
}

func authorityColumn(a *ops.Authority) string {
	text := ""
	if a.End != nil {
		text = ", valid until " + a.End.Format(time.DateOnly)
	}
	switch a.Rotation {
	case ops.RotationTrust:
		return text + "; rotation step 1 of 2: nodes learn to trust the new one"
	case ops.RotationRenew:
		return text + "; rotation step 2 of 2: this is the new one, and nodes get their certificates from it"
	}
	return text
}

func numberColumn(n *uint64) string {
	if n == nil {
		return "-"
	}
	return fmt.Sprint(*n)
}

func dayColumn(at *time.Time) string {
	if at == nil {
		return "-"
	}
	return at.Format(time.DateOnly)
}

func dash(text string) string {
	if text == "" {
		return "-"
	}
	return text
}

// changeCommand has the flags of all commands that change the cluster.
type changeCommand struct {
	operator
	silent  bool         // standard output is for the result only
	ready   func() error // prepares the change once it is agreed; may be nil
	closing string       // replaces "Done." for a change that takes effect later
	changeFlags
}

// changeFlags are the flags of every change, apart from those that reach the node.
type changeFlags struct {
	Reason string `help:"Reason, for the audit log. Do not include customer data." required:""`
	DryRun bool   `help:"Show what would happen; change nothing."`
	Yes    bool   `short:"y" help:"Do not ask for confirmation."`
	JSON   bool   `name:"json" help:"Print JSON."`
}

// change shows the effect of a command, asks for confirmation, and runs it. after processes the answer before it is
// printed; it may be nil.
func (c *changeCommand) change(t *terminal, path string, body any, after func(*ops.Change) error) error {
	said := *t
	if c.silent {
		said.out = t.err
	}
	var foreseen, done ops.Change
	if err := c.post(path+"?dryRun=1", body, &foreseen); err != nil {
		return err
	}
	if c.DryRun {
		return said.printChange(c.JSON, &foreseen, "Nothing was changed.")
	}
	if !c.Yes {
		for _, line := range foreseen.Effect {
			fmt.Fprintln(t.err, line)
		}
		if err := t.agree("Continue?"); err != nil {
			return err
		}
	}
	if c.ready != nil {
		if err := c.ready(); err != nil {
			return err
		}
	}
	if err := c.post(path, body, &done); err != nil {
		return outcomeUnknown(err)
	}
	if after != nil {
		if err := after(&done); err != nil {
			return err
		}
	}
	if done.NoEffect && !done.Waits {
		return said.printChange(c.JSON, &done, "Done, but it has no effect.")
	}
	if !c.Yes && !c.JSON {
		if done.Request == 0 {
			done.Effect = nil // shown before the question
		}
		done.Effect = done.Effect[max(len(done.Effect)-1, 0):] // the last sentence of a request has its number
	}
	if done.Waits {
		return said.printChange(c.JSON, &done, "Nothing has changed yet: it waits for a second operator.")
	}
	return said.printChange(c.JSON, &done, cmp.Or(c.closing, "Done."))
}

// outcomeUnknown says that a change may have been made if the node was reached but its answer was not heard.
func outcomeUnknown(err error) error {
	var op *net.OpError
	if cli.Code(err) != exitUnreachable || errors.As(err, &op) && op.Op == "dial" {
		return err
	}
	return &exit.Error{Code: exitNotNow, Err: fmt.Errorf("the node may have made the change; repeat the command if `netbank audit` does not list it: %w", err)}
}

// printChange prints the effect of a command.
func (t *terminal) printChange(asJSON bool, c *ops.Change, last string) error {
	if asJSON {
		return json.NewEncoder(t.out).Encode(c)
	}
	for _, line := range c.Effect {
		t.say("%s", line)
	}
	t.say("%s", last)
	return nil
}

type clusterToken struct {
	changeCommand
	Role string        `help:"Role of the new nodes: worker or coordinator." enum:"worker,coordinator" required:""`
	Uses int           `help:"How many nodes can join with the token, 1 to 100." default:"1"`
	For  time.Duration `help:"How long the token is valid, up to 168h (a week)." default:"1h"`
	Out  string        `help:"File for the token, readable by its owner only; it must not exist. - is standard output." required:""`
}

// Help is what `netbank cluster token --help` says first.
func (*clusterToken) Help() string {
	return `Examples:
  netbank cluster token --role worker --out worker.token --reason "one more for the evening"
  netbank cluster token --role coordinator --for 15m --out coordinator.token --reason "replaces node 3"
  netbank cluster token --role worker --uses 20 --for 12h --out - --yes --reason "scale-out" |
      ssh standby 'install -m 600 -o netbank /dev/stdin /etc/netbank/join.token'

Start the new node with --join-token-file FILE in addition to its other flags. Anybody who has the token can join the cluster: protect it like a
password, and delete the file once the nodes have joined.`
}

// Run makes a token.
func (c *clusterToken) Run(t *terminal) error {
	if c.For < time.Second || c.For%time.Second != 0 || c.For > ops.TokenLifetimeMax {
		return usage("--for is %v; use whole seconds, up to 168h (a week)", c.For)
	}
	return c.changeForToken(t, "/api/v1/cluster/tokens", c.body(), c.Out, "It was not used and will expire. Repeat the command with another --out")
}

// changeForToken is change for an answer with a token, which it writes to the file out. remedy is for a token that cannot be written.
func (c *changeCommand) changeForToken(t *terminal, path string, body any, out, remedy string) error {
	if out == "-" && c.JSON {
		return usage("--out - and --json both write to standard output; name a file for the token")
	}
	c.silent = out == "-"
	if c.DryRun {
		return c.change(t, path, body, nil)
	}
	// The file is created before the token, so that no token is made that cannot be saved, but after the question: who
	// ends the program there leaves no file behind.
	file, kept := t.out, true
	if out != "-" {
		c.ready = func() error {
			f, err := os.OpenFile(out, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
			if errors.Is(err, fs.ErrExist) {
				return usage("--out %s exists; name another file, or delete it if its token is not needed any more", out)
			} else if err != nil {
				return usage("--out: %w", err)
			}
			file, kept = f, false
			return nil
		}
	}
	err := c.change(t, path, body, func(done *ops.Change) error {
		if done.Token == "" {
			return errors.New("the node's answer contains no token; use the netbank version that the node runs")
		}
		if _, err := fmt.Fprintln(file, done.Token); err != nil {
			return fmt.Errorf("the token cannot be written. %s: %w", remedy, err)
		}
		kept, done.Token = true, ""
		return nil
	})
	if f, ok := file.(*os.File); ok && out != "-" {
		_ = f.Close()
	}
	if !kept {
		_ = os.Remove(out)
	}
	return err
}

func (c *clusterToken) body() ops.TokenRequest {
	return ops.TokenRequest{Role: c.Role, Uses: c.Uses, LifetimeSeconds: int64(c.For / time.Second), Reason: c.Reason}
}

type clusterRemove struct {
	changeCommand
	Node  string `arg:"" help:"Number of the node, or a coordinator's address for the other nodes (host:port)."`
	Force bool   `help:"Remove the node even if payments stop."`
}

// Help is what `netbank cluster remove --help` says first.
func (*clusterRemove) Help() string {
	return `Examples:
  netbank cluster remove 3 --reason "disk failed" --dry-run
  netbank cluster remove 3 --reason "disk failed"

The other nodes refuse the removed node's certificate from then on, and its number is never used again. To bring the machine back, let it join as a new
node, with an empty data directory and a join token. A worker with --join-by-key comes back by itself, so stop it first.

The command is refused if the remaining coordinators would have no majority and payments would stop; --force overrides that.`
}

// Run removes a node.
func (c *clusterRemove) Run(t *terminal) error {
	node, err := c.number()
	if err != nil {
		return err
	}
	return c.change(t, fmt.Sprintf("/api/v1/cluster/nodes/%d/remove", node), ops.NodeRequest{Force: c.Force, Reason: c.Reason}, nil)
}

func (c *clusterRemove) number() (uint32, error) {
	if number, err := strconv.ParseUint(c.Node, 10, 32); err == nil {
		return uint32(number), nil
	}
	if peer.CheckAddr(c.Node) != nil {
		return 0, usage("%.80q is neither a node's number nor an address like 10.0.0.3:7000; `netbank cluster status` shows both", c.Node)
	}
	members, err := c.fetchMembers()
	if err != nil {
		return 0, err
	}
	for _, n := range members.Nodes {
		if n.Address == c.Node {
			return n.Node, nil
		}
	}
	return 0, fmt.Errorf("no node of the cluster has the address %s; `netbank cluster status` lists them", c.Node)
}

func (o *operator) fetchMembers() (*ops.Members, error) {
	text, err := o.call(http.MethodGet, "/api/v1/cluster", nil)
	if err != nil {
		return nil, err
	}
	m := new(ops.Members)
	return m, decodeAnswer(text, m)
}

type clusterPromote struct {
	changeCommand
	Node uint32 `arg:"" help:"Number of the node."`
}

// Help is what `netbank cluster promote --help` says first.
func (*clusterPromote) Help() string {
	return `Examples:
  netbank cluster promote 4 --reason "it has caught up"

A new coordinator gets its vote automatically once its journal has caught up. This command does it now, or says why it cannot be done yet.`
}

// Run promotes a node.
func (c *clusterPromote) Run(t *terminal) error {
	return c.change(t, fmt.Sprintf("/api/v1/cluster/nodes/%d/promote", c.Node), ops.NodeRequest{Reason: c.Reason}, nil)
}

type clusterLead struct {
	changeCommand
	Node uint32 `arg:"" optional:"" help:"Number of the new leader. Default: the coordinator whose journal is most up to date."`
}

// Help is what `netbank cluster lead --help` says first.
func (*clusterLead) Help() string {
	return `Examples:
  netbank cluster lead --reason "kernel upgrade on the leader"
  netbank cluster lead 2 --reason "node 2 is closest to the core"

A leader that is stopped with SIGTERM hands over by itself; this command is not needed for that.`
}

// Run hands the leadership over.
func (c *clusterLead) Run(t *terminal) error {
	return c.change(t, "/api/v1/cluster/lead", ops.LeadRequest{Node: c.Node, Reason: c.Reason}, nil)
}

type clusterRotate struct {
	changeCommand
}

// Help is what `netbank cluster rotate-authority --help` says first.
func (*clusterRotate) Help() string {
	return `Examples:
  netbank cluster rotate-authority --reason "yearly rotation" --dry-run
  netbank cluster rotate-authority --reason "an administrator has left" --yes

The nodes recognise each other by certificates from the cluster's own certificate authority. This command creates a new authority. First every node
learns to trust it in addition to the old one, then every node gets a new certificate, then the old authority is no longer trusted. Service is not
interrupted. It takes seconds if all nodes answer; a node that is down holds it up until it is started or removed. "netbank cluster status" shows the
progress. Join tokens created before the rotation stop working.`
}

// Run begins a rotation.
func (c *clusterRotate) Run(t *terminal) error {
	return c.change(t, "/api/v1/cluster/authority/rotate", ops.RotateRequest{Reason: c.Reason}, nil)
}
