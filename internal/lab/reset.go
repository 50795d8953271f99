package lab

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"netbank/bench/demo"
	"netbank/internal/cli"
	"netbank/internal/exit"
)

// resetCommand returns the command that deletes this bank's data.
func (d *Dev) resetCommand() string {
	return cli.Program("netbank-lab") + " reset --data-dir " + shown(d.DataDir)
}

// Reset deletes a demo bank's data, so that the next start begins from scratch. It refuses a directory that does not
// look like one.
func Reset(dir string, dry bool, w io.Writer) error {
	if _, err := os.Stat(filepath.Join(dir, demo.Name)); err != nil {
		return &exit.Error{Code: exit.CodeDirectory, Err: fmt.Errorf("%s has no file %s, so it is not the data directory of a demo bank; nothing was removed", dir, demo.Name)}
	}
	if alive := process(dir); alive != "" {
		return &exit.Error{Code: exit.CodeDirectory, Err: fmt.Errorf("the demo bank in %s is running (%s); stop it first with Ctrl-C", dir, alive)}
	}
	if dry {
		fmt.Fprintf(w, "would remove %s; nothing was changed\n", dir)
		return nil
	}
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("lab: %w", err)
	}
	fmt.Fprintf(w, "removed %s\n", dir)
	return nil
}
