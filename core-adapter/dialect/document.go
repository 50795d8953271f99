package dialect

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"netbank/core-adapter/yamlfile"
)

// Error is a mistake in a dialect file.
type Error struct {
	File    string
	Line    int
	Problem string // with its remedy
}

func (e *Error) Error() string { return fmt.Sprintf("%s, line %d: %s", e.File, e.Line, e.Problem) }

// node is a setting, with the file that it comes from.
type node struct {
	file    string
	line    int
	path    string // such as debit.fields.2
	key     string
	kind    yamlfile.Kind
	text    string
	entries []*node // of a mapping or list
}

const (
	null    = yamlfile.Null
	scalar  = yamlfile.Scalar
	list    = yamlfile.List
	mapping = yamlfile.Mapping
)

func (n *node) errorf(format string, args ...any) error {
	problem := fmt.Sprintf(format, args...)
	if n.path != "" {
		problem = n.path + ": " + problem
	}
	return &Error{n.file, n.line, problem}
}

// get returns the value of a key, or a null that points to n.
func (n *node) get(key string) *node {
	if i := slices.IndexFunc(n.entries, func(e *node) bool { return e.key == key }); i >= 0 {
		return n.entries[i]
	}
	return &node{file: n.file, line: n.line, path: join(n.path, key), key: key}
}

func join(path, key string) string { return strings.TrimPrefix(path+"."+key, ".") }

func parseDocument(file string, text []byte) (*node, error) {
	entries, mistakes := yamlfile.Parse(text)
	switch {
	case len(mistakes) > 0:
		return nil, &Error{file, mistakes[0].Line, mistakes[0].Problem}
	case len(entries) == 0:
		return nil, &Error{file, 1, "the file has no settings; `netbank core dialect` prints one to start from"}
	}
	root := &node{file: file, line: 1, kind: mapping}
	return root, root.fill(entries)
}

func (n *node) fill(entries []yamlfile.Node) error {
	for _, from := range entries {
		e := &node{file: n.file, line: from.Line, path: n.path, key: from.Key, kind: from.Kind, text: from.Text}
		if n.key == "fields" { // 02 must replace or remove the preset's 2
			if field, err := strconv.Atoi(e.key); err == nil {
				e.key = strconv.Itoa(field)
			}
		}
		if n.kind == mapping {
			e.path = join(n.path, e.key)
			if slices.ContainsFunc(n.entries, func(other *node) bool { return other.key == e.key }) {
				return e.errorf("the field is already set; write each key once")
			}
		}
		// Only the value of a field in a message is free text.
		if err := from.CheckText(); err != nil && strings.HasSuffix(n.path, ".fields") && strings.Trim(e.text, "0123456789") != "" {
			return e.errorf("the value %v", err)
		}
		if err := e.fill(from.Entries); err != nil {
			return err
		}
		n.entries = append(n.entries, e)
	}
	return nil
}

// merge returns base with the changes of over. Mappings are merged key by key, and what over says comes last; all else is
// replaced.
func merge(base, over *node) *node {
	if base.kind != mapping || over.kind != mapping {
		return over
	}
	merged := *over
	merged.entries = slices.DeleteFunc(slices.Clone(base.entries), func(b *node) bool {
		return slices.ContainsFunc(over.entries, func(o *node) bool { return o.key == b.key })
	})
	for _, o := range over.entries {
		merged.entries = append(merged.entries, merge(base.get(o.key), o))
	}
	return &merged
}

// leaves appends the settings that are no mappings.
func (n *node) leaves(all []*node) []*node {
	if n.kind != mapping {
		return append(all, n)
	}
	for _, e := range n.entries {
		all = e.leaves(all)
	}
	return all
}

// without returns a copy that lacks one setting.
func (n *node) without(leaf *node) *node {
	rest := *n
	rest.entries = nil
	for _, e := range n.entries {
		if e != leaf {
			rest.entries = append(rest.entries, e.without(leaf))
		}
	}
	return &rest
}

// dump writes the settings without their layout, comments and order.
func (n *node) dump(w io.Writer) {
	entries := slices.Clone(n.entries)
	slices.SortStableFunc(entries, func(a, b *node) int { return strings.Compare(a.key, b.key) })
	fmt.Fprintf(w, "%q=%q(", n.key, n.text)
	for _, e := range entries {
		e.dump(w)
	}
	fmt.Fprint(w, ")")
}

// reader reads typed values and keeps the first error, so that settings can be read as a plain list.
type reader struct{ err error }

func (r *reader) fail(n *node, format string, args ...any) {
	if r.err == nil {
		r.err = n.errorf(format, args...)
	}
}

// entries returns those of a mapping; null has none.
func (r *reader) entries(n *node) []*node {
	if n.kind != mapping && n.kind != null {
		r.fail(n, "keys with values are expected here, each on an indented line of its own; null removes the section")
		return nil
	}
	return n.entries
}

// keys refuses all keys but the known ones.
func (r *reader) keys(n *node, known ...string) {
	for _, e := range r.entries(n) {
		if !slices.Contains(known, e.key) {
			r.fail(e, "unknown key; the keys here are %s", strings.Join(known, ", "))
		}
	}
}

func (r *reader) text(n *node) string {
	switch n.kind {
	case null:
		r.fail(n, "the value is missing; add it")
	case list, mapping:
		r.fail(n, `a single value is expected; if it begins with { or [, put it in "quotes"`)
	}
	return n.text
}

func (r *reader) oneOf(n *node, choices ...string) string {
	text := strings.ToLower(r.text(n))
	if !slices.Contains(choices, text) {
		r.fail(n, "%.40q is not known; write one of %s", n.text, strings.Join(choices, ", "))
		return choices[0]
	}
	return text
}

func (r *reader) number(n *node, least, most int) int { return r.numberIn(n, r.text(n), least, most) }

func (r *reader) numberIn(n *node, text string, least, most int) int {
	v, err := strconv.Atoi(text)
	if err != nil || v < least || v > most {
		r.fail(n, "%.40q is out of range; write a number from %d to %d", text, least, most)
		return least
	}
	return v
}

// items returns those of a list. A single value is a list of one, and null is an empty one.
func (r *reader) items(n *node) []*node {
	switch n.kind {
	case scalar:
		return []*node{n}
	case mapping:
		r.fail(n, "a list is expected, such as [7, 11]")
		return nil
	}
	return n.entries
}
