package commands

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"netbank/internal/cli"
)

// help returns what a command line prints in a terminal of 80 columns.
func help(t *testing.T, args ...string) string {
	t.Setenv("COLUMNS", "80")
	var out strings.Builder
	_, _ = cli.Parse(parserFor(&terminal{out: &out, err: io.Discard}, kong.Exit(func(int) {})), args) // it goes on after the exit
	return out.String()
}

func TestHelp_CommandsFitOnAPageUnderHeadings(t *testing.T) {
	if text := help(t); strings.Count(text, "\n") > 60 || strings.Contains(text, "Commands:") {
		t.Errorf("want at most 60 lines, and each command in a group:\n%s", text)
	}
}

func TestHelp_ServeShowsItsEssentialFlagsAndAllOnRequest(t *testing.T) {
	if short := help(t, "serve", "--help"); len(regexp.MustCompile(`(?m)^  --[a-z]`).FindAllString(short, -1)) != len(essentialFlags()) {
		t.Errorf("want the flags %q:\n%s", essentialFlags(), short)
	}
	all := help(t, "serve", "--help-all")
	for _, command := range parserFor(&terminal{}, onlyCommand("serve")).Model.Children {
		for _, flag := range command.Flags {
			if shown := regexp.MustCompile(`(?m)^  --` + flag.Name + `(=\S*|\s)`).FindString(all); shown == "" || !flag.IsBool() && !strings.Contains(shown, flag.Default) {
				t.Errorf("--%s with the default %q is shown as %q", flag.Name, flag.Default, shown)
			}
		}
	}
}
