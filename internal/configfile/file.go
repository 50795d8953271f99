// Package configfile reads a node's configuration file: flat YAML whose keys are the names of the flags. It also reads the
// file of the bank's own words, which follows the same rules of form.
package configfile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"netbank/core-adapter/yamlfile"
)

// BytesMax is the greatest size of a configuration file.
const BytesMax = 64 << 10

// flagName is the flag that names the file.
const flagName = "config"

// File is the flag --config, and what was read from its file. A command embeds it, and calls Load in its hook BeforeResolve.
type File struct {
	Path string `name:"config" help:"Configuration file (YAML). Its keys are the names of the other flags, without the dashes in front. A flag wins over the file." type:"path" placeholder:"FILE"`

	path     string                // Path, which kong sets only after the hook
	flags    map[string]*kong.Flag // by name and by alias
	given    map[string]bool       // the flags on the command line
	settings map[string]setting    // by the name of the flag
}

// setting is a key of the file.
type setting struct {
	line  int
	value any // as kong's resolvers return it; nil if it is wrong
}

// Load reads the file, if the command line names one, and lets it supply the flags that are not given. It returns the
// settings that are wrong or missing. err means that the file cannot be read at all.
func (f *File) Load(ctx *kong.Context) (mistakes []error, err error) {
	f.flags, f.given, f.settings = map[string]*kong.Flag{}, map[string]bool{}, map[string]setting{}
	for _, p := range ctx.Path {
		if p.Flag == nil {
			continue
		}
		if p.Flag.Name == flagName {
			if f.given[flagName] {
				return nil, errors.New("--config is given twice; name one file, and give what differs as flags")
			}
			if f.path, _ = ctx.FlagValue(p.Flag).(string); f.path == "" {
				return nil, errors.New("--config is empty; name a file, or leave the flag out")
			}
		}
		f.given[p.Flag.Name] = true
	}
	flags := slices.DeleteFunc(slices.Clone(ctx.Selected().Flags), func(flag *kong.Flag) bool { return flag.Name == flagName })
	for _, flag := range flags {
		for _, name := range append([]string{flag.Name}, flag.Aliases...) {
			f.flags[name] = flag
		}
	}
	if f.path != "" {
		if mistakes, err = f.read(); err != nil {
			return nil, err
		}
		ctx.AddResolver(kong.ResolverFunc(func(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
			return f.settings[flag.Name].value, nil
		}))
	}
	for _, flag := range flags {
		s, inFile := f.settings[flag.Name]
		if !flag.Required || f.given[flag.Name] || s.value != nil {
			continue
		}
		flag.Required = false // or kong would stop at this mistake
		if !inFile {
			mistakes = append(mistakes, f.Explain(fmt.Errorf("--%s is missing; add it. %s", flag.Name, strings.TrimSuffix(flag.Help, "."))))
		}
	}
	return mistakes, nil
}

// readYAML returns the keys at the top of a file, and the mistakes in its form.
func readYAML(path string) (entries []yamlfile.Node, mistakes []error, err error) {
	in, err := os.Open(path)
	if err != nil {
		return nil, nil, err
	}
	defer in.Close()
	text, err := io.ReadAll(io.LimitReader(in, BytesMax+1))
	if err != nil {
		return nil, nil, err
	}
	if len(text) > BytesMax {
		return nil, nil, fmt.Errorf("%s has more than %d bytes; check that it is the right file", path, BytesMax)
	}
	entries, wrong := yamlfile.Parse(text)
	for _, m := range wrong {
		mistakes = append(mistakes, atLine(path, m.Line, errors.New(m.Problem)))
	}
	return entries, mistakes, nil
}

func (f *File) read() ([]error, error) {
	entries, mistakes, err := readYAML(f.path)
	if _, unreadable := errors.AsType[*os.PathError](err); unreadable {
		return nil, fmt.Errorf("--config: %w", err)
	} else if err != nil {
		return nil, err
	}
	if entries == nil {
		return nil, errors.Join(mistakes...)
	}
	for _, e := range entries {
		if err := f.set(e); err != nil {
			mistakes = append(mistakes, atLine(f.path, e.Line, err))
		}
	}
	return mistakes, nil
}

func (f *File) set(e yamlfile.Node) error {
	flag, known := f.flags[e.Key]
	if !known {
		return f.unknown(e)
	}
	if first, repeated := f.settings[flag.Name]; repeated {
		return fmt.Errorf("%s is already set in line %d; remove one of the two", e.Key, first.line)
	}
	f.settings[flag.Name] = setting{line: e.Line}
	if e.Kind == yamlfile.Invalid { // already reported
		return nil
	}
	value, err := convert(e, flag, filepath.Dir(f.path))
	if err != nil {
		return fmt.Errorf("%s %w", e.Key, err)
	}
	f.settings[flag.Name] = setting{e.Line, value}
	return nil
}

func atLine(path string, line int, err error) error {
	return fmt.Errorf("%s, line %d: %w", path, line, err)
}

// mention matches a flag in a message, or a quotation, in which flags stay flags.
var mention = regexp.MustCompile("`[^`]*`|'netbank [^']*'|\"[^\"]*\"|--[a-z][a-z0-9-]*[a-z0-9]")

// InKeys rewrites a text about flags for somebody who wrote the file: it names keys, except for flags that were given.
func (f *File) InKeys(text string) string {
	text, _ = f.inKeys(text)
	return text
}

// inKeys also returns the line of the first key that is in the file; 0: none is.
func (f *File) inKeys(text string) (rewritten string, line int) {
	rewritten = mention.ReplaceAllStringFunc(text, func(word string) string {
		flag, ok := f.flags[strings.TrimPrefix(word, "--")]
		if !ok || f.path == "" || f.given[flag.Name] {
			return word
		}
		line = cmp.Or(line, f.settings[flag.Name].line)
		return flag.Name
	})
	return rewritten, line
}

// Explain rewrites each line of an error like InKeys, and says where in the file the mistake is.
func (f *File) Explain(err error) error {
	if err == nil {
		return nil
	}
	lines := strings.Split(err.Error(), "\n")
	for i := range lines {
		text := strings.TrimPrefix(lines[i], "bank: ")
		if rewritten, line := f.inKeys(text); line > 0 {
			lines[i] = atLine(f.path, line, errors.New(rewritten)).Error()
		} else if rewritten != text {
			lines[i] = f.path + ": " + rewritten
		}
	}
	return &explained{strings.Join(lines, "\n"), err}
}

// explained is an error in other words.
type explained struct {
	text  string
	cause error
}

func (e *explained) Error() string { return e.text }

func (e *explained) Unwrap() error { return e.cause }
