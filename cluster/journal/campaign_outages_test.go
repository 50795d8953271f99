package journal

import (
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

func TestCampaign_GetsNoGrantForAnOutage(t *testing.T) {
	b := statedBank(t)
	earlier := b.alone(b.notice(1, day-10*minute, 0, 20, 20), CampaignAccepted, 20, 20)
	b.must(Done, b.activation(outagePlan(), day, hour))
	b.must(Done, b.activation(stormPlan(), 2*day, hour))

	inside := b.alone(b.notice(1, day+minute, 0, 40), CampaignRejected, 0)
	around := b.alone(b.lasting(b.notice(2, day-minute, 0, 40), 2*hour), CampaignPartial, 40, 0, 40)
	if steps := b.campaignOf(around).Steps; steps[1].From != b.now+day || steps[2].From != b.now+day+hour || steps[1].Asked != 40 {
		t.Errorf("the steps are %+v", steps)
	}
	b.alone(b.notice(2, day+hour, 0, 40), CampaignAccepted, 40)
	b.alone(b.notice(2, 2*day, 0, 40), CampaignAccepted, 40) // not every plan is an outage
	if room := b.m.Room(CampaignID(inside.CampaignId)); !slices.Equal(room, []uint32{0}) {
		t.Errorf("there is room for %v", room)
	}
	b.agree(earlier)
	b.grants(earlier, CampaignPartial, 20, 0)

	full := b.notice(2, day-5*minute, 0, slices.Repeat([]uint32{1}, CampaignSteps)...)
	b.must(Done, full)
	if steps := b.campaignOf(full).Steps; len(steps) != CampaignSteps || steps[0].Granted != 0 || steps[7].Granted != 1 {
		t.Errorf("%d steps, which begin with %+v", len(steps), steps[:8])
	}

	old := b.notice(2, day-minute, 0, 40)
	b.inBatchOf(VersionSecurity, old)
	b.grants(old, CampaignAccepted, 40)
}

const fixtureOutages = "testdata/journal-v20-outages"

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalOfAnOutageAndASyncedPasskey(t *testing.T) {
	if *record {
		recordOn(t, fixtureQueue, fixtureOutages, func(b *bank, apply func(body any)) {
			apply(b.activation(outagePlan(), 50*day, hour))
			apply(b.lasting(b.notice(1, 50*day-minute, 0, 1), 2*hour))
			apply(customer(201, "mei.lin"))
			apply(&command.SignIn{Customer: 201})
			key := enrolment("k", 1, 1)
			key.Customer = 201
			apply(key)
			b.now += second
			in := passkeySignIn("k", 0, b.now)
			in.Customer, in.Synced = 201, true
			apply(in)
		})
	}
	all := replayed(t, fixtureOutages).Schedule().Campaigns
	if c := all[len(all)-1]; c.Status != CampaignPartial || len(c.Steps) != 3 {
		t.Errorf("the recorded campaign is %+v", c)
	}
}
