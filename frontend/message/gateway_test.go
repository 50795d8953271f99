package message

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// far is a gateway that answers as the test says.
type far struct {
	mu     sync.Mutex
	bodies []string
	seen   []*http.Request
	answer func(n int) (*http.Response, error) // n counts from 1
}

func (f *far) RoundTrip(r *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(r.Body)
	f.mu.Lock()
	f.bodies = append(f.bodies, string(body))
	f.seen = append(f.seen, r)
	n := len(f.seen)
	f.mu.Unlock()
	return f.answer(n)
}

func (f *far) tries() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.seen)
}

func says(status int, header ...string) (*http.Response, error) {
	h := http.Header{}
	for i := 0; i+1 < len(header); i += 2 {
		h.Set(header[i], header[i+1])
	}
	return &http.Response{StatusCode: status, Header: h, Body: io.NopCloser(strings.NewReader("some words"))}, nil
}

var message = Message{ID: "a1", To: "+8613800001234", Text: "482913 is your code"}

// open starts a Gateway that sends to f. The test must run in a synctest bubble.
func open(t *testing.T, f *far) (*Gateway, *bytes.Buffer) {
	t.Helper()
	log := new(bytes.Buffer)
	g, err := New(Config{
		URL: "https://gateway.example/messages", Token: "a-secret-token", Transport: f, Registerer: prometheus.NewRegistry(), Logger: slog.New(slog.NewTextHandler(log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(g.Close)
	return g, log
}

func TestMessage_IsPostedOnceWithItsIDAndTheToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &far{answer: func(int) (*http.Response, error) { return says(202) }}
		g, _ := open(t, f)
		if err := g.Send(message); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		var got Message
		if f.tries() != 1 || json.Unmarshal([]byte(f.bodies[0]), &got) != nil || got != message {
			t.Fatalf("%d tries: %v", f.tries(), f.bodies)
		}
		r := f.seen[0]
		if r.Method != http.MethodPost || r.Header.Get("Authorization") != "Bearer a-secret-token" || r.Header.Get("Idempotency-Key") != "a1" || r.Header.Get("Content-Type") != "application/json" {
			t.Fatalf("%s with %v", r.Method, r.Header)
		}
		if n := testutil.ToFloat64(g.metrics.results.WithLabelValues("taken")); n != 1 {
			t.Fatalf("%v were taken", n)
		}
	})
}

func TestMessage_IsRepeatedWithTheSameIDUntilItIsAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &far{answer: func(n int) (*http.Response, error) {
			switch n {
			case 1:
				return nil, errors.New("connection refused")
			case 2:
				return says(503, "Retry-After", "3")
			}
			return says(409) // it accepted the message in the first try
		}}
		g, _ := open(t, f)
		began := time.Now()
		if err := g.Send(message); err != nil {
			t.Fatal(err)
		}
		time.Sleep(TryFor)
		if f.tries() != 3 || f.bodies[0] != f.bodies[2] || f.seen[0].Header.Get("Idempotency-Key") != f.seen[2].Header.Get("Idempotency-Key") {
			t.Fatalf("%d tries in %v: %v", f.tries(), time.Since(began), f.bodies)
		}
	})
}

func TestMessage_IsNotRepeatedIfTheGatewayRejectsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &far{answer: func(int) (*http.Response, error) { return says(422) }}
		g, _ := open(t, f)
		for range 2 * FailuresMax {
			if err := g.Send(message); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(TryFor)
		if f.tries() != 2*FailuresMax {
			t.Fatalf("%d tries", f.tries())
		}
		if err := g.Ready(); err != nil { // the messages are at fault, not the gateway
			t.Fatal(err)
		}
	})
}

func TestGatewayThatIsDown_IsReportedAndTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var up atomic.Bool
		f := &far{answer: func(int) (*http.Response, error) {
			if up.Load() {
				return says(200)
			}
			return says(500)
		}}
		g, _ := open(t, f)
		sendAll(t, FailuresMax, 0, g)
		time.Sleep(TryFor - time.Second)
		if err := g.Send(message); !errors.Is(err, ErrDown) {
			t.Fatalf("Send = %v", err)
		}
		time.Sleep(DownFor + TryAgainMax)
		if err := g.Ready(); err != nil || !g.Failing() { // nobody has tried since, which must not look like a recovery
			t.Errorf("Ready = %v, Failing = %v", err, g.Failing())
		}
		up.Store(true)
		if err := g.Send(message); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if err := g.Ready(); err != nil || g.Failing() {
			t.Fatalf("Ready = %v, Failing = %v", err, g.Failing())
		}
		if n := testutil.ToFloat64(g.metrics.results.WithLabelValues("late")); n != FailuresMax {
			t.Fatalf("%v were late", n)
		}
	})
}

func TestMessage_ThatWasNotAcceptedInTimeCanBeSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var up atomic.Bool
		f := &far{answer: func(int) (*http.Response, error) {
			if up.Load() {
				return says(200)
			}
			return says(500)
		}}
		g, _ := open(t, f)
		if err := g.Send(message); err != nil {
			t.Fatal(err)
		}
		if !g.Again(message.ID) || g.Again("another") {
			t.Fatal("only the message that is being tried is known")
		}
		time.Sleep(TryFor)
		up.Store(true)
		before := f.tries()
		if !g.Again(message.ID) {
			t.Fatal("the message is not kept")
		}
		synctest.Wait()
		if f.tries() != before+1 || f.bodies[before] != f.bodies[0] {
			t.Fatalf("%d tries after %d: %v", f.tries(), before, f.bodies)
		}
		if g.Again(message.ID) {
			t.Fatal("the message is sent again although it was accepted")
		}
		up.Store(false)
		if err := g.Send(message); err != nil {
			t.Fatal(err)
		}
		time.Sleep(KeepFor)
		if g.Again(message.ID) {
			t.Fatal("the message is kept too long")
		}
	})
}

// A page that announces maintenance, or a balancer without a gateway behind it, rejects no particular message.
func TestAddressWithoutAGateway_CountsAsDown(t *testing.T) {
	for _, status := range []int{301, 302, 307, 404, 405} {
		synctest.Test(t, func(t *testing.T) {
			f := &far{answer: func(int) (*http.Response, error) { return says(status, "Location", "https://elsewhere.example/") }}
			g, log := open(t, f)
			if err := g.Send(message); err != nil {
				t.Fatal(err)
			}
			time.Sleep(TryFor)
			if err := g.Ready(); !errors.Is(err, ErrDown) {
				t.Errorf("%d: Ready = %v after %d tries", status, err, f.tries())
			}
			g.Close()
			if why := fmt.Sprintf("status %d", status); !strings.Contains(log.String(), why) {
				t.Errorf("the log lacks %q:\n%s", why, log)
			}
		})
	}
}

func TestGatewayThatDoesNotAnswer_TheLogSaysWhyAndQuotesNothing(t *testing.T) {
	f := func(err error, want string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			g, log := open(t, &far{answer: func(int) (*http.Response, error) { return nil, err }})
			if err := g.Send(message); err != nil {
				t.Fatal(err)
			}
			time.Sleep(TryFor)
			g.Close()
			if !strings.Contains(log.String(), want) || strings.Contains(log.String(), "482913") {
				t.Errorf("the log lacks %q, or quotes the gateway:\n%s", want, log)
			}
		})
	}
	f(&tls.CertificateVerificationError{Err: x509.CertificateInvalidError{Reason: x509.Expired}}, "certificate has expired")
	f(&net.OpError{Op: "dial", Net: "tcp", Err: errors.New("connection refused")}, "connection refused")
	f(&net.OpError{Op: "dial", Err: &net.DNSError{Err: "silent name server", UnwrapErr: context.DeadlineExceeded}}, "name server")
	f(fmt.Errorf("malformed HTTP response %q", message.Text), "no proper answer")
}

// A gateway may fail for some numbers only, for example while one telephone company does not answer it.
func TestMessagesThatAreTriedAgain_DoNotDelayOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent, most, taken := map[string]time.Time{}, time.Duration(0), 0
		var mu sync.Mutex
		g, err := New(Config{URL: "https://gateway.example/messages", Logger: slog.New(slog.DiscardHandler), Transport: roundTrip(func(r *http.Request) (*http.Response, error) {
			time.Sleep(100 * time.Millisecond)
			id := r.Header.Get("Idempotency-Key")
			if strings.HasSuffix(id, "0") { // one in ten
				return says(500)
			}
			mu.Lock()
			defer mu.Unlock()
			taken++
			most = max(most, time.Since(sent[id]))
			return says(202)
		})})
		if err != nil {
			t.Fatal(err)
		}
		defer g.Close()
		refused := 0
		for i := range 20 * 60 { // 20 a second for a minute; eight senders could do 80
			m := message
			m.ID = strconv.Itoa(i)
			mu.Lock()
			sent[m.ID] = time.Now()
			mu.Unlock()
			if g.Send(m) != nil {
				refused++
			}
			time.Sleep(50 * time.Millisecond)
		}
		mu.Lock()
		defer mu.Unlock()
		if refused > 0 || most > time.Second {
			t.Errorf("%d messages were taken, after %v at most, and %d refused", taken, most, refused)
		}
	})
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestEverythingIsBounded_MessagesThatWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		held := make(chan struct{})
		f := &far{answer: func(int) (*http.Response, error) { <-held; return says(200) }}
		g, _ := open(t, f)
		sent := 0
		for ; g.Send(message) == nil; sent++ {
			synctest.Wait()
		}
		if sent != QueueMax+Senders {
			t.Fatalf("%d were taken", sent)
		}
		if err := g.Send(message); !errors.Is(err, ErrFull) {
			t.Fatalf("Send = %v", err)
		}
		if err := g.Send(Message{Text: strings.Repeat("x", TextMax+1)}); err == nil || errors.Is(err, ErrFull) {
			t.Fatalf("Send = %v", err)
		}
		close(held)
	})
}

func TestMessages_TextNumberAndTokenAreNotLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &far{answer: func(n int) (*http.Response, error) {
			return says([]int{401, 422, 500}[n%3])
		}}
		g, log := open(t, f)
		for range 3 {
			_ = g.Send(message)
		}
		time.Sleep(2 * TryFor)
		g.Close()
		for _, secret := range []string{"482913", "13800001234", "a-secret-token", "some words"} {
			if strings.Contains(log.String(), secret) {
				t.Fatalf("the log has %q:\n%s", secret, log)
			}
		}
		if !strings.Contains(log.String(), "id=a1") {
			t.Fatalf("the log does not name the message:\n%s", log)
		}
	})
}

func TestGatewayAddress_MustBeHTTPSOrOnLoopback(t *testing.T) {
	f := func(address string, good bool) {
		t.Helper()
		if err := CheckURL(address); (err == nil) != good {
			t.Fatalf("CheckURL(%q) = %v", address, err)
		}
	}
	f("https://sms.example/v1/messages", true)
	f("http://127.0.0.1:8086/messages", true)
	f("http://localhost:8086/messages", true)
	f("http://sms.example/messages", false)
	f("https://user:password@sms.example/", false)
	f("sms.example", false)
	f("", false)
}

func TestAFewFailingNumbers_HoldUpNeitherOthersNorAStop(t *testing.T) {
	f := func(numbers, status int, failure, wantReady error, wantFlushed bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			g, _ := open(t, &far{answer: func(int) (*http.Response, error) {
				if failure != nil {
					return nil, failure
				}
				return says(status)
			}})
			sendAll(t, numbers, 0, g)
			if g.Flushed() {
				t.Error("a stop does not wait for the first tries")
			}
			time.Sleep(25 * time.Second)
			if flushed, err := g.Flushed(), g.Send(message); flushed != wantFlushed || !errors.Is(err, wantReady) {
				t.Errorf("%d numbers get %d, %v: Flushed = %v, Send = %v", numbers, status, failure, flushed, err)
			}
		})
	}
	for _, status := range []int{403, 408, 429, 500, 503} {
		f(2, status, nil, nil, true)
		f(FailuresMax-1, status, nil, nil, true)
	}
	f(2, 0, context.DeadlineExceeded, nil, true)
	f(FailuresMax, 429, nil, nil, false)
	f(FailuresMax, 500, nil, ErrDown, true)
	f(1, 401, nil, ErrDown, true)
	f(1, 0, errors.New("connection refused"), ErrDown, true)
}

func TestOnCall_IsNotToldOfFailuresThatMayBeTheMessages(t *testing.T) {
	f := func(status, numbers int, want string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			var told atomic.Value
			told.Store("nothing")
			g, err := New(Config{
				URL: "https://gateway.example/messages", Logger: slog.New(slog.DiscardHandler),
				Transport: &far{answer: func(int) (*http.Response, error) { return says(status) }},
				OnCall:    func(failed bool) { told.Store(fmt.Sprint("failed: ", failed)) },
			})
			if err != nil {
				t.Fatal(err)
			}
			defer g.Close()
			g.Offer(t.Context(), message)
			for i := range numbers {
				_ = g.Send(message.For(strconv.Itoa(i), fmt.Sprint("+861380000000", i))) // refused once the gateway counts as down
			}
			time.Sleep(TryFor)
			if got := told.Load(); got != want {
				t.Errorf("status %d for a notice and %d numbers: %v, want %s", status, numbers, got, want)
			}
		})
	}
	const onlyTheNotice = 0
	f(http.StatusAccepted, onlyTheNotice, "failed: false")
	f(http.StatusUnauthorized, onlyTheNotice, "failed: true")
	f(http.StatusInternalServerError, FailuresMax, "failed: true")
	f(http.StatusInternalServerError, FailuresMax-1, "nothing")
	f(http.StatusUnprocessableEntity, FailuresMax, "nothing")
	f(http.StatusTooManyRequests, FailuresMax, "nothing")
}
