package commands

import "netbank/frontend/ops"

type backlogCommand struct {
	Release backlogRelease `cmd:"" help:"Let a held backlog be booked, on your word that these are the bank's newest disks."`
}

type backlogRelease struct{ releaseCommand }

// Help is what `netbank backlog release --help` says first.
func (*backlogRelease) Help() string {
	return `Examples:
  netbank backlog release --reason "power cut; same disks" --dry-run

After all coordinators were down for over two minutes, accepted payments are held, because old copies of all disks would look the same. Release them
only if these are the bank's newest disks, and no other copy has run since. Otherwise they may be charged twice: restore from the archive, and reconcile.

It needs a second operator if that rule is on. "netbank status" shows the backlog. See docs/runbook.md#release-a-held-backlog.`
}

// Run releases the backlog.
func (c *backlogRelease) Run(t *terminal) error { return c.release(t, "/api/v1/backlog/release") }

func (t *terminal) printBacklog(b *ops.BacklogStatus) {
	if b.Length == 0 {
		t.say("backlog   empty, and nothing is accepted: %s", b.Why())
		return
	}
	t.say("backlog   %s, the oldest for %v", plural(b.Length, "accepted payment"), b.Age())
	if b.Stop != "" {
		t.say("          stopped: %s", b.Why())
	}
	switch {
	case b.ForecastSeconds > 0 && b.Stop != "":
		t.say("          forecast: %v, if the stop is at least half over", b.Forecast())
	case b.ForecastSeconds > 0:
		t.say("          forecast: booked within %v", b.Forecast())
	}
	for _, partner := range b.Paused {
		t.say("          partner %d is paused: only single payments are tried, and the forecast does not hold for it", partner)
	}
}
