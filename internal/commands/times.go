package commands

import (
	"time"

	"netbank/internal/timetext"
)

// local writes a time for people, in this machine's time zone.
func local(at time.Time) string { return timetext.Format(at.Local()) }

// localExact is local with milliseconds.
func localExact(at time.Time) string { return timetext.Exact(at.Local()) }

// timeFlag reads a time, or returns the zero time for an empty text.
func timeFlag(flag, text string) (time.Time, error) {
	at := timetext.Parse(text, time.Local)
	if at.IsZero() && text != "" {
		return at, usage("%s is %.40q; write a time such as 2026-11-11T23:00+08:00 or \"2026-11-11 23:00\"", flag, text)
	}
	return at, nil
}

// hasOffset reports whether a flag means the same in every time zone. An empty one does.
func hasOffset(text string) bool {
	return timetext.Parse(text, time.UTC).Equal(timetext.Parse(text, time.FixedZone("", 3600)))
}
