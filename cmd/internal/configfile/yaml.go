package configfile

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"netbank/frontend/record"
)

// entry is a key with its value.
type entry struct {
	key  string
	line int
	value
}

// value keeps scalars as they were written. Their type is that of the flag, and never YAML's guess: to YAML, 010 is eight.
type value struct {
	form    form
	text    string // of a mapping: its first key
	items   []value
	comment string // what follows an unquoted value, from the #, if no blank follows that
}

type form uint8

const (
	null form = iota
	scalar
	list
	mapping
	unsupported
)

// syntaxError says why a file is no list of keys with values.
type syntaxError struct {
	line    int
	problem error
}

// document is the text of a file, while it is being parsed.
type document struct {
	lines   []string
	anchors map[string]value
}

func parse(raw []byte) ([]entry, *syntaxError) {
	decoded, err := record.Text(bytes.NewReader(raw), 2*BytesMax) // UTF-8 may be longer
	if at := new(record.LineError); errors.As(err, &at) {
		return nil, &syntaxError{at.Line, at.Err}
	} else if err != nil {
		return nil, &syntaxError{1, err}
	}
	text := string(decoded)
	d := document{lines: strings.Split(text, "\n"), anchors: map[string]value{}}
	if wrong := d.checkLines(); wrong != nil {
		return nil, wrong
	}
	file, err := parser.ParseBytes(decoded, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		line, problem := 1, err.Error()
		if syntax := yaml.Error(nil); errors.As(err, &syntax) && syntax.GetToken() != nil {
			line, problem = syntax.GetToken().Position.Line, syntax.GetMessage()
		}
		return nil, d.notYAML(line, problem)
	}
	var entries []entry
	for _, doc := range file.Docs {
		switch body := doc.Body.(type) {
		case nil, *ast.DirectiveNode:
		case *ast.MappingNode:
			for _, pair := range body.Values {
				key := pair.Key.GetToken()
				e := entry{key: key.Value, line: key.Position.Line, value: d.valueOf(pair.Value)}
				if e.form == null {
					e.comment = d.commentIn(e.line)
				}
				entries = append(entries, e)
			}
		default:
			return nil, d.notYAML(body.GetToken().Position.Line, "a key is expected")
		}
	}
	return entries, nil
}

var (
	marker    = regexp.MustCompile(`^(---|\.\.\.)(\s|$)`)
	tabIndent = regexp.MustCompile(`^ *\t\s*[^\s#]`)
	oddIndent = regexp.MustCompile(`^ *[\x{a0}\x{3000}]`)
	// noBlank is a key that YAML would take for text, or for the rest of the value above.
	noBlank = regexp.MustCompile(`^[a-z][a-z_-]*(:\S|：|\s*=)`)
	comment = regexp.MustCompile(`\s(#\S+)`)
)

const secondDocument = "a second document begins; remove this line, and keep one set of keys"

// checkLines finds the mistakes that the parser overlooks or does not explain.
func (d *document) checkLines() *syntaxError {
	begun, ended := false, 0
	for i, line := range d.lines {
		problem := ""
		content := strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(content, "#") || content == "" || !begun && line[0] == '%':
		case strings.ContainsFunc(line, func(r rune) bool { return r == unicode.ReplacementChar || unicode.IsControl(r) && r != '\t' }):
			problem = "this is not text in UTF-8, UTF-16 or GB18030; save the file in UTF-8"
		case marker.MatchString(line):
			if begun && ended == 0 {
				ended = i + 1
			}
			rest := strings.TrimSpace(line[3:])
			if more := rest != "" && rest[0] != '#'; more && begun {
				problem = secondDocument
			} else if more {
				begun = true
			}
		case ended > 0:
			return &syntaxError{ended, errors.New(secondDocument)}
		case tabIndent.MatchString(line):
			problem = "the line is indented with a tab; indent the items of a list with blanks, and keys not at all"
		case oddIndent.MatchString(line):
			problem = "the line is indented with a no-break or full-width space; use ordinary blanks"
		case noBlank.MatchString(line):
			problem = fmt.Sprintf("%.60q is not a key with a value; write an ordinary colon and a blank after the key, as in core-seats: 64", content)
		default:
			begun = true
		}
		if problem != "" {
			return &syntaxError{i + 1, errors.New(problem)}
		}
	}
	return nil
}

func (d *document) notYAML(line int, problem string) *syntaxError {
	line = min(max(line, 1), len(d.lines))
	return &syntaxError{line, fmt.Errorf("%.60q cannot be read as YAML (%s); write key: value without indentation, and put a value in 'quotes' if it contains a colon and a blank, or begins with one of [ { * & ! @ %%",
		strings.TrimSpace(d.lines[line-1]), problem)}
}

// commentIn returns the first word of a line's comment if it may have been meant as a value.
func (d *document) commentIn(line int) string {
	if line >= 1 && line <= len(d.lines) {
		text := d.lines[line-1]
		if at := comment.FindStringSubmatchIndex(text); at != nil && !strings.Contains(text[:at[0]+1], " # ") {
			return text[at[2]:at[3]]
		}
	}
	return ""
}

func (d *document) valueOf(node ast.Node) value {
	switch n := node.(type) {
	case nil, *ast.NullNode:
		return value{}
	case *ast.StringNode, *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode:
		t := n.GetToken()
		v := value{form: scalar, text: t.Value}
		if !slices.Contains([]token.Type{token.SingleQuoteType, token.DoubleQuoteType}, t.Type) {
			v.comment = d.commentIn(t.Position.Line)
		}
		return v
	case *ast.LiteralNode:
		return value{form: scalar, text: strings.TrimSpace(n.Value.Value)}
	case *ast.SequenceNode:
		v := value{form: list}
		for _, item := range n.Values {
			v.items = append(v.items, d.valueOf(item))
		}
		return v
	case *ast.MappingNode:
		v := value{form: mapping}
		if len(n.Values) > 0 {
			v.text = n.Values[0].Key.GetToken().Value
		}
		return v
	case *ast.AnchorNode:
		v := d.valueOf(n.Value)
		d.anchors[n.Name.GetToken().Value] = v
		return v
	case *ast.AliasNode:
		if v, ok := d.anchors[n.Value.GetToken().Value]; ok {
			return v
		}
	case *ast.TagNode:
		if n.Start.Value == "!!str" {
			return d.valueOf(n.Value)
		}
	}
	return value{form: unsupported}
}
