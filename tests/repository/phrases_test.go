package repository

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"netbank/cluster/phrase"
	"netbank/internal/health"
)

// phraseMakers are the functions that take a key and its arguments, each with the suffixes of the keys that it looks up.
var phraseMakers = map[string][]string{
	"phrase.New": {""}, "phrase.Error": {""}, "health.New": {""},
	"api.Invalid": {"", ".remedy"}, "api.NotFound": {"", ".remedy"}, "api.Refuse": {"", ".remedy"}, "api.NewProblem": {"", ".remedy"},
	"report.withRemedy": {"", ".remedy"}, "statement.withRemedy": {"", ".remedy"},
}

func stringOf(e ast.Node) (text string, ok bool) {
	if literal, is := e.(*ast.BasicLit); is && literal.Kind == token.STRING {
		text, _ = strconv.Unquote(literal.Value)
		return text, true
	}
	return "", false
}

func TestPhrases_CodeAndCatalogAgree(t *testing.T) {
	literals, calls := map[string]bool{health.KeyNodeWarns: true, health.KeyNodeNotReady: true}, 0
	for _, p := range list(t, "./cluster/...", "./frontend/...", "./internal/agent/...", "./internal/oidc") {
		for _, name := range p.GoFiles {
			set := token.NewFileSet()
			file, err := parser.ParseFile(set, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(file, func(n ast.Node) bool {
				if text, ok := stringOf(n); ok {
					literals[text] = true
				}
				if call, ok := n.(*ast.CallExpr); ok && phraseMakers[calledName(file, call)] != nil {
					calls++
					for _, wrong := range checkPhrase(call, phraseMakers[calledName(file, call)]) {
						t.Errorf("%s: %s", set.Position(call.Pos()), wrong)
					}
				}
				for _, key := range conditionKeys(file, n) {
					if health.New(key).Code == health.Other {
						t.Errorf("%s: no row of internal/health/table.go has the phrase %s", set.Position(n.Pos()), key)
					}
				}
				return true
			})
		}
	}
	if calls == 0 {
		t.Fatal("no phrase was found in the code")
	}
	for key := range phrase.Catalog() {
		// The code has the key, or a prefix to which it adds a value.
		used := literals[key]
		for i := range key {
			used = used || key[i] == '.' && (literals[key[:i+1]] || literals[key[:i]])
		}
		if !used {
			t.Errorf("no code uses the phrase %s", key)
		}
	}
}

// conditionKeys returns the keys that are written out in a call which makes conditions.
func conditionKeys(file *ast.File, n ast.Node) (keys []string) {
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return nil
	}
	var makers []ast.Expr
	switch calledName(file, call) {
	case "health.New":
		makers = []ast.Expr{call}
	case "s.advise", "ops.addAdvice":
		makers = call.Args
	}
	for _, arg := range makers {
		if maker, ok := arg.(*ast.CallExpr); ok && phraseMakers[calledName(file, maker)] != nil {
			if key, ok := stringOf(maker.Args[0]); ok {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

func calledName(file *ast.File, call *ast.CallExpr) string {
	switch f := call.Fun.(type) {
	case *ast.Ident:
		return file.Name.Name + "." + f.Name
	case *ast.SelectorExpr:
		if x, ok := f.X.(*ast.Ident); ok {
			return x.Name + "." + f.Sel.Name
		}
	}
	return ""
}

var placeholder = regexp.MustCompile(`\{(\w+)\}`)

// checkPhrase returns what is wrong with a call whose key is written out.
func checkPhrase(call *ast.CallExpr, suffixes []string) (wrong []string) {
	at := 0
	if len(call.Args) > 2 && strings.HasSuffix(calledName(&ast.File{Name: ast.NewIdent("api")}, call), ".NewProblem") {
		at = 2 // after the status and the code
	}
	key, ok := stringOf(call.Args[at])
	if !ok || call.Ellipsis.IsValid() {
		return nil
	}
	var names []string
	for pair := range slices.Chunk(call.Args[at+1:], 2) {
		name, _ := stringOf(pair[0])
		names = append(names, name)
	}
	for _, suffix := range suffixes {
		entry, known := phrase.Catalog()[key+suffix]
		if !known {
			wrong = append(wrong, "the catalog has no phrase "+key+suffix)
		}
		for _, found := range placeholder.FindAllStringSubmatch(entry.English, -1) {
			if !slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, found[1]) }) {
				wrong = append(wrong, key+suffix+" needs the argument "+found[1])
			}
		}
	}
	return wrong
}
