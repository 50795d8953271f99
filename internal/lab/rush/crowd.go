package rush

import (
	"cmp"
	"context"
	"sync"
	"time"

	"netbank/bench/audit"
	"netbank/bench/demo"
	"netbank/bench/generator"
	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/internal/lab"
)

const (
	// wave is how long the crowd keeps a rate. A job's rates are fixed in advance, so each wave is a job of its own.
	wave = 2 * time.Second
	// pace multiplies the time that patient people need for reading and typing.
	pace = .1
	// stay is how long a customer stays at most, and leaveWait how long the last ones may take once no more come.
	stay      = 3 * time.Minute
	leaveWait = 20 * time.Second
	// bookWithin is how long the shop, but not the hospital, lets the bank take to book a payment.
	bookWithin = time.Hour
	// waveConnections is more than a wave has customers.
	waveConnections = 256
)

// crowd is simulated customers, who come at rates that can be changed at any time.
type crowd struct {
	demo     *demo.Demo
	mandates []string
	closed   context.CancelFunc // no more customers come
	dismiss  context.CancelFunc // those who are there leave
	running  sync.WaitGroup

	lock              sync.Mutex
	redirects, debits float64 // a second
	patients          float64 // a second
	compared          comparison
	told              []audit.Told
	err               error
}

// comparison has the waits of the hospital's customers, and of the shop's who came in the same waves.
type comparison struct {
	hospital, shop []people.Wait
	running        int // jobs whose waits are still missing
}

func startCrowd(ctx context.Context, d *demo.Demo, mandates []string) *crowd {
	c := &crowd{demo: d, mandates: mandates}
	ctx, c.dismiss = context.WithCancel(ctx)
	coming, closed := context.WithCancel(ctx)
	c.closed = closed
	c.running.Go(func() { c.come(ctx, coming) })
	return c
}

// send sets how many customers a second come to the bank's pages, and how many pay by mandate.
func (c *crowd) send(redirects, debits float64) {
	c.lock.Lock()
	defer c.lock.Unlock()
	c.redirects, c.debits = redirects, debits
}

// sendPatients sets how many customers a second come from the hospital.
func (c *crowd) sendPatients(rate float64) {
	c.lock.Lock()
	defer c.lock.Unlock()
	c.patients = rate
}

func (c *crowd) waits() comparison {
	c.lock.Lock()
	defer c.lock.Unlock()
	return c.compared
}

// come starts waves until coming ends. Their customers stay until ctx ends.
func (c *crowd) come(ctx, coming context.Context) {
	habits := people.Patient()
	habits.Think, habits.Own = habits.Think.Times(pace), true
	next, seed := visitors+linked, uint64(0)
	start := func(j people.Job, rate float64) {
		seed++
		j.Name, j.Seed, j.Curve, j.Measure, j.Grace, j.Connections = j.Kind, load.Mix(1, seed), load.Constant(rate), wave, stay, waveConnections
		if j.Kind == people.Flow {
			arrivals, _ := j.Arrivals() // Run reports what is wrong with a job
			if next+int(arrivals) >= len(c.demo.Customers) {
				next = visitors + linked
			}
			j.Customers = people.Range{From: next, To: next + max(int(arrivals), 1)}
			next = j.Customers.To
		}
		if j.Trace {
			c.lock.Lock()
			c.compared.running++
			c.lock.Unlock()
		}
		c.running.Go(func() { c.run(ctx, j) })
	}
	tick := time.NewTicker(wave)
	defer tick.Stop()
	for {
		select {
		case <-coming.Done():
			return
		case <-tick.C:
		}
		c.lock.Lock()
		redirects, debits := c.redirects, c.debits
		patients := c.patients
		c.lock.Unlock()
		if redirects > 0 {
			start(people.Job{Kind: people.Flow, Habits: habits, Trace: patients > 0, BookWithin: bookWithin}, redirects)
		}
		if patients > 0 {
			start(people.Job{Kind: people.Flow, Habits: habits, Trace: true, Partner: lab.AsHospital(c.demo.Partner)}, patients)
		}
		if debits > 0 {
			start(people.Job{Kind: people.Debit, Habits: people.Habits{Tries: habits.Tries, Heeds: true}, Mandates: c.mandates}, debits)
		}
	}
}

func (c *crowd) run(ctx context.Context, j people.Job) {
	outcomes, err := generator.Local{}.Run(ctx, c.demo, []people.Job{j}, func() {}, nil)
	c.lock.Lock()
	defer c.lock.Unlock()
	if j.Trace {
		c.compared.running--
	}
	if err == nil {
		c.told = append(c.told, outcomes[0].Told...)
		waits := &c.compared.shop
		if j.Partner != (demo.Partner{}) {
			waits = &c.compared.hospital
		}
		*waits = append(*waits, outcomes[0].Waits...)
	} else if ctx.Err() == nil {
		c.err = cmp.Or(c.err, err)
	}
}

// finish lets the customers who are there pay, and returns what all were told, except in waves that had to be cut off.
func (c *crowd) finish() ([]audit.Told, error) {
	c.closed()
	defer time.AfterFunc(leaveWait, c.dismiss).Stop()
	c.running.Wait()
	return c.told, c.err
}

// stop ends all visits at once.
func (c *crowd) stop() {
	c.dismiss()
	c.running.Wait()
}
