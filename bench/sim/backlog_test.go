//go:build simulator

package sim

import (
	"testing"
	"time"

	"netbank/bench/load"
	"netbank/core-adapter/simulated/congestion"
	"netbank/internal/waiting"
)

const (
	backlogCore = 20.0 // payments a second
	// With this mean, half of the customers leave a line within a minute.
	halfLeave = 85 * time.Second
)

// backlogSale has customers come for a time, at a multiple of what the core can do. Their payments have a bookBy, unless that is 0.
func backlogSale(times float64, lasts, bookBy, length time.Duration) Scenario {
	s := sale(congestion.Model{Kind: congestion.Servers, Servers: 6}, 0.5, backlogCore, times)
	s.Length = length
	s.Stated = backlogCore
	s.Surges = []Surge{{From: lasts, Until: lengthMax}}
	s.rush = &rush{lifetime: 15 * time.Minute, bookBy: bookBy}
	return s
}

// withCrowd adds another partner's customers, who have left by the end of the sale.
func withCrowd(s Scenario, other crowd) Scenario {
	end := s.Surges[0]
	other.lane = waiting.LaneID{Partner: 2}
	other.until = end.From
	s = s.beside(other)
	s.Surges = append(s.Surges, end)
	return s
}

// backlogFigures count all customers who came and wanted to pay.
type backlogFigures struct {
	paid, actedAgain float64 // percent
	accepted         int
	unpaid           float64       // percent of the accepted
	stay             time.Duration // p95 of the time at the bank
	coreUse          float64       // percent, from the first second with a confirmation to the last
}

func playBacklog(t *testing.T, s Scenario, seed uint64) (*run, backlogFigures) {
	t.Helper()
	r, err := prepare(s, Installed(), seed)
	if err != nil {
		t.Fatal(err)
	}
	r.loop()
	if r.backlog.length() > 0 || r.result.Violations > 0 {
		t.Fatalf("%d payments are left in the backlog; %d violations", r.backlog.length(), r.result.Violations)
	}
	var f backlogFigures
	wanted, paid, unpaid := r.arrived[flowStream], 0, 0
	for _, c := range r.rush.crowds {
		if c.accepted != c.booked+c.unpaid {
			t.Errorf("of %d accepted payments, %d are booked and %d unpaid", c.accepted, c.booked, c.unpaid)
		}
		wanted -= c.quit
		paid += len(c.stays) - c.unpaid
		unpaid += c.unpaid
		f.accepted += c.accepted
	}
	f.paid = 100 * float64(paid) / float64(wanted)
	f.unpaid = 100 * float64(unpaid) / float64(max(f.accepted, 1))
	f.actedAgain = 100 * float64(r.result.SignedRefused) / float64(r.result.Signed)
	f.stay = percentile(r.rush.crowds[saleCrowd].stays, 95).Round(100 * time.Millisecond)
	f.coreUse = coreUse(r)
	t.Logf("%.2f %% pay, %.2f %% act again; p95 at the bank %v; %d accepted, %.2f %% of them unpaid; core %.1f %%",
		f.paid, f.actedAgain, f.stay, f.accepted, f.unpaid, f.coreUse)
	return r, f
}

func coreUse(r *run) float64 {
	first, last, done := -1, 0, 0.0
	for i, w := range r.result.work {
		if w.drawn > 0 && first < 0 {
			first = i
		}
		if w.drawn > 0 {
			last = i
		}
		done += w.drawn
	}
	_, peak := r.s.Core.Knee()
	return 100 * done / peak / (time.Duration(last-first+1) * workBin).Seconds()
}

func TestBacklog_InASaleEverybodyPaysAndNobodyWaits(t *testing.T) {
	t.Parallel()
	f := func(name string, times float64, bookBy, leave time.Duration) (figures backlogFigures) {
		t.Run(name, func(t *testing.T) {
			s := backlogSale(times, 2*time.Minute, bookBy, 20*time.Minute)
			s.Habits.Queues = leave
			_, figures = playBacklog(t, s, SeedsApart+1)
		})
		return figures
	}
	calm := f("a calm day", 0.5, 0, 0)
	with := f("with bookBy", 4, 4*time.Hour, halfLeave)
	staying := f("without, if nobody leaves", 4, 0, 0)
	if with.paid < 99 || with.stay > calm.stay+3*time.Second || with.coreUse < 98 {
		t.Error("want that 99 % pay, that they stay at most 3 s longer than on a calm day, and 98 % of the core")
	}
	if staying.stay < 5*with.stay {
		t.Error("the line alone is as good, so the sale is too small")
	}
}

func TestBacklog_CustomersWithoutBookByDoNotNoticeIt(t *testing.T) {
	t.Parallel()
	s := withCrowd(backlogSale(4, 5*time.Minute, 4*time.Hour, 30*time.Minute), crowd{size: 0.05})
	r, f := playBacklog(t, s, SeedsApart+1)
	small := &r.rush.crowds[otherCrowd]
	answer := percentile(r.confirmTimes, 99)
	t.Logf("%d paid; %d waited in line; p99 of the answer %v", len(small.stays), len(small.waits), answer)
	if f.paid < 99.9 || len(small.waits) > len(small.stays)/20 || answer > 2*time.Second {
		t.Error("want that all pay, that hardly anybody sees a line, and the answer within 2 s")
	}
}

func TestBacklog_AFloodWithoutBookByLeavesItItsHalf(t *testing.T) {
	t.Parallel()
	f := func(name string, think time.Duration, size float64) {
		t.Run(name, func(t *testing.T) {
			const length = 10 * time.Minute
			s := withCrowd(backlogSale(2, length, 4*time.Hour, length), crowd{size: size})
			s.Think = think
			r, err := prepare(s, Installed(), SeedsApart+1)
			if err != nil {
				t.Fatal(err)
			}
			r.loop()
			booked, present := r.rush.crowds[saleCrowd].booked, len(r.rush.crowds[otherCrowd].stays)
			part := float64(booked) / float64(booked+present)
			t.Logf("the backlog has had %.2f of the core", part)
			if part < 0.45 || part > 0.6 {
				t.Error("want about half")
			}
		})
	}
	f("people at four times the capacity", saleThink, 2)
	f("passkeys just below the capacity", 3*time.Second, 0.45)
}

func TestBacklog_KeepsItsPromises(t *testing.T) {
	t.Parallel()
	f := func(name string, s Scenario) {
		t.Run(name, func(t *testing.T) {
			_, figures := playBacklog(t, s, SeedsApart+1)
			if figures.unpaid >= 0.5 || figures.accepted == 0 {
				t.Error("want under 0.5 % of the accepted payments unpaid")
			}
		})
	}
	away := func(times float64, bookBy time.Duration) Scenario {
		s := backlogSale(times, 70*time.Minute, bookBy, 150*time.Minute)
		s.Weather = []Weather{{At: 5 * time.Minute}, {At: 65 * time.Minute, Capacity: 1}}
		return s
	}
	f("the core is away for an hour", away(0.5, 4*time.Hour))
	f("the same in a sale, with a bookBy of two hours", away(2, 2*time.Hour))

	// These sales last until the bank promises no more.
	long := func() Scenario { return backlogSale(4, 20*time.Minute, 30*time.Minute, time.Hour) }
	f("a long sale", long())
	slow := long()
	slow.Weather = []Weather{{At: 10 * time.Minute, Capacity: 0.05}, {At: 11 * time.Minute, Capacity: 1}}
	f("the core falls to a twentieth for a minute", slow)
	f("a second sale begins", withCrowd(long(), crowd{from: 5 * time.Minute, size: 1, bookBy: 30 * time.Minute}))
	later := withCrowd(long(), crowd{from: 5 * time.Minute, size: 1, bookBy: 4 * time.Hour})
	later.Length = 2 * time.Hour
	f("a second sale with a later bookBy", later)
	f("a second sale without bookBy", withCrowd(long(), crowd{from: 5 * time.Minute, size: 1}))
	f("a hundredfold burst with a short bookBy", backlogSale(100, 20*time.Second, 10*time.Minute, time.Hour))
}

func TestBacklog_ALineForPasswordsMovesAsFastAsTheyAllow(t *testing.T) {
	t.Parallel()
	const checks = 3 * backlogCore
	f := func(name string, weather []Weather) {
		t.Run(name, func(t *testing.T) {
			s := backlogSale(6, lengthMax, 4*time.Hour, 5*time.Minute)
			s.Surges = nil
			s.Weather = weather
			s.Think -= s.Think / 3
			s.Pages--
			s.rush.step = load.Constant(checks)
			r, err := prepare(s, Installed(), SeedsApart+1)
			if err != nil {
				t.Fatal(err)
			}
			r.loop()
			used := float64(r.result.Signed) / checks / s.Length.Seconds()
			called := len(r.rush.crowds[saleCrowd].waits)
			t.Logf("%.2f of the checks were used; %d came in their turn, %d confirmed, %d acted again", used, called, r.result.Signed, r.result.SignedRefused)
			if used < 0.95 || r.result.SignedRefused > 0 || !r.line.room.Snapshot().DeferrableSignIns {
				t.Error("want 95 %, that nobody acts again, and that the room blames password checks")
			}
			if weather == nil && 10*called < 8*int(r.result.Signed) {
				t.Error("want that few overtake those who wait")
			}
		})
	}
	f("the core is full", nil)
	f("the core is away", []Weather{{At: 10 * time.Second}})
}
