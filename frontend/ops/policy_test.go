package ops

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// checkPolicyContract checks the calls about the policy against the OpenAPI document.
func checkPolicyContract(t *testing.T, c *contract, b *fakeBank) {
	const path = "/api/v1/policy"
	d := newFakeSettings()
	h := settingsPort(t, b, three(), d)
	set := `{"fence":0,"shares":{"express":0.2,"sign-in":0.05},"weights":{"7":3},"seats":48,"closed":["inquiry"],"redirectShare":0.3,"coreCapacity":800,"reason":"x"}`
	c.check(h, "GET", path, "", "", 200)
	c.check(h, "POST", path, "?dryRun=1", set, 200)
	c.check(h, "POST", path, "", set, 200)
	c.check(h, "GET", path, "", "", 200)
	c.check(h, "POST", path, "", set, 409)
	c.check(h, "POST", path, "", `{"reason":""}`, 400)
	c.check(h, "POST", path, "", set, 401, "Authorization", "Bearer x")
	c.check(h, "POST", path, "", set, 403, "Sec-Fetch-Site", "cross-site")
	c.check(clusterPort(t, b, three()), "POST", path, "", set, 404)
	c.check(h, "GET", path, "", "", 401, "Authorization", "Bearer x")
	c.check(h, "GET", path, "", "", 403, "Host", "rebound.example")
	c.check(clusterPort(t, b, three()), "GET", path, "", "", 404)
	c.check(Starting(), "GET", path, "", "", 503)
	for status, err := range map[int]error{500: errors.New("broken"), 503: cluster.ErrNoLeader, 504: cluster.ErrUnknown} {
		d := newFakeSettings()
		d.err = err
		c.check(settingsPort(t, b, three(), d), "POST", path, "", set, status)
	}
}

func TestAPolicyIsSetAsAWholeAndUnderAFence(t *testing.T) {
	d := newFakeSettings()
	h := settingsPort(t, &fakeBank{}, three(), d)
	const first = `{"fence":0,"shares":{"express":0.2,"sign-in":0.05},"weights":{"7":3,"12":0.5,"3":1},"seats":48,"closed":["inquiry","confirm"],"reason":"the 11th"}`
	said := post(t, h, "/api/v1/policy?dryRun=1", first, 200)
	for _, want := range []string{
		"express is guaranteed 20 % of the seats instead of 10 %", "the ceiling at level normal is 48 seats instead of 64", "inquiry is closed", "Pages show no balances.",
		"partner 7 has weight 3 instead of 1", "partner 12 has weight 0.5 instead of 1", "until the payment expires",
	} {
		if !strings.Contains(said, want) {
			t.Errorf("%s, want %q", said, want)
		}
	}
	if len(d.moved) > 0 || strings.Contains(said, "partner 3") {
		t.Errorf("%d commands, %s", len(d.moved), said)
	}
	post(t, h, "/api/v1/policy", first, 200)
	now := d.Policy()
	if now.Version != 1 || now.Shares[2] != 0.2 || !now.Closed[4] || !now.Closed[1] || now.Seats != 48 || len(now.Weights) != 2 || now.Weights[7] != 3 {
		t.Errorf("%+v", now)
	}
	if said := post(t, h, "/api/v1/policy", first, 409); !strings.Contains(said, "somebody else has changed the policy") || !strings.Contains(said, "the 11th") {
		t.Errorf("%s", said)
	}
	again := strings.Replace(first, `"fence":0`, `"fence":1`, 1)
	if said := post(t, h, "/api/v1/policy", again, 200); !strings.Contains(said, "Nothing changes") || len(d.moved) != 1 {
		t.Errorf("%s, %d commands", said, len(d.moved))
	}
	acts, _ := d.Acts(10)
	if len(acts) != 1 || acts[0].Verb != "policy" || !strings.Contains(acts[0].Detail, "express is guaranteed 20 %") || acts[0].Operator != "token" {
		t.Errorf("%+v", acts)
	}
}

func TestAPolicyOutOfItsBoundsNamesThem(t *testing.T) {
	f := func(change func(*PolicyRequest), status int, word string) {
		t.Helper()
		d := newFakeSettings()
		in := PolicyRequest{Shares: map[string]float64{"express": .1, "sign-in": .05}, Weights: map[string]float64{}, Seats: 64, Reason: "x"}
		change(&in)
		text, err := json.Marshal(in)
		if err != nil {
			t.Fatal(err)
		}
		if said := post(t, settingsPort(t, &fakeBank{}, three(), d), "/api/v1/policy", string(text), status); !strings.Contains(said, word) || len(d.moved) > 0 {
			t.Errorf("%s, want %q; %d commands", said, word, len(d.moved))
		}
	}
	f(func(in *PolicyRequest) { in.Shares["express"] = 1.5 }, 400, "choose 0 to 1")
	f(func(in *PolicyRequest) { in.Shares["express"] = .12345 }, 400, "three decimal places")
	f(func(in *PolicyRequest) { in.Shares["express"] = .86 }, 400, "0.9 at most")
	f(func(in *PolicyRequest) { in.Shares["vip"] = .1 }, 400, "the classes are confirm, express")
	f(func(in *PolicyRequest) { in.Closed = []string{"resolve"} }, 400, "cannot be closed")
	f(func(in *PolicyRequest) { in.Closed = []string{"vip"} }, 400, "no class")
	f(func(in *PolicyRequest) { in.Weights["7"] = 101 }, 400, "0.01 to 100")
	f(func(in *PolicyRequest) { in.Weights["shop"] = 2 }, 400, "write its number")
	f(func(in *PolicyRequest) { in.Weights["71"] = 2 }, 400, `there is no partner \"71\"`)
	f(func(in *PolicyRequest) { in.Weights["7"], in.Weights["07"] = 2, 3 }, 400, "two weights")
	f(func(in *PolicyRequest) { in.Seats = 0 }, 400, "choose 1 to 96")
	f(func(in *PolicyRequest) { in.Seats = 99_999 }, 400, "choose 1 to 96")
	f(func(in *PolicyRequest) { in.Seats = 97 }, 400, "choose 1 to 96")
	for _, share := range []float64{0, 0.049, 0.951, 50, 0.3333} {
		f(func(in *PolicyRequest) { in.RedirectShare = &share }, 400, "choose 0.05 to 0.95")
	}
	for _, capacity := range []int{-1, journal.CapacityMax + 1, 1<<32 + 5} {
		f(func(in *PolicyRequest) { in.CoreCapacity = &capacity }, 400, "choose 1 to 1000000 payments a second")
	}
	f(func(in *PolicyRequest) { in.Reason = "" }, 400, "reason is missing")
}

func TestTheRedirectShareStaysIfARequestLeavesItOut(t *testing.T) {
	d := newFakeSettings()
	h := settingsPort(t, &fakeBank{}, three(), d)
	f := func(fields, word string, want float64) {
		t.Helper()
		said := post(t, h, "/api/v1/policy", fmt.Sprintf(`{"fence":%d,"weights":{},"seats":64,"closed":[],%s,"reason":"x"}`, d.Policy().Version, fields), 200)
		var now Policy
		if err := json.Unmarshal(send(h, "GET", "/api/v1/policy", token, "").Body.Bytes(), &now); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(said, word) || now.RedirectShare != want {
			t.Errorf("%s: the share is %v: %s", fields, now.RedirectShare, said)
		}
	}
	f(`"shares":{"express":0.2},"redirectShare":0.5`, "express is guaranteed 20 %", 0.5)
	f(`"shares":{"express":0.2},"redirectShare":0.3`, "redirect customers get 30 % of the core in a rush of debits instead of 50 %", 0.3)
	f(`"shares":{"express":0.1}`, "express is guaranteed 10 %", 0.3)
	f(`"shares":{"express":0.8}`, "redirect customers get only the other 20 %", 0.3)
}

func TestTheStatedCapacityStaysIfARequestLeavesItOut(t *testing.T) {
	d := newFakeSettings()
	h := settingsPort(t, &fakeBank{}, three(), d)
	f := func(seats int, field, audited string, want int) {
		t.Helper()
		post(t, h, "/api/v1/policy", fmt.Sprintf(`{"fence":%d,"shares":{},"weights":{},"seats":%d,"closed":[],%s"reason":"x"}`, d.Policy().Version, seats, field), 200)
		var now Policy
		if err := json.Unmarshal(send(h, "GET", "/api/v1/policy", token, "").Body.Bytes(), &now); err != nil {
			t.Fatal(err)
		}
		last := d.moved[len(d.moved)-1]
		if detail := last.GetPutPolicy().Detail; !strings.Contains(detail, audited) || now.CoreCapacity != want {
			t.Errorf("%s: the capacity is %d: %s", field, now.CoreCapacity, detail)
		}
	}
	f(63, `"coreCapacity":0,`, "is 63 seats", 0)
	f(63, `"coreCapacity":800,`, "stated as 800 payments a second instead of measured", 800)
	f(62, ``, "is 62 seats", 800)
	f(62, `"coreCapacity":900,`, "stated as 900 payments a second instead of 800", 900)
	f(62, `"coreCapacity":0,`, "measured instead of stated as 900", 0)
}

// Earlier programs took a weight for a partner that does not exist. It must not stand in the way of another change.
func TestAWeightInForceForNobodyCanStayAndGo(t *testing.T) {
	d := newFakeSettings()
	if verdict, err := d.Move(&journal.Command{Body: &command.Command_PutPolicy{PutPolicy: &command.PutPolicy{
		Shares: make([]uint32, gate.Classes), Seats: 64, Weights: []*command.Weight{{Partner: 71, Hundredths: 200}}, Reason: "x", Operator: "ann", Detail: "x",
	}}}); verdict != journal.Done || err != nil {
		t.Fatal(verdict, err)
	}
	h := settingsPort(t, &fakeBank{}, three(), d)
	post(t, h, "/api/v1/policy", `{"fence":1,"shares":{},"weights":{"71":2},"seats":64,"closed":["inquiry"],"reason":"x"}`, 200)
	post(t, h, "/api/v1/policy", `{"fence":2,"shares":{},"weights":{"71":1},"seats":64,"closed":["inquiry"],"reason":"x"}`, 200)
	if now := d.Policy(); !now.Closed[gate.Inquiry] || len(now.Weights) > 0 {
		t.Errorf("%+v", now)
	}
}

func TestMoreSeatsByAPolicyAreNoWayPastTheSecondOperator(t *testing.T) {
	d := newFakeSettings()
	d.approval = true
	h := settingsPort(t, &fakeBank{}, three(), d)
	if said := post(t, h, "/api/v1/policy", `{"fence":0,"shares":{"express":0.1,"sign-in":0.05},"weights":{},"seats":80,"closed":[],"reason":"x"}`, 409); !strings.Contains(said, "second operator") {
		t.Errorf("%s", said)
	}
	post(t, h, "/api/v1/policy", `{"fence":0,"shares":{"express":0.1,"sign-in":0.05},"weights":{},"seats":40,"closed":[],"reason":"x"}`, 200)
}

func TestStatusSaysWhereTheLineStands(t *testing.T) {
	b := &fakeBank{}
	b.status.Role, b.status.Line.On, b.status.Line.Closed, b.status.Line.Waiting, b.status.Line.Watermark = "leader", true, true, 1042, 1_290_000_000_000
	b.status.Line.Pace.PerSecond, b.status.Line.Room.Carries, b.status.Line.Room.There = 2.5, 2.75, 829.6
	h := changedPort(t, io.Discard, b, three(), func(c *Config) { c.Waits = func() Waits { return Waits{Inside: 9, Earlier: 1} } })
	page := func() string {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://127.0.0.1:9090/", nil))
		return w.Body.String()
	}
	said := page()
	for _, want := range []string{"New customers wait in line: 1,042 people", "1,042 people (830 still there)", "Admitted a second</dt><dd>2.5<", "2.75 customers a second", "9 of 10 customers waited as long as the page had said", "came before 2010-11-17T13:20:00Z"} {
		if !strings.Contains(said, want) {
			t.Errorf("lacks %q:\n%s", want, said)
		}
	}
	b.status.Line.On = false
	if strings.Contains(page(), "<h2>The line") {
		t.Error("there is no line")
	}
}

func TestStatusWarnsBeforeTheDiskIsFull(t *testing.T) {
	const warning, shown = "The disk of this node is nearly full: 1,023 MB are free, and there should be at least 1,024 MB.", "1,023 MB</dd>"
	f := func(free, low int64, warned, shows bool) {
		t.Helper()
		b := &fakeBank{}
		b.status.Replica.DiskFree, b.status.Replica.DiskLow = free, low
		said := send(newPort(t, b), "GET", "/", "", "").Body.String()
		if strings.Contains(said, warning) != warned || strings.Contains(said, shown) != shows {
			t.Errorf("with %d of %d bytes the page says\n%s", free, low, said)
		}
	}
	f(1<<30-1, 1<<30, true, true)
	f(1<<30-1, 1<<30-1, false, true)
	f(0, 0, false, false) // a worker
}

func TestStatusTellsOfAWrongClockBeforePaymentsStop(t *testing.T) {
	b := &fakeBank{}
	b.status.Clock.Remedy = "set the clock right"
	if said := send(newPort(t, b), "GET", "/", "", "").Body.String(); !strings.Contains(said, "set the clock right") {
		t.Errorf("the page says\n%s", said)
	}
}

func TestStatusTellsThatNoSnapshotCanBeWritten(t *testing.T) {
	const warning = "the journal grows until the disk is full: permission denied."
	b := &fakeBank{}
	b.status.Replica.DiskFree, b.status.Replica.DiskLow = 1<<31, 1<<30
	for _, err := range []error{fs.ErrPermission, nil} {
		b.status.Replica.SnapshotError = err
		if said := send(newPort(t, b), "GET", "/", "", "").Body.String(); strings.Contains(said, warning) != (err != nil) {
			t.Errorf("after %v the page says\n%s", err, said)
		}
	}
}
