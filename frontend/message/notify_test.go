package message

import (
	"errors"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestNotify_TriesAgainAndNeverMakesTheGatewayCountAsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		status := 503
		f := &far{answer: func(int) (*http.Response, error) { return says(status) }}
		g, _ := open(t, f)
		if err := g.Notify(t.Context(), message); !errors.Is(err, ErrNotTaken) || f.tries() <= FailuresMax || g.Ready() != nil || g.Failing() {
			t.Fatalf("%v after %d tries; the gateway: %v", err, f.tries(), g.Ready())
		}
		for _, status = range []int{400, 202, 409} {
			before := f.tries()
			if err := g.Notify(t.Context(), message); (err == nil) != (status != 400) || f.tries() != before+1 {
				t.Errorf("status %d: %v after %d tries", status, err, f.tries()-before)
			}
		}
	})
}

func TestNotify_HoldsBackWhileCodesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		f := &far{answer: func(int) (*http.Response, error) { <-release; return says(202) }}
		g, _ := open(t, f)
		for range Senders + 1 {
			if err := g.Send(message); err != nil {
				t.Fatal(err)
			}
		}
		var notice sync.WaitGroup
		notice.Go(func() {
			if err := g.Notify(t.Context(), Message{ID: "notice"}); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(time.Second)
		if f.tries() != Senders {
			t.Errorf("%d requests while a code waits", f.tries())
		}
		close(release)
		notice.Wait()
		if id := f.seen[Senders+1].Header.Get("Idempotency-Key"); id != "notice" {
			t.Errorf("the last request is %s", id)
		}
	})
}

func TestOffer_LeavesABusyGatewayToTheCodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &far{answer: func(int) (*http.Response, error) { return says(429) }}
		g, _ := open(t, f)
		if a := g.Offer(t.Context(), Message{ID: "notice"}); !a.Busy || !a.Again || f.tries() != 1 {
			t.Fatalf("%+v after %d tries", a, f.tries())
		}
		if err := g.Send(message); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if a := g.Offer(t.Context(), Message{ID: "notice"}); !a.Busy || f.tries() != 2 {
			t.Errorf("%+v after %d tries, while a code waits for its next one", a, f.tries())
		}
	})
}
