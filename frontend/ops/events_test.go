package ops

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
)

// eventsPort has a feed whose only event is in entry 50. What is before entry 40 is too old, and node 3 may have entry 30.
func eventsPort(t testing.TB) http.Handler {
	return changedPort(t, io.Discard, &fakeBank{}, three(), func(c *Config) {
		c.Events = func(_ context.Context, after journal.Cursor) (EventPage, error) {
			switch oldest := (journal.Cursor{Generation: 7, Index: 40}); {
			case after.Generation < 7:
				return EventPage{Next: journal.Cursor{Generation: 7}, Gap: true, Restored: true}, nil
			case after.Index == 30:
				return EventPage{Next: oldest, Gap: true, Silent: []journal.NodeID{3}}, nil
			case after.Index < 40:
				return EventPage{Next: oldest, Gap: true}, nil
			case after.Index < 50:
				return EventPage{Lines: []byte(`{"cursor":"7-50-1"}` + "\n"), Next: journal.Cursor{Generation: 7, Index: 51}}, nil
			}
			return EventPage{Next: after}, nil
		}
	})
}

func (c *contract) checkEvents() {
	const path = "/api/v1/events"
	h := eventsPort(c.t)
	f := func(query string, status int, want string) {
		c.t.Helper()
		if got := c.check(h, "GET", path, query, "", status); !strings.Contains(got, want) {
			c.t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
	f("", 200, "7-50-1")
	f("?after=7-45-1", 200, "7-50-1")
	f("?after=7-10-1", 410, `"code":"too-old"`)
	f("?after=7-10-1", 410, `"next":"7-40-0"`)
	f("?after=0-90-1", 410, `"code":"restored"`)
	f("?after=7-30-1", 503, "netbank events --after 7-40-0")
	for _, query := range []string{"?after=", "?after=7-45", "?after=7-45-1-1", "?after=-7-45-1", "?wait=21", "?wait=-1", "?wait=1s"} {
		f(query, 400, `"code":"invalid"`)
	}
	c.check(h, "GET", path, "", "", 403, "Host", "rebound.example")
	c.check(clusterPort(c.t, &fakeBank{worker: true}, three()), "GET", path, "", "", 404)
}

func TestEvents_ReadersWaitAndAreBounded(t *testing.T) {
	h := eventsPort(t)
	synctest.Test(t, func(t *testing.T) {
		const ahead = "/api/v1/events?wait=5&after=7-90-1"
		var readers sync.WaitGroup
		began := time.Now()
		for range EventReadersMax {
			readers.Go(func() {
				w := send(h, "GET", ahead, token, "")
				if w.Code != 200 || w.Body.Len() > 0 || w.Header().Get(HeaderCursor) != "7-90-1" || time.Since(began) != 5*time.Second {
					t.Errorf("after %v: %d, %v, %s", time.Since(began), w.Code, w.Header(), w.Body)
				}
			})
		}
		synctest.Wait()
		if w := send(h, "GET", ahead, token, ""); w.Code != 503 {
			t.Errorf("one reader too many gets %d", w.Code)
		}
		readers.Wait()
		if w := send(h, "GET", ahead, token, ""); w.Code != 200 {
			t.Errorf("the next reader gets %d", w.Code)
		}
	})
}
