// Package timetext writes the times that operators read, and reads those that they type. The form is that of RFC 3339, such as
// 2026-11-11T14:30:00+08:00: it names its zone, and needs no quotes in a shell.
package timetext

import "time"

// Layout is the layout of Format.
const Layout = time.RFC3339

// Format writes a time to the second, in the time's own zone.
func Format(at time.Time) string { return at.Format(Layout) }

// Exact is Format with the journal's milliseconds, for the ends of what a restore keeps or loses.
func Exact(at time.Time) string { return at.Format("2006-01-02T15:04:05.000Z07:00") }

// Parse reads what Format and Exact write, also with a space for the T, without seconds, or as a day alone. A text without an
// offset is in zone. It returns the zero time for a text that is no time.
func Parse(text string, zone *time.Location) time.Time {
	for _, layout := range []string{"2006-01-02T15:04:05", "2006-01-02T15:04", time.DateTime, "2006-01-02 15:04"} {
		// The journal stores "UTC" in the details of requests and audit records. Other abbreviations, such as CST, are ambiguous.
		for suffix, in := range map[string]*time.Location{"": zone, "Z07:00": zone, " UTC": time.UTC} {
			if at, err := time.ParseInLocation(layout+suffix, text, in); err == nil {
				return at
			}
		}
	}
	at, _ := time.ParseInLocation(time.DateOnly, text, zone)
	return at
}
