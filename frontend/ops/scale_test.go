package ops

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/scaling"
	"netbank/cluster/scaling/expansion"
)

// fakeSettings is a journal's targets, and a provider that runs two workers.
type fakeSettings struct {
	m         *journal.Machine
	err       error
	provider  string
	state     scaling.State
	approval  bool
	needed    bool
	balancers error
	owned     error
	auto      expansion.Config
	found     *expansion.Finding
	now       journal.Millis
	moved     []*journal.Command
}

func newFakeSettings() *fakeSettings {
	return &fakeSettings{
		m: journal.New(journal.NewMemoryStore(), journal.DefaultLimits()), provider: "local", now: journal.Millis(time.Now().UnixMilli()),
		state: scaling.State{Known: true, Standing: scaling.Standing{Wanted: 2, Running: 2, Instances: []scaling.Instance{{Name: "worker-1", Process: 7}}}},
	}
}

func (d *fakeSettings) Wishes() *journal.Wishes                       { return d.m.Wishes() }
func (d *fakeSettings) Acts(max int) ([]journal.Act, error)           { return d.m.Acts(max), nil }
func (d *fakeSettings) Ceilings() [3]int                              { return [3]int{64, 96, 96} }
func (d *fakeSettings) Workers() (string, scaling.State)              { return d.provider, d.state }
func (d *fakeSettings) Needed() bool                                  { return d.needed }
func (d *fakeSettings) Balancers() error                              { return d.balancers }
func (d *fakeSettings) WorkersMax() int                               { return scaling.SlotsMax }
func (d *fakeSettings) Owned(context.Context) error                   { return d.owned }
func (d *fakeSettings) Watch() (expansion.Config, *expansion.Finding) { return d.auto, d.found }
func (d *fakeSettings) Approval() bool                                { return d.approval }
func (d *fakeSettings) SeatsMax() int                                 { return 96 }
func (d *fakeSettings) Policy() cluster.Policy {
	set := d.m.Policy()
	p := cluster.Policy{Version: set.Version, At: set.At, Seats: 64, Reason: set.Reason, Operator: set.Operator, Weights: map[uint32]float64{}, Shares: gate.Default().Shares}
	p.RedirectShare = cmp.Or(float64(set.RedirectShare)/journal.ShareWhole, cluster.DefaultRedirectShare)
	p.CoreCapacity = int(set.CoreCapacity)
	if set.Version == 0 {
		return p
	}
	p.Seats = cmp.Or(int(set.Seats), p.Seats)
	for class := range p.Shares {
		p.Shares[class], p.Closed[class] = float64(set.Shares[class])/journal.ShareWhole, set.Closed[class]
	}
	for _, w := range set.Weights {
		p.Weights[uint32(w.Partner)] = float64(w.Hundredths) / journal.WeightUnit
	}
	return p
}

func (d *fakeSettings) Move(c *journal.Command) (journal.Verdict, error) {
	if d.err != nil {
		return 0, d.err
	}
	d.moved = append(d.moved, c)
	c.Id = make([]byte, 16)
	c.Id[0] = byte(len(d.moved))
	results, _, err := d.m.Apply(1, &journal.Batch{Version: journal.VersionNewest, Term: 1, StampMs: int64(d.now), Commands: []*journal.Command{c}}, nil, nil)
	return results[0].Verdict, err
}

func settingsPort(t testing.TB, b *fakeBank, c Cluster, d Levers) http.Handler {
	t.Helper()
	return changedPort(t, io.Discard, b, c, func(cfg *Config) { cfg.Levers = d })
}

// checkScaleContract checks the calls about settings against the OpenAPI document.
func checkScaleContract(t *testing.T, c *contract, b *fakeBank) {
	const (
		lever   = "/api/v1/scale/{lever}"
		approve = "/api/v1/scale/{lever}/approve"
	)
	d := newFakeSettings()
	h := settingsPort(t, b, three(), d)
	c.check(h, "GET", "/api/v1/scale", "", "", 200)
	c.check(h, "POST", lever, "?dryRun=1", `{"fence":0,"value":5,"forSeconds":7200,"reason":"x"}`, 200)
	c.check(h, "POST", lever, "", `{"fence":0,"value":5,"forSeconds":7200,"reason":"x","approval":true}`, 200)
	d.m.Wishes().Workers.Pending.Operator = `certificate "bob"`
	c.check(h, "GET", "/api/v1/scale", "", "", 200)
	c.check(h, "POST", approve, "?dryRun=1", `{"number":1,"reason":"x"}`, 200)
	c.check(h, "POST", approve, "", `{"number":1,"reason":"x"}`, 200)
	c.check(h, "GET", "/api/v1/audit", "", "", 200)
	d.auto.Max, d.found = 8, &expansion.Finding{Limit: expansion.LimitSignIn, Nodes: 2, Text: "password checks: 96 % busy", Doing: "watches"}
	c.check(h, "GET", "/api/v1/scale", "", "", 200)
	d.balancers = errors.New("traffic: HAProxy cannot be reached")
	c.check(h, "GET", "/api/v1/scale", "", "", 200)
	c.check(h, "GET", "/api/v1/status", "", "", 200)
	checkPolicyContract(t, c, b)
	for path, body := range map[string]string{lever: `{"fence":9,"value":5,"reason":"x"}`, approve: `{"number":9,"reason":"x"}`} {
		c.check(h, "POST", path, "", body, 409)
		c.check(h, "POST", path, "", `{"reason":""}`, 400)
		c.check(h, "POST", path, "", body, 401, "Authorization", "Bearer x")
		c.check(h, "POST", path, "", body, 403, "Sec-Fetch-Site", "cross-site")
		c.check(clusterPort(t, b, three()), "POST", path, "", body, 404)
	}
	for status, err := range map[int]error{500: errors.New("broken"), 503: cluster.ErrNoLeader, 504: cluster.ErrUnknown} {
		d := newFakeSettings()
		h := settingsPort(t, b, three(), d)
		c.check(h, "POST", lever, "", `{"fence":0,"value":5,"reason":"x","approval":true}`, 200)
		d.m.Wishes().Workers.Pending.Operator = `certificate "bob"`
		d.err = err
		c.check(h, "POST", lever, "", `{"fence":1,"value":5,"reason":"x"}`, status)
		c.check(h, "POST", approve, "", `{"number":1,"reason":"x"}`, status)
	}
	for _, path := range []string{"/api/v1/scale", "/api/v1/audit"} {
		c.check(h, "GET", path, "", "", 401, "Authorization", "Bearer x")
		c.check(h, "GET", path, "", "", 403, "Host", "rebound.example")
		c.check(clusterPort(t, b, three()), "GET", path, "", "", 404)
	}
	c.check(Starting(), "GET", "/api/v1/scale", "", "", 503)
	c.check(h, "GET", "/scale", "", "", 200)
	c.check(h, "GET", "/scale", "", "", 403, "Host", "rebound.example")
}

func post(t *testing.T, h http.Handler, path, body string, status int) string {
	t.Helper()
	r := httptest.NewRequest("POST", "http://127.0.0.1:9090"+path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+token)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	if w.Code != status {
		t.Fatalf("%s %s: %d, want %d: %s", path, body, w.Code, status, w.Body)
	}
	return w.Body.String()
}

func TestTarget_ShowsItsEffectAndIsFenced(t *testing.T) {
	d := newFakeSettings()
	h := settingsPort(t, &fakeBank{}, three(), d)
	said := post(t, h, "/api/v1/scale/workers?dryRun=1", `{"fence":0,"value":5,"forSeconds":7200,"reason":"the 11th"}`, 200)
	for _, want := range []string{"5 workers will run instead of 2 (provider: local).", "It goes back to 2 automatically at "} {
		if !strings.Contains(said, want) {
			t.Errorf("%s, want %q", said, want)
		}
	}
	if len(d.moved) > 0 {
		t.Fatal("a dry run moved something")
	}
	post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":5,"forSeconds":7200,"reason":"the 11th"}`, 200)
	if w := d.m.Wishes().Workers; w.Now.Value != 5 || w.Base != 2 || w.Now.Until != d.now+7200_000 && w.Now.Until-d.now-7200_000 > 10_000 || w.Now.Operator != "token" {
		t.Errorf("%+v", w)
	}
	if said := post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":9,"reason":"me too"}`, 409); !strings.Contains(said, "somebody else has changed this in the meantime: it is now 5 workers, by token, because: the 11th") {
		t.Error(said)
	}
	for _, path := range []string{"/api/v1/scale/workers", "/api/v1/scale/workers?dryRun=1"} {
		if said := post(t, h, path, `{"fence":1,"value":65,"reason":"more"}`, 400); !strings.Contains(said, "the target is 65 workers, but local runs at most 64") {
			t.Error(said)
		}
	}
	if said := post(t, h, "/api/v1/scale/workers?dryRun=1", `{"fence":1,"value":2,"reason":"it is over"}`, 200); !strings.Contains(said, "no request fails") {
		t.Error(said)
	}
}

// Without a coordinator that takes customers, the last workers are all there is.
// The audit log had "10 instead of 10", by an operator who wanted to end a change that was not temporary.
func TestTarget_ThatIsInForceChangesNothing(t *testing.T) {
	d := newFakeSettings()
	h := settingsPort(t, &fakeBank{}, three(), d)
	post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":5,"reason":"the 11th"}`, 200)
	for _, path := range []string{"/api/v1/scale/workers?dryRun=1", "/api/v1/scale/workers"} {
		if said := post(t, h, path, `{"fence":1,"value":5,"reason":"it is over"}`, 200); !strings.Contains(said, "Nothing changes: the target is already 5 workers.") {
			t.Error(said)
		}
	}
	if now := d.Wishes().Workers; now.Fence != 1 || now.Now.Reason != "the 11th" {
		t.Errorf("%+v", now)
	}
	post(t, h, "/api/v1/scale/workers", `{"fence":1,"value":5,"forSeconds":60,"reason":"rehearsal"}`, 200)
	if said := post(t, h, "/api/v1/scale/workers", `{"fence":2,"value":5,"reason":"it is over"}`, 200); strings.Contains(said, "Nothing changes") {
		t.Error("the end of a temporary change is a change: " + said)
	}
}

func TestTheLastNodesThatTakeCustomersAreNotRemoved(t *testing.T) {
	d := newFakeSettings()
	d.needed = true
	h := settingsPort(t, &fakeBank{}, three(), d)
	for _, path := range []string{"/api/v1/scale/workers?dryRun=1", "/api/v1/scale/workers"} {
		if said := post(t, h, path, `{"fence":0,"value":0,"reason":"the sale is over"}`, 409); !strings.Contains(said, "payments would stop") {
			t.Error(said)
		}
	}
	post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":1,"reason":"nearly over"}`, 200)
}

func TestWhoOvertakesARequestThatWaitsIsTold(t *testing.T) {
	h := settingsPort(t, &fakeBank{}, three(), newFakeSettings())
	post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":5,"reason":"the 11th","approval":true}`, 200)
	if said := post(t, h, "/api/v1/scale/workers?dryRun=1", `{"fence":1,"value":3,"reason":"busy"}`, 200); !strings.Contains(said, "The request of token for 5 workers, which waits for approval, is dropped (the 11th).") {
		t.Error(said)
	}
	post(t, h, "/api/v1/scale/level", `{"fence":0,"value":1,"reason":"the core has room","approval":true}`, 200)
	if said := post(t, h, "/api/v1/scale/level", `{"fence":0,"value":2,"reason":"busy"}`, 409); !strings.Contains(said, "it is now level ") {
		t.Error(said)
	}
}

func TestWhoApprovesSeesWhyAndForHowLong(t *testing.T) {
	d := newFakeSettings()
	h := settingsPort(t, &fakeBank{}, three(), d)
	post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":5,"reason":"the 11th","forSeconds":1800,"approval":true}`, 200)
	pending := &d.m.Wishes().Workers.Pending
	pending.Operator = `certificate "ann"`
	sendAs(t, h, "bob", "POST", "/api/v1/scale/workers/approve?dryRun=1", `{"number":1,"reason":"x"}`, 200,
		`The request of certificate \"ann\" takes effect: 5 workers, until `+timeOf(pending.Until).UTC().Format(time.RFC3339)+" (the 11th).")
}

// The nightly rehearsal runs also during the sale. When its ten minutes are over, the workers of the sale must still be there.
func TestAShortChangeDoesNotEndALongerOne(t *testing.T) {
	d := newFakeSettings()
	h := settingsPort(t, &fakeBank{}, three(), d)
	post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":5,"forSeconds":86400,"reason":"the 11th"}`, 200)
	for _, path := range []string{"/api/v1/scale/workers", "/api/v1/scale/workers?dryRun=1"} {
		if said := post(t, h, path, `{"fence":1,"value":8,"forSeconds":600,"reason":"rehearsal"}`, 409); !strings.Contains(said, "token wants 5 workers until ") || !strings.Contains(said, "(the 11th). This change would end before that, and then go back to 2 workers") {
			t.Error(said)
		}
	}
	post(t, h, "/api/v1/scale/workers?dryRun=1", `{"fence":1,"value":8,"forSeconds":90000,"reason":"the 12th"}`, 200)
	post(t, h, "/api/v1/scale/workers?dryRun=1", `{"fence":1,"value":8,"reason":"for good"}`, 200)
	post(t, h, "/api/v1/scale/level", `{"fence":0,"value":1,"forSeconds":7200,"reason":"the core has room"}`, 200)
	if said := post(t, h, "/api/v1/scale/level", `{"fence":1,"value":2,"forSeconds":600,"reason":"a peak"}`, 409); !strings.Contains(said, "token wants level reserve until ") || !strings.Contains(said, "go back to level normal") {
		t.Error(said)
	}
	// Operators have precedence over automatic expansion, whose changes last for hours.
	d = newFakeSettings()
	if _, err := d.Move(&journal.Command{Body: &command.Command_PutWish{PutWish: &command.PutWish{
		Lever: command.Lever_LEVER_WORKERS, Value: 4, UntilMs: int64(d.now) + 6*3600_000, Reason: "busy", Operator: expansion.Operator,
	}}}); err != nil {
		t.Fatal(err)
	}
	post(t, settingsPort(t, &fakeBank{}, three(), d), "/api/v1/scale/workers", `{"fence":1,"value":5,"forSeconds":600,"reason":"a peak"}`, 200)
}

// A rush may last longer than whoever asked for workers had thought.
func TestOperatorsAreWarnedBeforeWorkersAreRemoved(t *testing.T) {
	d := newFakeSettings()
	h := settingsPort(t, &fakeBank{}, three(), d)
	f := func(warned bool) {
		t.Helper()
		if said := send(h, "GET", "/api/v1/status", token, "").Body.String(); strings.Contains(said, "goes back from 5 to 2, because a temporary change ends") != warned {
			t.Errorf("warned: %v, want %v\n%s", !warned, warned, said)
		}
	}
	f(false)
	post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":5,"forSeconds":1900,"reason":"the 11th"}`, 200)
	f(false)
	post(t, h, "/api/v1/scale/workers", `{"fence":1,"value":5,"reason":"for good"}`, 200)
	f(false)
	d = newFakeSettings()
	h = settingsPort(t, &fakeBank{}, three(), d)
	post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":5,"forSeconds":1700,"reason":"the 11th"}`, 200)
	f(true)
}

// Whoever asks for workers in a rush must not wait for minutes to hear that an autoscaler takes them away again.
func TestTarget_ThatSomethingElseWouldUndoIsRefusedAtOnce(t *testing.T) {
	d := newFakeSettings()
	d.owned = &scaling.Fault{What: "deployments/netbank-worker is controlled by the autoscaler evening", Remedy: "raise its minReplicas"}
	h := settingsPort(t, &fakeBank{}, three(), d)
	for _, path := range []string{"/api/v1/scale/workers", "/api/v1/scale/workers?dryRun=1"} {
		if said := post(t, h, path, `{"fence":0,"value":5,"reason":"the 11th"}`, 409); !strings.Contains(said, "controlled by the autoscaler evening") || !strings.Contains(said, `"remedy":"raise its minReplicas"`) {
			t.Error(said)
		}
	}
	if len(d.moved) > 0 {
		t.Errorf("moved: %v", d.moved)
	}
	post(t, h, "/api/v1/scale/level?dryRun=1", `{"fence":0,"value":1,"reason":"the 11th"}`, 200)
	// On a busy day the API server may be busy, too: the request is recorded, and netbank tries again.
	d.owned = &scaling.Fault{What: "the API server answered 429", Remedy: "netbank tries again", Passing: true}
	if said := post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":5,"reason":"more"}`, 200); !strings.Contains(said, "The provider cannot do this at the moment: the API server answered 429; netbank tries again.") {
		t.Error(said)
	}
}

// After --accept-clock, the journal's time may be days from the time of day.
func TestTemporaryChangesLastByTheJournalsTime(t *testing.T) {
	for _, ahead := range []time.Duration{24 * time.Hour, -24 * time.Hour} {
		d := newFakeSettings()
		d.now += journal.Millis(ahead.Milliseconds())
		post(t, settingsPort(t, &fakeBank{ahead: ahead}, three(), d), "/api/v1/scale/level", `{"fence":0,"value":1,"forSeconds":7200,"reason":"the 11th"}`, 200)
		if left := d.m.Wishes().Level.Now.Until - d.now; left < 7190_000 || left > 7210_000 {
			t.Errorf("with the journal %v ahead, a change for 2h lasts %d ms", ahead, left)
		}
	}
}

// Only the leader knows how many run: a target set through another node would make a bank go back to none.
func TestTarget_TheFirstIsRefusedWhileTheRunningCountIsUnknown(t *testing.T) {
	d := newFakeSettings()
	d.state = scaling.State{}
	post(t, settingsPort(t, &fakeBank{}, three().follower(), d), "/api/v1/scale/workers", `{"fence":0,"value":5,"forSeconds":60,"reason":"x"}`, 409)
	post(t, settingsPort(t, &fakeBank{}, three(), d), "/api/v1/scale/workers", `{"fence":0,"value":5,"forSeconds":60,"reason":"x"}`, 409)
	d.state.Problem, d.state.Remedy = "the cloud is full", "ask for more"
	if said := post(t, settingsPort(t, &fakeBank{}, three(), d), "/api/v1/scale/workers", `{"fence":0,"value":5,"reason":"x"}`, 409); !strings.Contains(said, "the cloud is full") || !strings.Contains(said, "ask for more") {
		t.Error(said)
	}
	d.provider = ""
	if said := post(t, settingsPort(t, &fakeBank{}, three(), d), "/api/v1/scale/workers", `{"fence":0,"value":5,"reason":"x"}`, 409); !strings.Contains(said, "--scale") {
		t.Error(said)
	}
	if len(d.moved) > 0 {
		t.Errorf("moved: %v", d.moved)
	}
}

// The leader failed, and the provider did not answer the next one: for half a minute, nobody could ask for more workers.
func TestANewLeaderTakesRequestsBeforeTheProviderHasAnswered(t *testing.T) {
	d := newFakeSettings()
	h := settingsPort(t, &fakeBank{}, three(), d)
	post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":3,"reason":"the 11th"}`, 200)
	d.state = scaling.State{}
	post(t, h, "/api/v1/scale/workers", `{"fence":1,"value":5,"forSeconds":60,"reason":"more"}`, 200)
	if w := d.m.Wishes().Workers; w.Now.Value != 5 || w.Base != 3 {
		t.Errorf("%+v", w)
	}
}

func TestALevelIsMovedAlsoWhereANodeRunsAlone(t *testing.T) {
	d := newFakeSettings()
	h := changedPort(t, io.Discard, &fakeBank{}, nil, func(cfg *Config) { cfg.Cluster, cfg.Levers = nil, d })
	if said := post(t, h, "/api/v1/scale/level?dryRun=1", `{"fence":0,"value":2,"forSeconds":60,"reason":"x"}`, 200); !strings.Contains(said, "The ceiling becomes 96 seats (emergency), instead of 64 (normal)") {
		t.Error(said)
	}
	post(t, h, "/api/v1/scale/level", `{"fence":0,"value":2,"forSeconds":60,"reason":"x"}`, 200)
	if d.m.Wishes().Level.Now.Value != journal.LevelEmergency {
		t.Errorf("%+v", d.m.Wishes().Level)
	}
	post(t, h, "/api/v1/scale/level", `{"fence":1,"value":3,"reason":"x"}`, 400)
	post(t, h, "/api/v1/scale/lanes", `{"fence":1,"value":1,"reason":"x"}`, 400)
	post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":3,"reason":"x"}`, 409)
}

func TestTheBottleneckIsNamedAndWhetherMoreWorkersHelp(t *testing.T) {
	d := newFakeSettings()
	h := settingsPort(t, &fakeBank{}, three(), d)
	get := func(path string) string {
		t.Helper()
		r := httptest.NewRequest("GET", "http://127.0.0.1:9090"+path, nil)
		r.Header.Set("Authorization", "Bearer "+token)
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return html.UnescapeString(w.Body.String())
	}
	f := func(found *expansion.Finding, pages, status string) {
		t.Helper()
		d.found = found
		for path, want := range map[string]string{"/scale": pages, "/": status, "/api/v1/status": status} {
			if said := get(path); !strings.Contains(said, want) || status == "" && strings.Contains(said, "ottleneck: ") {
				t.Errorf("%s says %s, want %q", path, said, want)
			}
		}
	}
	core := &expansion.Finding{Limit: expansion.LimitCore, Text: "the core: calls wait for a seat", Doing: "off"}
	signIn := &expansion.Finding{Limit: expansion.LimitSignIn, Text: "password checks: 96 % busy on 2 of 2 nodes", Doing: "watches"}
	f(core, "the core: calls wait for a seat. More workers would not help.", "Bottleneck: the core: calls wait for a seat. More workers would not help.")
	f(signIn, "password checks: 96 % busy on 2 of 2 nodes. More workers help.", "Bottleneck: password checks: 96 % busy on 2 of 2 nodes. More workers help.")
	f(&expansion.Finding{Limit: expansion.LimitNone, Text: "nothing: all is quiet"}, "there is no bottleneck", "")
	f(nil, "The bottleneck is not known yet", "")
	d.balancers = errors.New("traffic: HAProxy cannot be reached")
	if said := get("/scale"); !strings.Contains(said, "A balancer does not know the workers") || !strings.Contains(said, "the list of workers cannot be sent: HAProxy cannot be reached") {
		t.Errorf("of a balancer that cannot be reached the page says\n%s", said)
	}
	d.balancers = nil
	if said := get("/scale"); !strings.Contains(said, "<dt>Automatic expansion</dt><dd>off</dd>") {
		t.Error(said)
	}
	d.auto.Max, d.found = 8, signIn
	if said := get("/scale"); !strings.Contains(said, "<dd>0 to 8 workers · watches</dd>") {
		t.Error(said)
	}
}

// With one token for all there is no second operator.
func TestTarget_RequesterCannotApproveIt(t *testing.T) {
	d := newFakeSettings()
	d.approval = true
	h := settingsPort(t, &fakeBank{}, three(), d)
	post(t, h, "/api/v1/scale/workers", `{"fence":0,"value":5,"reason":"x"}`, 200)
	if d.m.Wishes().Workers.Now.Number != 0 {
		t.Fatal("it is in force")
	}
	if said := post(t, h, "/api/v1/scale/workers/approve", `{"number":1,"reason":"x"}`, 409); !strings.Contains(said, "you cannot approve your own request") {
		t.Error(said)
	}
}

func TestWhatOperatorsDoStandsInTheJournalsAudit(t *testing.T) {
	d := newFakeSettings()
	h := settingsPort(t, &fakeBank{acts: d}, three(), d)
	post(t, h, "/api/v1/cluster/lead?dryRun=1", `{"node":2,"reason":"a new kernel"}`, 200)
	post(t, h, "/api/v1/cluster/lead", `{"node":2,"reason":"a new kernel"}`, 200)
	r := httptest.NewRequest("GET", "http://127.0.0.1:9090/api/v1/audit", nil)
	r.Header.Set("Authorization", "Bearer "+token)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	var out struct{ Acts []Act }
	if err := json.Unmarshal(w.Body.Bytes(), &out); err != nil || len(out.Acts) != 1 {
		t.Fatalf("%v: %s", err, w.Body)
	}
	if a := out.Acts[0]; a.Verb != "lead" || a.Operator != "token" || a.Reason != "a new kernel" || a.Detail != "node 2" {
		t.Errorf("%+v", a)
	}
}
