//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"netbank/tests/programs"
)

// grammar returns the commands, arguments and flags of a program, hidden ones and aliases too, as its parser has them.
// A main package cannot be imported, so the program is run with one more file, which prints them.
func grammar(t *testing.T, checkout, program string) []string {
	t.Helper()
	printer, err := filepath.Abs("testdata/grammar.go.txt")
	check(t, err)
	checkout, err = filepath.Abs(checkout)
	check(t, err)
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(checkout, "cmd", program, "print_grammar.go"): printer}})
	check(t, err)
	file := filepath.Join(t.TempDir(), "overlay.json")
	check(t, os.WriteFile(file, overlay, 0o644))
	out := output(t, checkout, "go", "run", "-overlay", file, "./cmd/"+program)
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

func TestCommandsAndFlagsOnlyGrow(t *testing.T) {
	t.Parallel()
	for name, path := range map[string]string{"netbank": programs.Bank, "netbank-lab": programs.Lab} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			write := func(t *testing.T, fixtures string) { writeLines(t, fixtures, name+".txt", grammar(t, *source, name)) }
			current := grammar(t, root, name)
			forPreviousRelease(t, write, func(t *testing.T, fixtures string) {
				released := withoutBreaks(t, name, readLines(t, fixtures, name+".txt"))
				// What was required may become optional: every command line of the release still works.
				reportMissing(t, slices.DeleteFunc(slices.Clone(released), func(line string) bool { return strings.HasSuffix(line, " is required") }), current)
				for _, line := range newlyRequired(released, current) {
					t.Errorf("the release did not have: %s", line)
				}
				for _, args := range commandLines(released) {
					output(t, ".", path, append(args, "--help")...)
				}
			})
		})
	}
}

// newlyRequired returns the flags and arguments that a released command demands and did not demand in the release.
func newlyRequired(released, current []string) []string {
	var lines []string
	for _, line := range missing(current, released) {
		command, rest, _ := strings.Cut(line, ": ")
		if strings.HasSuffix(rest, " is required") && len(missing([]string{command + ": command"}, released)) == 0 {
			lines = append(lines, line)
		}
	}
	return lines
}

// commandLines returns each command with all its flags that have a default, set to that default. With --help, the
// program parses such a line and does nothing.
func commandLines(grammar []string) map[string][]string {
	lines := make(map[string][]string)
	for _, line := range grammar {
		command, rest, _ := strings.Cut(line, ": ")
		if lines[command] == nil {
			lines[command] = strings.Fields(command)
		}
		var flag, value string
		if _, err := fmt.Sscanf(rest, "--%s defaults to %q", &flag, &value); err == nil && value != "" {
			lines[command] = append(lines[command], "--"+flag+"="+value)
		}
	}
	return lines
}

func TestCommandCheckFindsANewRequiredFlag(t *testing.T) {
	released := []string{"serve: command", "serve: --a is required"}
	current := append([]string{"serve: --b is required", "new: command", "new: --c is required"}, released...)
	if got := newlyRequired(released, current); len(got) != 1 || got[0] != "serve: --b is required" {
		t.Errorf("got %q", got)
	}
}
