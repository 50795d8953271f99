package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"netbank/internal/exit"
)

// writeEndOfDay gives the file its name only when it is complete: a part of it would show differences that do not exist.
func writeEndOfDay(path string, write func(io.Writer) error) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return exit.Usage("--end-of-day is %s, which is not a regular file; name a file, such as end-of-day.csv", path)
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".end-of-day-*")
	if err != nil {
		return exit.Usage("--end-of-day: cannot write %s: %w", path, errors.Unwrap(err))
	}
	defer os.Remove(f.Name())
	if err := errors.Join(write(f), f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
