package timetext

import (
	"testing"
	"time"
)

var shanghai = time.FixedZone("CST", 8*3600)

func TestParse(t *testing.T) {
	f := func(want time.Time, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if got := Parse(text, shanghai); !got.Equal(want) {
				t.Errorf("%q is %v, want %v", text, got, want)
			}
		}
	}
	f(time.Date(2026, 11, 10, 16, 0, 0, 0, time.UTC),
		"2026-11-11", "2026-11-11 00:00", "2026-11-11T00:00:00", "2026-11-10T16:00Z", "2026-11-10 11:00:00-05:00", "2026-11-10 16:00:00 UTC")
	f(time.Time{}, "", "23:00", "2026-11-31", "2026-11-11 00:00:00 CST", "2026-11-11 00:00:00 UTC+08:00")
}

func FuzzAPrintedTimeMeansTheSameInEveryZone(f *testing.F) {
	f.Add("2026-11-11 00:00:01.234")
	f.Add("2026-11-11T00:00-03:30")
	f.Fuzz(func(t *testing.T, text string) {
		at := Parse(text, shanghai)
		if _, offset := at.Zone(); max(offset, -offset) >= 24*3600 {
			return // package time reads such offsets, which no zone has
		}
		if !Parse(Format(at), time.UTC).Equal(at.Truncate(time.Second)) || !Parse(Exact(at), time.UTC).Equal(at.Truncate(time.Millisecond)) {
			t.Errorf("%q is printed as %s", text, Exact(at))
		}
	})
}
