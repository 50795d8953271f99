package scenario

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"netbank/bench/audit"
	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// Limits of the scenario waiting-room.
const (
	// roomMultiple is the rate of customers relative to the core's peak, while waiting times are measured.
	roomMultiple = 2.
	// roomCloseMax is how many customers may come in before the line must have closed. It is far more than one second's
	// worth. An idle leader checks the load only every quarter of a second, in which a fast machine can send many
	// customers.
	roomCloseMax = 200_000
	// roomMax limits the duration of each step of the preparation.
	roomMax = 10 * time.Minute
	// roomStep is the core's speed after the change to which the waiting times must adapt.
	roomStep = 0.5
	// roomLifetime is that of the crowd's payments. With a short one, the bank would give most of them no place.
	roomLifetime = 23 * time.Hour
	// roomWaitsMin is the shortest measurement in which the bank announces waits.
	roomWaitsMin = 8 * time.Second
)

// waitingRoom fills the waiting line. It measures the costs, and whether people wait as long as they were told.
func waitingRoom() *Scenario {
	return &Scenario{
		Name: "waiting-room",
		Help: "a crowd in the waiting line: how much memory it needs, how often people can look at their place, and whether they wait as long as they were told",
		Defaults: Options{
			Seconds: 40, Waiting: 1_000_000, CoreModel: narrowCore, CoreSeats: narrowCoreSeats, Pace: .1, Customers: 60_000, Line: true,
		},
		Short: Options{Seconds: 8, Waiting: 50_000, Customers: 30_000},
		run:   func(ctx context.Context, b *bench) error { return b.waitingRoom(ctx) },
	}
}

func (b *bench) waitingRoom(ctx context.Context) error {
	b.result.Asked = "On the day when everybody pays at once, most people have to wait. What does a place in the waiting line cost the bank, how many people can look at their place, and is it their turn " +
		"within the time that the page told them?"
	b.Plan(time.Duration(b.Waiting/5000)*time.Second + 5*b.measure() + 60*time.Second)
	for _, part := range []struct {
		name string
		do   func(context.Context) error
	}{
		{"a crowd", b.crowdInLine}, {"waits", b.waitsAsTold},
	} {
		b.Do("starting a bank")
		if err := b.raise(ctx, Bank{PasswordHash: "cheap"}); err != nil {
			return err
		}
		if err := part.do(ctx); err != nil {
			return fmt.Errorf("%s: %w", part.name, err)
		}
		if b.lower(); b.measure() < roomWaitsMin {
			b.note("Announced waits are measured only in runs of at least %v.", roomWaitsMin)
			break
		}
	}
	return nil
}

// crowdInLine lets a crowd join the line and look at its places.
func (b *bench) crowdInLine(ctx context.Context) error {
	conns, err := b.target.open(ctx, b.Connections)
	if err != nil {
		return err
	}
	defer conns.close()
	maker := conns.bank.Maker(b.Seed)
	maker.Notify, maker.Expires = b.notify(), time.Now().Add(roomLifetime)
	b.Do(fmt.Sprintf("creating %d payments", b.Waiting))
	links, said := make([]string, b.Waiting), people.NewWords(b.Connections)
	r, err := load.Closed(ctx, load.Run{Pool: conns.partner, Measure: roomMax, Limit: int64(b.Waiting), Work: func(c *load.Client, n int64) load.Verdict {
		o, v := maker.Place(c, n)
		if links[n] = o.Link; v.Outcome == load.Completed && n%1000 == 0 { // of the others, the audit only sees the journal
			said.Add(c.Index, audit.Told{Payment: o.ID, Source: audit.ByAPI, Status: "RCVD", Version: 1})
		}
		return v
	}})
	if err != nil {
		return err
	}
	if r.Completed < int64(b.Waiting) {
		return fmt.Errorf("%d of %d payments were created: %v", r.Completed, b.Waiting, r.Reasons)
	}
	b.told = append(b.told, said.All()...)
	place := people.Browser{Maker: maker}
	if err := b.closeLine(ctx, conns, place, links); err != nil {
		return err
	}
	before, err := b.inUse(ctx)
	if err != nil {
		return err
	}
	b.Do("everybody joins the line")
	tickets := make([]string, b.Waiting)
	_, _, err = b.run(ctx, report.Phase{
		Name: "arrive", What: "people join the line, each with a separate payment", Server: "bank", Unit: "people", RequestsEach: 1,
	}, load.Run{Pool: conns.customer, Measure: roomMax, Limit: int64(b.Waiting), Work: func(c *load.Client, n int64) load.Verdict {
		return people.Browser{Maker: maker, Client: c}.WaitInPage(links[n], &tickets[n])
	}}, nil)
	if err != nil {
		return err
	}
	after, err := b.inUse(ctx)
	if err != nil {
		return err
	}
	b.Do("people look at their places")
	if err := b.pollPlaces(ctx, conns, maker, links, tickets); err != nil {
		return err
	}
	b.headline(report.Headline{
		Name: "memory per person in the line", Value: (after - before) / float64(b.Waiting), Unit: "bytes",
		Text: fmt.Sprintf("The growth of the node's heap, journal included, after %d people joined the line, measured after garbage collections. The place itself takes only 8 bytes, as part of the payment, which exists in any case.", b.Waiting),
	})
	b.headline(report.Headline{
		Name: "looks at a place", Value: b.result.Phase("look").PerSecond, Unit: "looks/s", Text: "How many requests for a place one node can answer per second.",
	})
	b.headline(report.Headline{
		Name: "heap with the whole line", Value: after / 1e6, Unit: "MB", Text: "The node's heap after a garbage collection, with all payments and their places.",
	})
	b.costHeadline("arrive", "join")
	b.costHeadline("look-page", "poll of the page")
	b.costHeadline("look", "poll in JSON")
	return b.audit(ctx, "the crowd")
}

// pollPlaces asks for random places, as apps do and then as browsers do.
func (b *bench) pollPlaces(ctx context.Context, conns *pools, maker *people.Maker, links, tickets []string) error {
	poll := func(name, what string, look func(w people.Browser, link, ticket string) load.Verdict) error {
		_, _, err := b.profiled(ctx, report.Phase{
			Name: name, What: "requests for random places in the line, " + what, Server: "bank", Unit: "looks", RequestsEach: 1,
		}, load.Run{Pool: conns.customer, Measure: min(b.measure(), roomWaitsMin), Work: func(c *load.Client, n int64) load.Verdict {
			i := load.Mix(b.Seed, uint64(n)) % uint64(len(links))
			return look(people.Browser{Maker: maker, Client: c}, links[i], tickets[i])
		}})
		return err
	}
	if err := poll("look", "in JSON", func(w people.Browser, link, _ string) load.Verdict { return w.Wait(link) }); err != nil {
		return err
	}
	return poll("look-page", "as pages", func(w people.Browser, link, ticket string) load.Verdict { return w.WaitInPage(link, &ticket) })
}

// costHeadline reports the bank's processor time for each request of a phase.
func (b *bench) costHeadline(phase, request string) {
	p := b.result.Phase(phase)
	if p.Completed == 0 || p.Failed > 0 {
		b.void("%s: %d requests were answered, and %d failed", phase, p.Completed, p.Failed)
		return
	}
	b.headline(report.Headline{
		Name: "processor time per " + request, Value: 1e6 * p.Processes[p.Server].CPUSeconds / float64(p.Completed), Unit: "µs",
		Text: fmt.Sprintf("At the bank, with a line of %d people, over connections that stay open.", b.Waiting),
	})
}

// inUse returns the size of the bank's heap in bytes, after a garbage collection.
func (b *bench) inUse(ctx context.Context) (float64, error) {
	if _, err := b.target.heap(ctx); err != nil { // triggers a collection; the profile itself is sampled and not accurate enough
		return 0, err
	}
	families, err := b.target.metrics(ctx)
	if err != nil {
		return 0, err
	}
	for _, m := range families["go_memstats_heap_alloc_bytes"].GetMetric() {
		return m.GetGauge().GetValue(), nil
	}
	return 0, errors.New("the bank's metrics do not contain the size of its heap")
}

// closeLine lets customers start flows until new ones have to wait.
func (b *bench) closeLine(ctx context.Context, d *pools, at people.Browser, links []string) error {
	b.Do("customers come until new ones have to wait")
	var once sync.Once
	ctx, closed := context.WithCancel(ctx)
	defer closed()
	over := false
	_, err := load.Closed(ctx, load.Run{Pool: d.customer, Measure: roomMax, Limit: roomCloseMax, Work: func(c *load.Client, n int64) load.Verdict {
		at := at
		at.Client = c
		if at.Begin(links[n%int64(len(links))]) {
			once.Do(func() { over = true; closed() })
		}
		return load.Verdict{}
	}})
	switch {
	case over:
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("new customers still do not have to wait after %d came in at once; was the bank started with --line?", roomCloseMax)
}

// waitsAsTold lets twice as many customers come as the core can serve. In the second part, it halves the core's speed
// halfway. Afterwards it asks the bank how many customers waited as long as they were told.
func (b *bench) waitsAsTold(ctx context.Context) error {
	peak, err := b.modelPeak()
	if err != nil {
		return err
	}
	offered := roomMultiple * peak.DebitsPerSecond
	habits := b.customers(people.Patient())
	counted := [3]float64{}
	for _, part := range []struct {
		name  string
		speed float64
		text  string
	}{
		{"steady", 1, "while the core stays as it is"}, {"step", roomStep, "while the core becomes half as fast halfway through"},
	} {
		b.Do("waits, " + part.text)
		if err := b.target.coreSpeed(ctx, 1); err != nil {
			return err
		}
		ctx, stop := context.WithCancel(ctx)
		b.onStart = func() {
			time.AfterFunc(b.measure()/2, func() {
				if ctx.Err() == nil {
					_ = b.target.coreSpeed(ctx, part.speed)
				}
			})
		}
		// Leave enough time to serve everybody: twice the time in which they came, and twice that with half the core's
		// speed.
		grace := time.Duration(2*roomMultiple*float64(b.measure())) + overloadGrace
		_, err := b.together(ctx, []report.Phase{{
			Name: "waits-" + part.name, Server: "bank", Unit: "payments", RequestsEach: requestsEach[people.Flow], OfferedPerSecond: offered, Multiple: roomMultiple, PeakPerSecond: peak.DebitsPerSecond,
			What: fmt.Sprintf("%.0f customers per second, twice as many as the core can serve, wait in line and pay, %s", offered, part.text),
		}}, []people.Job{{
			Kind: people.Flow, Curve: load.Constant(offered), Measure: b.measure(), Grace: grace, Habits: habits, SLO: confirmObjective, Connections: customerConnections,
		}})
		stop()
		if err != nil {
			return err
		}
		if told, err := b.countWaits(ctx, part.name, part.text, &counted); err != nil {
			return err
		} else if !told {
			b.void("waits-%s: nobody had to wait, or nobody was told how long", part.name)
		}
	}
	if err := b.target.coreSpeed(ctx, healed); err != nil {
		return err
	}
	return b.audit(ctx, "the waits")
}

// countWaits reads from the bank's metrics how many customers waited as long as they were told, since the previous
// call, and reports whether anybody was told.
func (b *bench) countWaits(ctx context.Context, part, text string, before *[3]float64) (told bool, err error) {
	now, err := b.target.announcedWaits(context.WithoutCancel(ctx))
	if err != nil {
		return false, err
	}
	inside, earlier, later := now[0]-before[0], now[1]-before[1], now[2]-before[2]
	*before = now
	all := inside + earlier + later
	if all == 0 {
		return false, nil
	}
	b.headline(report.Headline{
		Name: "waits as long as announced, " + part, Value: 100 * inside / all, Unit: "%",
		Text: fmt.Sprintf("Of %.0f customers who waited %s, %.0f came in within the range of time that the page had shown them first, %.0f earlier and %.0f later.", all, text, inside, earlier, later),
	})
	return true, nil
}

// announcedWaits returns how many customers came in within the range of time that they were shown first, earlier, and later.
func (t *Target) announcedWaits(ctx context.Context) (counts [3]float64, _ error) {
	families, err := t.metrics(ctx)
	for _, m := range families["netbank_line_waits_total"].GetMetric() {
		for i, shown := range [...]string{"inside", "earlier", "later"} {
			if len(m.GetLabel()) == 1 && m.GetLabel()[0].GetValue() == shown {
				counts[i] = m.GetCounter().GetValue()
			}
		}
	}
	return counts, err
}
