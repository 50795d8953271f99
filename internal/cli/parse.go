package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/willabides/kongplete"

	"netbank/internal/configfile"
	"netbank/internal/exit"
)

// Parser returns the parser of a program's command line.
func Parser(program any, name, description string, more ...kong.Option) *kong.Kong {
	options := []kong.Option{
		kong.Name(name),
		kong.Vars{"version": versionOf(name)},
		kong.Description(description), kong.Help(printHelp), kong.PostBuild(namePlaceholders),
		kong.NamedMapper("path", kong.MapperFunc(decodePath)),
	}
	return kong.Must(program, append(options, more...)...)
}

// Parse parses a command line. An error names the help of the command that was meant. If help is asked for, or
// a shell asks for completions, Parse prints them and exits.
func Parse(parser *kong.Kong, args []string) (*kong.Context, error) {
	if os.Getenv("COMP_LINE") != "" {
		kongplete.Complete(parser)
	}
	ctx, err := parser.Parse(withHelpFlag(parser.Model.Node, args))
	if err == nil {
		return ctx, nil
	}
	command := parser.Model.Name
	if wrong := new(kong.ParseError); errors.As(err, &wrong) && wrong.Context.Selected() != nil {
		command = wrong.Context.Selected().FullPath()
	}
	return nil, &exit.Error{Code: exit.CodeUsage, Err: cmp.Or(removedFlag(args), fmt.Errorf("%w; see `%s --help`", err, command))}
}

// removedFlag returns the error for the first flag that only earlier releases have; nil: there is none.
func removedFlag(args []string) error {
	for _, arg := range args {
		flag, _, _ := strings.Cut(arg, "=")
		if key, ok := strings.CutPrefix(flag, "--"); ok && slices.Contains(configfile.RemovedKeys(), key) {
			return configfile.RemovedError(flag)
		}
	}
	return nil
}

// decodePath reads the name of a file or directory. An empty name, which a shell makes of a variable that is not set, is
// the same as none. By itself kong would take the working directory.
func decodePath(ctx *kong.DecodeContext, target reflect.Value) error {
	var path string
	if err := ctx.Scan.PopValueInto("file", &path); err != nil {
		return err
	}
	switch {
	case path == "" && ctx.Value.Required:
		return errors.New("the name is empty")
	case path == "":
		return nil
	case path != "-":
		path = kong.ExpandPath(path)
	}
	target.SetString(path)
	return nil
}
