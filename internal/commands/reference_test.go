package commands

import (
	"flag"
	"io"
	"slices"
	"testing"

	"github.com/alecthomas/kong"

	"netbank/internal/cli/helppage"
)

var update = flag.Bool("update", false, "regenerate the pages in docs/reference that are made from the help")

func commandTree() *kong.Node {
	return parserFor(&terminal{out: io.Discard, err: io.Discard}).Model.Node
}

func TestReference_ConfigurationPageListsTheFlagsOfServe(t *testing.T) {
	commands := commandTree().Children
	serve := commands[slices.IndexFunc(commands, func(n *kong.Node) bool { return n.Name == "serve" })]
	text := "\n`make reference` generates these tables from `netbank serve --help`.\n" + helppage.Settings(serve)
	if err := helppage.Sync("../../docs/reference/configuration.md", "Flags", text, *update); err != nil {
		t.Error(err)
	}
}

func TestReference_CommandsPageIsTheHelp(t *testing.T) {
	const settings = "[Configuration](configuration.md#flags) lists its flags."
	p := helppage.Program{
		Root: commandTree(), Shared: "Connection to the node",
		Elsewhere: map[string]string{"netbank serve": settings, "netbank config check": settings},
	}
	if err := helppage.Sync("../../docs/reference/commands.md", "netbank", p.Markdown(), *update); err != nil {
		t.Error(err)
	}
}
