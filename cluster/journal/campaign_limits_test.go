package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

// statedBank has two partners, and a core that can do 1,000 payments a second.
func statedBank(t *testing.T) *bank {
	b := countingBank(t, 2026, 11, 1, 10, 0)
	b.must(Done, partner(2))
	stated := policy(b.m.Policy().Version)
	stated.CoreCapacity = new(uint32(1000))
	b.must(Done, stated)
	return b
}

func (b *bank) lasting(c *command.NoticeCampaign, length Millis) *command.NoticeCampaign {
	c.EndMs = c.Steps[0].FromMs + int64(length)
	return c
}

// alone checks how a notice is answered without an operator.
func (b *bank) alone(c *command.NoticeCampaign, status CampaignStatus, want ...uint32) *command.NoticeCampaign {
	b.t.Helper()
	b.must(Done, c)
	b.grants(c, status, want...)
	return c
}

func (b *bank) agree(c *command.NoticeCampaign) {
	b.t.Helper()
	b.must(Done, &command.DecideCampaign{CampaignId: c.CampaignId, Reason: "agreed", Operator: "ann"})
}

func TestCampaign_ALargeOneWaitsForAnOperator(t *testing.T) {
	b := statedBank(t)
	large := b.alone(b.notice(1, day, 0, 100, 501), CampaignProposed, 0, 0)
	b.alone(b.notice(2, day, 0, 300, 300), CampaignAccepted, 300, 300) // it has booked nothing
	b.alone(b.notice(2, day+15*minute, 0, 201), CampaignProposed, 0)
	b.alone(b.notice(2, day+20*minute, 0, 500), CampaignAccepted, 500)
	b.agree(large)
	b.grants(large, CampaignPartial, 100, 500)

	agreed := b.alone(b.notice(1, 2*day, 0, 600), CampaignProposed, 0)
	b.agree(agreed)
	b.alone(b.notice(1, 2*day, 0, 1), CampaignProposed, 0)
	b.alone(b.notice(1, 2*day+10*minute, 0, 500), CampaignAccepted, 500)
	b.alone(b.notice(2, 2*day, 0, 900), CampaignPartial, 200) // what it gets counts, not what it asks for
}

func TestCampaign_SendingItAgainDoesNotUndoAnOperatorsCancellation(t *testing.T) {
	b := statedBank(t)
	first := b.alone(b.notice(1, day, 0, 40), CampaignAccepted, 40)
	b.must(Done, &command.CancelCampaign{CampaignId: first.CampaignId, Reason: "too much", Operator: "ann"})
	b.alone(b.notice(1, day, 0, 40), CampaignProposed, 0)
	b.alone(b.notice(2, day, 0, 40), CampaignAccepted, 40)
	b.alone(b.notice(1, 2*day, 0, 40), CampaignAccepted, 40)
}

func TestCampaign_ALongOneWaitsForAnOperator(t *testing.T) {
	b := statedBank(t)
	f := func(partner uint32, in, length Millis, status CampaignStatus) *command.NoticeCampaign {
		t.Helper()
		return b.alone(b.lasting(b.notice(partner, in, 0, 1), length), status, uint32(bit(status == CampaignAccepted)))
	}
	b.agree(f(1, 0, AutomaticFor+1, CampaignProposed))
	f(1, day+1, 12*hour, CampaignAccepted)
	second := f(1, 20*day, 12*hour, CampaignAccepted)
	f(1, 10*day, 1, CampaignProposed)
	f(2, 10*day, AutomaticFor, CampaignAccepted)
	f(1, 51*day, AutomaticFor, CampaignAccepted)

	b.pass(20*day + 2*hour)
	b.must(Done, &command.CancelCampaign{CampaignId: second.CampaignId, Partner: 1})
	f(1, 0, 10*hour+1, CampaignProposed) // 12 hours have run to their end, and 2 until they were cancelled
	f(1, 0, 10*hour, CampaignAccepted)
}

func TestCampaign_ManyEmptyOnesDoNotMakeTheBankForgetALongOne(t *testing.T) {
	b := statedBank(t)
	long := b.alone(b.lasting(b.notice(1, 0, 0, 1), AutomaticFor), CampaignAccepted, 1)
	b.pass(AutomaticFor)
	ended := b.campaignOf(b.alone(b.lasting(b.notice(1, 0, 0, 0), 1), CampaignAccepted, 0))
	for i := range CampaignsKept - 1 { // stored directly, because each notice reads all of them
		ended.ID[0], ended.ID[1], ended.ID[2] = byte(i), byte(i>>8), ^long.CampaignId[2]
		b.m.set(campaignKey(1, ended.ID), ended.Encode())
	}
	b.pass(second)
	if _, kept := b.m.Campaign(1, CampaignID(long.CampaignId)); kept {
		t.Fatal("the long one is still stored")
	}
	b.alone(b.notice(1, 0, 0, 1), CampaignProposed, 0)
}

func TestCampaign_AnOlderBatchNeedsNoOperator(t *testing.T) {
	b := statedBank(t)
	c := b.lasting(b.notice(1, 0, 0, 800), CampaignFor)
	if _, _, err := b.m.Apply(1, &Batch{Version: VersionQueue, Term: 1, Commands: []*Command{wrap(named("command", "old"), c)}}, nil, nil); err != nil {
		t.Fatal(err)
	}
	b.grants(c, CampaignAccepted, 800)
}
