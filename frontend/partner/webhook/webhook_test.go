package webhook

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// outbox is a real journal behind a lock.
type outbox struct {
	mu      sync.Mutex
	machine *journal.Machine
	noticed chan struct{}
	away    bool          // this node does not lead
	refuse  bool          // OutboxDone cannot be committed
	ahead   time.Duration // how far the time of day is ahead of this machine's clock
}

func newOutbox(t testing.TB, uris ...string) *outbox {
	t.Helper()
	return newOutboxOf(t, journal.DefaultLimits(), uris...)
}

func newOutboxOf(t testing.TB, limits journal.Limits, uris ...string) *outbox {
	t.Helper()
	o := &outbox{machine: journal.New(journal.NewMemoryStore(), limits), noticed: make(chan struct{}, 1)}
	for i, uri := range uris {
		o.do(t, &command.Command_PutPartner{PutPartner: &command.PutPartner{
			Id: uint32(i + 1), Name: "Shop", RedirectUris: []string{uri}, NotificationUris: []string{uri}, Fingerprints: [][]byte{fingerprint(i)},
		}})
	}
	return o
}

func fingerprint(i int) []byte { f := sha256.Sum256([]byte{byte(i)}); return f[:] }

func (o *outbox) do(t testing.TB, body any) journal.Result {
	t.Helper()
	cmd := &journal.Command{}
	switch b := body.(type) {
	case *command.Command_PutPartner:
		cmd.Body = b
	case *command.Command_CreatePayment:
		cmd.Body = b
	case *command.Command_CancelPayment:
		cmd.Body = b
	}
	res, err := o.Submit(cmd, time.Time{})
	if err != nil || res.Verdict != journal.Done {
		t.Fatalf("%v %v", res.Verdict, err)
	}
	return res
}

// change creates a payment of a partner and cancels it, which makes one notice.
func (o *outbox) change(t testing.TB, partner uint32, uri string) journal.PaymentID {
	t.Helper()
	var id journal.PaymentID
	rand.Read(id[:])
	binary.BigEndian.PutUint64(id[:8], uint64(time.Now().UnixMilli())<<16|uint64(id[6])<<8|uint64(id[7]))
	id[6], id[8] = id[6]&0x0f|0x70, id[8]&0x3f|0x80
	o.do(t, &command.Command_CreatePayment{CreatePayment: &command.CreatePayment{
		PaymentId: id[:], Partner: partner, IdempotencyKey: id[:], RequestHash: id[:], AmountMinor: 12800, Currency: "CNY", CreditorAccount: "1", CreditorName: "Shop",
		EndToEndId: "order \"7\"", RedirectUri: uri, NokRedirectUri: uri, NotificationUri: uri, ExpiresMs: time.Now().Add(time.Hour).UnixMilli(),
	}})
	o.do(t, &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: id[:], Partner: partner}})
	return id
}

func (o *outbox) Submit(cmd *journal.Command, _ time.Time) (journal.Result, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, done := cmd.Body.(*command.Command_OutboxDone); done && o.refuse {
		return journal.Result{}, errors.New("no leader")
	}
	if len(cmd.Id) == 0 { // as cluster.Node does
		cmd.Id = make([]byte, len(journal.CommandID{}))
		rand.Read(cmd.Id)
	}
	results, _, err := o.machine.Apply(1, &journal.Batch{Version: journal.VersionNewest, Term: 1, StampMs: time.Now().UnixMilli(), Commands: []*journal.Command{cmd}}, nil, nil)
	if err != nil {
		return journal.Result{}, err
	}
	select {
	case o.noticed <- struct{}{}:
	default:
	}
	return results[0], nil
}

func (o *outbox) Payment(id journal.PaymentID) (journal.Payment, bool, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	found, ok := o.machine.Payment(id)
	return found, ok, nil
}

func (o *outbox) Partners() []journal.Partner {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.machine.Partners()
}

func (o *outbox) Partner(id journal.PartnerID) (journal.Partner, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.machine.Partner(id)
}

func (o *outbox) SurplusNotices(p journal.PartnerID) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.machine.SurplusNotices(p)
}

func (o *outbox) Notices(p journal.PartnerID, after uint64, most int) []journal.Notice {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.machine.Notices(p, after, most)
}

func (o *outbox) Noticed() <-chan struct{} { return o.noticed }
func (o *outbox) Leading() bool            { o.mu.Lock(); defer o.mu.Unlock(); return !o.away }
func (o *outbox) Now() journal.Millis      { return journal.Millis(time.Now().UnixMilli()) }

func (o *outbox) RealTime() time.Time { return time.Now().Add(o.ahead) }

func (o *outbox) set(away, refuse bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.away, o.refuse = away, refuse
}

// fakeEndpoint is the server of all partners. It replies as answer says, and records the requests.
type fakeEndpoint struct {
	mu      sync.Mutex
	answer  func(r *http.Request) *http.Response
	came    []arrival
	now     int
	nowMost int
}

type arrival struct {
	at time.Time
	id string
	to string
}

func status(code int, header ...string) *http.Response {
	r := &http.Response{StatusCode: code, Header: http.Header{}, Body: http.NoBody}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	return r
}

func (s *fakeEndpoint) RoundTrip(r *http.Request) (*http.Response, error) {
	io.Copy(io.Discard, r.Body)
	s.mu.Lock()
	//lint:ignore SA1008 the headers go out in lower case, as the standard writes them
	s.came = append(s.came, arrival{time.Now(), r.Header["webhook-id"][0], r.URL.String()})
	s.now++
	s.nowMost = max(s.nowMost, s.now)
	answer := s.answer
	s.mu.Unlock()
	time.Sleep(10 * time.Millisecond) // in the bubble's time
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now--
	if a := answer(r); a != nil {
		return a, nil
	}
	return nil, errors.New("connection refused")
}

func (s *fakeEndpoint) set(answer func(r *http.Request) *http.Response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer = answer
}

func (s *fakeEndpoint) arrivals() []arrival {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]arrival(nil), s.came...)
}

func newKey(t testing.TB) *Key {
	t.Helper()
	key, err := NewKey([]byte("0123456789abcdef0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// run starts a dispatcher and returns a function that stops it.
func run(t testing.TB, o *outbox, to http.RoundTripper) (stop func(), metrics *prometheus.Registry) {
	t.Helper()
	metrics = prometheus.NewRegistry()
	d, err := New(Config{Outbox: o, PartnerSigner: oneKey{newKey(t)}, Transport: to, Logger: slog.New(slog.DiscardHandler), Registerer: metrics, Secrets: testKEK})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { d.Run(ctx); close(done) }()
	return func() { cancel(); <-done }, metrics
}

func left(o *outbox) int { return len(o.Notices(1, 0, 1<<20)) }

const hook = "https://shop.example/hook"

func TestToldOnceCommitted_EveryChangeIsDeliveredAndLeavesTheOutbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		s := &fakeEndpoint{answer: func(*http.Request) *http.Response { return status(204) }}
		stop, metrics := run(t, o, s)
		defer stop()
		want := map[string]bool{}
		for range 1000 {
			want[o.change(t, 1, hook).String()+"-v2"] = true
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		for _, a := range s.arrivals() {
			delete(want, a.id)
		}
		if len(want) != 0 || left(o) != 0 || len(s.arrivals()) != 1000 || s.nowMost > widthMax {
			t.Fatalf("%d not delivered, %d left in the outbox, %d sent, %d at once", len(want), left(o), len(s.arrivals()), s.nowMost)
		}
		if problems, err := testutil.GatherAndLint(metrics); err != nil || len(problems) > 0 {
			t.Fatalf("%v %v", problems, err)
		}
	})
}

func TestToldOnceCommitted_ANewLeaderRepeatsUncommittedDeliveries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		s := &fakeEndpoint{answer: func(*http.Request) *http.Response { return status(200) }}
		o.change(t, 1, hook)
		o.set(false, true)
		stop, _ := run(t, o, s)
		time.Sleep(10 * time.Second)
		stop()
		if n := len(s.arrivals()); n != 1 || left(o) != 1 {
			t.Fatalf("sent %d times by one leader, %d left", n, left(o))
		}
		o.set(true, false)
		stop, _ = run(t, o, s)
		defer stop()
		time.Sleep(10 * time.Second)
		if n := len(s.arrivals()); n != 1 {
			t.Fatalf("a node that does not lead has sent %d", n-1)
		}
		o.set(false, false)
		time.Sleep(10 * time.Second)
		a := s.arrivals()
		if len(a) != 2 || a[0].id != a[1].id || left(o) != 0 {
			t.Fatalf("%v, %d left", a, left(o))
		}
	})
}

func TestToldOnceCommitted_AFailedCommitIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		s := &fakeEndpoint{answer: func(*http.Request) *http.Response { return status(200) }}
		o.set(false, true)
		stop, _ := run(t, o, s)
		defer stop()
		for range 20 {
			o.change(t, 1, hook)
		}
		time.Sleep(10 * time.Second)
		o.set(false, false)
		time.Sleep(10 * time.Second)
		if left(o) != 0 || len(s.arrivals()) != 20 {
			t.Fatalf("%d left, %d sent", left(o), len(s.arrivals()))
		}
	})
}

// Partners that are down for hours on the busiest day must not fill the outbox, because then nobody could pay anybody.
func TestPartnersThatAreDownDoNotFillTheOutbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := journal.DefaultLimits()
		limits.Notices, limits.PartnerNotices = limits.Notices>>14, limits.PartnerNotices>>14 // 1,024 and 512
		down := []string{"https://a.example/hook", "https://b.example/hook"}
		o := newOutboxOf(t, limits, append(down, hook)...)
		s := &fakeEndpoint{answer: func(r *http.Request) *http.Response {
			if "https://"+r.URL.Host+"/hook" == hook {
				return status(200)
			}
			return nil
		}}
		stop, metrics := run(t, o, s)
		defer stop()
		var last journal.PaymentID
		for range 1000 { // o.change fails the test if a payment is refused
			for range 3 {
				last = o.change(t, 1, down[0])
				o.change(t, 2, down[1])
			}
			o.change(t, 3, hook)
			time.Sleep(time.Second)
		}
		time.Sleep(10 * time.Second)
		kept := o.Notices(1, 0, 1<<20)
		if n := len(kept); n < limits.Notices/5 || n > limits.Notices/3 || kept[n-1].Payment != last {
			t.Errorf("%d of %d notices are kept for a partner that is down, or not the newest", n, limits.Notices)
		}
		if n := len(o.Notices(3, 0, 1<<20)); n > 0 {
			t.Errorf("%d notices are left for the partner that answers", n)
		}
		if n := testutil.CollectAndCount(metrics, "netbank_outbox_given_up_total"); n != 1 {
			t.Errorf("%d metrics count what was given up", n)
		}
	})
}

func TestPartnerThatIsDownIsProbedAndCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook, "https://well.example/hook")
		s := &fakeEndpoint{answer: func(r *http.Request) *http.Response {
			if r.URL.Host == "shop.example" {
				return nil
			}
			return status(200)
		}}
		stop, _ := run(t, o, s)
		defer stop()
		for range 500 {
			o.change(t, 1, hook)
		}
		for range 10 {
			o.change(t, 2, "https://well.example/hook")
		}
		time.Sleep(time.Hour)
		down := 0
		for _, a := range s.arrivals() {
			if a.to == hook {
				down++
			}
		}
		if well := len(s.arrivals()) - down; well != 10 {
			t.Fatalf("the other partner got %d of 10", well)
		}
		if down < 5 || down > queueInFlight+40 {
			t.Fatalf("%d attempts in an hour at a partner that is down", down)
		}
		s.set(func(*http.Request) *http.Response { return status(200) })
		time.Sleep(4 * time.Hour)
		if left(o) != 0 {
			t.Fatalf("%d left after it came back", left(o))
		}
	})
}

// After an outage, a partner soon gets all its notices, however many deliveries failed at once, and including the
// notices that served as probes.
// Without the reason, nobody at the bank could tell the partner what to mend.
func TestLogSaysWhyAPartnerDoesNotAcceptNotifications(t *testing.T) {
	f := func(answer *http.Response, want string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			o := newOutbox(t, hook)
			s := &fakeEndpoint{answer: func(*http.Request) *http.Response { return answer }}
			d, err := New(Config{Outbox: o, PartnerSigner: oneKey{newKey(t)}, Transport: s, Logger: slog.New(slog.NewTextHandler(&log, nil)), Registerer: prometheus.NewRegistry()})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for range 3 {
				o.change(t, 1, hook)
			}
			d.Run(ctx)
			if text := log.String(); !strings.Contains(text, "does not accept notifications") || !strings.Contains(text, want) {
				t.Errorf("%q is not in the log: %s", want, text)
			}
		})
	}
	f(nil, "connection refused")
	f(status(404), "status 404")
}

func TestPartnerIsNotifiedSoonAfterAnOutage(t *testing.T) {
	for away, within := range map[time.Duration]time.Duration{
		time.Second:      2 * probeMin,
		20 * time.Second: 45 * time.Second, // probes after 5, 10 and 20 s, each up to a fifth later
		20 * time.Minute: 20*time.Minute + probeMax + probeMax/5 + time.Second,
	} {
		t.Run(away.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOutbox(t, hook)
				s := &fakeEndpoint{answer: func(*http.Request) *http.Response { return nil }}
				stop, _ := run(t, o, s)
				defer stop()
				for range 100 {
					o.change(t, 1, hook)
				}
				time.Sleep(away)
				s.set(func(*http.Request) *http.Response { return status(200) })
				time.Sleep(within - away)
				if n := left(o); n != 0 {
					t.Errorf("%d of 100 are not delivered after %s", n, within)
				}
			})
		})
	}
}

func TestFailingAddressDoesNotBlockOthersOfTheSamePartner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		s := &fakeEndpoint{answer: func(r *http.Request) *http.Response {
			if strings.HasSuffix(r.URL.Path, "/broken") {
				return status(404)
			}
			return status(200)
		}}
		stop, _ := run(t, o, s)
		defer stop()
		for range 100 {
			o.change(t, 1, hook+"/broken")
			o.change(t, 1, hook+"/works")
		}
		time.Sleep(time.Hour)
		for _, n := range o.Notices(1, 0, 1000) {
			if p, _, _ := o.Payment(n.Payment); strings.HasSuffix(p.NotificationURI, "/works") {
				t.Fatal("a notice is blocked by others that fail")
			}
		}
		if left(o) != 100 {
			t.Fatalf("%d left, want those that fail", left(o))
		}
	})
}

// A server may fail for some payments only. Then it counts as down, and must be probed with others than those.
func TestNoticesThatAlwaysFailAreNotTheOnlyProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		s := &fakeEndpoint{answer: func(r *http.Request) *http.Response {
			if strings.HasSuffix(r.URL.Path, "/broken") {
				return status(500)
			}
			return status(200)
		}}
		stop, _ := run(t, o, s)
		defer stop()
		for range 20 {
			o.change(t, 1, hook+"/broken")
		}
		time.Sleep(2 * time.Hour)
		for hour := range 10 {
			time.Sleep(time.Hour)
			o.change(t, 1, hook+"/works")
			time.Sleep(probeMax + probeMax/5 + time.Second)
			if n := left(o); n != 20 {
				t.Fatalf("%d notices are left in hour %d, want the 20 that always fail", n, hour+1)
			}
		}
	})
}

func TestRetryAfterIsObeyed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		s := &fakeEndpoint{answer: func(*http.Request) *http.Response { return status(429, "Retry-After", "3600") }}
		stop, _ := run(t, o, s)
		defer stop()
		o.change(t, 1, hook)
		time.Sleep(59 * time.Minute)
		o.change(t, 1, hook)
		time.Sleep(30 * time.Second)
		if n := len(s.arrivals()); n != 1 {
			t.Fatalf("%d attempts within the hour that was asked for", n)
		}
	})
}

// Each payment may name its own address. One old order whose address was gone ended all webhooks of the partner, and
// nobody noticed until the partner missed its payments.
func TestStatus410EndsWebhooksToThatAddressOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		old := hook + "?order=1"
		s := &fakeEndpoint{answer: func(r *http.Request) *http.Response {
			if r.URL.String() == old {
				return status(410)
			}
			return status(200)
		}}
		stop, _ := run(t, o, s)
		defer stop()
		sent := func(uri string) (n int) {
			o.change(t, 1, uri)
			time.Sleep(time.Second)
			for _, a := range s.arrivals() {
				if a.to == uri {
					n++
				}
			}
			return n
		}
		if n := sent(old); n != 1 {
			t.Fatalf("%d webhooks were sent to an address that is gone", n)
		}
		if n := sent(hook); n != 1 {
			t.Fatalf("%d webhooks were sent to another address of the partner, want 1", n)
		}
		if n := sent(old); n != 1 {
			t.Fatalf("%d webhooks were sent to an address that had answered 410", n)
		}
		time.Sleep(unwantedFor)
		if n := sent(old); n != 2 {
			t.Fatalf("%d webhooks were sent to the address, want one more after an hour", n)
		}
		if left(o) != 0 || o.Partners()[0].WebhooksDisabled {
			t.Fatalf("%d notices are left; webhooks disabled: %t", left(o), o.Partners()[0].WebhooksDisabled)
		}
	})
}

func TestEverythingIsBounded_AddressesThatAreGone(t *testing.T) {
	var u suppressedURLs
	now := time.Now()
	for i := range 3 * unwantedMax {
		uri := fmt.Sprint(hook, "?order=", i)
		if u.add(uri, now.Add(time.Second)); u.left(uri, now) != time.Second || len(u.until) > unwantedMax {
			t.Fatalf("after %d addresses, %d are kept; the last one for %s", i+1, len(u.until), u.left(uri, now))
		}
	}
}

const cashier = "https://cashier.example/hook"

// twoServers gives the first partner two servers for its webhooks: that of hook, which asks for ten hours of peace, and that
// of cashier.
func twoServers(t testing.TB, o *outbox) *fakeEndpoint {
	t.Helper()
	o.do(t, &command.Command_PutPartner{PutPartner: &command.PutPartner{
		Id: 1, Name: "Shop", RedirectUris: []string{hook, cashier}, NotificationUris: []string{hook, cashier}, Fingerprints: [][]byte{fingerprint(0)},
	}})
	return &fakeEndpoint{answer: func(r *http.Request) *http.Response {
		if r.URL.Host == "shop.example" {
			return status(503, "Retry-After", "36000")
		}
		return status(200)
	}}
}

// A platform has a server for each of its businesses. When one of them was being rebuilt, the others heard nothing for a day.
func TestRetryAfterHoldsOnlyTheServerThatHasAskedForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		s := twoServers(t, o)
		stop, _ := run(t, o, s)
		defer stop()
		o.change(t, 1, hook)
		time.Sleep(time.Second)
		for i := range 10 {
			o.change(t, 1, fmt.Sprint(hook, "/orders/", i))
			o.change(t, 1, cashier)
		}
		time.Sleep(time.Second)
		if n, sent := left(o), len(s.arrivals()); n != 11 || sent != 11 {
			t.Errorf("%d notices are left, and %d attempts were made; want the 11 for the server that has asked for peace, and 11", n, sent)
		}
		s.set(func(*http.Request) *http.Response { return status(200) })
		time.Sleep(10 * time.Hour)
		if n := left(o); n != 0 {
			t.Errorf("%d notices are left after the time that was asked for", n)
		}
	})
}

// A platform has a server for each of its businesses. While one of them was down, the others heard hours later what had become of
// their payments.
func TestServerThatIsDownDoesNotDelayThePartnersOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		s := twoServers(t, o)
		s.set(func(r *http.Request) *http.Response {
			if r.URL.Host == "shop.example" {
				return nil
			}
			return status(200)
		})
		stop, _ := run(t, o, s)
		defer stop()
		for range 60 {
			o.change(t, 1, hook)
		}
		for minute := range 60 {
			o.change(t, 1, hook)
			o.change(t, 1, cashier)
			time.Sleep(time.Second)
			if n := left(o); n != 61+minute {
				t.Fatalf("%d notices are left in minute %d; want the %d for the server that is down", n, minute, 61+minute)
			}
			time.Sleep(time.Minute)
		}
		if n := len(s.arrivals()) - 60; n > queueInFlight+25 {
			t.Errorf("%d attempts in an hour at a server that is down", n)
		}
		s.set(func(*http.Request) *http.Response { return status(200) })
		time.Sleep(probeMax + probeMax/5 + time.Minute)
		if n := left(o); n != 0 {
			t.Errorf("%d notices are left after the server is back", n)
		}
	})
}

// What waits for one server must neither fill the outbox nor be lost, even if it is more than fits into memory.
func TestEverythingIsBounded_NoticesForAServerThatHasAskedForPeace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := journal.DefaultLimits()
		limits.Notices, limits.PartnerNotices = limits.Notices>>10, limits.PartnerNotices>>10 // 16,384 and 8,192
		o := newOutboxOf(t, limits, hook)
		s := twoServers(t, o)
		stop, _ := run(t, o, s)
		defer stop()
		for range 250 { // o.change fails the test if a payment is refused
			for range 40 {
				o.change(t, 1, hook)
			}
			o.change(t, 1, cashier)
			time.Sleep(time.Second)
		}
		told := 0
		for _, a := range s.arrivals() {
			if a.to == cashier {
				told++
			}
		}
		kept := left(o)
		if told != 250 || kept < limits.Notices/4 || kept > limits.Notices/2 {
			t.Errorf("the other server was told of %d of 250 payments; %d notices are kept", told, kept)
		}
		s.set(func(*http.Request) *http.Response { return status(200) })
		time.Sleep(10*time.Hour + time.Minute)
		if n := left(o); n != 0 {
			t.Errorf("%d of %d notices are left after the time that was asked for", n, kept)
		}
	})
}

// A partner that restarts for half a minute asks for two seconds at a time, and must not wait minutes for the rest.
func TestRetryAfterIsNotPutOffByTheSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		s := &fakeEndpoint{answer: func(*http.Request) *http.Response { return status(503, "Retry-After", "2") }}
		stop, _ := run(t, o, s)
		defer stop()
		o.change(t, 1, hook)
		time.Sleep(30 * time.Second)
		s.set(func(*http.Request) *http.Response { return status(200) })
		time.Sleep(3 * time.Second)
		if n := left(o); n != 0 {
			t.Fatalf("%d notices still wait 3 s after the partner is back; %d attempts", n, len(s.arrivals()))
		}
	})
}

func TestAddressThatIsNoLongerRegisteredGetsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		s := &fakeEndpoint{answer: func(*http.Request) *http.Response { return status(200) }}
		stop, _ := run(t, o, s)
		defer stop()
		o.change(t, 1, "https://elsewhere.example/hook")
		time.Sleep(time.Minute)
		if len(s.arrivals()) != 0 || left(o) != 1 {
			t.Fatalf("sent %v", s.arrivals())
		}
	})
}

// The webhook goes over a real connection, and is verified with nothing from this package but the public key.
func TestSignatureIsThatOfStandardWebhooks(t *testing.T) {
	type received struct {
		header http.Header
		body   []byte
	}
	came := make(chan received, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		came <- received{r.Header, body}
		w.WriteHeader(http.StatusAccepted)
	}))
	defer server.Close()
	o := newOutbox(t, server.URL+"/hook")
	o.ahead = time.Hour
	stop, _ := run(t, o, NewTransport(nil, nil))
	defer stop()
	id := o.change(t, 1, server.URL+"/hook")
	r := <-came
	// Partners refuse a time that is more than five minutes off.
	if at, err := strconv.ParseInt(r.header.Get("webhook-timestamp"), 10, 64); err != nil || time.Until(time.Unix(at, 0)) < 30*time.Minute {
		t.Errorf("the timestamp is that of this machine's wrong clock: %d, %v", at, err)
	}

	public, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(newKey(t).PublicKeys()[0], "whpk_"))
	if err != nil {
		t.Fatal(err)
	}
	version, encoded, _ := strings.Cut(r.header.Get("webhook-signature"), ",")
	signature, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || version != "v1a" {
		t.Fatalf("%v %v", version, err)
	}
	signed := fmt.Sprintf("%s.%s.%s", r.header.Get("webhook-id"), r.header.Get("webhook-timestamp"), r.body)
	if !ed25519.Verify(public, []byte(signed), signature) {
		t.Fatal("the signature does not verify")
	}
	var m Message
	if err := json.Unmarshal(r.body, &m); err != nil {
		t.Fatal(err)
	}
	want := Payment{PaymentID: id.String(), TransactionStatus: "CANC", Reason: "cancelled-by-partner", Version: 2, EndToEndID: `order "7"`, InstructedAmount: Amount{"CNY", "128.00"}}
	if m.Type != "payment.cancelled" || m.Data != want || r.header.Get("webhook-id") != id.String()+"-v2" {
		t.Fatalf("%s", r.body)
	}
}

func TestRedirectsAreNotFollowedAndAddressesAreChecked(t *testing.T) {
	followed := make(chan struct{}, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/target" {
			followed <- struct{}{}
			return
		}
		http.Redirect(w, r, "/target", http.StatusTemporaryRedirect)
	}))
	defer server.Close()
	d, err := New(Config{Outbox: newOutbox(t), PartnerSigner: oneKey{newKey(t)}, Transport: NewTransport(nil, nil), Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
	if err != nil {
		t.Fatal(err)
	}
	if got, _, _ := d.send(t.Context(), &result{}, server.URL+"/from", []byte("{}")); got != failed || len(followed) != 0 {
		t.Fatalf("%v, followed %d", got, len(followed))
	}
	for ip, want := range map[string]bool{"192.0.2.1": true, "2001:db8::1": true, "169.254.0.1": false, "fe80::1": false, "0.0.0.0": false, "224.0.0.1": false} {
		if allowedSecure(netip.MustParseAddr(ip)) != want {
			t.Errorf("%s is allowed: %t", ip, !want)
		}
	}
}

// After the status 101, the body of an answer is the connection itself, which no deadline ends. Reading it would take a
// place from all partners for as long as this one keeps the connection open, and the node could not stop.
func TestPartnerThatSwitchesProtocolsHoldsNoDelivery(t *testing.T) {
	release := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n")
		<-release
	}))
	defer server.Close()
	defer close(release)
	d, err := New(Config{Outbox: newOutbox(t), PartnerSigner: oneKey{newKey(t)}, Transport: NewTransport(nil, nil), Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	sent := make(chan deliveryOutcome, 1)
	go func() {
		got, _, _ := d.send(ctx, &result{}, server.URL, []byte("{}"))
		sent <- got
	}()
	select {
	case got := <-sent:
		if got != failed {
			t.Fatalf("%v", got)
		}
	case <-time.After(5 * time.Second):
		t.Fatal("the delivery goes on after its time")
	}
}

// Many servers close a connection that was idle for five seconds. A notice that meets such a close on its way is sent
// again at once, over a new connection.
func TestNoticeSurvivesAConnectionThatThePartnerCloses(t *testing.T) {
	var lock sync.Mutex
	requests := map[string]int{} // by connection
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		lock.Lock()
		defer lock.Unlock()
		if requests[r.RemoteAddr]++; requests[r.RemoteAddr] > 1 {
			panic(http.ErrAbortHandler) // closes the connection without an answer
		}
	}))
	defer server.Close()
	d, err := New(Config{Outbox: newOutbox(t), PartnerSigner: oneKey{newKey(t)}, Transport: NewTransport(nil, nil), Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if got, _, err := d.send(t.Context(), &result{}, server.URL, []byte("{}")); got != accepted {
			t.Fatalf("%v: %v", got, err)
		}
	}
}

// Several partners can have their receivers at one host, such as the shops of a platform.
func TestPartnersAtOneHostDoNotDelayEachOther(t *testing.T) {
	release, stuck := make(chan struct{}), make(chan struct{}, queueInFlight)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			stuck <- struct{}{}
			<-release
		}
	}))
	defer server.Close()
	d, err := New(Config{Outbox: newOutbox(t), PartnerSigner: oneKey{newKey(t)}, Transport: NewTransport(nil, nil), Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
	if err != nil {
		t.Fatal(err)
	}
	var slow sync.WaitGroup
	defer slow.Wait()
	defer close(release)
	for range queueInFlight {
		slow.Go(func() { d.send(t.Context(), &result{}, server.URL+"/slow", []byte("{}")) })
	}
	for range queueInFlight {
		<-stuck
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if got, _, _ := d.send(ctx, &result{}, server.URL+"/quick", []byte("{}")); got != accepted {
		t.Fatalf("%v: the other partner's slow deliveries have all connections", got)
	}
}

func FuzzRetryAfter(f *testing.F) {
	f.Add("120")
	f.Add("Wed, 21 Oct 2026 07:28:00 GMT")
	f.Add("99999999999999999999")
	f.Fuzz(func(t *testing.T, header string) {
		if wait := retryAfter(header, time.Unix(1_800_000_000, 0)); wait < 0 || wait > retryAfterMax {
			t.Fatalf("%q: %s", header, wait)
		}
	})
}

func BenchmarkSign(b *testing.B) {
	key := newKey(b)
	content := make([]byte, 400)
	b.ReportAllocs()
	for b.Loop() {
		key.AppendSignature(nil, content)
	}
}

type roundTrip func(r *http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// If slow partners could take all deliveries, sixteen that need ten seconds for each answer would leave another partner
// four notices a second, and it would have to wait longer and longer for the rest.
func TestSlowPartnersDoNotDelayOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		uris := []string{"https://quick.example/hook"}
		for i := range 16 {
			uris = append(uris, fmt.Sprintf("https://slow-%d.example/hook", i))
		}
		o := newOutbox(t, uris...)
		stop, _ := run(t, o, roundTrip(func(r *http.Request) (*http.Response, error) {
			io.Copy(io.Discard, r.Body)
			took := 50 * time.Millisecond
			if r.URL.Host != "quick.example" {
				took = 10 * time.Second
			}
			time.Sleep(took)
			return status(http.StatusOK), nil
		}))
		defer stop()
		for i, uri := range uris[1:] {
			for range 100 {
				o.change(t, uint32(i+2), uri)
			}
		}
		time.Sleep(time.Minute)
		for range 400 {
			o.change(t, 1, uris[0])
		}
		time.Sleep(5 * time.Second)
		if n := left(o); n > 0 {
			t.Errorf("%d of 400 notices wait after 5 s", n)
		}
	})
}

// Partners that have always been quick can stop answering all at once, for example when the platform that hosts them is
// frozen. Each had eight deliveries under way before anybody knew that it was slow, and a partner that was well waited
// four minutes behind a hundred of them.
func TestQuickPartnersThatStopAnsweringDoNotDelayOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		uris := []string{"https://well.example/hook"}
		for i := range 40 {
			uris = append(uris, fmt.Sprintf("https://frozen-%d.example/hook", i))
		}
		o := newOutbox(t, uris...)
		var frozen atomic.Bool
		stop, _ := run(t, o, roundTrip(func(r *http.Request) (*http.Response, error) {
			io.Copy(io.Discard, r.Body)
			if r.URL.Host != "well.example" && frozen.Load() {
				<-r.Context().Done()
				return nil, r.Context().Err()
			}
			time.Sleep(50 * time.Millisecond)
			return status(http.StatusOK), nil
		}))
		defer stop()
		for i, uri := range uris {
			o.change(t, uint32(i+1), uri)
		}
		time.Sleep(5 * time.Second)
		frozen.Store(true)
		for second := range 30 {
			for i, uri := range uris {
				o.change(t, uint32(i+1), uri)
			}
			time.Sleep(time.Second)
			if n := left(o); n > 3 {
				t.Fatalf("%d notices of the partner that answers wait after %d s", n, second+1)
			}
		}
		frozen.Store(false)
		time.Sleep(20 * time.Minute)
		for i := range uris {
			if n := len(o.Notices(journal.PartnerID(i+1), 0, 1<<20)); n > 0 {
				t.Fatalf("%d notices of partner %d were never delivered", n, i+1)
			}
		}
	})
}

// oneKey signs for all partners.
type oneKey struct{ *Key }

func (k oneKey) AppendPartnerSignature(dst []byte, _ journal.PartnerID, content []byte) []byte {
	return k.AppendSignature(dst, content)
}
