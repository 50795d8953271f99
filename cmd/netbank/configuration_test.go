package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

var update = flag.Bool("update", false, "regenerate docs/reference/configuration.md")

// flagsHeading begins the part of the page that is generated.
const flagsHeading = "\n## Flags\n"

const flagsIntroduction = "\nThese tables are generated from the flags: `go test ./cmd/netbank -run ConfigurationPage -update`.\n"

// The forms of help texts that are written differently in Markdown.
var (
	helpLiteral = regexp.MustCompile(`'netbank [^']+'|--[a-z][a-z-]*[a-z]`)
	helpPage    = regexp.MustCompile(`docs/([\w/-]+\.md)`)
)

func configurationRow(f *kong.Flag) string {
	name := "`--" + f.Name + "`"
	for _, alias := range f.Aliases {
		name += ", `--" + alias + "`"
	}
	value := ""
	if f.Required {
		value = "required"
	} else if f.Default != "" {
		value = "`" + f.Default + "`"
	}
	help := helpLiteral.ReplaceAllStringFunc(f.Help, func(s string) string { return "`" + strings.Trim(s, "'") + "`" })
	help = helpPage.ReplaceAllString(help, "[$1](../$1)")
	return fmt.Sprintf("| %s | %s | %s |\n", name, value, strings.ReplaceAll(help, "|", `\|`))
}

// configurationPage has one table for each group of flags, in the order of --help.
func configurationPage(t *testing.T) string {
	t.Helper()
	commands := parserFor(&terminal{out: io.Discard, err: io.Discard}).Model.Children
	i := slices.IndexFunc(commands, func(n *kong.Node) bool { return n.Name == "serve" })
	if i < 0 {
		t.Fatal("there is no command serve")
	}
	var groups []string
	rows := map[string]string{}
	for _, f := range commands[i].Flags {
		if f.Hidden {
			continue
		}
		group := "General"
		if f.Group != nil {
			group = strings.TrimSuffix(f.Group.Title, ":")
		}
		if rows[group] == "" {
			groups = append(groups, group)
		}
		rows[group] += configurationRow(f)
	}
	page := flagsHeading + flagsIntroduction
	for _, group := range groups {
		page += "\n### " + group + "\n\n| flag | default | meaning |\n| --- | --- | --- |\n" + rows[group]
	}
	return page
}

func TestConfigurationPageListsTheFlagsOfServe(t *testing.T) {
	const path = "../../docs/reference/configuration.md"
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	head, _, _ := strings.Cut(string(got), flagsHeading)
	if want := head + configurationPage(t); *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(got) != want {
		t.Error("docs/reference/configuration.md differs from the flags; `go test ./cmd/netbank -run ConfigurationPage -update` regenerates it")
	}
}
