package partner

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/capacity"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
)

const noticeJSON = `{"name":"双11","start":"2027-11-12T12:00:00+08:00","end":"2027-11-12T12:30:00+08:00","expectedTps":[{"tps":500}]}`

func noticeWith(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(noticeJSON) }

func (b *fakeBank) Campaigns(q journal.CampaignQuery) ([]journal.Campaign, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	all, possible := b.machine.FindCampaigns(q)
	if !possible {
		return nil, cluster.ErrNoCampaigns
	}
	return all, b.blind
}

func (b *fakeBank) Capacity() capacity.Report {
	b.mu.RLock()
	defer b.mu.RUnlock()
	s := *b.machine.Schedule()
	s.Activations = b.plans
	return capacity.New(&s, b.Now()-journal.Millis(b.reportAge.Milliseconds()), b.load).AsOf(b.Now(), true)
}

// saleFixture is an API on 11 November 2027 at noon. Its quotas gain a second at each call, unless still is set.
type saleFixture struct {
	*fixture
	still atomic.Bool
}

// newSaleFixture states the core's capacity, unless that is 0.
func newSaleFixture(t testing.TB, coreCapacity uint32) *saleFixture {
	h, start := new(saleFixture), time.Now()
	var seconds atomic.Int64
	h.fixture = newFixture(t, newBankAt(t, bankTime(t, "2027-11-11 12:00:00")), func(c *Config) {
		c.Limits.SubmitTimeout = time.Millisecond
		c.Clock = func() time.Time {
			if !h.still.Load() {
				seconds.Add(1)
			}
			return start.Add(time.Duration(seconds.Load()) * time.Second)
		}
	}, edge.Limits{})
	h.must(&journal.Command{Body: &command.Command_StartStatistics{StartStatistics: &command.StartStatistics{UtcOffset: 8 * 60 * 60}}})
	h.must(&journal.Command{Body: &command.Command_PutPolicy{PutPolicy: &command.PutPolicy{
		Shares: make([]uint32, journal.PolicyClasses), CoreCapacity: &coreCapacity, Reason: "measured", Operator: "ann", Detail: "capacity",
	}}})
	return h
}

// moveTo sets the bank's clock, and lets the journal notice.
func (h *saleFixture) moveTo(at string) {
	h.bank.frozen = bankTime(h.t, at)
	h.must(&journal.Command{Body: &command.Command_LapseWishes{LapseWishes: &command.LapseWishes{}}})
}

// has checks an answer's status, and that its body contains some texts.
func has(t testing.TB, r reply, status int, texts ...string) reply {
	t.Helper()
	for _, text := range append(texts, "") {
		if r.StatusCode != status || !strings.Contains(string(r.body), text) {
			t.Fatalf("%d %s; want %d with %s", r.StatusCode, r.body, status, text)
		}
	}
	return r
}

// campaignInOutage checks that the time of a maintenance plan gets no grant, and that the answer says why.
func (c *contract) campaignInOutage() {
	h := newSaleFixture(c.t, 1000)
	plan := journal.Plan{Name: "maintenance", Closed: [journal.PolicyClasses]bool{1: true, 2: true}}
	start := h.bank.Now() + journal.Millis((24*time.Hour + 10*time.Minute).Milliseconds())
	h.must(&journal.Command{Body: &command.Command_ActivatePlan{ActivatePlan: &command.ActivatePlan{
		Plan: plan.Message(), StartMs: int64(start), EndMs: int64(start) + time.Hour.Milliseconds(), Reason: "core", Operator: "ann",
	}}})
	h.bank.plans = h.bank.machine.Schedule().Activations
	has(c.t, c.check(h.fixture, "POST", pathCampaigns, pathCampaigns, noticeJSON, 201), 201, `"status":"PARTIAL"`,
		`"tps":500},{"from":"2027-11-12T04:10:00.000Z","tps":0}],"reason":"nothing is granted for the time of a planned outage`,
		`"outages":[{"start":"2027-11-12T04:10:00.000Z","end":"2027-11-12T05:10:00.000Z"}]`)
}

func (c *contract) campaigns() {
	c.locked()
	c.campaignInOutage()
	h := newSaleFixture(c.t, 1000)
	steps := noticeWith(`[{"tps":500}]`, `[{"from":"2027-11-12T04:00:00Z","tps":900},{"from":"2027-11-12T04:10:00Z","tps":0}],"expectedMandateShare":0.25`)
	path := c.check(h.fixture, "POST", pathCampaigns, pathCampaigns, steps, 201).Header.Get("Location")
	c.check(h.fixture, "POST", pathCampaigns, pathCampaigns, steps, 201)
	c.check(h.fixture, "POST", pathCampaigns, pathCampaigns, noticeJSON, 422)
	var last string
	for i := 1; i < journal.CampaignsOfPartner; i++ {
		last = h.post(pathCampaigns, noticeJSON).Header.Get("Location")
	}
	c.check(h.fixture, "POST", pathCampaigns, pathCampaigns, noticeJSON, 409, "Idempotency-Key", "one-too-many")
	c.check(h.fixture, "DELETE", pathCampaign, last, "", 204)
	c.check(h.fixture, "GET", pathCampaigns, pathCampaigns, "", 200)
	c.check(h.fixture, "GET", pathCampaign, path, "", 200)
	c.check(h.fixture, "GET", pathCapacity, pathCapacity, "", 200)
	h.moveTo("2027-11-12 12:00:00")
	c.check(h.fixture, "POST", pathPayments, pathPayments, orderJSON, 201) // with the grant's headers
	h.bank.plans, h.bank.reportAge = []journal.Activation{maintenance(h.bank.Now()-5000, time.Hour)}, 3*time.Second
	c.check(h.fixture, "GET", pathCapacity, pathCapacity, "", 200)
	h.api.bank = lined{h.bank, cluster.Line{BookLater: time.Hour, Forecast: time.Minute}}
	c.check(h.fixture, "GET", pathCapacity, pathCapacity, "", 200)
	h.moveTo("2027-11-12 12:30:00")
	c.check(h.fixture, "DELETE", pathCampaign, path, "", 409)
	for _, method := range []string{"GET", "DELETE"} {
		c.check(h.fixture, method, pathCampaign, pathCampaigns+"/"+someUUID, "", 404)
		c.everywhere(method, pathCampaign)
	}
	c.everywhere("POST", pathCampaigns)
	c.everywhere("GET", pathCampaigns)
	c.everywhere("GET", pathCapacity)
}

// C = 1,000, B = 150, G = 200 and 600 asked give 450. If only six nodes can run, they give 260.
func TestCampaign_WorkedExample(t *testing.T) {
	h := newSaleFixture(t, 1000)
	mandate := h.id(h.link(termsJSON))
	for i := range 150 * 60 {
		x := cluster.ExpressRequest{Partner: 1, Parent: mandate, Key: fmt.Append(nil, i), Amount: journal.Money{Minor: 1, Currency: "CNY"}, EndToEndID: "order"}
		if res, err := h.bank.Express(x); err != nil || res.Payment.State != journal.StateSettled {
			t.Fatalf("debit %d: %+v, %v", i, res, err)
		}
	}
	h.moveTo("2027-11-11 12:01:00")
	third := fingerprintOf("third")
	h.must(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{
		Id: 3, Name: "Third", Fingerprints: [][]byte{third[:]}, DebitMax: []*command.Money{{Minor: 100, Currency: "CNY"}},
	}}})
	has(t, h.call("POST", pathCampaigns, noticeWith("500", "200"), "X-Test-Partner", "other"), 201, `"status":"ACCEPTED"`)
	for _, c := range []struct{ nodes, grant, workers uint32 }{{64, 450, 5}, {6, 260, 3}} {
		h.must(&journal.Command{Body: &command.Command_RecordNodeCapacity{RecordNodeCapacity: &command.RecordNodeCapacity{SignIns: 100, Fixed: 3, WorkersMax: c.nodes - 3}}})
		notice := noticeWith("500", "600", "]}", `],"expectedMandateShare":0.5}`)
		r := h.call("POST", pathCampaigns, notice, "X-Test-Partner", "third", "Idempotency-Key", fmt.Sprint(c.nodes))
		has(t, r, 201, `"status":"PARTIAL"`, fmt.Sprintf(`"grantedTps":[{"from":"2027-11-12T04:00:00.000Z","tps":%d}]`, c.grant))
		if stored, _ := h.bank.machine.Campaign(3, h.id(r.text(t, "campaignId"))); stored.Steps[0].Workers != c.workers {
			t.Errorf("%d workers beside three coordinators, want %d", stored.Steps[0].Workers, c.workers)
		}
		has(t, h.call("DELETE", r.Header.Get("Location"), "", "X-Test-Partner", "third"), 204)
	}
}

func TestCampaign_ItsLife(t *testing.T) {
	h := newSaleFixture(t, 1000)
	path := has(t, h.call("POST", pathCampaigns, noticeJSON), 201, `"status":"ACCEPTED"`, `"name":"双11"`).Header.Get("Location")
	theirs := has(t, h.call("POST", pathCampaigns, noticeJSON, "X-Test-Partner", "other"), 201, `"status":"PARTIAL"`, `"tps":300`).Header.Get("Location")
	for _, foreign := range []string{theirs, pathCampaigns + "/" + journal.CampaignID{}.String(), pathCampaigns + "/7"} {
		has(t, h.call("GET", foreign, ""), 404, "no such campaign")
		has(t, h.call("DELETE", foreign, ""), 404, "no such campaign")
	}
	h.moveTo("2027-11-12 12:10:00")
	h.create("a")
	if r := has(t, h.call("POST", pathCampaigns, noticeJSON), 201, `"offered":1,`); r.Header.Get(headerReplayed) != "true" || r.Header.Get("Location") != path {
		t.Errorf("a repeat after the start has %v", r.Header)
	}
	has(t, h.call("DELETE", path, ""), 204)
	has(t, h.call("DELETE", path, ""), 204)
	has(t, h.call("GET", path, ""), 200, `"status":"CANCELLED"`, `"cancelledAt":"2027-11-12T04:10:00.000Z"`)
	later := h.post(pathCampaigns, noticeWith("11-12", "12-31")).text(t, "campaignId")
	listed := func(want ...string) {
		t.Helper()
		var got struct{ Campaigns []struct{ CampaignID string } }
		if err := json.Unmarshal(h.call("GET", pathCampaigns, "").body, &got); err != nil || fmt.Sprint(got.Campaigns) != "[{"+strings.Join(want, "} {")+"}]" {
			t.Errorf("%v, %v; want %v", got, err, want)
		}
	}
	listed(later, strings.TrimPrefix(path, pathCampaigns+"/"))
	h.moveTo("2027-12-20 12:00:00")
	listed(later)
}

func TestCampaign_IsProposedWhileTheCapacityIsNotKnown(t *testing.T) {
	has(t, newSaleFixture(t, 0).call("POST", pathCampaigns, noticeJSON), 201, `"status":"PROPOSED"`, `"tps":0}]`)
}

func TestCampaign_TimesAreThoseOfDayIfTheJournalsTimeIsWrong(t *testing.T) {
	h := newSaleFixture(t, 1000)
	h.bank.excused = time.Hour
	has(t, h.call("POST", pathCampaigns, noticeJSON), 201, `"start":"2027-11-12T04:00:00.000Z"`)
	h.moveTo("2027-11-12 11:00:00")
	has(t, h.call("GET", pathCapacity, ""), 200, `"grantedTps":500,"recent`)
}

func TestCampaign_ABadNoticeNamesFieldAndLimitAndChangesNothing(t *testing.T) {
	h := newSaleFixture(t, 1000)
	f := func(want string, pairs ...string) {
		t.Helper()
		has(t, h.call("POST", pathCampaigns, noticeWith(pairs...)), 400, want)
	}
	const step = `{"tps":500}`
	f("name: is required", `"name"`, `"x"`)
	f("name: has 71 characters; 1 to 70", "双11", strings.Repeat("双", 71))
	f("name: contains a control", "双11", `a\u202e`)
	f("name: is given twice", `"name"`, `"name":"a","name"`)
	f("start: is not an RFC 3339 time", "2027-11-12T12:00:00+08:00", "2027-11-12 12:00")
	f("start: is not an RFC 3339 time", `"2027-11-12T12:00:00+08:00"`, "1")
	f("start is in the past", "2027-11-12T12:00", "2027-11-11T11:00")
	f("start is in the past", "2027-11-12T12:00", "0001-11-11T11:00")
	f("at most 120 days before; by the bank's clock it is 2027-11-11T04:00:00.000Z", "2027", "2028")
	f("end is not after start", "12:30", "12:00")
	f("end is more than 31 days after start", "11-12T12:30", "12-14T12:30")
	f("expectedTps: has no steps; give 1 to 96", step, "")
	f("expectedTps: has more than 96 steps", step, strings.Repeat(`{"from":"2027-11-12T04:00:00Z","tps":1},`, 96)+step)
	f("expectedTps: must be an array", "["+step+"]", "500")
	f("expectedTps[0]: must be an object", step, "500")
	f("expectedTps[0].tps: is required", step, "{}")
	f("expectedTps[0].tps: must be a number from 0 to 10000000", "500", `"500"`)
	f("expectedTps[0].tps: is -1; give a number from 0 to 10000000", "500", "-1")
	f("expectedTps[0].tps: is 1e999;", "500", "1e999")
	f("expectedTps[0].tps: is 0.5; give whole payments", "500", "0.5")
	f("expectedTps[0].from: must be the same time as start", step, `{"from":"2027-11-12T04:01:00Z","tps":1}`)
	f("expectedTps[1].from: is required", step, step+","+step)
	f("expectedTps[1].from must be after the step before it, and before end", step, step+`,{"from":"2027-11-12T04:30:00Z","tps":1}`)
	f("expectedMandateShare: is 50; give a number from 0 to 1", "]}", `],"expectedMandateShare":50}`)
	has(t, h.call("POST", pathCampaigns, noticeWith("]}", `],"expectedMandateShare":0.5}`), "X-Test-Partner", "other"), 400, "may not use mandates")
	has(t, h.call("POST", pathCampaigns, noticeJSON, "Idempotency-Key", ""), 400, "Idempotency-Key: is required")
	if s := h.bank.machine.Schedule(); len(s.Campaigns) > 0 {
		t.Errorf("stored: %+v", s.Campaigns)
	}
}

func TestCampaign_SaysWhatIsNotKnown(t *testing.T) {
	h := newSaleFixture(t, 1000)
	path := h.post(pathCampaigns, noticeJSON).Header.Get("Location")
	h.bank.blind = cluster.ErrStale
	if r := has(t, h.call("GET", path, ""), 200); r.Header.Get(headerWarning) != warningStale {
		t.Errorf("without a leader: %v", r.Header)
	}
	has(t, h.call("GET", pathCampaigns+"/"+someUUID, ""), 503, "ask again")
	h.bank.fails(0, cluster.ErrUnknown)
	has(t, h.call("POST", pathCampaigns, noticeJSON), 503, "not known whether the call took effect")
	has(t, h.call("DELETE", path, ""), 503, "not known whether the call took effect")
	h.bank.fails(0, cluster.ErrNoLeader)
	has(t, h.call("POST", pathCampaigns, noticeJSON), 503, "nothing was done")

	old := newMandateFixture(t)
	old.bank.fails(journal.NotUpgraded, nil)
	has(t, old.call("POST", pathCampaigns, noticeJSON), 503, `"reason":"upgrading"`)
	has(t, old.call("GET", pathCampaigns, ""), 503, `"reason":"capacity"`)
}

func FuzzReadNotice(f *testing.F) {
	f.Add([]byte(noticeJSON))
	f.Add([]byte(noticeWith(`{"tps":500}]`, `{"tps":6e2,"x":[{}]},{"from":"2027-11-12T04:10:00.5Z","tps":0}],"expectedMandateShare":0.3333`)))
	f.Fuzz(func(t *testing.T, body []byte) {
		notice, err := readNotice(body)
		if field := new(fieldError); err != nil {
			if !errors.As(err, &field) || !json.Valid(appendJSON(nil, field.detail)) {
				t.Fatalf("the error cannot be shown: %q", err)
			}
			return
		}
		if !json.Valid(body) || len(notice.Steps) == 0 || len(notice.Steps) > journal.CampaignSteps || notice.MandateShare > journal.ShareWhole {
			t.Fatalf("accepted %q as %v", body, notice)
		}
	})
}
