package harness

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"netbank/frontend/ops"
)

const (
	retryPause = 200 * time.Millisecond // before a change is requested again
	removeWait = 5 * time.Second        // that a new leader may take to hear from the others
)

// Cluster is nodes on this machine, as an operator sees them.
type Cluster struct {
	Nodes     []*Node
	Token     string            // the operator's
	Timeout   time.Duration     // of each request
	Transport http.RoundTripper // nil: the default
	// Join has the terms of the join tokens; the role is that of the node.
	Join ops.TokenRequest
}

// At returns a client of a node's operator port.
func (c *Cluster) At(n *Node) Client {
	return Client{URL: "http://" + n.Operator, Token: c.Token, Timeout: c.Timeout, Transport: c.Transport}
}

// Members returns the cluster as a node sees it.
func (c *Cluster) Members(ctx context.Context, n *Node) (m ops.Members, err error) {
	err = c.At(n).Get(ctx, "/api/v1/cluster", &m)
	return m, err
}

// Leads reports whether a node says that it leads.
func (c *Cluster) Leads(ctx context.Context, n *Node) bool {
	m, err := c.Members(ctx, n)
	return err == nil && (m.Alone || m.Leader != 0 && m.Leader == m.Self)
}

// Leader waits until a node leads.
func (c *Cluster) Leader(ctx context.Context) (*Node, error) {
	var i int
	probe := Cluster{Token: c.Token, Timeout: probeTimeout, Transport: c.Transport} // a node that is paused must not hold up the search
	err := Poll(ctx, func() (bool, error) {
		i = slices.IndexFunc(c.Nodes, func(n *Node) bool { return !n.IsWorker() && probe.Leads(ctx, n) })
		return i >= 0, nil
	})
	if err != nil {
		return nil, fmt.Errorf("no node leads: %w", err)
	}
	return c.Nodes[i], nil
}

// Start starts the nodes of one role and waits until they are ready, or standby workers until they run. A worker that has never
// joined is invited first. run starts the node with an index in Nodes. An error of failed ends the waiting.
func (c *Cluster) Start(ctx context.Context, role string, run func(i int), failed func() error) error {
	var started []*Node
	for i, n := range c.Nodes {
		if n.Role != role {
			continue
		}
		if _, err := os.Stat(filepath.Join(n.Dir, "identity")); err != nil && n.IsWorker() {
			if err := c.Invite(ctx, n); err != nil {
				return err
			}
		}
		run(i)
		started = append(started, n)
	}
	for _, n := range started {
		url := n.ReadyURL()
		if n.Standby {
			url = "http://" + n.Operator + "/livez"
		}
		if err := (Client{Transport: c.Transport}).Await(ctx, url, ReadyLimit, failed); err != nil {
			return withLastLine(err, n.Log)
		}
	}
	return nil
}

// Invite gets a join token from the leader, and writes it to the node's file.
func (c *Cluster) Invite(ctx context.Context, n *Node) error {
	terms := c.Join
	terms.Role, terms.Reason = n.Role, terms.Reason+" "+n.Name
	return c.change(ctx, func(ctx context.Context, leader Client) error { return leader.Invite(ctx, n, terms) })
}

// Invite asks one node, once, for a join token, and writes it to the file of n.
func (c Client) Invite(ctx context.Context, n *Node, terms ops.TokenRequest) error {
	var made ops.Change
	if err := c.Call(ctx, http.MethodPost, "/api/v1/cluster/tokens", terms, &made); err != nil {
		return fmt.Errorf("getting a join token for %s: %w", n.Name, err)
	}
	return os.WriteFile(n.JoinTokenFile, []byte(made.Token+"\n"), 0o600)
}

// Remove removes the node with a number, unless it is no member any more. A new leader may refuse at first, because it has
// not heard from the others yet and takes them to be down; then Remove tries again for a while.
func (c *Cluster) Remove(ctx context.Context, number uint32, reason string) error {
	for limit := time.Now().Add(removeWait); ; {
		err := c.change(ctx, func(ctx context.Context, leader Client) error {
			return leader.Call(ctx, http.MethodPost, fmt.Sprintf("/api/v1/cluster/nodes/%d/remove", number), ops.NodeRequest{Reason: reason}, nil)
		})
		if refusal(err).Code == "unknown-node" {
			return nil
		}
		if refusal(err).Code != "not-allowed" || time.Now().After(limit) || !Sleep(ctx, retryPause) {
			return err
		}
	}
}

// change makes a change through the leader. It tries again until the change is made or a leader refuses it.
func (c *Cluster) change(ctx context.Context, request func(ctx context.Context, leader Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, ops.ChangeTimeout)
	defer cancel()
	for {
		leader, err := c.Leader(ctx)
		if err != nil {
			return err
		}
		err = request(ctx, c.At(leader))
		if r := refusal(err); err == nil || r.Status/100 == 4 && r.Code != "not-leader" || !Sleep(ctx, retryPause) {
			return err
		}
	}
}

// refusal returns the answer that an error stands for; its fields are zero if there was none.
func refusal(err error) *StatusError {
	r := new(StatusError)
	errors.As(err, &r)
	return r
}
