package sim

import (
	"time"

	"netbank/bench/load"
	"netbank/core-adapter/simulated/congestion"
	"netbank/internal/waiting"
)

const saleThink = 18 * time.Second

// sale has customers who take six seconds for each of three pages come to a bank that has just started. Only their
// confirmations need the core, which does perSecond of them at best.
func sale(core congestion.Model, variation, perSecond, times float64) Scenario {
	_, peak := core.Knee()
	s := Scenario{
		Name: "sale", Core: core, Scale: peak / perSecond / congestion.ConfirmMean.Seconds(), Variation: variation, Times: times, Length: 2 * time.Minute,
		Bulk: 1e-9, Habits: Impatient(), Think: saleThink, Pages: 3, Free: [Operations]bool{SignIn: true, View: true},
	}
	s.Misweighed[Confirm] = 1 / Confirm.weight() // as in a real bank
	return s
}

// Rushes returns sales with each of the bottlenecks. They need a policy with a line, and their results have RushFigures.
func Rushes() []Scenario {
	base := func(name, about string, core, customers float64) Scenario {
		s := sale(congestion.Model{Kind: congestion.Servers, Servers: 6}, 0.5, core, goesOn*customers/core)
		s.Name, s.About, s.Length, s.Stated = name, about, 3*time.Minute, core
		s.rush = &rush{lifetime: 15 * time.Minute, from: 35 * time.Second}
		return s
	}
	// The step comes after so many pages.
	withStep := func(s Scenario, pages int, rate load.Curve) Scenario {
		s.Think, s.Pages, s.rush.step = s.Think-time.Duration(pages)*s.Think/3, s.Pages-pages, rate
		return s
	}
	stated := base("rush-stated", "a stated capacity of 75 a second, at 10 times", 75, 750)

	unstated := base("rush-unstated", "the same unstated, after a minute at a tenth of it", 75, 750)
	unstated.Stated, unstated.Surges, unstated.rush.from = 0, []Surge{{Until: time.Minute, Factor: 0.01}}, 95*time.Second

	long := base("rush-long", "a core of 50 a second at 4 times, for four lifetimes of a payment; the last one counts", 50, 200)
	long.Length, long.rush.from = time.Hour, 45*time.Minute

	passwords := withStep(base("rush-passwords", "28 passwords a second at 10 times, for two lifetimes", 500, 280), 1, load.Constant(28))
	passwords.Length = 30 * time.Minute

	messages := withStep(base("rush-messages", "a gateway limited to 20 a second, at 3 times", 500, 60), 2, load.Constant(20))
	messages.rush.messages = true

	million := base("rush-million", "over a million in 100 s, whose payments live for a day; after 2 minutes, passwords rise from 50 to 1,000 a second", 2000, 10_500)
	million = withStep(million, 1, load.Curve{{PerSecond: 50}, {From: 2 * time.Minute, PerSecond: 1000}})
	million.Core.Servers, million.Scale = 10*million.Core.Servers, 10*million.Scale
	million.Length, million.rush.lifetime, million.rush.from = 8*time.Minute, 24*time.Hour, 150*time.Second
	million.Surges = []Surge{{From: 100 * time.Second, Until: lengthMax}}

	twoSales := func(name, about string, waitMax time.Duration) Scenario {
		s := base(name, about, 50, 200)
		s.Length = 25 * time.Minute
		s.rush.waitMax = waitMax
		return s.beside(crowd{lane: waiting.LaneID{Partner: 2}, from: 8 * time.Minute, until: lengthMax, size: 1})
	}
	second := twoSales("rush-second-sale", "a core of 50 a second at 4 times; after 8 minutes, another partner begins an equal sale", 0)
	limited := twoSales("rush-longest-wait", "the same with a longest wait of 5 minutes", 5*time.Minute)
	return []Scenario{stated, unstated, long, passwords, messages, million, second, limited}
}
