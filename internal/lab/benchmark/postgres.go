package benchmark

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"

	"netbank/core-adapter/postgres"
	"netbank/internal/lab"
	"netbank/internal/lab/harness"
)

// separateCore keeps one processor for the PostgreSQL core. Otherwise the load would take processor time from it, and its
// peak would be lower under overload than in the sweep. It returns a note for the report.
func (r *rig) separateCore() (note string) {
	taskset, err := exec.LookPath("taskset")
	if len(r.processors) < 2 {
		err = errors.New("that needs Linux and two processors")
	} else if err == nil {
		err = pin(os.Getpid(), r.processors[1:]...)
		r.coreLauncher = []string{taskset, "--cpu-list", strconv.Itoa(r.processors[0])}
	}
	if err != nil {
		r.coreLauncher = nil
		return fmt.Sprintf("The core has no processor of its own (%v), so under load it cannot reach the peak of the sweep.", err)
	}
	return "The core has one processor to itself. Bank, proxy and generator share the others. The core's processor time is without PostgreSQL's."
}

// raisePostgres starts the PostgreSQL core, with a history of so many rows.
func (r *rig) raisePostgres(ctx context.Context, d *lab.Dev, rows int) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("benchmark: %w", err)
	}
	command := slices.Concat(r.coreLauncher, []string{self}, d.CoreArgs())
	if err := r.run(ctx, d.DataDir, "core", "http://"+d.CoreAdmin+"/status", harness.ReadyLimit, command[0], command[1:]...); err != nil {
		return err
	}
	return postgres.AddHistory(ctx, d.PostgresDir(), rows)
}
