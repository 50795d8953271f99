package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// peak is the highest throughput of the simulated core, at its current speed.
type peak struct {
	Unlimited       bool    `json:"unlimited"`
	Knee            int     `json:"knee"` // number of calls in the core at the peak
	DebitsPerSecond float64 `json:"debitsPerSecond"`
}

// peak requests the peak from the core's admin port.
func (t *Target) peak(ctx context.Context) (p peak, err error) {
	answer, err := fetch(ctx, http.MethodGet, t.Demo.Core.Admin+"/peak", nil)
	if err == nil {
		err = json.Unmarshal(answer, &p)
	}
	return p, err
}

// coreSpeed multiplies the speed of the core's model.
func (t *Target) coreSpeed(ctx context.Context, speed float64) error {
	return t.coreWeather(ctx, speed, 0)
}

// coreWeather multiplies the speed of the core's model, and delays its answers.
func (t *Target) coreWeather(ctx context.Context, speed float64, latency time.Duration) error {
	faults := fmt.Appendf(nil, `{"capacity":%g,"extraLatencyMillis":%g}`, speed, float64(latency)/1e6)
	_, err := fetch(ctx, http.MethodPut, t.Demo.Core.Admin+"/faults", faults)
	return err
}

// coreChange is a change of the core under load.
type coreChange struct {
	at      time.Duration // since the load started
	speed   float64
	latency time.Duration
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
					err = b.target.coreWeather(ctx, c.speed, c.latency)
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
