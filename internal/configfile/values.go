package configfile

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/alecthomas/kong"

	"netbank/core-adapter/dialect"
	"netbank/core-adapter/yamlfile"
)

// convert returns the value of an entry in the form that kong reads. Its error continues a sentence that begins with the key.
// dir is the file's directory.
func convert(e yamlfile.Node, flag *kong.Flag, dir string) (any, error) {
	joined := flag.Tag.Has("joined") && e.Kind == yamlfile.List && len(e.Entries) > 0 // a text with commas between its items
	if !flag.IsSlice() && !joined {
		return convertScalar(e, flag, dir)
	}
	items := e.Entries
	switch e.Kind {
	case yamlfile.Mapping:
		return nil, errors.New("has keys below it; write a list, such as [a, b], with = instead of a colon inside an item")
	case yamlfile.Scalar: // as after the flag
		for _, text := range kong.SplitEscaped(e.Text, flag.Tag.Sep) {
			items = append(items, yamlfile.Node{Kind: yamlfile.Scalar, Text: strings.TrimSpace(text)})
		}
	case yamlfile.Null:
		items = []yamlfile.Node{e}
	}
	all, texts := []any{}, []string{}
	for i, item := range items {
		text, err := convertScalar(item, flag, dir)
		if err != nil && e.Kind == yamlfile.List {
			return nil, fmt.Errorf("(item %d) %w", i+1, err)
		} else if err != nil {
			return nil, err
		}
		all, texts = append(all, text), append(texts, text)
	}
	if joined {
		return strings.Join(texts, ","), nil
	}
	return all, nil
}

var (
	wholeNumber = regexp.MustCompile(`^[+-]?(0|[1-9][0-9]*(_[0-9]+)*)$`)
	variable    = regexp.MustCompile(`^\$[A-Za-z_]|\$\{\w+[^}]*\}`)
	curlyQuotes = regexp.MustCompile(`^[“”‘’].*[“”‘’]$`)
)

func convertScalar(v yamlfile.Node, flag *kong.Flag, dir string) (string, error) {
	switch {
	case v.Kind == yamlfile.Null:
		return "", errors.New("has no value; write one, or remove the line to get the default")
	case v.Kind == yamlfile.List:
		return "", errors.New("is a list, but takes one value; if that begins with [, put it in quotes")
	case v.Kind == yamlfile.Mapping:
		return "", errors.New("has keys below it, but takes one value; remove the indentation, or put the value in quotes")
	case strings.ContainsFunc(v.Text, unicode.IsControl):
		return "", fmt.Errorf(`is %.60q, with a line break or another control character; write it on one line, and in 'single quotes' if it contains \`, v.Text)
	case curlyQuotes.MatchString(v.Text):
		return "", fmt.Errorf(`is %.60s, in typographic quotes, which would be part of the value; use "straight" ones`, v.Text)
	case variable.MatchString(v.Text):
		return "", fmt.Errorf("is %.60q, but environment variables are not replaced in the file; write the value itself, or give it as a flag", v.Text)
	case v.Text == "" && flag.Required:
		return "", errors.New("is empty, but required; write a value")
	}
	switch flag.Target.Interface().(type) {
	case bool:
		switch strings.ToLower(v.Text) {
		case "true", "yes", "on", "1":
			return "true", nil
		case "false", "no", "off", "0":
			return "false", nil
		}
		return "", fmt.Errorf("is %.60q; write true or false", v.Text)
	case time.Duration:
		if _, err := time.ParseDuration(v.Text); err != nil {
			return "", fmt.Errorf("is %.60q; write a number with the unit ms, s, m or h, such as 10s or 1h30m", v.Text)
		}
		return v.Text, nil
	case int, int64:
		if !wholeNumber.MatchString(v.Text) {
			return "", fmt.Errorf("is %.60q; write a whole number in digits, without leading zeros or a unit", v.Text)
		}
	case string:
		if err := v.CheckText(); err != nil {
			return "", err
		}
	}
	text, err := resolvePath(v.Text, flag, dir)
	if err != nil {
		return "", err
	}
	if err := flag.Mapper.Decode(&kong.DecodeContext{Value: flag.Value, Scan: kong.Scan().PushTyped(text, kong.FlagValueToken)}, reflect.New(flag.Target.Type()).Elem()); err != nil {
		return "", fmt.Errorf("is %.60q: %w", v.Text, err)
	}
	return text, nil
}

// resolvePath makes the name of a file in a value relative to dir. The tag path marks the flags that contain such a name
// without being of that type.
func resolvePath(text string, flag *kong.Flag, dir string) (string, error) {
	resolve := func(path string) string {
		if path == "" || filepath.IsAbs(path) {
			return path
		} else if strings.HasPrefix(path, "~/") {
			return kong.ExpandPath(path)
		}
		return filepath.Join(dir, path)
	}
	switch kind := flag.Tag.Get("path"); {
	case flag.Tag.Type == "path", kind == "whole", kind == "local" && !strings.Contains(text, ":/"):
		return resolve(text), nil
	case kind == "dialect":
		if _, preset := dialect.PresetText(text); !preset && text != dialect.DefaultName {
			return resolve(text), nil
		}
	case kind == "command", kind == "hook" && strings.HasPrefix(text, "hook="):
		command := strings.TrimPrefix(text, "hook=")
		program, _, _ := strings.Cut(command, " ")
		if !strings.Contains(program, "/") || filepath.IsAbs(program) { // without a slash, it is looked for in PATH
			break
		}
		if strings.Contains(resolve(program), " ") {
			return "", fmt.Errorf("names the program %q, but a command cannot have a blank in its path; move the program", resolve(program))
		}
		return strings.TrimSuffix(text, command) + resolve(program) + command[len(program):], nil
	}
	return text, nil
}
