package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"netbank/bench/demo"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
	"netbank/internal/exit"
	"netbank/internal/lab/harness"
)

// Node has the commands for the nodes of a running demo cluster.
type Node struct {
	List  listNodes `cmd:"" help:"List the nodes of the demo cluster with their process IDs, and show which one leads."`
	Start startNode `cmd:"" help:"Restart a node that has ended."`

	Replace replaceNode `cmd:"" help:"Replace a node that has ended: delete its data and remove it from the cluster, then let a new node join at its addresses."`
}

// controlTimeout bounds a request to the demo bank. Replacing a node takes two changes of the cluster.
const controlTimeout = 2*ops.ChangeTimeout + 5*time.Second

// runningBank is the demo bank that a command is for.
type runningBank struct {
	DataDir string `help:"Data directory of the running demo bank. Default: data/dev, or whichever of the other default directories is in use." type:"path"`
}

// LoadRunning reads the demo.json of the demo bank that runs in dataDir or, if that is empty, in a default directory.
func LoadRunning(dataDir string) (*demo.Demo, error) { return (&runningBank{DataDir: dataDir}).load() }

// load reads the bank's demo.json.
func (r *runningBank) load() (*demo.Demo, error) {
	dirs := []string{r.DataDir}
	if r.DataDir == "" {
		dirs = []string{oneDir, clusterDir, aloneDir, oneDir + postgresSuffix, clusterDir + postgresSuffix, aloneDir + postgresSuffix}
	}
	for _, dir := range dirs {
		if process(dir) == "" {
			continue
		}
		d, err := demo.Load(dir)
		if err != nil {
			return nil, exit.Usage("%w", err)
		}
		r.DataDir = dir
		return d, nil
	}
	return nil, &exit.Error{Code: exit.CodeAddress, Err: fmt.Errorf("no demo bank is running in %s; start one with `make run`, or name its directory with --data-dir", strings.Join(dirs, ", "))}
}

func (r *runningBank) call(method, path string) ([]byte, error) {
	d, err := r.load()
	if err != nil {
		return nil, err
	}
	if d.Balancer == nil {
		return nil, exit.Usage("the demo bank in %s is one process and has no nodes to list; start it without --alone to get a cluster", r.DataDir)
	}
	token, err := config.ReadToken(d.Path(d.Operator.TokenFile))
	if err != nil {
		return nil, exit.Usage("%w", err)
	}
	text, err := harness.Client{URL: d.Balancer.URL, Token: token, Timeout: controlTimeout}.Send(context.Background(), method, path, "", nil)
	if refusal := new(harness.StatusError); errors.As(err, &refusal) {
		return nil, errors.New(refusal.Body)
	} else if err != nil {
		return nil, fmt.Errorf("the demo bank in %s does not answer: %w", r.DataDir, rootCause(err))
	}
	return text, nil
}

type listNodes struct {
	runningBank
	JSON bool `name:"json" help:"Print JSON, including the balancer's counters."`
}

// Run lists the nodes.
func (l *listNodes) Run() error {
	text, err := l.call(http.MethodGet, "/")
	if err != nil {
		return err
	}
	if l.JSON {
		_, err = os.Stdout.Write(text)
		return err
	}
	var s Standing
	if err := json.Unmarshal(text, &s); err != nil {
		return fmt.Errorf("lab: %w", err)
	}
	return s.print(os.Stdout)
}

func (s *Standing) print(w io.Writer) error {
	states := make(map[string]string)
	for _, k := range s.Balancer.Backends {
		if !k.Leaving {
			states[k.Name] = k.State.String()
		}
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "name\tnumber\trole\tprocess\tstate\tcustomers\toperator")
	for _, node := range s.Nodes {
		role, process := node.Role, fmt.Sprint(node.PID)
		if node.Leader {
			role += ", leads"
		}
		if node.PID == 0 {
			process = "-"
		}
		fmt.Fprintf(table, "%s\t%d\t%s\t%s\t%s\t%s\t%s\n", node.Name, node.Number, role, process, states[node.Name], node.CustomerURL, node.OperatorURL)
	}
	return table.Flush()
}

type startNode struct {
	runningBank
	Name string `arg:"" help:"Name of the node, such as node-2."`
}

// Run starts a node.
func (s *startNode) Run() error {
	if _, err := s.call(http.MethodPost, "/nodes/"+s.Name+"/start"); err != nil {
		return err
	}
	fmt.Printf("starting %s\n", s.Name)
	return nil
}

type replaceNode struct {
	runningBank
	Name string `arg:"" help:"Name of the node, such as node-2."`
}

// Run replaces a node.
func (r *replaceNode) Run() error {
	if _, err := r.call(http.MethodPost, "/nodes/"+r.Name+"/replace"); err != nil {
		return err
	}
	fmt.Printf("removed %s and its data; starting a new node in its place\n", r.Name)
	return nil
}
