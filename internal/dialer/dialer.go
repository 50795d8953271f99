// Package dialer connects to host names although name servers are silent.
//
// Go's resolver asks the second name server after five seconds, when most dials have given up. Here the next server is
// asked much sooner, a lookup outlives the dial that began it, and the last answer is used while a new one is late.
// Every dial still asks, so a name that moves is followed.
//
// IP addresses and localhost touch no shared state, and no goroutine outlives its lookup. A test that dials other names
// in a synctest bubble gives its Dialer a Resolver of its own.
package dialer

import (
	"cmp"
	"context"
	"net"
	"slices"
	"time"
)

// nextAddressAfter is the connection attempt delay of RFC 8305, with the value of package net.
const nextAddressAfter = 300 * time.Millisecond

// Dialer is like net.Dialer. Its zero value is ready for use.
type Dialer struct {
	Net      net.Dialer // connects to each address, so its Control sees what is really dialled
	Resolver *Resolver  // nil: Default
}

// DialContext dials with the zero Dialer.
func DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return new(Dialer).DialContext(ctx, network, address)
}

// DialContext is like that of net.Dialer. The error of a failed lookup wraps a *net.DNSError.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || network != "tcp" || !needsNameServer(host) {
		return d.Net.DialContext(ctx, network, address)
	}
	if d.Net.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d.Net.Timeout)
		defer cancel()
	}
	ips, err := cmp.Or(d.Resolver, Default).resolve(ctx, host)
	if err != nil {
		return nil, err
	}
	return d.dialAny(ctx, otherFamilySecond(ips), port)
}

// otherFamilySecond keeps many dead IPv6 addresses from delaying IPv4, and the reverse.
func otherFamilySecond(ips []net.IPAddr) []net.IPAddr {
	i := slices.IndexFunc(ips, func(a net.IPAddr) bool { return len(a.IP.To4()) != len(ips[0].IP.To4()) })
	if i < 0 {
		return ips
	}
	return slices.Concat(ips[:1], ips[i:i+1], ips[1:i], ips[i+1:])
}

// dialAny tries the next address whenever one has failed or is late. It returns the first connection, or the error of
// the first address.
func (d *Dialer) dialAny(ctx context.Context, ips []net.IPAddr, port string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	returned := make(chan struct{})
	defer close(returned)
	conns := make(chan net.Conn) // nil: a dial has failed
	errs := make([]error, len(ips))
	dial := func(i int) {
		conn, err := d.Net.DialContext(ctx, "tcp", net.JoinHostPort(ips[i].String(), port))
		errs[i] = err
		select {
		case conns <- conn:
		case <-returned:
			if err == nil {
				conn.Close()
			}
		}
	}
	var started, failed int
	for failed < len(ips) {
		if started < len(ips) {
			go dial(started)
			started++
		}
		select {
		case <-time.After(nextAddressAfter):
		case conn := <-conns:
			if conn != nil {
				return conn, nil
			}
			failed++
		}
	}
	return nil, errs[0]
}
