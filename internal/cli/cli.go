// Package cli has what netbank and netbank-lab share on the command line: exit codes, one-line errors, logging and
// running a node.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"
	_ "time/tzdata"

	"netbank/frontend/shell"
	"netbank/internal/agent"
	"netbank/internal/agent/config"
	"netbank/internal/exit"
	"netbank/internal/logqueue"
)

// Exit codes in addition to those of package agent.
const (
	ExitOK      = 0
	ExitFailure = 1
)

// coder is an error with an exit code.
type coder interface{ ExitCode() int }

// Code returns the exit code for an error.
func Code(err error) int {
	var c coder
	switch {
	case err == nil:
		return ExitOK
	case errors.As(err, &c):
		return c.ExitCode()
	}
	return ExitFailure
}

// Exit prints an error as one line and returns its exit code.
func Exit(program string, err error, w io.Writer) int {
	if err == nil {
		return ExitOK
	}
	var late <-chan time.Time
	if node, ok := errors.AsType[*nodeError](err); ok {
		late = time.After(time.Until(node.exitBy))
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		fmt.Fprintf(withPriorities(w), "%s: %v\n", program, err)
	}()
	select {
	case <-written:
	case <-late:
	}
	return Code(err)
}

// nodeError has ended a node, whose exit must not wait for a blocked log.
type nodeError struct {
	err    error
	exitBy time.Time
}

func (e *nodeError) Error() string { return e.err.Error() }
func (e *nodeError) Unwrap() error { return e.err }

// Quoted quotes a word for a POSIX shell.
func Quoted(word string) string { return shell.Quoted(word) }

// Logger logs JSON lines to standard error.
func Logger(verbose bool) *slog.Logger {
	return slog.New(slog.NewJSONHandler(withPriorities(os.Stderr), &slog.HandlerOptions{Level: logLevel(verbose)}))
}

func logLevel(verbose bool) slog.Level {
	if verbose {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

// derive is the hidden command of both programs that runs agent.Derive.
const derive = "derive"

// CheckZone refuses a value of TZ that names no time zone. Go would use UTC, for the times that customers see and in the
// messages to the core.
func CheckZone() error {
	name := strings.TrimPrefix(os.Getenv("TZ"), ":")
	if name != "" && name != "UTC" && time.Local.String() == "UTC" {
		return &exit.Error{Code: exit.CodeUsage, Err: fmt.Errorf("the environment variable TZ is %.80q, which is no time zone; write it like Asia/Shanghai", name)}
	}
	return nil
}

// RunNode runs a node until it is interrupted or terminated. Other processes of the same program hash passwords and
// serve as workers; again is the command that starts a worker.
func RunNode(c config.Config, verbose bool, again ...string) error {
	// Not signal.Ignore, which the operators' scripts would inherit.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGHUP)
	c.Log = logqueue.New(withPriorities(os.Stderr), logLevel(verbose))
	slog.SetDefault(c.Log.Logger()) // also for libraries that use package log, such as net/http
	err := runNode(c, c.Log.Logger(), again)
	exitBy := time.Now().Add(logqueue.DrainTimeout)
	c.Log.Drain()
	if err != nil {
		return &nodeError{err, exitBy}
	}
	return nil
}

func runNode(c config.Config, logger *slog.Logger, again []string) error {
	if err := CheckZone(); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("cli: %w", err)
	}
	c.Deriving = func() *exec.Cmd {
		cmd := exec.Command(self, derive)
		cmd.Stderr = c.Log
		return cmd
	}
	c.Started = StartNotifier(logger)
	c.Version, c.Again = Version(), again
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	err = agent.Run(ctx, c, logger, func() {
		logger.Info("the bank is open", "customers", c.CustomerURL, "partners", c.PartnerAddr, "operator", c.OperatorAddr, "core", c.CoreAddress(), "data", c.DataDir)
	})
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		err = nil
	}
	if err == nil {
		logger.Info("the bank is closed")
	}
	return err
}
