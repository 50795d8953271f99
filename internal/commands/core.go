package commands

import (
	"strings"

	"netbank/core-adapter/dialect"
)

type coreCommand struct {
	Check   coreCheck   `cmd:"" help:"Test whether the core keeps the promises that netbank relies on. It moves money on a test account."`
	Dialect coreDialect `cmd:"" help:"List the presets for --core-dialect, print one, or check a dialect file."`
}

type coreDialect struct {
	Name string `arg:"" optional:"" name:"name-or-file" help:"A preset to print, or a file to check."`
}

// Help is what `netbank core dialect --help` says first.
func (*coreDialect) Help() string {
	return `Examples:
  netbank core dialect                 # list the presets
  netbank core dialect iso1987-bcd     # print one; redirect it to a file, and edit that
  netbank core dialect core.yaml       # check a file

No core is contacted. See docs/core-wire.md.`
}

// Run lists, prints or checks.
func (c *coreDialect) Run(t *terminal) error {
	if c.Name == "" {
		for _, name := range dialect.Presets() {
			text, _ := dialect.PresetText(name)
			t.say("%-14s %s", name, firstSentence(string(text)))
		}
		t.say("\nPresets are starting points, and not certified by anybody. To print one, and edit it:")
		t.say("  %s > core.yaml", "netbank core dialect iso1987-ascii")
		return nil
	}
	if text, ok := dialect.PresetText(c.Name); ok {
		_, err := t.out.Write(text)
		return err
	}
	d, err := dialect.Load(c.Name)
	var codec *dialect.Codec
	if err == nil {
		// Some mistakes show only when a message is built. The shortest IDs fit every format.
		codec, err = d.Bind(dialect.Identity{Acquirer: "1", Terminal: "1", Acceptor: "1"})
	}
	if err != nil {
		return usage("%w", err)
	}
	recovery := "inquiry"
	if !d.Has(dialect.Inquiry) {
		recovery = "reversal"
	}
	t.say("%s is a good dialect file, with recovery by %s. `netbank core check` tests it against the core.", c.Name, recovery)
	if err := codec.CheckRefunds(); err != nil {
		t.say("It cannot be used with --core-refunds: %v", err)
	}
	return nil
}

// firstSentence returns that of the comment with which a preset begins.
func firstSentence(preset string) string {
	sentence, _, _ := strings.Cut(strings.ReplaceAll(strings.TrimPrefix(preset, "# "), "\n# ", " "), ". ")
	return sentence + "."
}
