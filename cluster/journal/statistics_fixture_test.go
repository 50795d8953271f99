package journal

import (
	"os"
	"testing"

	"netbank/cluster/journal/command"
)

const (
	fixtureStatistics  = "testdata/journal-v16-statistics"
	snapshotStatistics = "testdata/snapshot-v12.bin"
)

// recordStatistics extends the recorded journal by everything that version 16 has added.
func recordStatistics(t *testing.T) {
	recordOn(t, fixtureMandates, fixtureStatistics, func(b *bank, apply func(body any)) {
		b.count = 1000 // earlier fixtures have used the first idempotency keys
		b.now += minute - b.now%minute
		apply(&command.StartStatistics{UtcOffset: int32(beijing)})
		stated := policy(b.m.Policy().Version)
		stated.CoreCapacity = new(uint32(1000))
		apply(stated)
		apply(&command.RecordCoreProfile{Alone: 3700, Calls: 8, Rate: 10_000})
		apply(&command.RecordNodeCapacity{SignIns: 100, Fixed: 3, WorkersMax: 8, LeadMs: int64(10 * minute)})
		storm := stormPlan()
		apply(&command.PutPlan{Plan: storm.Message(), Reason: "agreed", Operator: "ann"})
		proposed := b.activation(storm, 0, hour)
		proposed.Approval = true
		apply(proposed)
		apply(&command.ApprovePlan{Number: b.m.Schedule().Pending.Number, Operator: "ben"})
		apply(b.activation(outagePlan(), day, hour))
		apply(b.activation(outagePlan(), 2*day, hour))
		apply(&command.DeactivatePlan{Number: b.m.Schedule().Fence, Reason: "postponed", Operator: "ann"})
		var notices [2]*command.NoticeCampaign
		for i := range notices {
			notices[i] = b.notice(1, 0, 500, 300, 600)
			apply(notices[i])
		}
		apply(&command.DecideCampaign{CampaignId: notices[1].CampaignId, Grants: []uint32{300, 250}, Reason: "tested", Operator: "ann"})
		var mandate MandateID
		for _, m := range b.m.MandatesOf(1) {
			mandate = m.ID
		}
		paid := b.debiting(mandate, 10_00)
		apply(paid)
		b.now += 30
		apply(settle(PaymentID(paid.PaymentId), approved, "00"))
		refused := b.creation(1600)
		apply(refused)
		apply(refusalOf(PaymentID(refused.PaymentId)))
		b.now += minute
		apply(minuteRecord(b.now-b.now%minute-minute, ConditionBusy))
		apply(&command.CancelCampaign{CampaignId: notices[0].CampaignId, Partner: 1})
		apply(&command.NoteBackup{})
		apply(&command.OutboxDone{Partner: 1, Delivery: command.Delivery_DELIVERY_GONE})
		apply(&command.ResumeWebhooks{Partner: 1, Reason: "mended", Operator: "ann"})
		apply(&command.ResendNotice{Partner: 1, PaymentId: paid.PaymentId, Reason: "lost", Operator: "ann"})
		apply(b.debiting(mandate, 10_00))
	})
	if err := os.WriteFile(snapshotStatistics, snapshotOf(t, replayed(t, fixtureStatistics)).Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalAndSnapshotOfVersion16(t *testing.T) {
	if *record {
		recordStatistics(t)
	}
	again := replayedAndRestored(t, fixtureStatistics, snapshotStatistics)
	s, total := again.Schedule(), again.Statistics().Total()
	if sum := total.Sum(); sum.Created != 3 || sum.Of(GroupSettled) != 1 || sum.Refusals() != 1 {
		t.Errorf("the recorded totals are %+v", sum)
	}
	if campaigns := again.Statistics().Campaigns(1, 0, stampMax); len(campaigns) != 2 || s.Active().Approver != "ben" || len(s.Activations) != 2 || again.Wishes().Workers.Floor != 4 {
		t.Errorf("the recorded schedule is %+v, with the campaigns %+v and the targets %+v", s, campaigns, again.Wishes())
	}
}
