package cli

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"
)

// HelpAllFlag is --help-all, which shows what --help leaves out.
type HelpAllFlag bool

// BeforeReset prints the help, and ends the program.
func (HelpAllFlag) BeforeReset(ctx *kong.Context) error {
	// With --help, kong selects a group itself and not its default subcommand.
	ctx, err := kong.Trace(ctx.Kong, append([]string{"--help"}, ctx.Args...))
	if err != nil {
		return err
	}
	if err := printFullHelp(kong.HelpOptions{ValueFormatter: kong.DefaultHelpValueFormatter}, ctx); err != nil {
		return err
	}
	ctx.Exit(0)
	return nil
}

// abridger is a command whose --help shows only some of its flags. Abridge hides the others in ctx.Selected().
type abridger interface{ Abridge(ctx *kong.Context) }

// printHelp answers --help. It may change the grammar, because the program ends after it.
func printHelp(options kong.HelpOptions, ctx *kong.Context) error {
	if ctx.Selected() == nil {
		ctx.Model.Help, _, _ = strings.Cut(ctx.Model.Help, "\n\n")
		ctx.Model.Children = slices.DeleteFunc(ctx.Model.Children, func(command *kong.Node) bool { return command.Hidden })
		options.NoExpandSubcommands = true
		return printFullHelp(options, ctx)
	}
	command, abridged := ctx.Selected().Target.Addr().Interface().(abridger)
	if !abridged {
		return printFullHelp(options, ctx)
	}
	footer := fmt.Sprintf("Run \"%s --help-all\" for all flags.", ctx.Selected().FullPath())
	command.Abridge(ctx)
	if err := printFullHelp(options, ctx); err != nil {
		return err
	}
	_, err := fmt.Fprintf(ctx.Stdout, "\n%s\n", footer)
	return err
}

// printFullHelp prints kong's help. The program's headings and flags are shown only in the program's own.
func printFullHelp(options kong.HelpOptions, ctx *kong.Context) error {
	options.Compact, options.FlagsLast = true, true
	if ctx.Selected() != nil {
		for _, command := range ctx.Model.Children {
			command.Group = nil
		}
		for _, flag := range ctx.Model.Flags {
			flag.Hidden = true
		}
	}
	return kong.DefaultHelpPrinter(options, ctx)
}

// withHelpFlag adds --help to the other ways of asking for help: `help COMMAND...`, and no command where one is needed.
func withHelpFlag(node *kong.Node, args []string) []string {
	if len(args) > 0 && args[0] == "help" {
		return append([]string{"--help"}, args[1:]...)
	}
	for _, arg := range args {
		i := slices.IndexFunc(node.Children, func(child *kong.Node) bool { return child.Name == arg })
		if i < 0 {
			return args
		}
		node = node.Children[i]
	}
	if len(node.Children) == 0 || node.DefaultCmd != nil {
		return args
	}
	return append([]string{"--help"}, args...)
}

// namePlaceholders names the value of each flag that has neither a placeholder nor a default. Kong would show its Go type.
func namePlaceholders(k *kong.Kong) error {
	return kong.Visit(k.Model, func(v kong.Visitable, next kong.Next) error {
		if flag, ok := v.(*kong.Flag); ok && flag.PlaceHolder == "" && flag.Default == "" {
			flag.PlaceHolder = placeholder(flag)
		}
		return next(nil)
	})
}

func placeholder(flag *kong.Flag) string {
	lastWord := flag.Name[strings.LastIndex(flag.Name, "-")+1:]
	value := flag.Target.Type()
	if value.Kind() == reflect.Pointer || value.Kind() == reflect.Slice {
		value = value.Elem()
	}
	switch zero := reflect.Zero(value); {
	case flag.Enum != "":
		return strings.Trim(strings.Join(flag.EnumSlice(), "|"), "|")
	case value == reflect.TypeFor[time.Duration]():
		return "DURATION"
	case zero.CanInt() || zero.CanUint() || zero.CanFloat():
		return "N"
	case lastWord == "addr" || lastWord == "advertise":
		return "HOST:PORT"
	case flag.Tag.Type == "path" && lastWord != "dir":
		return "FILE"
	}
	return strings.ToUpper(lastWord)
}
