package console

import (
	"slices"
	"testing"
	"time"

	"netbank/frontend/ops/internal/api"
)

func TestCalendar_SumsOnlyWhatOverlapsInTime(t *testing.T) {
	start := time.Date(2026, 11, 11, 0, 0, 0, 0, time.UTC)
	minute := func(n int) api.Campaign {
		from := start.Add(time.Duration(n) * time.Minute)
		return api.Campaign{End: from.Add(time.Minute), Steps: []api.CampaignStep{{From: from, To: from.Add(time.Minute), Granted: 100}}}
	}
	month := span{start, start.AddDate(0, 1, 0)}
	if peaks := month.peaks([]api.Campaign{minute(0), minute(1), minute(1), minute(2)},
		func(s *api.CampaignStep) uint32 { return s.Granted }); peaks[0] != 200 || slices.Max(peaks[1:]) != 0 {
		t.Errorf("%v", peaks)
	}
	for _, length := range []time.Duration{3 * time.Minute, time.Hour, 26 * time.Hour, 170 * 24 * time.Hour} {
		if ticks := (span{start, start.Add(length)}).ticks(time.FixedZone("", 8*3600)); len(ticks) < 2 || len(ticks) > calendarTicks {
			t.Errorf("%v has %v", length, ticks)
		}
	}
}
