package chaos

import "time"

// Kinds of network between nodes.
const (
	byLinks      = "links"      // of this process, on the loopback: no rights are needed
	byNamespaces = "namespaces" // of the kernel: packets are lost for real
	direct       = "direct"     // nothing in between, so that a busy load delays no heartbeat
)

// network carries the bytes between nodes, and can be disturbed.
type network interface {
	stop(from, to int) (resume func()) // counted: it goes on when all of them have resumed
	slow(node int, by time.Duration)
	heal()
	close()
}

// lay creates the network. It returns, in ascending order, where each coordinator listens for other nodes and where
// they reach it.
func (r *rig) lay(c *Command, take func() string) (peers, founders []string, err error) {
	if c.Network == byNamespaces {
		all, err := newNamespaces(c.Nodes+c.Workers, say)
		if err != nil {
			return nil, nil, err
		}
		r.net, r.spaces, r.delays = all, all, all.delays
		for i := range c.Nodes {
			peers = append(peers, all.address(i+1))
		}
		return peers, peers, nil
	}
	for range c.Nodes {
		peers = append(peers, take())
	}
	for range c.Nodes {
		founders = append(founders, take())
	}
	r.delays = true
	if c.Nodes+c.Workers < 2 {
		return peers, founders, nil
	}
	all := newLinks(r.opener, c.Apart)
	r.net = all
	if c.Network == direct {
		return peers, peers, nil
	}
	for i := range peers {
		if err := all.open(founders[i], i+1, peers[i]); err != nil {
			return nil, nil, err
		}
	}
	return peers, founders, nil
}

// connect lets clients reach a node in a namespace, and lets the node reach the core, the receiver of webhooks and
// the message gateway.
func (r *rig) connect(n *node) error {
	if r.spaces == nil {
		return nil
	}
	n.Enter = func() error { return r.spaces.enter(n.number) }
	for _, addr := range []string{n.member.Customer, n.member.Partner, n.member.Operator} {
		if err := r.spaces.open(addr, n.number); err != nil {
			return err
		}
	}
	for _, addr := range []string{r.dev.CoreAddr, r.dev.NotifyAddr, r.dev.ShopAddr} {
		if err := r.spaces.offer(addr, n.number); err != nil {
			return err
		}
	}
	return nil
}
