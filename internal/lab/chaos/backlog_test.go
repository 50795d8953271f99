package chaos

import (
	"errors"
	"slices"
	"testing"
	"time"
)

func afresh(o Operation) Operation {
	o.Fresh = true
	return o
}

// afterAcceptance puts the creation and acceptance of a payment before some operations.
func afterAcceptance(more ...Operation) []Operation {
	return slices.Concat([]Operation{op(Create, 10, 20, received, 1), by(1, op(Confirm, 30, 40, Accepted, 0))}, more)
}

func TestAcceptedEndsOnce_OnlyAConfirmedPaymentIsAcceptedAndItNeverGoesBack(t *testing.T) {
	stale := Rules{Stale: true}
	judge(t, Rules{}, true, afterAcceptance(op(Read, 50, 51, accepted, 2), op(Read, 52, 53, authorised, 3), op(Read, 54, 55, settled, 4))...)
	judge(t, Rules{}, false, op(Create, 10, 20, received, 1), op(Read, 50, 51, accepted, 2))
	judge(t, Rules{}, false, op(Create, 10, 20, received, 1), out(1, 21, 22), by(1, op(Confirm, 30, 40, Accepted, 0)))
	judge(t, stale, true, afterAcceptance(op(Read, 50, 51, received, 1))...)
	judge(t, stale, false, afterAcceptance(afresh(op(Read, 50, 51, received, 1)))...)
	judge(t, stale, false, afterAcceptance(op(Read, 50, 51, accepted, 2), op(Read, 52, 53, received, 3))...)
	judge(t, stale, false, afterAcceptance(op(Read, 50, 51, authorised, 3), op(Read, 52, 53, accepted, 4))...)
}

func TestAcceptedEndsOnce_ACancelledPaymentIsNotBooked(t *testing.T) {
	cancel := op(Cancel, 50, 51, cancelled, 0)
	judge(t, Rules{Stale: true}, true, afterAcceptance(cancel, op(Read, 52, 53, accepted, 2), op(Read, 54, 55, cancelled, 3))...)
	judge(t, Rules{Stale: true}, false, afterAcceptance(cancel, op(Read, 54, 55, settled, 4))...)
}

func TestOutMeansOut_ABlockStopsAnAcceptedPaymentAndASignOutDoesNot(t *testing.T) {
	block := out(1, 50, 51)
	block.Stops = true
	waits := afresh(op(Read, 52, 53, accepted, 2))
	judge(t, Rules{}, true, afterAcceptance(out(1, 50, 51), waits, op(Read, 54, 55, settled, 4))...)
	judge(t, Rules{}, true, afterAcceptance(block, afresh(op(Read, 52, 53, rejected, 3)))...)
	judge(t, Rules{}, false, afterAcceptance(block, waits)...)
}

func TestARunInWhichNoBacklogStoodFails(t *testing.T) {
	if err := (&backlog{standing: 14 * time.Second}).judge(time.Minute); !errors.Is(err, ErrFound) {
		t.Errorf("14 s of a minute: %v", err)
	}
	if err := (&backlog{standing: 15 * time.Second}).judge(time.Minute); err != nil {
		t.Error(err)
	}
}
