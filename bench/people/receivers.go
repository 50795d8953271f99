package people

import (
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
)

// receiver is a plain HTTP server that the bank calls.
type receiver struct {
	server   fasthttp.Server
	listener net.Listener
	received atomic.Int64
	limit    rateLimit
}

// rateLimit allows a number of requests in each second of the clock.
type rateLimit struct {
	perSecond int // 0: any
	lock      sync.Mutex
	second    int64
	taken     int
}

func (l *rateLimit) allows(now time.Time) bool {
	l.lock.Lock()
	defer l.lock.Unlock()
	if now.Unix() > l.second {
		l.second, l.taken = now.Unix(), 0
	}
	l.taken++
	return l.taken <= l.perSecond
}

// listen serves at the address of a URL, and passes each request's body to take.
func (r *receiver) listen(address string, take func(body []byte)) error {
	u, err := url.Parse(address)
	if err == nil {
		r.listener, err = net.Listen("tcp", u.Host)
	}
	if err != nil {
		return fmt.Errorf("people: listening at %s: %w", address, err)
	}
	r.server.Handler = func(ctx *fasthttp.RequestCtx) {
		if r.limit.perSecond > 0 && !r.limit.allows(time.Now()) {
			ctx.SetStatusCode(fasthttp.StatusTooManyRequests)
			return
		}
		r.received.Add(1)
		take(ctx.PostBody())
		ctx.SetStatusCode(fasthttp.StatusNoContent)
	}
	go func() { _ = r.server.Serve(r.listener) }() // it ends with Close
	return nil
}

// Received returns the number of requests so far.
func (r *receiver) Received() int64 { return r.received.Load() }

// Close stops listening.
func (r *receiver) Close() {
	_ = r.server.Shutdown()
	r.listener.Close() // in case Serve has not begun
}

// Webhooks is a partner's address for notifications. It counts them.
type Webhooks struct{ receiver }

// NewWebhooks listens at a URL. The caller must call Close.
func NewWebhooks(address string) (*Webhooks, error) { return NewDelayedWebhooks(address, 0) }

// NewDelayedWebhooks is NewWebhooks for a partner that takes some time for each answer.
func NewDelayedWebhooks(address string, delay time.Duration) (*Webhooks, error) {
	w := new(Webhooks)
	return w, w.listen(address, func([]byte) { time.Sleep(delay) })
}

// Phones is the bank's message gateway together with the customers' telephones.
type Phones struct {
	receiver
	lock    sync.Mutex
	waiting map[string]chan string // by telephone number
}

// NewPhones listens at a URL. The caller must call Close.
func NewPhones(address string) (*Phones, error) { return Gateway{URL: address}.open() }

func (g Gateway) open() (*Phones, error) {
	p := &Phones{waiting: make(map[string]chan string)}
	p.limit.perSecond = g.PerSecond
	return p, p.listen(g.URL, func(body []byte) {
		time.Sleep(g.Delay)
		p.deliver(body)
	})
}

// sentCode matches the one-time code in a message.
var sentCode = regexp.MustCompile(`\b[0-9]{6}\b`)

// Pause leaves all messages unanswered until resume is called.
func (p *Phones) Pause() (resume func()) {
	p.lock.Lock()
	return p.lock.Unlock
}

func (p *Phones) deliver(body []byte) {
	p.lock.Lock()
	defer p.lock.Unlock()
	if len(p.waiting) == 0 {
		return
	}
	var m struct{ To, Text string }
	if json.Unmarshal(body, &m) != nil || p.waiting[m.To] == nil {
		return
	}
	if code := sentCode.FindString(m.Text); code != "" {
		p.waiting[m.To] <- code
		delete(p.waiting, m.To)
	}
}

// Inbox returns a function that lists the next code that is sent to a number once it has come, as a flow.Inbox does, and one
// that stops watching.
func (p *Phones) Inbox(number string) (texts func(string) ([]string, error), stop func()) {
	next, stop := p.watch(number)
	var got []string
	return func(string) ([]string, error) {
		select {
		case code := <-next:
			got = append(got, code)
		default:
		}
		return got, nil
	}, stop
}

// watch returns a channel for the next code that is sent to a number, and a function that stops watching.
func (p *Phones) watch(number string) (code <-chan string, stop func()) {
	next := make(chan string, 1)
	p.lock.Lock()
	defer p.lock.Unlock()
	p.waiting[number] = next
	return next, func() {
		p.lock.Lock()
		defer p.lock.Unlock()
		delete(p.waiting, number)
	}
}
