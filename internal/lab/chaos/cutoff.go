package chaos

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"netbank/bench/flow"
	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/internal/lab/harness"
)

// Settings for checking a worker that is cut off.
const (
	// cutNoticed is when the worker must have noticed. A silent connection is given up after 750 ms, and the machine
	// may be busy.
	cutNoticed = 2 * time.Second
	// cutUnready is when it must no longer be ready. Until then it may expect the next leader (Node.BetweenLeaders).
	cutUnready = cutNoticed + cluster.LeaderlessMax/2
	// cutLookMin is the shortest cut that leaves time for a check.
	cutLookMin = cutNoticed + 1500*time.Millisecond
	// brokenMax is how many broken promises are reported.
	brokenMax = 20
)

// cuts records when workers were cut off, and what was observed then. A worker that is cut off must grant nothing new,
// and must keep showing what it has shown, marked as last seen.
type cuts struct {
	lock    sync.Mutex
	all     []*cutOff
	seen    int      // looks in which everything was as promised
	missed  int      // those that something else came between, a killed worker, say
	broken  []string // what was not
	created int      // payments made to be looked at
}

// cutOff is one cut.
type cutOff struct {
	load     *load
	node     *node
	via      int
	visit    *visit // with a payment that the worker has shown; nil: there was none
	life     int
	from, to time.Time // to is zero while it lasts
	ended    chan struct{}
}

// beforeCut prepares for a cut: the worker shows a payment.
func (l *load) beforeCut(s Step) *cutOff {
	c := &cutOff{load: l, node: l.rig.nodes[s.Node-1], via: s.Node - 1, ended: make(chan struct{})}
	if s.For < cutLookMin {
		return c
	}
	l.cuts.lock.Lock()
	l.cuts.created++
	key := fmt.Sprintf("%s-cut-%d", l.name, l.cuts.created)
	l.cuts.lock.Unlock()
	e := l.newVisit(context.Background(), key)
	order := e.order()
	for range patience { // there may be no leader just now
		c.life = c.node.Starts()
		if e.submit(&order, c.via) {
			if at, err := e.readAt(c.via); err == nil && at.Status == received && !at.Stale {
				c.visit = e
				break
			}
		}
		harness.Sleep(e.ctx, retryPause)
	}
	return c
}

// begin records that the worker is cut off.
func (c *cutOff) begin() {
	c.from = time.Now()
	c.load.cuts.lock.Lock()
	defer c.load.cuts.lock.Unlock()
	c.load.cuts.all = append(c.load.cuts.all, c)
}

// end records that the worker is about to be reachable again.
func (c *cutOff) end() {
	c.load.cuts.lock.Lock()
	c.to = time.Now()
	c.load.cuts.lock.Unlock()
	close(c.ended)
}

// lasts reports whether the same process has been cut off all the time. It is called after an answer, so that the
// answer is known to come from within the cut.
func (c *cutOff) lasts() bool {
	select {
	case <-c.ended:
		return false
	default:
		return c.node.Starts() == c.life && c.node.Process() != nil
	}
}

// during checks the worker once it must have noticed the cut.
func (c *cutOff) during(ctx context.Context) {
	if c.visit == nil || !harness.Sleep(ctx, cutNoticed) {
		return
	}
	l := c.load
	at, err := c.visit.readAt(c.via)
	problem := new(flow.Problem)
	switch {
	case !c.lasts(), err != nil && !errors.As(err, &problem): // it was killed, or stands still
		l.cuts.miss()
		return
	case err != nil:
		l.cuts.tell("%s, cut off, does not show a payment that it has shown: %v", c.node.Name(), err)
		return
	case at.Status != received || !at.Stale:
		l.cuts.tell("%s, cut off, shows a payment as %s, marked as last seen: %t", c.node.Name(), at.Status, at.Stale)
		return
	}
	browser, err := l.endpoints[c.via].site.NewCustomer(l.rig.nodes[0].demo.Customers[0])
	if err != nil {
		l.cuts.miss()
		return
	}
	page, err := browser.Open(c.visit.at(c.via))
	switch {
	case err != nil || !c.lasts():
		l.cuts.miss()
	case page.Status != http.StatusOK && !noPlace(page):
		l.cuts.tell("%s, cut off, answers %d to who comes to pay", c.node.Name(), page.Status)
	case c.staysReady(ctx):
		l.cuts.tell("%s, cut off, says that it is ready", c.node.Name())
	default:
		l.cuts.lock.Lock()
		l.cuts.seen++
		l.cuts.lock.Unlock()
	}
}

// staysReady reports whether the worker is still ready after cutUnready, if the cut lasts that long.
func (c *cutOff) staysReady(ctx context.Context) bool {
	return harness.Sleep(ctx, time.Until(c.from.Add(cutUnready))) && c.node.isReady(ctx) && c.lasts()
}

// noPlace reports whether a page says that nobody can be asked now. This is a correct answer to a new customer if the
// waiting line was closed when the worker was cut off, because only the others know whose turn it is.
func noPlace(page *flow.Page) bool {
	u, err := url.Parse(page.URL)
	return err == nil && page.Status == http.StatusServiceUnavailable && strings.HasSuffix(u.Path, "/busy") &&
		u.Query().Get("reason") == gate.NoLeader.String()
}

func (c *cuts) miss() {
	c.lock.Lock()
	defer c.lock.Unlock()
	c.missed++
}

func (c *cuts) tell(format string, args ...any) {
	c.lock.Lock()
	defer c.lock.Unlock()
	if len(c.broken) < brokenMax {
		c.broken = append(c.broken, fmt.Sprintf(format, args...))
	}
}

func (c *cuts) String() string {
	c.lock.Lock()
	defer c.lock.Unlock()
	return fmt.Sprintf("cut off: workers %d times; %d looked at, %d of them in vain; %d promises broken", len(c.all), c.seen+c.missed+len(c.broken), c.missed, len(c.broken))
}

// judge adds what the history shows of the cuts, and returns the broken promises.
func (c *cuts) judge(h *History) error {
	c.lock.Lock()
	spans := make([]span, 0, len(c.all))
	for _, one := range c.all {
		spans = append(spans, span{node: one.node.number, from: h.at(one.from), to: h.at(one.to)})
	}
	c.lock.Unlock()
	for _, o := range grantedIn(h.Operations(), spans) {
		c.tell("a worker that was cut off told of a payment that nobody had confirmed before: %v", o)
	}
	c.lock.Lock()
	defer c.lock.Unlock()
	if len(c.broken) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrFound, strings.Join(c.broken, "; "))
}

// span is a period in which a node was cut off, in nanoseconds since the beginning of the run.
type span struct {
	node     int
	from, to int64
}

// grantedIn finds confirmations that were made entirely within a cut and yet were told that money has moved. A
// confirmation after an earlier one proves nothing, because the earlier outcome may already have been on its way.
func grantedIn(all []Operation, spans []span) (found []Operation) {
	first := make(map[string]int64) // when a payment was first confirmed
	for _, o := range all {
		if at, ok := first[o.Key]; o.Kind == Confirm && (!ok || o.Call < at) {
			first[o.Key] = o.Call
		}
	}
	for _, o := range all {
		if o.Kind != Confirm || o.Status != Settled {
			continue
		}
		for _, s := range spans {
			if o.Node == s.node && first[o.Key] >= s.from && o.Return <= s.to {
				found = append(found, o)
			}
		}
	}
	return found
}
