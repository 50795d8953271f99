// Package helppage writes the help of a program as Markdown, for the pages in docs/reference. Only tests import it: they
// check that the pages are fresh, and `make reference` makes them write the pages anew.
package helppage

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// Sync compares the section of the page at path that has this second-level heading with text. With write, it replaces the section instead.
func Sync(path, heading, text string, write bool) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("helppage: %w", err)
	}
	line := "\n## " + heading + "\n"
	before, old, found := strings.Cut(string(page), line)
	if !found {
		return fmt.Errorf("helppage: %s lacks the heading \"## %s\"; add it", path, heading)
	}
	after := ""
	if end := strings.Index(old, "\n## "); end >= 0 {
		old, after = old[:end], old[end:]
	}
	switch {
	case old == text:
		return nil
	case write:
		return os.WriteFile(path, []byte(before+line+text+after), 0o644)
	}
	return fmt.Errorf("helppage: the section %q of %s differs from the program's help; run `make reference`", heading, path)
}

// Settings returns one table for each group of a command's flags, in the order of --help.
func Settings(command *kong.Node) string {
	var groups []string
	rows := map[string]string{}
	for _, f := range visibleFlags(command) {
		group := groupOf(f)
		if rows[group] == "" {
			groups = append(groups, group)
		}
		rows[group] += flagRow(f, "")
	}
	var b strings.Builder
	for _, group := range groups {
		b.WriteString("\n### " + group + "\n" + tableHead("flag") + rows[group])
	}
	return b.String()
}

// Program describes a program for Markdown.
type Program struct {
	Root *kong.Node
	// Shared is the title of a group of flags that many commands have. It is listed once.
	Shared string
	// Elsewhere has a sentence to print instead of a command's flags, by the command's full path.
	Elsewhere map[string]string
}

// Markdown returns the program's description, an index, and a section for each command that is not hidden.
func (p Program) Markdown() string {
	var index, sections, shared strings.Builder
	var listed []string
	for _, command := range subcommands(p.Root) {
		fmt.Fprintf(&index, "| [`%s`](#%s) | %s |\n", command.Name, anchor(fullName(command)), cell(command.Help))
		for _, f := range p.describe(&sections, command, "###") {
			if row := flagRow(f, placeholder(f)); !slices.Contains(listed, row) {
				listed = append(listed, row)
				shared.WriteString(row)
			}
		}
	}
	text := paragraphs(p.Root.Help) + "\n| command | what it does |\n| --- | --- |\n" + index.String()
	if len(listed) > 0 {
		text += "\n### " + p.Shared + "\n" + tableHead("flag") + shared.String()
	}
	return text + sections.String()
}

// describe writes the sections of a command and its subcommands, and returns the shared flags that it has left out.
func (p Program) describe(b *strings.Builder, command *kong.Node, level string) (shared []*kong.Flag) {
	name := fullName(command)
	fmt.Fprintf(b, "\n%s %s\n\n%s\n", level, name, inline(command.Help))
	usage, rows := name, ""
	for _, arg := range command.Positional {
		usage += " " + arg.Summary()
		rows += row("`"+arg.Summary()+"`", arg)
	}
	if len(command.Positional) > 0 {
		fmt.Fprintf(b, "\nUsage: `%s [flags]`\n", usage)
	}
	b.WriteString(paragraphs(command.Detail))
	if sentence, ok := p.Elsewhere[name]; ok {
		b.WriteString("\n" + sentence + "\n")
		return nil
	}
	for _, f := range visibleFlags(command) {
		if groupOf(f) == p.Shared {
			shared = append(shared, f)
		} else {
			rows += flagRow(f, placeholder(f))
		}
	}
	if rows != "" {
		b.WriteString(tableHead("argument or flag") + rows)
	}
	if parent := command.Parent; parent != p.Root && len(visibleFlags(parent)) > 0 {
		fmt.Fprintf(b, "\nIt also takes the flags of [`%s`](#%s).\n", fullName(parent), anchor(fullName(parent)))
	}
	if len(shared) > 0 {
		fmt.Fprintf(b, "\nIt takes the flags under [%s](#%s).\n", p.Shared, anchor(p.Shared))
	}
	for _, sub := range subcommands(command) {
		shared = append(shared, p.describe(b, sub, "####")...)
	}
	return shared
}

// fullName is like kong's FullPath, but without aliases.
func fullName(command *kong.Node) string {
	if command.Parent == nil {
		return command.Name
	}
	return fullName(command.Parent) + " " + command.Name
}

func subcommands(command *kong.Node) []*kong.Node {
	return slices.DeleteFunc(slices.Clone(command.Children), func(n *kong.Node) bool { return n.Hidden })
}

func visibleFlags(command *kong.Node) []*kong.Flag {
	return slices.DeleteFunc(slices.Clone(command.Flags), func(f *kong.Flag) bool { return f.Hidden })
}

func groupOf(f *kong.Flag) string {
	if f.Group == nil {
		return "General"
	}
	return strings.TrimSuffix(f.Group.Title, ":")
}

func anchor(heading string) string { return strings.ToLower(strings.ReplaceAll(heading, " ", "-")) }

func tableHead(first string) string {
	return "\n| " + first + " | default | meaning |\n| --- | --- | --- |\n"
}

// placeholder returns what stands after the name of a flag that takes a value.
func placeholder(f *kong.Flag) string {
	switch {
	case f.IsBool() || f.IsCounter():
		return ""
	case f.PlaceHolder != "":
		return " " + f.PlaceHolder
	case f.Enum != "":
		return " " + strings.Trim(strings.Join(f.EnumSlice(), "|"), "|")
	case f.Tag.Type == "path":
		return " PATH"
	}
	return " VALUE"
}

func flagRow(f *kong.Flag, placeholder string) string {
	name := "`--" + f.Name + placeholder + "`"
	for _, alias := range f.Aliases {
		name += ", `--" + alias + "`"
	}
	if f.Short != 0 {
		name += ", `-" + string(f.Short) + "`"
	}
	return row(name, f.Value)
}

func row(name string, v *kong.Value) string {
	var defaults []string
	for _, variable := range v.Tag.Envs {
		defaults = append(defaults, "`$"+variable+"`")
	}
	if v.Required {
		defaults = append(defaults, "required")
	} else if v.Default != "" {
		defaults = append(defaults, "`"+v.Default+"`")
	}
	return fmt.Sprintf("| %s | %s | %s |\n", strings.ReplaceAll(name, "|", `\|`), strings.Join(defaults, ", else "), cell(v.Help))
}

// The forms of help texts that are written differently in Markdown.
var (
	literal  = regexp.MustCompile("`[^`]+`|'netbank[ -][^']+'|\"netbank[ -][^\"]+\"|--[a-z][a-z-]*[a-z]|[<*]")
	pageName = regexp.MustCompile(`docs/([\w/-]+\.md)(#[\w-]+)?`)
)

func inline(help string) string {
	help = literal.ReplaceAllStringFunc(help, func(s string) string {
		if len(s) == 1 {
			return `\` + s
		}
		return "`" + strings.Trim(s, "`'\"") + "`"
	})
	return pageName.ReplaceAllString(help, "[$1](../$1$2)")
}

func cell(help string) string { return strings.ReplaceAll(inline(help), "|", `\|`) }

// paragraphs converts a longer help text. As in --help, indented lines keep their layout.
func paragraphs(help string) string {
	var b strings.Builder
	indented := func(line string) bool { return strings.HasPrefix(line, "  ") }
	for paragraph := range strings.SplitSeq(strings.Trim(help, "\n"), "\n\n") {
		for lines := strings.Split(paragraph, "\n"); paragraph != "" && len(lines) > 0; {
			n := slices.IndexFunc(lines, func(line string) bool { return indented(line) != indented(lines[0]) })
			if n < 0 {
				n = len(lines)
			}
			if text := strings.Join(lines[:n], "\n"); indented(text) {
				b.WriteString("\n```" + strings.ReplaceAll("\n"+text, "\n  ", "\n") + "\n```\n")
			} else {
				b.WriteString("\n" + inline(text) + "\n")
			}
			lines = lines[n:]
		}
	}
	return b.String()
}
