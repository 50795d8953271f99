package config

import (
	"cmp"
	"time"

	"netbank/internal/exit"
	"netbank/internal/feed"
)

// Bounds of the feed of events.
const (
	// EventsKeepMin is the least --events-keep.
	EventsKeepMin = feed.SegmentFor
	// EventsBytesMin is the least --events-bytes.
	EventsBytesMin = 4 * feed.SegmentBytes
)

// EventFlags are the flags for the feed of events.
type EventFlags struct {
	EventsKeep  time.Duration `help:"For how much of its uptime a coordinator keeps events in its data directory, at least 1h. See docs/monitoring.md#the-feed-of-events." default:"168h" group:"Events:"`
	EventsBytes int64         `help:"How many bytes these events may take; the default is 4 GiB. Beyond it, the oldest are removed early. A debit takes about 200." default:"4294967296" group:"Events:"`
}

func (c *EventFlags) checkEvents() error {
	switch {
	case c.EventsKeep != 0 && c.EventsKeep < EventsKeepMin:
		return exit.Usage("--events-keep is %v; it must be %v or more", c.EventsKeep, EventsKeepMin)
	case c.EventsBytes != 0 && c.EventsBytes < EventsBytesMin:
		return exit.Usage("--events-bytes is %d; it must be %d or more", c.EventsBytes, EventsBytesMin)
	}
	return nil
}

// EventsKept returns --events-keep, or its default.
func (c *EventFlags) EventsKept() time.Duration { return cmp.Or(c.EventsKeep, 7*24*time.Hour) }
