//go:build install

package install

import (
	"regexp"
	"strings"
	"testing"
)

// example is a command in a page's block of the kind console, with the output that the page shows.
type example struct {
	heading string
	command string
	shown   []string
}

// examples returns those of a page. A command begins with "$ ", and goes on after a backslash or inside single quotes.
func examples(t *testing.T, page string) (all []example) {
	t.Helper()
	var heading, block string
	open := false
	for line := range strings.SplitSeq(read(t, root, page), "\n") {
		switch {
		case strings.HasPrefix(line, "```") && block == "":
			block = line
		case line == "```":
			block = ""
		case block == "" && strings.HasPrefix(line, "#"):
			heading = strings.TrimLeft(line, "# ")
		case block != "```console":
		case open || strings.HasPrefix(line, "$ "):
			if open {
				all[len(all)-1].command += "\n" + line
			} else {
				all = append(all, example{heading: heading, command: line[2:]})
			}
			open = strings.HasSuffix(line, `\`) || strings.Count(all[len(all)-1].command, "'")%2 == 1
		default:
			all[len(all)-1].shown = append(all[len(all)-1].shown, line)
		}
	}
	return all
}

const moment = `\d{4}-\d\d-\d\dT[\d:.]+Z?`

var (
	moments = regexp.MustCompile(moment)
	// parts finds what is not compared letter by letter. The first group has numbers that are.
	parts = regexp.MustCompile(`((?:\d+\.){3}\d+(?::\d+)?|localhost[:-]\d+|\d of \d coordinators)|` + moment + `|…| +|[\w-]*\d(?:[\w.,-]*\w)?`)
)

// pattern matches a line like the one shown: "…" stands for any text, and a word with a digit for any word.
func pattern(shown string) *regexp.Regexp {
	shown = strings.TrimSpace(shown)
	text, at := `^\s*`, 0
	for _, found := range parts.FindAllStringSubmatchIndex(shown, -1) {
		text += regexp.QuoteMeta(shown[at:found[0]])
		switch part := shown[found[0]:found[1]]; {
		case found[2] >= 0:
			text += regexp.QuoteMeta(part)
		case moments.MatchString(part):
			text += "(" + moment + ")"
		case part == "…":
			text += ".*"
		case part[0] == ' ':
			text += `\p{Zs}+` // amounts have a no-break space
		default:
			text += `[\w.,-]+`
		}
		at = found[1]
	}
	return regexp.MustCompile(text + regexp.QuoteMeta(shown[at:]) + `\s*$`)
}

// missing returns the first line shown that the output lacks, in this order, or "". It notes which time was printed for each time shown.
func missing(shown []string, output string, times map[string]string) string {
	lines := strings.Split(output, "\n")
	for _, line := range shown {
		if line == "" || line == "…" {
			continue
		}
		var found []string
		for like := pattern(line); found == nil; lines = lines[1:] {
			if len(lines) == 0 {
				return line
			}
			found = like.FindStringSubmatch(lines[0])
		}
		for i, time := range moments.FindAllString(line, -1) {
			const toSeconds = len("2026-11-11T00:00:00")
			times[time], times[time[:toSeconds]] = found[i+1], found[i+1][:toSeconds]
		}
	}
	return ""
}

func TestOutputIsComparedExceptForNumbersAndOmissions(t *testing.T) {
	f := func(shown, output, want string) {
		t.Helper()
		if got := missing(strings.Split(shown, "\n"), output, map[string]string{}); got != want {
			t.Errorf("%q in %q: %q is missing, want %q", shown, output, got, want)
		}
	}
	f("entry 7 at 2026-01-01T00:00:00Z\n…\ndone …", "entry 1,024 at 2027-02-02T10:00:00.5Z\nmore\ndone at last", "")
	f("settled (ACSC)", "settled (RJCT)", "settled (ACSC)")
	f("first\nsecond", "second\nfirst", "second")
	f("3 of 3 coordinators answer", "2 of 3 coordinators answer", "3 of 3 coordinators answer")
	f("at 127.0.0.1:8081", "at 127.0.0.1:8082", "at 127.0.0.1:8081")
}
