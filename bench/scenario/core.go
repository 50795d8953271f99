package scenario

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"time"

	"netbank/core-adapter/simulated/congestion"
)

// namedCore is a simulated core of the headline figures.
type namedCore struct {
	model     string
	speed     float64
	seats     int     // the ceiling that the bank is given; 0: it follows from the stated capacity
	variation float64 // standard deviation of the calls' work, divided by its mean
}

const kneeCore = "knee"

// namedCores are small, so that one machine can offer ten times their peak.
var namedCores = map[string]namedCore{
	"flat":           {"ps:1,0", .6, 64, .2},      // 15 a second, however many calls are inside
	kneeCore:         {smallCore, .3182, 64, 1},   // 15 a second with five calls, and fewer with more
	"five-calls":     {"servers:5", .08, 5, .01},  // 500 ms each
	"twenty-servers": {"servers:20", .04, 64, .3}, // 1 s each
}

// modelPeak returns the peak of the simulated core that the options describe.
func (o *Options) modelPeak() (peak, error) {
	model, err := congestion.ParseModel(o.CoreModel)
	if err != nil {
		return peak{}, err
	}
	if model.Kind == congestion.Fixed && model.Latency > 0 && o.CoreSpeed == 0 { // only the seats limit such a core
		return peak{Unlimited: true, Knee: o.CoreSeats, DebitsPerSecond: float64(o.CoreSeats) / model.Latency.Seconds()}, nil
	}
	knee, work := model.Knee()
	if math.IsInf(work, 1) {
		return peak{}, fmt.Errorf("the core model %s has no peak that the load could exceed; choose another with --core-model, such as ps", o.CoreModel)
	}
	return peak{Knee: knee, DebitsPerSecond: work * cmp.Or(o.CoreSpeed, 1) / congestion.ConfirmMean.Seconds()}, nil
}

// peak is the highest throughput of a core.
type peak struct {
	Unlimited       bool // only the bank's seats limit the core
	Knee            int  // number of calls in the core at the peak; 0: throughput only ever grows
	DebitsPerSecond float64
}

// coreVariation sets how much the work of the core's calls varies, and the seed from which it is drawn.
func (t *Target) coreVariation(ctx context.Context, variation float64, seed uint64) error {
	var model map[string]json.RawMessage
	text, err := fetch(ctx, http.MethodGet, t.Demo.Core.Admin+"/model", nil)
	if err == nil {
		err = json.Unmarshal(text, &model)
	}
	if err != nil {
		return err
	}
	model["cv"], model["seed"] = fmt.Append(nil, variation), fmt.Append(nil, seed)
	if text, err = json.Marshal(model); err == nil {
		_, err = fetch(ctx, http.MethodPut, t.Demo.Core.Admin+"/model", text)
	}
	return err
}

// coreSpeed multiplies the speed of the core's model.
func (t *Target) coreSpeed(ctx context.Context, speed float64) error {
	_, err := fetch(ctx, http.MethodPut, t.Demo.Core.Admin+"/faults", fmt.Appendf(nil, `{"capacity":%g}`, speed))
	return err
}

// coreChange is a change of the core under load.
type coreChange struct {
	at     time.Duration // since the load started
	speed  float64
	outage string // coreRefuses or coreSilent; empty: none
}

// Outages of the simulated core, by the names of their faults.
const (
	coreRefuses = "refuseConnections"
	coreSilent  = "freeze"
)

func (t *Target) changeCore(ctx context.Context, c coreChange) error {
	if c.outage == "" {
		return t.coreSpeed(ctx, c.speed)
	}
	_, err := fetch(ctx, http.MethodPut, t.Demo.Core.Admin+"/faults", fmt.Appendf(nil, `{"capacity":%g,%q:true}`, c.speed, c.outage))
	if err == nil && c.outage == coreRefuses { // the fault spares open connections
		_, err = fetch(ctx, http.MethodDelete, t.Demo.Core.Admin+"/connections", nil)
	}
	return err
}

// changing changes the core during the next load. The returned function must be called when the load has ended. It
// omits the changes that are still due.
func (b *bench) changing(ctx context.Context, all []coreChange) (end func() error) {
	ctx, stop := context.WithCancel(ctx)
	done := make(chan error, 1)
	done <- nil // in case the load never starts
	b.onStart = func() {
		<-done
		began := time.Now()
		go func() {
			for _, c := range all {
				err := pause(ctx, time.Until(began.Add(c.at)))
				if err == nil {
					err = b.target.changeCore(ctx, c)
				}
				if ctx.Err() != nil {
					break
				}
				if err != nil {
					done <- err
					return
				}
			}
			done <- nil
		}()
	}
	return func() error {
		stop()
		return <-done
	}
}
