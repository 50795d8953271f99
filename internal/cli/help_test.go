package cli

import (
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

type tool struct {
	Disk struct {
		Wipe wipe `cmd:"" help:"Wipe it."`
	} `cmd:"" group:"Storage:" help:"Look after disks."`
	Jobs struct {
		List struct{} `cmd:"" default:"withargs" help:"List them."`
	} `cmd:"" group:"Work:" help:"Look after jobs."`
	Secret  struct{} `cmd:"" hidden:""`
	HelpAll HelpAllFlag
}

type wipe struct {
	Name     string `arg:""`
	PeerAddr string
	Passes   int
}

func (wipe) Abridge(ctx *kong.Context) { ctx.Selected().Flags[1].Hidden = true }

func TestEveryWayOfAskingForHelp(t *testing.T) {
	f := func(line, want, unwanted string) {
		t.Helper()
		var out strings.Builder
		code := -1
		parser := Parser(&tool{}, "tool", "A tool.\n\nExit codes: 0", kong.Writers(&out, &out), kong.Exit(func(c int) { code = c }))
		_, _ = Parse(parser, strings.Fields(line)) // it goes on after the exit, and may miss an argument
		if code != 0 || !strings.Contains(out.String(), want) || strings.Contains(out.String(), unwanted) {
			t.Errorf("tool %s exits with %d; want 0, and %q without %q:\n%s", line, code, want, unwanted, &out)
		}
	}
	for _, line := range []string{"", "help", "--help"} {
		f(line, "A tool.\n\nStorage:\n  disk    Look after disks.\n\nWork:\n  jobs ", "Wipe it.")
	}
	f("--help-all", "Exit codes: 0\n\nStorage:\n  disk wipe ", "secret")
	f("disk", "Commands:\n  disk wipe ", "Storage:")
	f("help jobs", "Look after jobs.", "disk")
	f("jobs --help-all", "Look after jobs.", "disk")
	f("help disk wipe", "--peer-addr=HOST:PORT", "--passes")
	f("help disk wipe -- sda", `Run "tool disk wipe --help-all"`, "--passes")
	f("disk wipe --help-all", "--passes=N", "Run ")
}

func TestAGroupWithADefaultRunsIt(t *testing.T) {
	if ctx, err := Parse(Parser(&tool{}, "tool", ""), []string{"jobs"}); err != nil || ctx.Command() != "jobs list" {
		t.Errorf("got %v, %v", ctx, err)
	}
}
