//go:build strict

package peer

import (
	"crypto/tls"
	"net"
	"testing"
	"time"
)

func TestSlowHandshakeIsEnded(t *testing.T) {
	r := newFixture(t)
	cfg := r.config(1, Coordinator)
	cfg.Limits.HandshakeTimeout = time.Second // the second client must get through its handshake on a busy machine
	p := r.listen(1, cfg)
	silent := must(net.Dial("tcp", p.Addr().String()))
	defer silent.Close()
	ended(t, silent)
	counted(t, p, resultSlow, 1)
	// A client that completes the handshake for a join and then sends nothing is disconnected as well.
	mute := must(tls.Dial("tcp", p.Addr().String(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{ALPNJoin}}))
	defer mute.Close()
	ended(t, mute)
	counted(t, p, resultSlow, 2)
}
