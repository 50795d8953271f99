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
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/scaling/expansion"
	"netbank/cluster/verdict"
)

var bannerLevel = regexp.MustCompile(`data-level="(\w+)"`)

// bannerOn returns the one banner of a page.
func bannerOn(t *testing.T, page string) string {
	t.Helper()
	all := regexp.MustCompile(`(?s)<section class="banner.*?</section>`).FindAllString(page, -1)
	if len(all) != 1 {
		t.Fatalf("%d banners:\n%s", len(all), page)
	}
	return all[0]
}

func TestBanner_IsGreenOnlyIfClusterAndNodeAreWell(t *testing.T) {
	good := verdict.Finding{Level: verdict.Good, Cause: verdict.None}
	f := func(found verdict.Finding, members *fakeCluster, query string, want verdict.Level, words ...string) {
		t.Helper()
		h := changedPort(t, io.Discard, &fakeBank{}, members, func(c *Config) { c.Monitor = monitorOf(found) })
		for _, path := range []string{"/", "/cluster", "/scale", "/events", "/sign-in"} {
			page := bannerOn(t, send(h, "GET", path+query, "", "").Body.String())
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
	f(failing, three(), "", verdict.Failing, "40 of 40")
	f(failing, three(), "?lang=zh-CN", verdict.Failing, "付款在核心系统失败", "40 笔因技术原因失败")
	f(verdict.Finding{Level: verdict.Degraded, Cause: verdict.PartnerFlood, Name: "<b>Shop"}, three(), "", verdict.Degraded, "&lt;b&gt;Shop")
}

func TestBanner_HasOneCauseAndNeitherChoresNorCommands(t *testing.T) {
	b, m := &fakeBank{}, monitorOf(verdict.Finding{})
	b.status.Counts.Contradictions, m.now.Also = 1, []verdict.Finding{{Level: verdict.Degraded, Cause: verdict.NoticesFailing, Total: 777}}
	h := monitoredPort(t, b, m)
	for _, cause := range slices.DeleteFunc(verdict.Causes(), func(c verdict.Cause) bool { return c == verdict.None }) {
		m.now.Finding = verdict.Finding{Level: verdict.Failing, Cause: cause}
		page := send(h, "GET", "/", "", "").Body.String()
		saysAll(t, bannerOn(t, page), "!<code>netbank ", "!contradicted", "!777")
		_, below, _ := strings.Cut(page, `id="chart-workers"`)
		saysAll(t, below, "What to do:", "contradicted", "777")
	}
}

func TestBanner_HasAButtonOnlyIfItWouldChangeSomething(t *testing.T) {
	a, m := newActionBank(t), monitorOf(verdict.Finding{})
	button := regexp.MustCompile(`class="button" href="([^"]+)"`)
	f := func(found verdict.Finding, want string) {
		t.Helper()
		found.Level = verdict.Degraded
		m.now.Finding = found
		h := changedPort(t, io.Discard, a.fakeBank, drainable{a.cluster}, func(c *Config) {
			c.Monitor, c.Levers, c.Records, c.Plans, c.Tokens, c.ClientCertificates = m, a.levers, a.journalBank, fakePlanner{a.journalBank, a.levers}, nil, true
			c.InDoubt = func(int) ([]journal.Payment, error) { return nil, nil }
		})
		got, ann := "", newTab(t, h, "ann")
		for _, b := range button.FindAllStringSubmatch(bannerOn(t, ann.open("/events").page), -1) {
			got += b[1]
			ann.open(b[1]).shows(http.StatusOK)
		}
		if got != want {
			t.Errorf("%+v has the button %q, want %q", found, got, want)
		}
	}
	f(verdict.Finding{Cause: verdict.CoreUnreachable}, "")
	f(verdict.Finding{Cause: verdict.AtCapacity}, "")
	f(verdict.Finding{Cause: verdict.AtCapacity, Name: verdict.ByCapacity}, "/actions/capacity")
	f(verdict.Finding{Cause: verdict.AtCeiling, Name: verdict.ByRestart}, "")
	f(verdict.Finding{Cause: verdict.AtCeiling, Name: verdict.ByReserve}, "/actions/level?level=reserve")
	f(verdict.Finding{Cause: verdict.InDoubt}, "/doubts")
	f(verdict.Finding{Cause: verdict.Maintenance, Name: "night"}, "/plans")
	f(verdict.Finding{Cause: verdict.ClassClosed, Name: "express"}, "/plans")
	f(verdict.Finding{Cause: verdict.CoreSlow}, "/actions/close-class?class=inquiry")
	f(verdict.Finding{Cause: verdict.SignInStorm}, "/actions/scale-out")
	f(verdict.Finding{Cause: verdict.SignInsStarved, Nodes: []uint32{2}}, "/actions/drain/preview?node=2")

	a.refused, a.levers.provider = map[gate.Class]gate.Reason{gate.Inquiry: gate.Plan, gate.Express: gate.Plan}, ""
	a.cluster.change(2, func(n *ClusterNode) { n.Draining = since })
	f(verdict.Finding{Cause: verdict.ClassClosed, Name: "express"}, "/actions/open-class?class=express")
	f(verdict.Finding{Cause: verdict.CoreSlow}, "")
	f(verdict.Finding{Cause: verdict.SignInStorm}, "")
	f(verdict.Finding{Cause: verdict.SignInsStarved, Nodes: []uint32{2}}, "")
}

func TestOnlyTheVerdictSaysWhetherMoreWorkersHelp(t *testing.T) {
	f := func(cause verdict.Cause, limit expansion.Limit, words ...string) {
		t.Helper()
		levers := newFakeSettings()
		levers.found = &expansion.Finding{Limit: limit, Text: "the core"}
		h := changedPort(t, io.Discard, &fakeBank{}, three(), func(c *Config) {
			c.Monitor, c.Levers = monitorOf(verdict.Finding{Level: verdict.Degraded, Cause: cause}), levers
		})
		for _, path := range []string{"/", "/scale"} {
			saysAll(t, send(h, "GET", path, token, "").Body.String(), append(words, "!ottleneck")...)
		}
		saysAll(t, send(h, "GET", "/api/v1/status", token, "").Body.String(), "!More workers")
	}
	f(verdict.NodesOverloaded, expansion.LimitCore, "What would not help:</b> A higher level", "!workers would not help")
	f(verdict.CoreSlow, expansion.LimitNone, "What would not help:</b> More nodes")
}

func TestNow_ACalmBankNamesOnlyABottleneckThatWorkersWouldEase(t *testing.T) {
	for limit, want := range map[expansion.Limit]string{expansion.LimitCore: "!Bottleneck", expansion.LimitSignIn: "More workers help"} {
		levers := newFakeSettings()
		levers.found = &expansion.Finding{Limit: limit, Text: "busy"}
		h := changedPort(t, io.Discard, &fakeBank{}, three(), func(c *Config) {
			c.Monitor, c.Levers = monitorOf(verdict.Finding{Level: verdict.Good, Cause: verdict.None}), levers
		})
		saysAll(t, send(h, "GET", "/", token, "").Body.String(), want)
	}
}

func TestNow_FiguresAgreeWithTheVerdict(t *testing.T) {
	b, m := &fakeBank{}, monitorOf(verdict.Finding{Level: verdict.Degraded, Cause: verdict.AtCapacity})
	b.status.Role, b.status.Line.On, b.status.Line.Closed, b.status.Line.Waiting, b.status.Line.Room.There = "leader", true, true, 4321, 4321
	m.now.Share = &verdict.Share{Tried: 20, Paid: 20, Seconds: 5}
	m.now.Line = &verdict.Line{Waiting: 40, WaitSeconds: 40}
	m.now.LastMinute = &verdict.Flow{Settled: 20, Refused: 10}
	m.now.Pending = verdict.Pending{Queued: 3, Accepted: 7}
	saysAll(t, send(monitoredPort(t, b, m), "GET", "/", "", "").Body.String(),
		"Paid</dt><dd>25%<small>20 of 80 who came<", "Accepted, but not paid yet</dt><dd>7<", "Queue of confirmations</dt><dd>3 people",
		"!100%", "40<small>wait about 40 s", "in line: 40 people", "!4,321")
}

func TestCluster_ShowsTheLoadOfEachNode(t *testing.T) {
	levers := newFakeSettings()
	levers.found = &expansion.Finding{Nodes: 1, Busy: [expansion.Parts]int{expansion.SignIn: 96, expansion.Processor: 71, expansion.Connections: 5}}
	for _, members := range []Cluster{nil, three().change(4, func(n *ClusterNode) { n.Load = &expansion.Pressure{SignIn: 96, Processor: 71, Connections: 5} })} {
		page := send(settingsPort(t, &fakeBank{}, members, levers), "GET", "/cluster", "", "").Body.String()
		saysAll(t, page, "Processors</span> <b>71%", "Password checks</span> <b>96%", "Connections</span> <b>5%")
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
