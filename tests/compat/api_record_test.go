//go:build compat

package compat

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// declarationsOf returns a checkout's library packages as a module without comments and function bodies. Unlike export
// data, source code is small and can be read by every later toolchain. Internal packages are kept, for aliases lead there.
func declarationsOf(t *testing.T, checkout string) fstest.MapFS {
	files := make(fstest.MapFS)
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(checkout, name))
		check(t, err)
		files[name] = &fstest.MapFile{Data: text, Mode: 0o644}
	}
	names := make(map[string]string)
	// Dependencies are listed before the packages that import them.
	for _, p := range goList(t, checkout, "-deps", "./...") {
		if names[p.ImportPath] = p.Name; !p.library() {
			continue
		}
		dir := strings.TrimPrefix(p.ImportPath, modulePrefix)
		for i, name := range p.GoFiles {
			// Numbered, because a name such as x_linux.go would be left out on other systems.
			files[path.Join(dir, fmt.Sprintf("%d.go", i))] = &fstest.MapFile{Data: declarations(t, filepath.Join(p.Dir, name), names), Mode: 0o644}
		}
	}
	return files
}

// declarations returns a Go file with function bodies that only panic, and without the imports that this leaves unused.
func declarations(t *testing.T, name string, packageNames map[string]string) []byte {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
	check(t, err)
	stub := &ast.BlockStmt{List: []ast.Stmt{&ast.ExprStmt{X: &ast.CallExpr{Fun: ast.NewIdent("panic"), Args: []ast.Expr{ast.NewIdent("0")}}}}}
	used := make(map[string]bool)
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			n.Body = stub
		case *ast.FuncLit:
			n.Body = stub
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok {
				used[x.Name] = true
			}
		}
		return true
	})
	for _, decl := range file.Decls {
		if imports, ok := decl.(*ast.GenDecl); ok && imports.Tok == token.IMPORT {
			imports.Specs = slices.DeleteFunc(imports.Specs, func(spec ast.Spec) bool {
				i := spec.(*ast.ImportSpec)
				if i.Name != nil {
					return !used[i.Name.Name]
				}
				return !used[packageNames[strings.Trim(i.Path.Value, `"`)]]
			})
		}
	}
	var text bytes.Buffer
	check(t, format.Node(&text, token.NewFileSet(), file))
	return text.Bytes()
}
