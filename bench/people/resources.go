package people

import (
	"bytes"
	"slices"
	"time"

	"netbank/bench/load"
)

const (
	// The sign-in page's script asks at these times whether a phone has paid.
	scanPollFirst, scanPollEvery = time.Second, 1500 * time.Millisecond
	// keepAlive is how long HAProxy keeps an idle connection open.
	keepAlive = 10 * time.Second
)

// resources returns the addresses of a page's style sheets, scripts and pictures. Only wide screens use a picture's source.
func resources(body []byte, wide bool) (all []string) {
	for tag := range bytes.SplitSeq(body, []byte("<")) {
		var address []byte
		switch name, attributes, _ := bytes.Cut(tag, []byte(" ")); string(name) {
		case "link":
			address = between(attributes, `href="`, `"`)
		case "script", "img":
			address = between(attributes, `src="`, `"`)
		case "source":
			if wide {
				address = between(attributes, `srcset="`, `"`)
			}
		}
		if path := local(text(address)); path != "" {
			all = append(all, path)
		}
	}
	return all
}

// findResources notes what a browser requests while it shows the page.
func (p *sheet) findResources(body []byte, wide bool) {
	p.resources = resources(body, wide)
	if wide {
		p.poll = local(text(between(between(body, `class="scan"`, "</div>"), `<a href="`, `"`)))
	}
}

// show fetches those resources of a page that are not in the browser's cache.
func (c *customer) show(p *sheet) {
	c.poll = p.poll
	for _, path := range p.resources {
		if !slices.Contains(c.cached, path) {
			c.fetch(path, "*/*")
		}
	}
}

// fetch makes a request beside a page. If it fails, the customer can still pay.
func (c *customer) fetch(path, accept string) {
	outcome := load.Failed
	build := func(b []byte) []byte { return c.maker.get(b, path, accept, &c.who.cookies) }
	_ = c.roundTrip(false, c.job.Habits.Patience, build, func(r *load.Response) {
		outcome = answered("", &sheet{status: r.Status})
		if bytes.Contains(r.Header("Cache-Control"), []byte("immutable")) {
			c.cached = append(c.cached, path)
		}
	})
	c.step(toResource, outcome)
}

// think lets the customer read and type, while the page's script polls. It returns false if the visit is over.
func (c *customer) think(mean time.Duration) bool {
	left := c.v.Lognormal(mean, thinkVariation)
	for pause := scanPollFirst; c.poll != "" && left > pause; pause = scanPollEvery {
		if !c.read(pause) {
			return false
		}
		began := c.v.Now()
		c.fetch(c.poll, "application/json")
		left -= pause + c.v.Now() - began
	}
	return c.read(left)
}

// read spends a part of the thinking time, or skips it and leaves the connection as it would be afterwards.
func (c *customer) read(d time.Duration) bool {
	if !c.job.Habits.SkipsThinking {
		return c.idle(d)
	}
	if d >= keepAlive {
		c.hangUp()
	}
	return c.idle(0)
}

// idleInLine is idle between two looks at the line. Browsers that look again soon keep their connections, but at most half
// of the job's, so that a long line leaves enough for the others.
func (c *customer) idleInLine(d time.Duration) bool {
	if c.job.Habits.Browser {
		if d >= keepAlive || int(c.keptInLine.Load()) >= c.job.share(c.job.Connections)/2 {
			c.hangUp()
		} else {
			c.keptInLine.Add(1)
			defer c.keptInLine.Add(-1)
		}
	}
	return c.idle(d)
}

// hangUp closes the customer's own connection, if there is one.
func (c *customer) hangUp() {
	if c.line != nil {
		c.line.Close()
		c.customers.Give(c.line)
		c.line = nil
	}
}
