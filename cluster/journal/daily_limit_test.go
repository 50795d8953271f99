package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

// The offsets of Berlin. In 2011 its clocks went forward on 27 March and back on 30 October, each at 01:00 UTC.
const (
	winter UTCOffset = 1 * 60 * 60
	summer UTCOffset = 2 * 60 * 60
)

// minuteAt is the record of the minute that has just ended, by a leader with that offset.
func (b *bank) minuteAt(offset UTCOffset) *command.RecordMinute {
	c := minuteRecord(b.now-b.now%minute-minute, ConditionOpen)
	c.UtcOffset = int32(offset)
	return c
}

func (b *bank) ownLimit(offset UTCOffset, minor int64) *command.SetDailyLimit {
	c := b.dailyLimit(minor)
	c.UtcOffsetS = int32(offset)
	return c
}

// zonedBank is a bank in which customer 1 has a mandate, and may be limited to 100.00 a day.
type zonedBank struct {
	*bank
	mandate MandateID
	offset  UTCOffset
	refusal Reason
}

func newZonedBank(t *testing.T, offset UTCOffset) *zonedBank {
	b, mandate := withMandate(t)
	b.must(Done, &command.StartStatistics{UtcOffset: int32(offset), Statements: true})
	return &zonedBank{bank: b, mandate: mandate, offset: offset, refusal: ReasonCustomerLimit}
}

// at moves to a moment, whose offset the leader then records.
func (b *zonedBank) at(local string) *zonedBank {
	b.t.Helper()
	b.now = moment(local)
	b.offset = UTCOffset((moment(local[:len("2006-01-02T15:04:05")]+"Z") - b.now) / second)
	b.must(Done, b.minuteAt(b.offset))
	b.restart()
	return b
}

// spendsRest checks that exactly this much is left of the limit, also by what the pages are told.
func (b *zonedBank) spendsRest(minor int64) {
	b.t.Helper()
	c, _ := b.m.CustomerByID(1)
	for _, l := range c.DailyLimits {
		if left := l.Left(b.now); left != minor {
			b.t.Errorf("the customer is shown that %d are left, want %d", left, minor)
		}
	}
	for _, h := range c.Headroom {
		if left := h.Left(LimitDay, b.now); left != minor {
			b.t.Errorf("the customer is shown that %d are left of the bank's limit, want %d", left, minor)
		}
	}
	b.debit(b.mandate, minor+1, b.refusal)
	if minor > 0 {
		b.settled(b.debit(b.mandate, minor, ReasonNone))
	}
}

func forEachDailyLimit(t *testing.T, offset UTCOffset, test func(*zonedBank)) {
	t.Run("own", func(t *testing.T) {
		b := newZonedBank(t, offset)
		b.must(Done, b.ownLimit(offset, 100_00))
		test(b)
	})
	t.Run("bank", func(t *testing.T) {
		b := newZonedBank(t, offset)
		b.refusal = ReasonBankDayLimit
		b.must(Done, limiting(AllTiers, LimitDay, 100_00))
		test(b)
	})
}

func TestDailyLimit_FollowsTheBankWhenDaylightSavingTimeEnds(t *testing.T) {
	forEachDailyLimit(t, summer, func(b *zonedBank) {
		b.at("2011-10-30T00:30:00+02:00").spendsRest(100_00)
		b.at("2011-10-30T02:01:00+01:00").spendsRest(0)
		b.at("2011-10-30T23:30:00+01:00").spendsRest(0)
		b.at("2011-10-31T00:00:00+01:00").spendsRest(100_00)
		b.at("2011-10-31T23:30:00+01:00").spendsRest(0)
	})
}

func TestDailyLimit_FollowsTheBankWhenDaylightSavingTimeBegins(t *testing.T) {
	forEachDailyLimit(t, winter, func(b *zonedBank) {
		b.at("2011-03-26T23:30:00+01:00")
		yesterdays := b.doubted(b.debit(b.mandate, 100_00, ReasonNone))
		b.at("2011-03-27T03:01:00+02:00").spendsRest(100_00)
		b.reverse(yesterdays)
		b.at("2011-03-27T23:30:00+02:00").spendsRest(0)
		b.at("2011-03-28T00:00:00+02:00").spendsRest(100_00)
		b.at("2011-03-28T01:30:00+02:00").spendsRest(0)
	})
}

// As in Santiago. The journal learns of the change a minute late, when it has begun the next day.
func TestDailyLimit_OpensNoDayTwiceWhenTheClocksGoBackAtMidnight(t *testing.T) {
	forEachDailyLimit(t, -3*60*60, func(b *zonedBank) {
		b.at("2011-05-08T00:00:30-03:00").spendsRest(100_00)
		b.at("2011-05-07T23:01:30-04:00").spendsRest(0)
		b.at("2011-05-08T12:00:00-04:00").spendsRest(0)
		b.at("2011-05-09T00:00:00-04:00").spendsRest(100_00)
	})
}

func TestDailyLimit_ThatIsSetOnTheLongDayCountsItsFirstHour(t *testing.T) {
	f := func(earlierLimit bool) {
		t.Helper()
		b := newZonedBank(t, summer)
		if earlierLimit {
			b.must(Done, b.ownLimit(summer, 200_00))
		}
		b.at("2011-10-30T00:30:00+02:00")
		b.debit(b.mandate, 60_00, ReasonNone)
		b.at("2011-10-30T12:00:00+01:00").must(Done, b.ownLimit(winter, 100_00))
		b.spendsRest(40_00)
	}
	f(false)
	f(true)
}

func TestDailyLimit_KeepsItsOffsetUntilAllCoordinatorsAreUpgraded(t *testing.T) {
	b := newZonedBank(t, summer)
	b.must(Done, b.ownLimit(summer, 100_00))
	b.now = moment("2011-10-31T12:00:00+01:00")
	b.inBatchOf(VersionLanes, b.minuteAt(winter))
	b.spendsRest(100_00)
	b.now = moment("2011-10-31T23:30:00+01:00")
	b.debit(b.mandate, 100_00, ReasonNone)
	b.at("2011-10-31T23:40:00+01:00").spendsRest(0)
}
