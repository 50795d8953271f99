package scenario

import (
	"context"
	"errors"
	"os/exec"
	"runtime"
	"time"

	"golang.org/x/sync/errgroup"

	"netbank/bench/report"
)

// busyMachineLoad is the rate of sign-ins, relative to the number of passwords that the idle machine can check.
const busyMachineLoad = 1.2

// busyMachine measures what is left for sign-ins while other programs want all processors.
func busyMachine() *Scenario {
	return &Scenario{
		Name:     "busy-machine",
		Help:     "a busy loop for each processor, as during a backup: can customers still sign in?",
		Defaults: Options{Seconds: 20, Customers: 20_000},
		Short:    Options{Seconds: 6, Customers: 8_000},
		run:      func(ctx context.Context, b *bench) error { return b.busyMachine(ctx) },
	}
}

func (b *bench) busyMachine(ctx context.Context) error {
	b.result.Asked = "Passwords are checked at a low priority, so that confirmations come first. A few more people sign in than the machine can check, first on the " +
		"idle machine, then beside other programs that want all processors. How many can still sign in?"
	b.Plan(2*b.measure() + 40*time.Second)
	raw, err := b.startWithRealHashes(ctx)
	if err != nil {
		return err
	}
	defer b.lower()
	idle, err := b.confirmAndSignIn(ctx, "idle", busyMachineLoad*raw, func() {})
	if err != nil {
		return err
	}
	var loops errgroup.Group
	looping, stop := context.WithCancel(ctx)
	busy, err := b.confirmAndSignIn(ctx, "busy", busyMachineLoad*raw, func() { startBusyLoops(looping, &loops) })
	stop()
	if err := errors.Join(err, loops.Wait()); err != nil {
		return err
	}
	b.headline(report.Headline{
		Name: "sign-ins beside busy loops", Value: busy, Unit: "sign-ins/s", Against: "without them", Baseline: idle,
		Text: "Successful sign-ins per second while a busy loop of ordinary priority runs for each processor.",
	})
	return b.audit(ctx, "")
}

// startBusyLoops starts a busy process for each processor. They run until ctx is done.
func startBusyLoops(ctx context.Context, loops *errgroup.Group) {
	for range runtime.GOMAXPROCS(0) {
		loops.Go(func() error {
			err := exec.CommandContext(ctx, "sh", "-c", `while kill -0 $PPID; do :; done`).Run() // also ends if this process is killed
			if ctx.Err() != nil {
				return nil
			}
			return errors.Join(errors.New("scenario: a busy loop has ended early"), err)
		})
	}
}
