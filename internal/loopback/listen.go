package loopback

import (
	"errors"
	"net"
	"syscall"
)

// Listen takes a port, or any free one for 0, on both loopback addresses. A browser may try either, so another user could
// receive the link on the one that is left free.
func Listen(port int) (listeners []net.Listener, taken int, _ error) {
	v4, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	if err != nil {
		return nil, 0, err
	}
	taken = v4.Addr().(*net.TCPAddr).Port
	v6, err := net.ListenTCP("tcp6", &net.TCPAddr{IP: net.IPv6loopback, Port: taken})
	switch {
	case errors.Is(err, syscall.EADDRNOTAVAIL), errors.Is(err, syscall.EAFNOSUPPORT): // a machine without IPv6
		return []net.Listener{v4}, taken, nil
	case err != nil:
		v4.Close()
		return nil, 0, err
	}
	return []net.Listener{v4, v6}, taken, nil
}
