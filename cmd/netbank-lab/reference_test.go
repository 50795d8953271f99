package main

import (
	"flag"
	"testing"

	"netbank/internal/cli/helppage"
)

var update = flag.Bool("update", false, "regenerate this program's section of docs/reference/commands.md")

func TestReference_CommandsPageIsTheHelp(t *testing.T) {
	p := helppage.Program{Root: newParser().Model.Node}
	if err := helppage.Sync("../../docs/reference/commands.md", "netbank-lab", p.Markdown(), *update); err != nil {
		t.Error(err)
	}
}
