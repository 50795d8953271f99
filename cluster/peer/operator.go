package peer

import (
	"fmt"
	"net"
)

// ServeOperators makes serve the handler of connections for ALPNOperator, which are refused until then. It runs in a
// goroutine of its own, and must return soon after the connection has failed. The connection is closed when it returns.
func (p *Port) ServeOperators(serve func(Peer, net.Conn)) { p.operators.Store(&serve) }

// ServeEvents is the same for ALPNEvents, which only coordinators may use.
func (p *Port) ServeEvents(serve func(Peer, net.Conn)) { p.events.Store(&serve) }

// lateHandler is for a handler that is set after the port was opened.
func (p *Port) lateHandler(serve *func(Peer, net.Conn), c *Conn) (func(), error) {
	if serve == nil {
		return nil, fmt.Errorf("%w (%s is starting)", ErrUnavailable, Name(p.Identity().subject.Node))
	}
	return func() {
		defer c.Close()
		(*serve)(c.peer, c)
	}, nil
}
