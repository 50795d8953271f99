package corelink

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
)

// RecordedMax is how many bytes of each direction a Recorder keeps.
const RecordedMax = 16 << 10

// Recorder keeps the bytes of a link's connections, inside TLS, for `netbank core check`. They hold account numbers. It is safe
// for concurrent use, but only the bytes of one connection at a time can be understood.
type Recorder struct {
	mu             sync.Mutex
	sent, received []byte
}

// Take returns the bytes since the last call.
func (r *Recorder) Take() (sent, received []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	sent, received, r.sent, r.received = r.sent, r.received, nil, nil
	return sent, received
}

func (r *Recorder) add(to *[]byte, b []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*to = append(*to, b[:min(len(b), RecordedMax-len(*to))]...)
}

// Recorded returns the configuration of a link with one connection, whose bytes go to r as well. No echo checks its session, because
// that would mix with the bytes of a call.
func (c Config) Recorded(r *Recorder) Config {
	dial := c.dialTCP
	c.recorded = true
	c.Conns, c.Dial = 1, func(ctx context.Context) (net.Conn, error) {
		nc, err := dial(ctx)
		if err != nil {
			return nil, err
		}
		return recordedConn{nc, r}, nil
	}
	return c
}

type recordedConn struct {
	net.Conn
	r *Recorder
}

func (c recordedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.r.add(&c.r.received, b[:n])
	return n, err
}

func (c recordedConn) Write(b []byte) (int, error) {
	c.r.add(&c.r.sent, b) // first, because the answer may end the call before Write returns
	return c.Conn.Write(b)
}

// TrySignOn connects once, signs on if the dialect does, and hangs up. It gives up when ctx ends, or after Timeouts.Connect; the
// error then wraps context.DeadlineExceeded or context.Canceled.
func TrySignOn(ctx context.Context, cfg Config) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return err
	}
	codec, err := cfg.codec()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, cfg.Timeouts.Connect)
	defer cancel()
	l := &Link{cfg: cfg, codec: codec, serial: rand.Uint64(), stan: rand.Uint32N(maxSTAN)}
	k, err := l.dialAndSignOn(ctx)
	switch {
	case err == nil:
		k.nc.Close()
	case ctx.Err() != nil:
		return linkError{err, ctx.Err()}
	}
	return err
}
