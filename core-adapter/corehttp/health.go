package corehttp

import (
	"context"
	"errors"
	"fmt"
	"time"

	coreadapter "netbank/core-adapter"
)

// Bounds of the log lines about a core that goes down and comes up again and again.
const (
	linesMax = 10 // within linesFor
	linesFor = 10 * time.Minute
)

// watch checks the core's health until the client is closed. It has a connection of its own, so that a core that is busy
// with calls is not taken for a dead one.
func (c *Client) watch() {
	var k *conn
	var lines int
	var linesSince time.Time
	for {
		// If calls cannot connect, an old connection that still works proves nothing.
		if failed := c.dialFailed.Swap(false); k != nil && (failed || !k.usable()) {
			k.close()
			k = nil
		}
		reused := k != nil
		var err error
		if k, err = c.checkHealth(k); reused && errors.Is(err, ErrConnectionLost) {
			k, err = c.checkHealth(nil) // the server may just have closed the connection
		}
		if c.ctx.Err() != nil {
			return
		}
		if c.setHealth(err) {
			if time.Since(linesSince) >= linesFor {
				lines, linesSince = 0, time.Now()
			}
			if lines++; lines <= linesMax {
				c.logHealth(err)
			}
		}
		c.closeIdle()
		select {
		case <-time.After(healthEvery):
		case <-c.ctx.Done():
			return
		}
	}
}

func (c *Client) logHealth(err error) {
	if err != nil {
		c.cfg.Logger.Warn("the core is down", "url", c.url.String(), "err", err)
	} else {
		c.cfg.Logger.Info("the core is up", "url", c.url.String())
	}
}

// checkHealth makes one health check, on a new connection if k is nil. It returns the connection if it can be used again.
func (c *Client) checkHealth(k *conn) (_ *conn, err error) {
	ctx, cancel := context.WithTimeout(c.ctx, healthTimeout)
	defer cancel()
	request, token, err := c.authorise(ctx, c.healthRequest)
	if err != nil {
		return k, err
	}
	if k == nil {
		if k, err = c.dial(ctx); err != nil {
			return nil, err
		}
	}
	var r response
	if err = k.send(request); err == nil {
		var ok bool
		if r, ok = k.receive(ctx); !ok {
			err = fmt.Errorf("%w: GET %s, for %v", ErrNoAnswer, PathHealth, healthTimeout)
		} else if err = r.lost; err == nil {
			c.tokens.observe(token, &r)
			err = healthOf(&r)
		}
	}
	if !r.reusable {
		k.close()
		return nil, err
	}
	k.idleSince = time.Now()
	return k, err
}

// setHealth records the result of a health check, and reports whether it is the first, or the core has gone down or come up.
func (c *Client) setHealth(err error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	first := !c.up && c.trouble == nil
	c.trouble = err
	if c.up == (err == nil) {
		return first
	}
	if c.up = !c.up; c.up {
		close(c.cameUp)
		c.cameUp = make(chan struct{})
	}
	select {
	case c.turned <- struct{}{}:
	default:
	}
	return true
}

// Up returns 0 unless the last health check has succeeded, and then the number of open connections, at least 1.
func (c *Client) Up() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.up || c.ctx.Err() != nil {
		return 0
	}
	return max(1, int(c.open.Load()))
}

// WaitUp waits until a health check has succeeded.
func (c *Client) WaitUp(ctx context.Context) error {
	for c.ctx.Err() == nil {
		c.mu.Lock()
		up, cameUp := c.up, c.cameUp
		c.mu.Unlock()
		if up {
			return nil
		}
		select {
		case <-cameUp:
		case <-c.ctx.Done():
		case <-ctx.Done():
			return fmt.Errorf("corehttp: %w: %w", coreadapter.ErrNotConnected, ctx.Err())
		}
	}
	return ErrClosed
}

// Turned receives a token when the core has come up or gone down. It is for one reader.
func (c *Client) Turned() <-chan struct{} { return c.turned }

// Trouble says why the last health check failed; empty: it succeeded.
func (c *Client) Trouble() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.trouble == nil {
		return ""
	}
	return c.trouble.Error()
}

// Refused reports whether the last health check failed with ErrCredentials.
func (c *Client) Refused() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Is(c.trouble, ErrCredentials)
}
