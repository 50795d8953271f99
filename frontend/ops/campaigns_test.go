package ops

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
)

const (
	saleID  = "6b3b9ae5-7c38-884e-910e-48a919f43b74"
	otherID = "b5f3d4fd-305f-88b9-8cba-95c9580a330e"
)

func (j *journalBank) CampaignsSeen(q journal.CampaignQuery) ([]journal.Campaign, error) {
	if all, possible := j.m.FindCampaigns(q); possible {
		return all, nil
	}
	return nil, cluster.ErrNoCampaigns
}

func (j *journalBank) CampaignDecided(id journal.CampaignID, grants []uint32) (journal.Campaign, bool) {
	return j.m.Decided(id, grants)
}

func (j *journalBank) CampaignRoom(id journal.CampaignID) []uint32 { return j.m.Room(id) }

func (j *journalBank) CoreCapacity() uint32 { return j.m.CoreCapacity() }

// announce gives partner 1's notice of a sale with steps of ten minutes.
func (j *journalBank) announce(text string, in time.Duration, tps ...uint32) {
	j.t.Helper()
	id, _ := journal.ParsePaymentID(text)
	c := &command.NoticeCampaign{CampaignId: id[:], RequestHash: id[:], Partner: 1, Name: "<i>双11</i>", EndMs: int64(j.now) + in.Milliseconds()}
	for _, rate := range tps {
		c.Steps, c.EndMs = append(c.Steps, &command.CampaignStep{FromMs: c.EndMs, Tps: rate}), c.EndMs+600_000
	}
	j.must(&journal.Command{Body: &command.Command_NoticeCampaign{NoticeCampaign: c}})
}

func (j *journalBank) stateCapacity(perSecond uint32) {
	j.must(&journal.Command{Body: &command.Command_PutPolicy{PutPolicy: &command.PutPolicy{
		Fence: j.m.Policy().Version, Shares: make([]uint32, journal.PolicyClasses), CoreCapacity: &perSecond, Reason: "measured", Operator: "ann", Detail: "capacity",
	}}})
}

func campaignPort(t *testing.T) (http.Handler, *journalBank) {
	j, levers := newJournalBank(t), newFakeSettings()
	return changedPort(t, io.Discard, nil, three(), func(c *Config) { c.Bank, c.Levers, c.Plans, c.Campaigns = j, levers, fakePlanner{j, levers}, j }), j
}

const (
	campaignsPath = "/api/v1/campaigns"
	campaignPath  = campaignsPath + "/{campaign}"
)

func checkCampaignContract(c *contract) {
	h, j := campaignPort(c.t)
	c.check(h, "GET", campaignsPath, "", "", 200) // before counting has begun
	c.check(h, "GET", campaignsPath, "?days=-1", "", 400)
	c.check(h, "GET", campaignsPath, "?partner=9", "", 400)
	j.stateCapacity(1000)
	j.announce(saleID, time.Hour, 900, 100)
	for _, call := range [][3]string{
		{"GET", campaignsPath}, {"GET", campaignPath}, {"POST", campaignPath + "/grant", `{"tps":[5],"reason":"x"}`}, {"POST", campaignPath + "/cancel", `{"reason":"x"}`},
	} {
		method, path, body := call[0], call[1], call[2]
		c.check(h, method, path, "", body, 401, "Authorization", "Bearer x")
		c.check(h, method, path, "", body, 403, "Host", "rebound.example")
		c.check(clusterPort(c.t, &fakeBank{worker: true}, three()), method, path, "", body, 404)
		if path != campaignsPath {
			for reference, status := range map[string]int{"7": 400, otherID: 404, journal.CampaignID{}.String(): 404} {
				c.reference = reference
				c.check(h, method, path, "", body, status)
			}
			c.reference = ""
		}
		if j.err = cluster.ErrNoLeader; method == "POST" {
			c.check(h, method, path, "", body, 503)
		}
		j.err = nil
		c.check(h, method, path, "", body, 200)
	}
	c.check(h, "GET", campaignsPath, "?partner=1&days=0", "", 200)
	c.check(h, "POST", campaignPath+"/grant", "", `{"anew":true,"reason":"x"}`, 409)
	c.check(h, "POST", campaignPath+"/cancel", "", `{"reason":"x"}`, 409)
}

func TestCampaign_AProposedOneIsAdvisedUntilItIsGranted(t *testing.T) {
	h, j := campaignPort(t)
	c := &contract{t: t, spec: document(t), seen: map[string]bool{}}
	grant := func(query, fields string, status int, texts ...string) {
		t.Helper()
		saysAll(t, c.check(h, "POST", campaignPath+"/grant", query, `{"reason":"x"`+fields+`}`, status), texts...)
	}
	advice := func(texts ...string) {
		t.Helper()
		saysAll(t, c.check(h, "GET", "/api/v1/status", "", "", 200), texts...)
	}
	grants := func(want ...uint32) {
		t.Helper()
		if steps := j.m.Schedule().Campaigns[0].Steps; !slices.Equal([]uint32{steps[0].Granted, steps[1].Granted}, want) {
			t.Errorf("%+v, want %v", steps, want)
		}
	}
	j.announce(saleID, time.Hour, 900, 100)
	advice("netbank campaign grant "+saleID+" --anew", "--core-capacity")
	grant("", `,"anew":true`, 409, "capacity is not known")
	grant("", ``, 400, "or neither")
	grant("", `,"tps":[1],"anew":true`, 400, "both tps and anew")
	grant("", `,"tps":[1,2,3]`, 400, "tps has 3 rates", "steps is 2")
	grant("", `,"tps":[1,-2]`, 400, "rate -2", "0 to 10000000")
	grant("?dryRun=1", `,"tps":[900]`, 200, "is ACCEPTED instead of PROPOSED", "may overbook")
	grants(0, 0)

	j.stateCapacity(1000)
	advice("waits for a grant", "!--core-capacity")
	grant("", `,"anew":true`, 200, "is PARTIAL instead of PROPOSED", "800 payments a second are granted instead of 0; 900 were asked", "!Warning")
	grants(800, 100)
	advice("!waits for a grant")
	j.announce(otherID, 70*time.Minute, 400)
	if w := send(h, "POST", "/api/v1/campaigns/"+otherID+"/grant", token, `{"reason":"x","anew":true}`); w.Code != 200 {
		t.Fatal(w.Body)
	}
	grant("", `,"tps":[800,401]`, 200, "stays PARTIAL", "there is room for 400 payments", "!room for 800")
	grants(800, 401)
	if acts := j.m.Acts(1); acts[0].Verb != journal.VerbCampaignGrant || acts[0].Detail != saleID {
		t.Errorf("%+v", acts)
	}
}

func TestCampaign_AnOutageIsNamedAsTheReasonForNoGrant(t *testing.T) {
	h, j := campaignPort(t)
	j.stateCapacity(1000)
	plan := shippedPlans()[0] // maintenance
	j.must(&journal.Command{Body: &command.Command_ActivatePlan{ActivatePlan: &command.ActivatePlan{
		Plan: plan.Message(), StartMs: int64(j.now) + 3600_000, EndMs: int64(j.now) + 7200_000, Reason: "core", Operator: "ann",
	}}})
	j.announce(saleID, time.Hour, 100)
	sendAs(t, h, "ann", "GET", campaignsPath+"/"+saleID, "", 200, `"outage":true`, `"shortfalls":[{"what":"outage"`)
	sendAs(t, h, "ann", "POST", campaignsPath+"/"+saleID+"/grant?dryRun=1", `{"tps":[5],"reason":"x"}`, 200, "meets a planned outage")
}

func TestCampaign_TheAdviceIsTranslated(t *testing.T) {
	j := newJournalBank(t)
	for i := range campaignsAdvised + 1 {
		j.announce(fmt.Sprint(i)+saleID[1:], time.Hour, 1)
	}
	all := (&port{Config: Config{Plans: fakePlanner{bank: j}, Campaigns: j}}).campaignAdvice()
	if len(all) != campaignsAdvised+2 || slices.ContainsFunc(all, func(p *phrase.Phrase) bool { return phrase.Catalog()[p.Key].Chinese == "" }) {
		t.Errorf("%q", all)
	}
}

func TestCalendar_DrawsSumsAndOffersActions(t *testing.T) {
	a := newActionBank(t)
	a.ann.open("/calendar").shows(200, "No partner has announced", "capacity is not known")
	a.announce(saleID, time.Hour, 600, 300)
	a.ann.open("/calendar").shows(200, "A campaign waits for a grant", "<i>双11</i>")
	a.ann.preview("grant-campaign?campaign="+saleID).shows(409, "Enter a rate")
	for _, rates := range []string{"1,000", "1+000", "-1", "x", "1,2,3", ",", "10000001"} {
		a.ann.preview("grant-campaign?campaign="+saleID+"&tps="+rates).shows(409, "Steps of this campaign: 2")
	}
	a.stateCapacity(1000)
	a.ann.preview("grant-campaign?campaign="+saleID).shows(200, "600 asked 0 600", "--anew").confirm("known").shows(200, "Done")
	a.announce(otherID, time.Hour, 400)
	a.ann.preview("grant-campaign?tps=400&campaign="+otherID).shows(200, "there is room for 200").confirm("agreed").shows(200, "Done")

	a.ann.open("/calendar?campaign="+saleID).shows(200, "Core's capacity: 1,000", "600 600 400")
	var bars []string
	for _, found := range regexp.MustCompile(`<rect class="(\w+)"[^>]* height="([\d.]+)%`).FindAllStringSubmatch(a.ann.page[:strings.Index(a.ann.page, `class="lanes"`)], -1) {
		bars = append(bars, found[1]+" "+found[2])
	}
	// The axis ends at 1,200.
	if got := strings.Join(bars, ", "); got != "asked 83.33, asked 25.00, overbooked 83.33, granted 25.00" || strings.Contains(a.ann.page, "<i>双") {
		t.Errorf("the bars are %s, or a name is markup", got)
	}
	a.ann.preview("cancel-campaign?campaign="+otherID).confirm("off").shows(200, "Done")
	if a.ann.open("/calendar?days=7"); a.ann.hasLink("/actions/grant-campaign?campaign="+otherID) || !a.ann.hasLink("/actions/grant-campaign?campaign="+saleID) || strings.Contains(a.ann.page, `<rect class="overbooked"`) {
		t.Errorf("after a cancellation: %s", a.ann.page)
	}
	a.ann.preview("cancel-campaign?campaign="+otherID).shows(409, "has ended")
	a.ann.open("/calendar?campaign=7").shows(400, "36 characters")
}

func TestCampaign_ALaterOutageSaysHowToGrantAnew(t *testing.T) {
	h, j := campaignPort(t)
	j.stateCapacity(1000)
	j.announce(saleID, time.Hour, 100)
	sendAs(t, h, "ann", "POST", "/api/v1/plans/maintenance/activate?dryRun=1", `{"fence":0,"forSeconds":7200,"reason":"core"}`,
		200, "双11", "netbank campaign grant "+saleID+" --anew")
}
