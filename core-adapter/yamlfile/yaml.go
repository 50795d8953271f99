package yamlfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"netbank/internal/textfile"
)

// Node is a key with its value, or an item of a list.
type Node struct {
	Key     string
	Line    int // of the key or item
	Kind    Kind
	Text    string // of a scalar
	Entries []Node // of a list or mapping; aliases share them

	comment string // its first word, if it follows an unquoted scalar and no blank follows the #
}

// Kind is the form of a value.
type Kind uint8

// The kinds.
const (
	Null Kind = iota // written as null or ~
	Scalar
	List
	Mapping
	Invalid // there is a mistake in it
)

// Mistake is what is wrong in a line.
type Mistake struct {
	Line    int
	Problem string // with its remedy
}

var numberSign = regexp.MustCompile(`^#[0-9]`)

// CheckText refuses a free text whose end has become a comment, such as Bank #1. Its error continues a sentence that begins
// with the key.
func (n Node) CheckText() error {
	if numberSign.MatchString(n.comment) {
		return fmt.Errorf("is %.60q, because %.40s begins a comment; put the value in quotes, or a blank after the #", n.Text, n.comment)
	}
	return nil
}

// document is a file, while it is being parsed.
type document struct {
	lines     []string
	bracketed map[int]bool   // the lines that begin inside [ ] or { }
	comments  map[int]string // by line: the first word, if no blank follows the #
	anchors   map[string]Node
	aliased   int // bytes that aliases have repeated
	mistakes  []Mistake
}

// Parse returns the keys at the top of a file, whose size the caller has bounded. A file with mistakes must not be
// used. Its keys are returned all the same, unless it cannot be read at all, so that the caller can report its own findings too.
func Parse(content []byte) ([]Node, []Mistake) {
	if wrong, ok := errors.AsType[*textfile.Error](textfile.Check(bytes.NewReader(content), textfile.Encoding{})); ok {
		return nil, []Mistake{{wrong.Line, wrong.Err.Error()}}
	}
	source := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(textfile.Decode(content)))
	d := document{lines: strings.Split(source, "\n"), bracketed: map[int]bool{}, comments: map[int]string{}, anchors: map[string]Node{}}
	tokens := lexer.Tokenize(source)
	if wrong := cmp.Or(d.checkTokens(tokens), d.checkLines()); wrong != nil {
		return nil, []Mistake{*wrong}
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		line, problem := 1, err.Error
		if syntax := yaml.Error(nil); errors.As(err, &syntax) && syntax.GetToken() != nil {
			line, problem = syntax.GetToken().Position.Line, syntax.GetMessage
		}
		return nil, d.notYAML(line, problem())
	}
	var root Node
	for _, doc := range file.Docs {
		if _, directive := doc.Body.(*ast.DirectiveNode); directive || doc.Body == nil {
			continue
		}
		if root = d.value(doc.Body, place{line: 1}); root.Kind != Mapping {
			return nil, d.notYAML(doc.Body.GetToken().Position.Line, "this is not a list of keys with values")
		}
	}
	return root.Entries, d.mistakes
}

func (d *document) notYAML(line int, problem string) []Mistake {
	line = min(max(line, 1), len(d.lines))
	return []Mistake{{line, fmt.Sprintf("%.60q cannot be read as YAML (%.200s); write key: value, check the indentation, "+
		"and put a value in 'quotes' if it contains a colon and a blank, or begins with one of [ { * & ! @ %%", strings.TrimSpace(d.lines[line-1]), problem)}}
}

// place is where a value stands.
type place struct {
	path   string // such as debit.fields.2
	line   int    // of the nearest key
	depth  int
	braces bool // it is directly inside { }
}

func (d *document) refuse(at place, format string, args ...any) Node {
	if len(d.mistakes) < mistakesMax {
		d.mistakes = append(d.mistakes, Mistake{at.line, fmt.Sprintf("%.200s ", at.path) + fmt.Sprintf(format, args...)})
	}
	return Node{Kind: Invalid}
}

// plainTags say nothing that the setting does not say itself.
var plainTags = []string{"!!str", "!!int", "!!float", "!!bool", "!!seq", "!!map"}

func (d *document) value(from ast.Node, at place) Node {
	if at.depth > depthMax {
		return d.refuse(at, "has "+tooDeep, depthMax)
	}
	switch n := from.(type) {
	case nil, *ast.NullNode:
		switch {
		case n != nil && n.GetToken().Type == token.NullType:
			return Node{}
		case d.comments[at.line] != "":
			return d.refuse(at, "has no value, because # begins a comment; if %.40s is the value, write %.40[1]q", d.comments[at.line])
		case at.braces:
			return d.refuse(at, `has no value; write one, or put the text in "quotes" if the braces are part of it`)
		}
		return d.refuse(at, "has no value; write one, or remove the line to get the default")
	case *ast.StringNode, *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode, *ast.MergeKeyNode:
		t := n.GetToken()
		v := Node{Kind: Scalar, Text: t.Value}
		if t.Type != token.SingleQuoteType && t.Type != token.DoubleQuoteType && t.NextType() == token.CommentType {
			v.comment = d.comments[t.Position.Line]
		}
		return v
	case *ast.LiteralNode:
		return Node{Kind: Scalar, Text: strings.TrimSpace(n.Value.Value)}
	case *ast.SequenceNode:
		return d.list(n, at)
	case *ast.MappingNode:
		return d.mapping(n, at)
	case *ast.MappingKeyNode:
		return d.value(n.Value, at)
	case *ast.AnchorNode:
		v := d.value(n.Value, at)
		d.anchors[n.Name.GetToken().Value] = v
		return v
	case *ast.AliasNode:
		if v, ok := d.anchors[n.Value.GetToken().Value]; ok && d.repeat(v, at.depth) {
			return v
		} else if ok {
			return d.refuse(at, "has aliases that repeat more than %d bytes or nest more than %d levels; write the values themselves", aliasBytesMax, depthMax)
		}
	case *ast.TagNode:
		if _, null := n.Value.(*ast.NullNode); !null && slices.Contains(plainTags, n.Start.Value) {
			return d.value(n.Value, at)
		}
	}
	return d.refuse(at, "has a tag, or an alias without an anchor; if the value begins with ! or *, put it in quotes")
}

func (d *document) list(from *ast.SequenceNode, at place) Node {
	n := Node{Kind: List}
	for i, item := range from.Values {
		e := d.value(item, place{path: fmt.Sprintf("%.200s (item %d)", at.path, i+1), line: at.line, depth: at.depth + 1})
		e.Line = item.GetToken().Position.Line
		n.add(e, at)
	}
	return n
}

func (d *document) mapping(from *ast.MappingNode, at place) Node {
	n, first := Node{Kind: Mapping}, map[string]int{}
	for _, pair := range from.Values {
		in := place{path: cmp.Or(at.path, "the file"), line: pair.Key.GetToken().Position.Line, depth: at.depth + 1, braces: from.IsFlowStyle}
		key := d.value(pair.Key, in)
		if key.Kind != Scalar {
			key.Text = pair.Key.GetToken().Value
		}
		in.path = strings.TrimPrefix(fmt.Sprintf("%.200s.%.60s", at.path, key.Text), ".")
		if line, repeated := first[key.Text]; repeated {
			d.refuse(in, "is already set in line %d; write each key once", line)
			continue
		}
		e := d.value(pair.Value, in)
		e.Key, e.Line, first[key.Text] = key.Text, in.line, in.line
		n.add(e, at)
	}
	return n
}

// add passes a mistake on up to the key at the top, which a caller then need not look into.
func (n *Node) add(e Node, at place) {
	if n.Entries = append(n.Entries, e); e.Kind == Invalid && at.depth > 0 {
		n.Kind = Invalid
	}
}
