package commands

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/term"

	"netbank/internal/exit"
)

// watchEvery is the time between two looks of `netbank status --watch`.
const watchEvery = time.Second

// clearScreen moves the cursor home and erases the display (ECMA-48: CUP, ED).
const clearScreen = "\x1b[H\x1b[2J"

// watch shows the status at every tick until ctx is done. A terminal is redrawn. Anything else gets a line each time,
// and the texts when the verdict changes.
func (s *status) watch(ctx context.Context, t *terminal, ticks <-chan time.Time) error {
	file, isFile := t.out.(*os.File)
	redraw := isFile && term.IsTerminal(int(file.Fd())) && !s.JSON
	said := ""
	for {
		var screen bytes.Buffer
		next := &terminal{out: &screen}
		if redraw {
			screen.WriteString(clearScreen)
		}
		v, text, err := s.ask()
		now := local(time.Now())
		var failure *exit.Error
		switch {
		case errors.As(err, &failure) && (failure.Code == exit.CodeUsage || failure.Code == exitDenied):
			return err // asking again would not help
		case err != nil && s.JSON:
			fmt.Fprintf(t.err, "%s no answer: %v\n", now, err)
		case err != nil: // the last verdict must not stay on the screen
			next.say("%s unknown: %v", now, err)
			said = ""
		case s.JSON:
			screen.Write(text)
		case redraw:
			next.printStatus(v, &s.operator)
		default:
			next.say("%s %s", now, oneLine(v))
			if headline := headlineOf(v); headline != said {
				said = headline
				next.printVerdict(v, &s.operator)
			}
		}
		if _, err := screen.WriteTo(t.out); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
	}
}
