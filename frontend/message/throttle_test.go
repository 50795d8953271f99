package message

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// provider accepts limit messages in each second, except those whose id begins with "blocked".
type provider struct {
	sync.Mutex
	limit, taken, refused int
	retryAfter            string
	tries                 map[int64]int
}

func (p *provider) RoundTrip(r *http.Request) (*http.Response, error) {
	time.Sleep(100 * time.Millisecond)
	p.Lock()
	defer p.Unlock()
	if now := time.Now().Unix(); p.tries[now] < p.limit && !strings.HasPrefix(r.Header.Get("Idempotency-Key"), "blocked") {
		p.tries[now]++
		p.taken++
		return says(200)
	}
	p.refused++
	return says(429, "Retry-After", p.retryAfter)
}

// setLimit returns the counts so far.
func (p *provider) setLimit(limit int) (taken, refused int) {
	p.Lock()
	defer p.Unlock()
	p.limit = limit
	return p.taken, p.refused
}

func (p *provider) node(t *testing.T) *Gateway {
	p.tries = map[int64]int{}
	g, err := New(Config{URL: "https://gateway.example/", Transport: p, Logger: slog.New(slog.DiscardHandler), Senders: 128, QueueMax: 4096})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(g.Close)
	return g
}

// sendAll sends n messages to different numbers, through the nodes in turn.
func sendAll(t *testing.T, n int, every time.Duration, nodes ...*Gateway) {
	t.Helper()
	for i := range n {
		if err := nodes[i%len(nodes)].Send(message.For(fmt.Sprint(i), fmt.Sprint("+", i))); err != nil {
			t.Fatal(err)
		}
		time.Sleep(every)
	}
}

func TestRateLimit_IsFoundSharedAndLeftWhenItIsLifted(t *testing.T) {
	f := func(n int, retryAfter string) {
		synctest.Test(t, func(t *testing.T) {
			p := &provider{limit: 20, retryAfter: retryAfter}
			var nodes []*Gateway
			for range n {
				nodes = append(nodes, p.node(t))
			}
			reported := func() (sum float64) {
				for _, g := range nodes {
					perSecond, _ := g.Backlog()
					sum += perSecond
				}
				return sum
			}
			sendAll(t, 1800, time.Second/60, nodes...)
			taken, refused := p.setLimit(1000)
			t.Logf("%d nodes, Retry-After %q: %d taken, %d refused, %.1f a second reported", n, retryAfter, taken, refused, reported())
			if taken < 540 || refused > taken || reported() < 17 || reported() > 23 {
				t.Fail()
			}
			time.Sleep(time.Minute)
			if taken, _ = p.setLimit(1000); taken != 1800 || reported() < 60 {
				t.Errorf("without the limit: %d taken, %.1f a second reported", taken, reported())
			}
		})
	}
	f(1, "")
	f(1, "1")
	f(3, "")
	f(3, "4")
}

func TestRateLimit_OfOneNumberAffectsNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &provider{limit: 1000}
		g := p.node(t)
		for i := range 10 {
			_ = g.Send(message.For(fmt.Sprint("blocked-", i), message.To))
		}
		for round := 1; round <= 2; round++ { // at once, and after a long time with nothing but 429s
			time.Sleep(time.Second)
			sendAll(t, 100, time.Millisecond, g)
			time.Sleep(200 * time.Millisecond)
			perSecond, _ := g.Backlog()
			if taken, _ := p.setLimit(1000); taken != 100*round || perSecond < 1000 {
				t.Errorf("%d taken, %.1f a second reported", taken, perSecond)
			}
			time.Sleep(80 * time.Second)
		}
		if a := g.Offer(t.Context(), message); !a.Taken {
			t.Errorf("a notice: %+v", a)
		}
	})
}

func TestRateLimit_ThatServesNobodyIsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &provider{}
		g := p.node(t)
		sendAll(t, 1000, time.Second/60, g)
		time.Sleep(exhaustedAfter)
		if perSecond, _ := g.Backlog(); perSecond != 0 || !errors.Is(g.Ready(), ErrDown) || !g.sending() {
			t.Errorf("%v a second, Ready = %v", perSecond, g.Ready())
		}
		time.Sleep(KeepFor + TryFor - exhaustedAfter)
		p.setLimit(1000)
		time.Sleep(time.Minute)
		if taken, _ := p.setLimit(1000); taken != 0 || g.sending() {
			t.Errorf("%d codes were sent shortly before they expire; sending = %v", taken, g.sending())
		}
	})
}

// sending reports whether any message waits for a try or is being sent.
func (g *Gateway) sending() bool {
	g.lock.Lock()
	defer g.lock.Unlock()
	for _, k := range g.kept {
		if k.trying {
			return true
		}
	}
	return false
}
