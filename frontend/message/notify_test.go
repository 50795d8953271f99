package message

import (
	"net/http"
	"testing"
	"testing/synctest"
)

func TestOffer_NeverMakesTheGatewayCountAsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		status := 503
		f := &far{answer: func(int) (*http.Response, error) { return says(status) }}
		g, _ := open(t, f)
		for range FailuresMax + 1 {
			if a := g.Offer(t.Context(), message); a.Taken || !a.Again || g.Ready() != nil || g.Failing() {
				t.Fatalf("%+v after %d tries; the gateway: %v", a, f.tries(), g.Ready())
			}
		}
		for _, status = range []int{400, 202, 409} {
			if a := g.Offer(t.Context(), message); a.Taken != (status != 400) || a.Again {
				t.Errorf("status %d: %+v", status, a)
			}
		}
	})
}

func TestOffer_HoldsBackWhileCodesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		f := &far{answer: func(int) (*http.Response, error) { <-release; return says(202) }}
		g, _ := open(t, f)
		for range Senders + 1 {
			if err := g.Send(message); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		if a := g.Offer(t.Context(), Message{ID: "notice"}); !a.Busy || f.tries() != Senders {
			t.Errorf("%+v after %d requests, while a code waits", a, f.tries())
		}
		close(release)
		synctest.Wait()
		if a := g.Offer(t.Context(), Message{ID: "notice"}); !a.Taken {
			t.Errorf("after the codes: %+v", a)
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
