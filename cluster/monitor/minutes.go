package monitor

import (
	"context"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/verdict"
	"netbank/internal/ticks"
)

const (
	// MinutesShown is how far back Minutes goes.
	MinutesShown = 24 * time.Hour
	// recordEvery is the time between two looks for minutes that are not recorded yet.
	recordEvery = 2 * time.Second

	minute = journal.Millis(time.Minute / time.Millisecond)
)

var conditions = map[verdict.Service]journal.Condition{
	verdict.Open: journal.ConditionOpen, verdict.Busy: journal.ConditionBusy, verdict.Unavailable: journal.ConditionUnavailable,
}

// levels has the level that a minute is shown with.
var levels = [journal.Conditions]verdict.Level{
	journal.ConditionUnrecorded: verdict.Unknown, journal.ConditionOpen: verdict.Good, journal.ConditionBusy: verdict.Degraded,
	journal.ConditionUnavailable: verdict.Failing, journal.ConditionPlanned: verdict.Failing,
}

// recordMinutes commits how the bank stood during each minute, while this node leads.
func (m *Monitor) recordMinutes(ctx context.Context) {
	for range ticks.Every(ctx.Done(), recordEvery) {
		if !m.Node.Leading() {
			continue
		}
		for _, record := range m.unrecorded() {
			// After an error the minute is still unrecorded at the next look.
			if _, err := m.Node.Submit(&journal.Command{Body: &command.Command_RecordMinute{RecordMinute: record}}, time.Now().Add(recordEvery)); err != nil {
				break
			}
		}
	}
}

// unrecorded returns the records of the minutes that have ended, of which this node has seconds, and that no leader has
// recorded.
func (m *Monitor) unrecorded() (records []*command.RecordMinute) {
	now := m.Node.Now()
	ended := now - 2000 // a minute's last second is sampled after its end
	ended -= ended % minute
	first := ended - journal.RecordWithin + minute
	var since journal.Millis
	recorded := make(map[journal.Millis]bool)
	_ = m.Node.Statistics(func(s journal.Statistics) { // a leader has a journal
		since = s.Since()
		for _, one := range s.Minutes(first, ended) {
			recorded[one.Start] = one.Condition != journal.ConditionUnrecorded
		}
	})
	m.lock.Lock()
	known := m.followedFrom
	m.lock.Unlock()
	for start := first; start < ended && since > 0; start += minute {
		from := m.Node.TimeOf(max(start, since)).Truncate(time.Second)
		if to := m.Node.TimeOf(start + minute).Truncate(time.Second); !recorded[start] && start+minute > since {
			if known.After(from) {
				from = known
			}
			if seconds := m.between(from, to); len(seconds) > 0 {
				records = append(records, recordOf(start, verdict.Summarise(seconds, int(to.Sub(from).Seconds())), m.Node.TimeOf(now)))
			}
		}
	}
	return records
}

func recordOf(start journal.Millis, s verdict.Summary, now time.Time) *command.RecordMinute {
	return &command.RecordMinute{
		StartMs: int64(start), Condition: uint32(conditions[s.Service]), UtcOffset: int32(journal.OffsetOf(now.Local())),
		CoreLatencyMs: uint32(s.LatencyMillis), Limit: uint32(s.Limit), Waiting: uint32(s.Line), Workers: uint32(s.Workers),
	}
}

// Minutes returns the minutes that began after a time and have ended, oldest first. The error is cluster.ErrWorker.
func (m *Monitor) Minutes(after time.Time) ([]verdict.Sample, error) {
	now := m.Node.Now()
	var minutes []journal.Minute
	err := m.Node.Statistics(func(s journal.Statistics) {
		from := now - journal.Millis(min(m.Node.TimeOf(now).Sub(after), MinutesShown).Milliseconds())
		minutes = s.Minutes(from, now-now%minute)
	})
	var samples []verdict.Sample
	for i := range minutes {
		one := &minutes[i]
		if at := m.Node.TimeOf(one.Start).UTC().Round(time.Second); at.After(after) {
			samples = append(samples, verdict.Sample{
				At: at, Flow: flowOf(&one.Tally), Limit: int(one.Limit), Line: int(one.Waiting), Workers: int(one.Workers), Level: levels[one.Condition],
			})
		}
	}
	return samples, err
}
