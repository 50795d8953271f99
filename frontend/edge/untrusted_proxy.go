package edge

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/phrase"
	"netbank/cluster/seldom"
)

// How many requests in a row make a listener suspect a proxy that is not trusted. Single customers may have proxies of their
// own, so any other request ends the suspicion.
const (
	suspectForwarded = 10  // name a client in a header
	suspectSame      = 500 // come from the same private address, with or without such a header
)

// sharedNetwork is that of RFC 6598, from which the balancers of some clouds connect.
var sharedNetwork = netip.MustParsePrefix("100.64.0.0/10")

// private reports whether an address cannot be that of a stranger on the internet.
func private(a netip.Addr) bool { return a.IsPrivate() || a.IsLoopback() || sharedNetwork.Contains(a) }

// untrustedProxy counts the latest requests, as long as each of them seems to come through a proxy that is not trusted.
type untrustedProxy struct {
	counting atomic.Bool // spares ordinary requests the lock
	warned   seldom.Line

	lock            sync.Mutex
	from            netip.Addr
	forwarded, same int
}

func (u *untrustedProxy) reset() {
	if u.counting.Load() {
		u.lock.Lock()
		defer u.lock.Unlock()
		u.forwarded, u.same = 0, 0
		u.counting.Store(false)
	}
}

// add counts a request, and reports whether there are enough for a suspicion.
func (u *untrustedProxy) add(peer netip.Addr, forwarded bool) bool {
	u.lock.Lock()
	defer u.lock.Unlock()
	u.counting.Store(true)
	if u.forwarded++; !forwarded {
		u.forwarded = 0
	}
	if u.same++; peer != u.from {
		u.from, u.same = peer, 1
	}
	return u.suspected()
}

// suspected is called with the lock held.
func (u *untrustedProxy) suspected() bool {
	return u.forwarded >= suspectForwarded || u.same >= suspectSame
}

// observePeer notes a request from an address that is not trusted. forwarded means that a header names another client.
func (l *Listener) observePeer(peer netip.Addr, forwarded bool) {
	if !forwarded && (!private(peer) || peer.IsLoopback()) {
		l.untrusted.reset()
		return
	}
	if !l.untrusted.add(peer, forwarded) {
		return
	}
	if _, due := l.untrusted.warned.Due(time.Now(), time.Hour); due {
		l.logger.Warn("edge: "+l.ProxyAdvice(), "listener", l.Addr().String())
	}
}

// ProxyAdvice returns what operators must do if all clients seem to come through a proxy that is not trusted, and otherwise "".
func (l *Listener) ProxyAdvice() string { return l.ProxyPhrase().String() }

// ProxyPhrase is ProxyAdvice for translation, or nil.
func (l *Listener) ProxyPhrase() *phrase.Phrase {
	u := &l.untrusted
	u.lock.Lock()
	defer u.lock.Unlock()
	if !u.suspected() {
		return nil
	}
	proxy := phrase.New("node.proxy")
	if private(u.from) { // operators must not be advised to trust a stranger
		proxy = phrase.New("node.proxy-at", "address", u.from)
	}
	return phrase.New("node.untrusted-proxy", "proxy", proxy)
}
