package commands

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"netbank/internal/cli"
	"netbank/internal/exit"
)

const (
	// operatorNodesMax is how many nodes --operator may list.
	operatorNodesMax = 16
	// chooseTimeout is how long a node of that list may take to answer before the next one is used.
	chooseTimeout = 2 * time.Second
)

// endpoint is the operator port of one node.
type endpoint struct {
	client *http.Client
	base   *url.URL
}

// choose returns the node for a request. Of several, it is the first that answers, beginning with the one used last. The
// request itself then goes to that node alone, so that a change is never sent twice.
func (o *operator) choose(ctx context.Context) (endpoint, error) {
	addresses := strings.Split(o.Operator, ",")
	if len(addresses) > operatorNodesMax {
		return endpoint{}, usage("--operator lists %d nodes; list at most %d", len(addresses), operatorNodesMax)
	}
	nodes := make([]endpoint, len(addresses))
	for i, address := range addresses {
		var err error
		if nodes[i].client, nodes[i].base, err = o.client(strings.TrimSpace(address)); err != nil {
			return endpoint{}, err
		}
	}
	if len(nodes) == 1 {
		return nodes[0], nil
	}
	ctx, cancel := context.WithTimeout(ctx, chooseTimeout)
	defer cancel()
	answers := make([]chan error, len(nodes))
	for i, node := range nodes {
		answers[i] = make(chan error, 1)
		go func() { answers[i] <- node.probe(ctx) }()
	}
	code, lines := exitUnreachable, ""
	for step := range nodes {
		i := (o.chosen + step) % len(nodes)
		err := <-answers[i]
		if err == nil {
			o.chosen = i
			return nodes[i], nil
		}
		code = max(code, cli.Code(err)) // a node that refuses or starts says more than one that is silent
		lines += fmt.Sprintf("\n  %s: %v", nodes[i].base, err)
	}
	return endpoint{}, &exit.Error{Code: code, Err: errors.New("none of the nodes in --operator can be asked:" + lines)}
}

// probe returns why a node cannot be asked. It sends no token. A node that is open has no such path, and one that is
// starting says so for every path.
func (e endpoint) probe(ctx context.Context) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, e.base.String()+"/api/v1/", nil)
	if err != nil {
		return err
	}
	req.Close = true
	resp, err := e.client.Do(req)
	if err != nil {
		return connectionError(err)
	}
	resp.Body.Close()
	if resp.StatusCode >= http.StatusInternalServerError {
		return &exit.Error{Code: exitNotNow, Err: errors.New("the node is starting; try again in a moment")}
	}
	return nil
}
