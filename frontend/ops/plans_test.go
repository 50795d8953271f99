package ops

import (
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// fakePlanner has the plans of a real journal. Of a plan's policy it applies the closed classes.
type fakePlanner struct {
	bank   *journalBank
	levers *fakeSettings
}

func (f fakePlanner) Schedule() *journal.Schedule { return f.bank.m.Schedule() }

func (f fakePlanner) PolicyUnder(a *journal.Activation) cluster.Policy {
	p := f.levers.Policy()
	if a != nil {
		p.Closed = a.Plan.Over(journal.Policy{Closed: p.Closed}).Closed
	}
	return p
}

func (j *journalBank) Now() journal.Millis { return j.now }

func (j *journalBank) Partner(id journal.PartnerID) (journal.Partner, bool) { return j.m.Partner(id) }

func planPort(t *testing.T) (http.Handler, *journalBank, *fakeSettings) {
	j, levers := newJournalBank(t), newFakeSettings()
	return changedPort(t, io.Discard, nil, three(), func(c *Config) { c.Bank, c.Levers, c.Plans = j, levers, fakePlanner{j, levers} }), j, levers
}

func activating(j *journalBank, more string) string {
	return fmt.Sprintf(`{"fence":%d,"forSeconds":3600,"reason":"sale"%s}`, j.m.Schedule().Fence, more)
}

func checkPlanContract(c *contract) {
	const (
		plans, remove, activate = "/api/v1/plans", "/api/v1/plans/{plan}/delete", "/api/v1/plans/{plan}/activate"
		approve, deactivate     = "/api/v1/activations/{activation}/approve", "/api/v1/activations/{activation}/deactivate"
		reason                  = `{"reason":"x"}`
		put                     = `{"plan":{"name":"spare-core","shares":{"express":0.2},"redirectShare":0.3,"weights":{"1":2},"level":"reserve","workers":3},"reason":"x"}`
	)
	h, j, _ := planPort(c.t)
	defer func() { c.reference = "" }()
	f := func(path, name string, body func() string, then func()) {
		c.t.Helper()
		c.reference = name
		c.check(h, "POST", path, "", `{"reason":""}`, 400)
		c.check(h, "POST", path, "", body(), 401, "Authorization", "Bearer x")
		c.check(h, "POST", path, "", body(), 403, "Sec-Fetch-Site", "cross-site")
		c.check(clusterPort(c.t, &fakeBank{worker: true}, three()), "POST", path, "", body(), 404)
		j.err = cluster.ErrNoLeader
		c.check(h, "POST", path, "", body(), 503)
		j.err, j.upgrading = nil, true
		c.check(h, "POST", path, "", body(), 409)
		j.upgrading = false
		c.check(h, "POST", path, "", body(), 200)
		c.check(h, "GET", plans, "", "", 200)
		then()
	}
	is := func(body string) func() string { return func() string { return body } }
	f(plans, "", is(put), func() {})
	f(activate, "", func() string { return activating(j, `,"approval":true`) }, func() { j.m.Schedule().Pending.Operator = `certificate "bob"` })
	f(approve, "2", is(reason), func() { c.check(h, "POST", approve, "", reason, 409) })
	f(deactivate, "2", is(reason), func() { c.check(h, "POST", deactivate, "", reason, 404) })
	f(remove, "", is(reason), func() { c.check(h, "POST", remove, "", reason, 409) })
	const notice = "/api/v1/notice"
	showNotice := func() { c.check(h, "GET", notice, "", "", 200) }
	f(notice, "", is(`{"en":"Soon","zh":"快","forSeconds":60,"reason":"x"}`), showNotice)
	f(notice+"/withdraw", "", is(reason), showNotice)
	for _, path := range []string{plans, notice} {
		c.check(h, "GET", path, "", "", 401, "Authorization", "Bearer x")
		c.check(h, "GET", path, "", "", 403, "Host", "rebound.example")
		c.check(clusterPort(c.t, &fakeBank{worker: true}, three()), "GET", path, "", "", 404)
	}
}

func TestPlans_TheThreeShippedOnesSayWhatTheyChange(t *testing.T) {
	h, _, levers := planPort(t)
	f := func(name, want string) {
		t.Helper()
		var all Plans
		if err := json.Unmarshal([]byte(sendAs(t, h, "ann", "GET", "/api/v1/plans", "", 200)), &all); err != nil || len(all.Plans) != 3 {
			t.Fatalf("%+v, %v", all, err)
		}
		plan := all.Named(name)
		if got := strings.Join(plan.Effect, " "); !plan.Shipped || !strings.Contains(got, want) {
			t.Errorf("%s: %s", name, got)
		}
		if said := html.UnescapeString(send(h, "GET", "/plans", token, "").Body.String()); !strings.Contains(said, ">"+plan.Plan.Description+".<") {
			t.Errorf("the console describes %s otherwise: %s", name, said)
		}
	}
	f("spare-core", "Inquiry is closed. The capacity feed advises partners: busy. Pages show no balances.")
	f("sign-in-storm", "4 workers will run instead of 2. The capacity feed advises partners: prefer-mandate.")
	f("maintenance", "Warning: nobody can pay.")
	levers.provider = ""
	f("sign-in-storm", "Warning: the plan asks for 4 workers, but none can be started")
}

func TestPutPlan_ABadOneIsRefusedWithFieldAndLimit(t *testing.T) {
	h, j, _ := planPort(t)
	f := func(fields, want string) {
		t.Helper()
		sendAs(t, h, "ann", "POST", "/api/v1/plans", `{"plan":{"name":"night",`+fields+`},"reason":"x"}`, 400, want)
	}
	f(`"shares":{"express":0.95}`, "0.9 at most")
	f(`"shares":{"debits":0.1}`, "there is no class")
	f(`"closed":["resolve"]`, "class resolve cannot be closed")
	f(`"closed":["sign-in"]`, "could not revoke their mandates")
	f(`"weights":{"7":2}`, "there is no partner")
	f(`"weights":{"1":1,"01":2}`, "weights must name each")
	f(`"level":"high"`, "choose normal, reserve or emergency")
	f(`"advice":"closed"`, "choose open, busy, prefer-mandate or full")
	f(`"workers":2000`, "workers is 2000; at most 1024")
	f(`"seats":3`, "seats")
	if v := j.m.Schedule().Version; v != 0 {
		t.Errorf("the schedule has version %d", v)
	}
}

func TestActivatePlan_NeedsAnEndAndATimeThatIsFree(t *testing.T) {
	h, j, _ := planPort(t)
	const path = "/api/v1/plans/maintenance/activate"
	in := func(d time.Duration) string {
		return `,"start":"` + timeOf(j.now).Add(d).Format(time.RFC3339Nano) + `"`
	}
	sendAs(t, h, "ann", "POST", path, `{"fence":0,"forSeconds":0,"reason":"x"}`, 400, "choose 1 to 86400")
	sendAs(t, h, "ann", "POST", path, `{"fence":0,"forSeconds":86401,"reason":"x"}`, 400, "forSeconds is 86401")
	sendAs(t, h, "ann", "POST", path, activating(j, in(-time.Hour)), 400, "within the next 120 days")
	sendAs(t, h, "ann", "POST", path, activating(j, in(121*24*time.Hour)), 400, "within the next 120 days")
	sendAs(t, h, "ann", "POST", "/api/v1/plans/none/activate", activating(j, ""), 404, "there is no plan")
	stale := activating(j, "")
	sendAs(t, h, "ann", "POST", path, activating(j, in(2*time.Hour)), 200, "then ends by itself")
	sendAs(t, h, "bob", "POST", path, stale, 409, "somebody else has changed the plans")
	sendAs(t, h, "bob", "POST", path, activating(j, in(90*time.Minute)), 409, "only one plan can be active at a time", "plan deactivate 1")
	sendAs(t, h, "bob", "POST", "/api/v1/plans/spare-core/activate", activating(j, ""), 200)
	sendAs(t, h, "bob", "GET", "/api/v1/status", "", 200, "The plan spare-core is active until")
	sendAs(t, h, "bob", "POST", "/api/v1/activations/2/deactivate", `{"reason":"x"}`, 200, "Inquiry is open again")
	sendAs(t, h, "bob", "POST", "/api/v1/activations/1/deactivate", `{"reason":"x"}`, 200, "is called off")
}

func TestReadPlan(t *testing.T) {
	want := Plan{Name: "night", Description: "夜间: quiet", Workers: 3, Closed: []string{"inquiry"}, Weights: map[string]float64{"7": 2, "8": 0.5}, RedirectShare: new(0.3)}
	same := func(text string) {
		t.Helper()
		if got, err := ReadPlan([]byte(text)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q gives %+v, %v", text, got, err)
		}
	}
	const rest = "name: night\ndescription: '夜间: quiet'\nclosed:\n- inquiry\nweights: {7: 2, \"8\": .5}\nredirectShare: 0.3\n"
	same(rest + "workers: 3")
	same("---\n# for the night\nworkers: 3 # enough\n\n" + rest)
	same(rest + "workers: \"3\"\n")
	same(string(want.YAML()))
	same(strings.Replace(rest, `"8"`, "008", 1) + "workers: 03\nshares: null\nlevel: ~")
	if got, err := ReadPlan([]byte("weights: {01000: 010}\nworkers: 010")); err != nil || got.Weights["1000"] != 10 || got.Workers != 10 {
		t.Errorf("leading zeros give %+v, %v", got, err)
	}
	refused := func(text, words string) {
		t.Helper()
		if _, err := ReadPlan([]byte(text)); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%q gives %v, want %q", text, err, words)
		}
	}
	refused("", "no settings")
	refused("# nothing\n", "no settings")
	refused(rest+"worker: 3", `line 7: unknown field "worker"; the keys are name,`)
	refused(rest+"workers: 2.5", `workers is "2.5"; write a whole number`)
	refused(rest+"workers: -1", `workers is "-1"`)
	refused(rest+"name: day", "line 7")
	refused(rest+"---\nname: day", "a second document")
	refused("name: a\nshares: {express: 30%}", "line 2")
	refused("name: a\nclosed: inquiry", "line 2")
	refused("name: a\nshares:\n  express:   # to be agreed\n", "line 3: shares.express has no value")
	refused("name: a\nshares: {express: null}", "write a number")
	refused("name: a\nshares: {express: .nan}", "write a number")
	refused("name: a\nclosed:\n  # - inquiry\n", "line 2: closed has no value")
	refused("name: a\nweights: {7: 2, 07: 3}", "partner 7 is already set")
	refused("name: a\ndescription: Sale #2", "#2 begins a comment")
	refused("name: a\nclosed: "+strings.Repeat("[", 12000), "more than 8 levels")
	refused(strings.Repeat("#", PlanBytesMax+1), "at most 12288")
}

func FuzzReadPlan(f *testing.F) {
	for _, plan := range shippedPlans() {
		shown := planOf(&plan)
		f.Add(shown.YAML())
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		read, err := ReadPlan(text)
		if err != nil {
			return
		}
		known := func(uint32) bool { return true }
		stored, err := storedPlan(&read, known)
		if err != nil {
			return
		}
		shown := planOf(&stored)
		read, err = ReadPlan(shown.YAML())
		if again, invalid := storedPlan(&read, known); err != nil || invalid != nil || !reflect.DeepEqual(again, stored) {
			t.Errorf("%q comes back as %+v: %v, %v", shown.YAML(), again, err, invalid)
		}
	})
}
