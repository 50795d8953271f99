package chaos

import (
	"errors"
	"fmt"
	"net/http"
	"sync"

	"netbank/bench/flow"
	"netbank/internal/lab/harness"
)

// activate tries what must not work after the consent alone, and then activates the mandate at two nodes at once, in the middle
// of a burst.
func (e *visit) activate(code string) {
	if code == "" {
		e.load.complain(fmt.Errorf("%w: the browser that has consented to the mandate %s got no code", ErrFound, e.id))
		return
	}
	m, err := e.load.endpoints[e.anyEndpoint()].partner.Activate(e.id, code+"x")
	if problem, ok := errors.AsType[*flow.Problem](err); !ok || problem.HTTP != http.StatusBadRequest {
		e.load.expect(err)
	}
	if m.Version > 0 {
		e.load.complain(fmt.Errorf("%w: the mandate %s was activated with a wrong code", ErrFound, e.id))
	}
	e.smallDebit("inactive")
	e.readMandate()
	var all sync.WaitGroup
	all.Go(func() { e.burst("activating", e.smallDebit) })
	all.Go(func() { e.sendActivation(code) })
	if e.sendActivation(code) {
		e.load.activated.Add(1)
	}
	all.Wait()
}

// sendActivation reports whether the bank has confirmed it.
func (e *visit) sendActivation(code string) bool {
	for range patience {
		via := e.anyEndpoint()
		o := e.beginOnMandate(Activate, via)
		m, err := e.load.endpoints[via].partner.Activate(e.id, code)
		if e.load.expect(err); m.Version > 0 {
			o.Return = 0
		}
		if e.load.note(o); m.Version > 0 || !harness.Sleep(e.ctx, retryPause) {
			return m.Version > 0
		}
	}
	return false
}
