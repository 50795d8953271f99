package balancer

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"time"
)

// Limits and timeouts of a balancer.
const (
	// FrontsMax is the most addresses on which it listens.
	FrontsMax = 8
	// BackendsMax is the most backends at once, including those that are leaving.
	BackendsMax = 64
	// DefaultConnectionsMax is the most connections of a front at once. Each takes two file descriptors.
	DefaultConnectionsMax = 4096
	// DefaultCheckEvery is the time between two checks of a backend.
	DefaultCheckEvery = 100 * time.Millisecond
	// checkTimeout bounds a check. After one missing answer a backend is not ready, after silencesMax of them it is
	// down, because a busy machine is not dead.
	checkTimeout = 500 * time.Millisecond
	silencesMax  = 3
	// lookPause is the least time between two checks of a backend, however many connections end meanwhile.
	lookPause = 5 * time.Millisecond
	// silentLimit is how long a backend may be silent before its connections are reset. A frozen process keeps its
	// sockets open, and its clients would wait for ever.
	silentLimit = 3 * time.Second
	// DefaultSlowStart is how long a backend that has just become ready gets less than its share, if others have been
	// ready for longer.
	DefaultSlowStart = 3 * time.Second
	// slowestShare is the part of its share that it gets at first.
	slowestShare = 0.1
	// connectTimeout is how long a backend may take to accept a connection before another one is tried.
	connectTimeout = 100 * time.Millisecond
	// holdLimit is how long a connection waits for a backend that accepts it.
	holdLimit = 5 * time.Second
	// halfClosedLimit is how long one direction of a connection may continue after the other has ended.
	halfClosedLimit = 2 * time.Minute
	// stalledLimit is how long one end may read nothing of what the other has sent.
	stalledLimit = time.Minute
	// refusalsMax is the most clients that are sent a refusal at once; the connections of others are reset.
	refusalsMax = 128
	// lingerLimit is how long an end may take to read the last bytes after the balancer has stopped reading from it.
	lingerLimit = 5 * time.Second
	// lastAnswerWait is how long connections to a node that no longer leads stay open for its last answers.
	lastAnswerWait = time.Second
	// refusalLimit bounds the time to send a refusal.
	refusalLimit = time.Second
	// acceptBackoffMax is the longest pause of a front that cannot accept connections, because the process has too few
	// file descriptors.
	acceptBackoffMax = time.Second
	// bufferBytes is the most bytes of one read.
	bufferBytes = 16 << 10
)

// Policy decides to which backend a front's connections go.
type Policy uint8

// Policies of a front.
const (
	// Spread chooses the ready backend with the fewest connections.
	Spread Policy = iota
	// ToLeader chooses the backend named by Lead as long as it answers at all, otherwise as Spread. When the leader
	// changes, connections to other backends are reset a moment later.
	ToLeader
)

// Front is an address that clients reach.
type Front struct {
	Name   string // its key in each backend's Addrs
	Addr   string // host:port to listen on
	Policy Policy
	// ProxyHeader sends the client's address to the backend in a PROXY protocol header, version 2.
	ProxyHeader bool
	// Refusal is sent to a client who cannot be served, before the connection is closed. Empty: the connection is
	// reset.
	Refusal []byte
}

// Backend is a process behind the fronts.
type Backend struct {
	Name  string
	Ready string            // URL that is asked; 200 means that connections may come
	Addrs map[string]string // host:port by the name of the front; a front that is not named sends it nothing
	// Reserve lists the fronts whose connections this backend gets only while no other backend is ready.
	Reserve []string
}

// Config of a balancer.
type Config struct {
	Fronts         []Front
	ConnectionsMax int           // of each front; 0: DefaultConnectionsMax
	CheckEvery     time.Duration // 0: DefaultCheckEvery
	SlowStart      time.Duration // 0: DefaultSlowStart
	CheckTLS       *tls.Config   // for readiness URLs with https
	Logger         *slog.Logger

	silent, hold           time.Duration // 0: silentLimit, holdLimit; tests wait less long
	checkWait, connectWait time.Duration // 0: checkTimeout, connectTimeout; tests wait longer
}

// Errors of a configuration.
var (
	ErrConfig  = errors.New("balancer: bad configuration")
	ErrBackend = errors.New("balancer: bad backend")
	ErrClosed  = errors.New("balancer: closed")
)

func (c *Config) check() error {
	if len(c.Fronts) == 0 || len(c.Fronts) > FrontsMax {
		return fmt.Errorf("%w: %d fronts; there must be 1 to %d", ErrConfig, len(c.Fronts), FrontsMax)
	}
	if c.ConnectionsMax < 0 || c.CheckEvery < 0 || c.SlowStart < 0 {
		return fmt.Errorf("%w: %d connections, a check every %v, a slow start of %v; none may be negative", ErrConfig, c.ConnectionsMax, c.CheckEvery, c.SlowStart)
	}
	c.ConnectionsMax = cmp.Or(c.ConnectionsMax, DefaultConnectionsMax)
	c.CheckEvery, c.SlowStart = cmp.Or(c.CheckEvery, DefaultCheckEvery), cmp.Or(c.SlowStart, DefaultSlowStart)
	c.silent, c.hold = cmp.Or(c.silent, silentLimit), cmp.Or(c.hold, holdLimit)
	c.checkWait = cmp.Or(c.checkWait, checkTimeout)
	c.connectWait = cmp.Or(c.connectWait, connectTimeout)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	names := make(map[string]bool)
	for _, f := range c.Fronts {
		if f.Name == "" || names[f.Name] {
			return fmt.Errorf("%w: a front is named %q; names must be unique and not empty", ErrConfig, f.Name)
		}
		names[f.Name] = true
	}
	return nil
}

// checkBackends refuses an invalid set of backends.
func (c *Config) checkBackends(all []Backend) error {
	if len(all) > BackendsMax {
		return fmt.Errorf("%w: %d backends; there can be at most %d", ErrBackend, len(all), BackendsMax)
	}
	fronts := make(map[string]bool)
	for _, f := range c.Fronts {
		fronts[f.Name] = true
	}
	names := make(map[string]bool)
	for _, b := range all {
		if b.Name == "" || names[b.Name] {
			return fmt.Errorf("%w: a backend is named %q; names must be unique and not empty", ErrBackend, b.Name)
		}
		names[b.Name] = true
		if u, err := url.Parse(b.Ready); err != nil || u.Host == "" {
			return fmt.Errorf("%w: the readiness URL of %s is %q; write a URL such as http://127.0.0.1:9090/readyz", ErrBackend, b.Name, b.Ready)
		}
		for front, addr := range b.Addrs {
			if !fronts[front] {
				return fmt.Errorf("%w: %s has an address for %q, but there is no front with that name", ErrBackend, b.Name, front)
			}
			if _, _, err := net.SplitHostPort(addr); err != nil {
				return fmt.Errorf("%w: the address of %s for %s is %q; write host:port", ErrBackend, b.Name, front, addr)
			}
		}
	}
	return nil
}
