package yamlfile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/goccy/go-yaml/token"
)

const (
	// depthMax is the nesting of a YAML file; a dialect needs four levels.
	depthMax = 8
	// tokensMax bounds the keys, values and punctuation marks of a YAML file.
	tokensMax = 8192
	// keyBytesMax bounds a key.
	keyBytesMax = 1024
	// aliasBytesMax bounds what all aliases of a file repeat.
	aliasBytesMax = 64 << 10
	// mistakesMax is how many mistakes of a file are reported.
	mistakesMax = 100
)

const tooDeep = "more than %d levels; check the brackets and the indentation"

// checkTokens bounds what the parser is given: it keeps the whole path of each value, so its memory grows with the square of
// the depth. It also notes the comments and the lines inside brackets.
func (d *document) checkTokens(tokens token.Tokens) *Mistake {
	var columns []int // of the keys and dashes above the token
	brackets, count, last := 0, 0, &token.Token{Position: new(token.Position)}
	for _, t := range tokens {
		line := t.Position.Line
		if brackets > 0 && line > last.Position.Line {
			d.bracketed[line] = true
		}
		switch t.Type {
		case token.CommentType:
			if word := firstWord.FindString(t.Value); word != "" {
				d.comments[line] = "#" + word
			}
			continue
		case token.SequenceStartType, token.MappingStartType:
			brackets++
		case token.SequenceEndType, token.MappingEndType:
			brackets = max(brackets-1, 0)
		case token.SequenceEntryType, token.MappingKeyType, token.MappingValueType:
			begin := t
			if t.Type == token.MappingValueType {
				begin = last
			}
			if brackets > 0 && t.Type != token.SequenceEntryType {
				break
			}
			// The parser takes a key after a dash for its item, and a dash after a key for its value, even in the same column.
			if before := begin.PreviousType(); before == t.Type || before != token.SequenceEntryType && before != token.MappingValueType {
				columns = slices.DeleteFunc(columns, func(c int) bool { return c >= begin.Position.Column })
			}
			columns = append(columns, begin.Position.Column)
		}
		switch count++; {
		case len(columns)+brackets > depthMax:
			return &Mistake{line, fmt.Sprintf("the file has "+tooDeep, depthMax)}
		case count > tokensMax:
			return &Mistake{line, fmt.Sprintf("the file has more than %d keys, values and punctuation marks; check that it is the right one", tokensMax)}
		case t.Type == token.MappingValueType && len(last.Value) > keyBytesMax, last.Type == token.MappingKeyType && len(t.Value) > keyBytesMax:
			return &Mistake{line, fmt.Sprintf("a key has more than %d bytes; look for a missing quotation mark or line break", keyBytesMax)}
		}
		last = t
	}
	return nil
}

// repeat counts what an alias stands for, and reports whether that is within the bounds.
func (d *document) repeat(n Node, depth int) bool {
	d.aliased += len(n.Key) + len(n.Text) + len(", ")
	return d.aliased <= aliasBytesMax && depth <= depthMax && !slices.ContainsFunc(n.Entries, func(e Node) bool { return !d.repeat(e, depth+1) })
}

var (
	firstWord = regexp.MustCompile(`^\S+`)
	marker    = regexp.MustCompile(`^(---|\.\.\.)(\s|$)`)
	tabIndent = regexp.MustCompile(`^ *\t\s*[^\s#]`)
	oddIndent = regexp.MustCompile(`^ *[\x{a0}\x{3000}]`)
	// noBlank is a key that YAML would take for text, or for the rest of the value above.
	noBlank = regexp.MustCompile(`^[a-z][A-Za-z_-]*(:\S|：|\s*=)`)
)

const secondDocument = "a second document begins; remove this line, and keep one set of keys"

// checkLines finds the mistakes that the parser overlooks or does not explain.
func (d *document) checkLines() *Mistake {
	begun, ended := false, 0
	for i, line := range d.lines {
		problem := ""
		content := strings.TrimSpace(line)
		uncommented, _, _ := strings.Cut(line, " #")
		switch {
		case strings.HasPrefix(content, "#") || content == "" || !begun && line[0] == '%':
		case strings.ContainsFunc(uncommented, func(r rune) bool { return r == unicode.ReplacementChar || unicode.IsControl(r) && r != '\t' }):
			problem = "this line has a control character, or one that a wrong encoding has destroyed; type it again"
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
			return &Mistake{ended, secondDocument}
		case oddIndent.MatchString(line):
			problem = "the line is indented with a no-break or full-width space; use ordinary blanks"
		case d.bracketed[i+1]:
		case tabIndent.MatchString(line):
			problem = "the line is indented with a tab; indent with blanks"
		case noBlank.MatchString(line):
			problem = fmt.Sprintf("%.60q is not a key with a value; write an ordinary colon and a blank after the key", content)
		default:
			begun = true
		}
		if problem != "" {
			return &Mistake{i + 1, problem}
		}
	}
	return nil
}
