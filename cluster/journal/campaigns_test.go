package journal

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"netbank/cluster/journal/command"
)

// saleBank has three partners and a core that has sustained 1,000 payments a second at four in the morning. Partner 3 has
// had 150 a second at ten, which is the time of day now.
func saleBank(t *testing.T, workersMax uint32) *bank {
	b := countingBank(t, 2026, 11, 1, 4, 0)
	b.must(Done, partner(2))
	b.must(Done, partner(3))
	for range SustainedMinutes {
		b.carry(3, 1000)
	}
	b.pass(6 * hour)
	b.carry(3, 150)
	b.pass(2*day - (b.now % hour))
	b.must(Done, &command.RecordNodeCapacity{SignIns: 100, Fixed: 3, WorkersMax: workersMax, LeadMs: int64(10 * minute)})
	return b
}

// notice announces steps of ten minutes each.
func (b *bank) notice(partner uint32, in Millis, mandateShare uint32, tps ...uint32) *command.NoticeCampaign {
	name := fmt.Sprint("sale ", b.count)
	c := &command.NoticeCampaign{
		CampaignId: named("campaign", name), RequestHash: named("request", name), Partner: partner, Name: name, MandateShare: mandateShare, EndMs: int64(b.now + in),
	}
	for _, rate := range tps {
		c.Steps = append(c.Steps, &command.CampaignStep{FromMs: c.EndMs, Tps: rate})
		c.EndMs += int64(10 * minute)
	}
	return c
}

func (b *bank) campaignOf(c *command.NoticeCampaign) Campaign {
	b.t.Helper()
	campaign, ok := b.m.Campaign(PartnerID(c.Partner), CampaignID(c.CampaignId))
	if !ok {
		b.t.Fatalf("%s is not there", c.Name)
	}
	return campaign
}

// grants checks a campaign's status and the grant of each step.
func (b *bank) grants(c *command.NoticeCampaign, status CampaignStatus, want ...uint32) Campaign {
	b.t.Helper()
	campaign := b.campaignOf(c)
	var got []uint32
	for _, step := range campaign.Steps {
		got = append(got, step.Granted)
	}
	if campaign.Status != status || !slices.Equal(got, want) {
		b.t.Errorf("%v with %v, want %v with %v", campaign.Status, got, status, want)
	}
	return campaign
}

// answers checks the computed grants of a notice. If they need an operator, one agrees.
func (b *bank) answers(c *command.NoticeCampaign, status CampaignStatus, want ...uint32) Campaign {
	b.t.Helper()
	if b.must(Done, c); b.campaignOf(c).Status == CampaignProposed && status != CampaignProposed {
		b.must(Done, &command.DecideCampaign{CampaignId: c.CampaignId, Reason: "agreed", Operator: "ann"})
	}
	return b.grants(c, status, want...)
}

func TestCampaign_WorkedExample(t *testing.T) {
	f := func(workersMax, grant, nodes uint32) {
		t.Helper()
		b := saleBank(t, workersMax)
		b.answers(b.notice(2, day, 0, 200), CampaignAccepted, 200)
		if c := b.answers(b.notice(1, day, 500, 600), CampaignPartial, grant); 3+c.Steps[0].Workers != nodes || c.Capacity != 1000 {
			t.Errorf("%+v, want %d nodes", c, nodes)
		}
	}
	f(64, 450, 8)
	f(3, 260, 6)
}

func TestCampaign_EachStepIsGrantedWhatIsLeftAtItsTime(t *testing.T) {
	b := saleBank(t, 64)
	b.answers(b.notice(1, day, 0, 100, 650, 0), CampaignAccepted, 100, 650, 0)
	b.answers(b.notice(2, day, 0, 600, 600, 600), CampaignPartial, 550, 0, 600)
	b.answers(b.notice(2, day+5*minute, 0, 10), CampaignRejected, 0)
	b.answers(b.notice(1, day+2*hour, 0, 900), CampaignPartial, 800) // no other traffic at noon
	b.answers(b.notice(1, 18*hour, 0, 900), CampaignRejected, 0)     // partner 3 takes all at four
	b.answers(b.notice(3, 18*hour, 0, 900), CampaignPartial, 800)
}

func TestCampaign_NoticesNeverOverbook(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 33))
	b := saleBank(t, 5)
	for range 40 {
		c := b.notice(1+random.Uint32N(2), day+Millis(random.Int64N(int64(30*minute))), random.Uint32N(1001), random.Uint32N(300), random.Uint32N(300))
		b.do(c)
		if random.IntN(4) == 0 {
			b.do(&command.CancelCampaign{CampaignId: c.CampaignId, Partner: c.Partner})
		}
	}
	most := uint32(0)
	for b.m.Schedule().Due != 0 {
		b.pass(b.m.Schedule().Due - b.now)
		sum := uint32(0)
		for _, g := range b.m.Schedule().Grants() {
			sum += g.Rate
		}
		most = max(most, sum)
	}
	if most != 800-150 {
		t.Errorf("at most %d payments a second were granted at once, want 650", most)
	}
}

func TestCampaign_GetsWorkersAheadAndCountsWhatCame(t *testing.T) {
	b := saleBank(t, 64)
	b.wantWorkers(1)
	c := b.notice(1, 30*minute, 0, 250, 490)
	b.answers(c, CampaignAccepted, 250, 490)
	b.pass(20*minute - 1)
	b.inForce("", 1, LevelNormal)
	b.pass(1)
	b.inForce("", 2, LevelNormal)
	b.pay()
	b.pass(10 * minute)
	b.inForce("", 5, LevelNormal) // for the second step
	b.pay()
	b.create(b.count)
	if got := b.m.Schedule().Weighted(Policy{}, 3).Weights; !reflect.DeepEqual(got, []Weight{{1, 100}}) {
		t.Errorf("with 250 of 1,000 the weights are %v", got)
	}
	b.pass(10 * minute)
	b.pay()
	if got := b.m.Schedule().Weighted(Policy{}, 3).Weights; !reflect.DeepEqual(got, []Weight{{1, 192}}) {
		t.Errorf("with 490 of 1,000 the weights are %v", got)
	}
	running := b.campaignOf(c).Steps
	b.pass(10 * minute)
	b.pay()
	b.inForce("", 1, LevelNormal)
	all := b.m.Statistics().Campaigns(WholeBank, 0, b.now)
	if len(all) != 1 || !slices.Equal(all[0].Steps, running) || len(b.m.Schedule().Campaigns) != 0 {
		t.Fatalf("the campaigns are %+v, and its steps were %+v", all, running)
	}
	if first, second := running[0], running[1]; first.Offered != 2 || first.Settled != 1 || second.Offered != 1 || second.Settled != 1 {
		t.Errorf("the steps are %+v", running)
	}
	b.must(Exists, c)
}

func TestCampaign_WithoutACapacityAnOperatorDecides(t *testing.T) {
	b := countingBank(t, 2026, 11, 1, 10, 0)
	c := b.notice(1, day, 0, 100, 200)
	b.answers(c, CampaignProposed, 0, 0)
	decide := func(want Verdict, grants ...uint32) {
		t.Helper()
		b.must(want, &command.DecideCampaign{CampaignId: c.CampaignId, Grants: grants, Reason: "tested", Operator: "ann"})
	}
	decide(BadCommand, 100)
	decide(Done, 100, 150)
	b.grants(c, CampaignPartial, 100, 150)
	for range SustainedMinutes {
		b.carry(1, 1000)
	}
	decide(Done)
	b.grants(c, CampaignAccepted, 100, 200)
	if acts := b.m.Acts(1); acts[0].Verb != VerbCampaignGrant || acts[0].From != 150 || acts[0].To != 200 {
		t.Errorf("the audit has %+v", acts)
	}
	b.pass(day + 10*minute)
	decide(Done, 50, 50)
	b.grants(c, CampaignPartial, 100, 50) // the first step is over
}

func TestCampaign_CancellingFreesItsGrant(t *testing.T) {
	b := saleBank(t, 64)
	c := b.notice(1, minute, 0, 650)
	b.answers(c, CampaignAccepted, 650)
	b.inForce("", 7, LevelNormal)
	b.must(NotFound, &command.CancelCampaign{CampaignId: c.CampaignId, Partner: 2})
	b.must(BadCommand, &command.CancelCampaign{CampaignId: c.CampaignId})
	b.must(Done, &command.CancelCampaign{CampaignId: c.CampaignId, Partner: 1})
	b.inForce("", 0, LevelNormal)
	b.grants(c, CampaignCancelled, 650)
	b.answers(b.notice(2, minute, 0, 650), CampaignAccepted, 650)
	if _, ok := b.m.Campaign(2, CampaignID(c.CampaignId)); ok {
		t.Error("another partner sees the campaign")
	}
}

func TestCampaign_IsBounded(t *testing.T) {
	b := saleBank(t, 64)
	for range 3 * CampaignsOfPartner {
		c := b.notice(1, day, 0, 1)
		b.must(Done, c)
		b.must(Done, &command.CancelCampaign{CampaignId: c.CampaignId, Partner: 1})
	}
	for range CampaignsOfPartner {
		b.must(Done, b.notice(1, day, 0, 1))
	}
	b.must(TooMany, b.notice(1, day, 0, 1))
	b.must(Done, b.notice(2, day, 0, 1))
	if kept := len(b.m.endedCampaigns(1)); kept != CampaignsOfPartner {
		t.Errorf("%d cancelled campaigns are kept", kept)
	}
}

func TestCampaign_ABadNoticeIsRefusedWithFieldAndLimit(t *testing.T) {
	b := saleBank(t, 64)
	f := func(want string, c *command.NoticeCampaign, spoil func(*command.NoticeCampaign)) {
		t.Helper()
		spoil(c)
		if err := CheckNotice(c, b.now, &b.m.limits); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
		b.must(BadCommand, c)
	}
	asIs := func(*command.NoticeCampaign) {}
	f("expectedTps has 97 steps; give 1 to 96", b.notice(1, day, 0, make([]uint32, 97)...), asIs)
	f("expectedTps has 0 steps", b.notice(1, day, 0), asIs)
	f("start is in the past", b.notice(1, -hour, 0, 1), asIs)
	f("start is 121 days ahead; give notice at most 120", b.notice(1, 121*day, 0, 1), asIs)
	f("expectedMandateShare", b.notice(1, day, 1001, 1), asIs)
	f("expectedTps[1].tps is 10000001; at most 10000000", b.notice(1, day, 0, 1, RateMax+1), asIs)
	f("more than 31 days", b.notice(1, day, 0, 1), func(c *command.NoticeCampaign) { c.EndMs += int64(CampaignFor) })
	f("expectedTps[1].from", b.notice(1, day, 0, 1, 1), func(c *command.NoticeCampaign) { c.Steps[1].FromMs = c.Steps[0].FromMs })
	f("name must be", b.notice(1, day, 0, 1), func(c *command.NoticeCampaign) { c.Name = "a\nb" })

	c := b.notice(1, day, 0, 1)
	b.must(Done, c)
	b.must(Exists, c)
	c.RequestHash = named("request", "another")
	b.must(KeyConflict, c)
}
