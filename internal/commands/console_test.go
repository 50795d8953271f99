package commands

import (
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"netbank/internal/cli"
)

// A test of package ops holds the file to what the console shows for each of its actions.
func TestEachCommandThatTheConsoleShowsIsParsed(t *testing.T) {
	text, err := os.ReadFile("../../frontend/ops/testdata/console-commands.txt")
	if err != nil || len(text) == 0 {
		t.Fatalf("no commands: %v", err)
	}
	for line := range strings.Lines(string(text)) {
		out, err := exec.Command("sh", "-c", `netbank() { printf '%s\0' "$@"; }; `+line).Output()
		if err == nil {
			_, err = cli.Parse(parserFor(&terminal{out: io.Discard, err: io.Discard}), strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00"))
		}
		if err != nil {
			t.Errorf("%s: %v", strings.TrimSpace(line), err)
		}
	}
}
