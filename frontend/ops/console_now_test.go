package ops

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/scaling/expansion"
	"netbank/cluster/verdict"
)

var bannerLevel = regexp.MustCompile(`data-level="(\w+)"`)

func TestNowIsGreenOnlyIfClusterAndNodeAreWell(t *testing.T) {
	good := verdict.Finding{Level: verdict.Good, Cause: verdict.None}
	f := func(found verdict.Finding, members *fakeCluster, query string, want verdict.Level, words ...string) {
		t.Helper()
		h := changedPort(t, io.Discard, &fakeBank{}, members, func(c *Config) { c.Monitor = monitorOf(found) })
		for _, path := range []string{"/", "/cluster"} {
			page := send(h, "GET", path+query, "", "").Body.String()
			if got := bannerLevel.FindStringSubmatch(page); got == nil || got[1] != string(want) {
				t.Errorf("%s with %s: level %q, want %s", path, found.Cause, got, want)
			}
			for _, word := range words {
				if !strings.Contains(page, word) {
					t.Errorf("%s with %s lacks %q:\n%s", path, found.Cause, word, page)
				}
			}
		}
	}
	f(good, three(), "", verdict.Good, "Payments are getting through")
	for _, last := range []verdict.Finding{good, {Level: verdict.Degraded, Cause: verdict.NodeDown, Nodes: []uint32{3}}} {
		f(last, three().change(1, func(n *ClusterNode) { n.Leader = false }), "", verdict.Unknown, "Payments wait for a new leader")
	}
	f(verdict.Finding{Level: verdict.Unknown, Cause: verdict.Stale}, three(), "", verdict.Unknown, "no current figures")
	failing := verdict.Finding{Level: verdict.Failing, Cause: verdict.CoreErrors, Count: 40, Total: 40, Seconds: 10}
	f(failing, three(), "", verdict.Failing, "40 of 40", "What to do", "What would not help")
	f(failing, three(), "?lang=zh-CN", verdict.Failing, "处理办法", "核心系统")
	f(verdict.Finding{Level: verdict.Degraded, Cause: verdict.PartnerFlood, Name: "<b>Shop"}, three(), "", verdict.Degraded, "&lt;b&gt;Shop")
}

func TestOnlyTheVerdictSaysWhetherMoreWorkersHelp(t *testing.T) {
	levers, m := newFakeSettings(), monitorOf(verdict.Finding{Level: verdict.Degraded, Cause: verdict.NodesOverloaded})
	levers.found, m.now.Line = &expansion.Finding{Limit: expansion.LimitCore, Text: "the core"}, &verdict.Line{Waiting: 900, WaitSeconds: 300}
	h := changedPort(t, io.Discard, &fakeBank{}, three(), func(c *Config) { c.Monitor, c.Levers = m, levers })
	for _, path := range []string{"/", "/scale", "/api/v1/status"} {
		saysAll(t, send(h, "GET", path, token, "").Body.String(), "Add workers", "about 5 min", "!workers would not help")
	}
}

func TestNowAnswersWithinASecondWhileTheNodeHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &fakeBank{hang: make(chan struct{})}
		h := monitoredPort(t, b, monitorOf(verdict.Finding{Level: verdict.Good, Cause: verdict.None}))
		for range 3 {
			began := time.Now()
			page := send(h, "GET", "/", "", "").Body.String()
			if took := time.Since(began); took >= time.Second || !strings.Contains(page, `data-level="unknown"`) {
				t.Errorf("after %v:\n%s", took, page)
			}
		}
		close(b.hang)
		synctest.Wait()
	})
}

// frozenLeader is the peers of a worker whose leader accepts connections and answers nothing.
type frozenLeader struct{}

func (frozenLeader) ID() journal.NodeID { return 4 }

func (frozenLeader) Worker() bool { return true }

func (frozenLeader) ServeOperators(func(journal.NodeID, net.Conn)) {}

func (frozenLeader) DialOperator(context.Context, journal.NodeID) (net.Conn, error) {
	conn, _ := net.Pipe()
	return conn, nil
}

func TestNowHardlyWaitsForAFrozenLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := monitorOf(verdict.Finding{Level: verdict.Good, Cause: verdict.None})
		m.err = cluster.ErrWorker
		h := changedPort(t, io.Discard, &fakeBank{}, three(), func(c *Config) { c.Monitor, c.Peers, c.Levers = m, frozenLeader{}, nil })
		began := time.Now()
		page := send(h, "GET", "/?range=3h", "", "").Body.String()
		if took := time.Since(began); took != ConsoleLeaderWait || !strings.Contains(page, "This node") {
			t.Errorf("after %v:\n%s", took, page)
		}
		time.Sleep(ForwardedReadTimeout) // until the calls have given up
	})
}

// loggedSettings has an audit log.
type loggedSettings struct {
	Levers
	acts []journal.Act
}

func (s loggedSettings) Acts(int) ([]journal.Act, error) { return s.acts, nil }

func TestNowMarksActionsWithoutWhatOperatorsTyped(t *testing.T) {
	now := journal.MillisOf(time.Now())
	h := settingsPort(t, &fakeBank{}, three(), loggedSettings{newFakeSettings(), []journal.Act{
		{Number: 1, At: now - 3_600_000, Verb: journal.VerbDrain, Node: 2},
		{Number: 2, At: now, Verb: journal.VerbBlock, Operator: "secret", Reason: "secret", Detail: "secret"},
	}})
	if page := send(h, "GET", "/", "", "").Body.String(); !strings.Contains(page, ">Block customer<") || strings.Contains(page, "secret") || strings.Contains(page, "Drain node 2") {
		t.Error(page)
	}
	if page := send(h, "GET", "/?range=3h", "", "").Body.String(); !strings.Contains(page, "Drain node 2") {
		t.Error(page)
	}
}

func TestEventsAreShownInPages(t *testing.T) {
	const eventsPerPage = 100
	log := loggedSettings{Levers: newFakeSettings()}
	for i := range uint64(eventsPerPage + 1) {
		log.acts = append(log.acts, journal.Act{Number: i + 1, Verb: "workers" + journal.VerbLapsed, From: 5, To: 2})
	}
	h := settingsPort(t, &fakeBank{}, three(), log)
	f := func(query string, rows int, word string) {
		t.Helper()
		if page := send(h, "GET", "/events"+query, token, "").Body.String(); strings.Count(page, `<tr id="event-`) != rows || !strings.Contains(page, word) {
			t.Errorf("%q: want %d rows and %q:\n%s", query, rows, word, page)
		}
	}
	f("", eventsPerPage, `href="/events?before=2"`)
	f("?before=2", 1, "Scale workers: temporary change ended</b> 5 → 2")
	f("?q=drain", 0, "No event matches")
	if page := send(h, "GET", "/events", "", "").Body.String(); strings.Contains(page, "event-") {
		t.Errorf("without a token:\n%s", page)
	}
}

type update struct {
	Last   bool
	Charts *struct{ Samples []verdict.Sample }
}

func updatesIn(t *testing.T, stream string) (all []update) {
	t.Helper()
	for line := range strings.Lines(stream) {
		if text, ok := strings.CutPrefix(line, "data: "); ok {
			var u update
			if err := json.Unmarshal([]byte(text), &u); err != nil {
				t.Fatal(err)
			}
			all = append(all, u)
		}
	}
	return all
}

func TestEverythingIsBounded_StreamsOfTheConsole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := monitorOf(verdict.Finding{Level: verdict.Good, Cause: verdict.None})
		m.seconds = []verdict.Sample{{At: time.Now().Add(-2 * time.Second)}, {At: time.Now().Add(-time.Second)}}
		h := monitoredPort(t, &fakeBank{}, m)
		ctx, cancel := context.WithTimeout(t.Context(), UpdateEvery*3/2)
		defer cancel()
		open := func(w *httptest.ResponseRecorder) {
			h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", "http://127.0.0.1/live/now", nil))
		}
		streams := make([]*httptest.ResponseRecorder, StreamsMax+1)
		for i := range streams {
			streams[i] = httptest.NewRecorder()
			go open(streams[i])
			synctest.Wait()
		}
		if got := updatesIn(t, streams[StreamsMax].Body.String()); len(got) != 1 || !got[0].Last {
			t.Errorf("one more than the bound got %+v", got)
		}
		<-ctx.Done()
		synctest.Wait()
		if got := updatesIn(t, streams[0].Body.String()); len(got) != 2 || got[1].Last || len(got[0].Charts.Samples) != 2 || len(got[1].Charts.Samples) != 1 {
			t.Errorf("a stream got %+v", got)
		}
		again := httptest.NewRecorder()
		if open(again); updatesIn(t, again.Body.String())[0].Last {
			t.Error("streams that have ended still count")
		}
	})
}

func TestStreamsDoNotHoldUpAShutdown(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := Serve(l, nil, slog.New(slog.DiscardHandler))
	defer s.Close()
	s.Handle(newPort(t, &fakeBank{}))
	resp, err := http.Get("http://" + l.Addr().String() + "/live/cluster")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if line, err := bufio.NewReader(resp.Body).ReadString('\n'); err != nil || !strings.HasPrefix(line, "retry: ") {
		t.Fatalf("%q, %v", line, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if s.Shutdown(ctx); ctx.Err() != nil {
		t.Error("the shutdown waited for the stream")
	}
}
