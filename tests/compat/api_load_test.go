//go:build compat

package compat

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const modulePrefix = "netbank/"

// goAPI has the declarations of each package that other modules can import, by a path such as ./cluster/journal.
type goAPI map[string]*types.Scope

// goPackage is a package as `go list` describes it.
type goPackage struct {
	ImportPath, Name, Dir, Export string
	GoFiles, Imports              []string
}

func goList(t *testing.T, dir string, args ...string) (packages []goPackage) {
	t.Helper()
	list := output(t, dir, "go", append([]string{"list", "-json=ImportPath,Name,Dir,Export,GoFiles,Imports"}, args...)...)
	for d := json.NewDecoder(bytes.NewReader(list)); d.More(); {
		var p goPackage
		check(t, d.Decode(&p))
		packages = append(packages, p)
	}
	return packages
}

// library reports whether a package is one of the module's that other modules can import, or that those may import.
func (p goPackage) library() bool {
	dir, ours := strings.CutPrefix(p.ImportPath, modulePrefix)
	top, _, _ := strings.Cut(dir, "/")
	shared := slices.Contains([]string{
		"internal/waiting", "internal/waiting/pacing", "internal/waiting/presence",
		"internal/sizing", "internal/timetext", "internal/health", "internal/dialer", "internal/secretfile", "internal/outlier", "internal/oidc", "internal/kubeapi",
	}, dir)
	private := slices.Contains([]string{"cmd", "tests", "internal"}, top) && !shared
	return ours && p.Name != "main" && len(p.GoFiles) > 0 && !private
}

// moduleImporter has the module's packages that were checked so far, and reads the others from the compiler's export data.
type moduleImporter struct {
	checked map[string]*types.Package
	others  types.Importer
}

func (m moduleImporter) Import(path string) (*types.Package, error) {
	if p := m.checked[path]; p != nil {
		return p, nil
	}
	return m.others.Import(path)
}

// loadAPI type-checks the declarations of the module in a directory, which takes much less time than compiling them.
func loadAPI(t *testing.T, dir string) goAPI {
	t.Helper()
	// Dependencies are listed before the packages that import them.
	ours := slices.DeleteFunc(goList(t, dir, "-deps", "./..."), func(p goPackage) bool { return !p.library() })
	others := []string{"unsafe"} // without arguments, `go list` would look for a package in dir
	for _, p := range ours {
		others = append(others, slices.DeleteFunc(p.Imports, func(path string) bool { return strings.HasPrefix(path, modulePrefix) })...)
	}
	exportData := make(map[string]string)
	for _, p := range goList(t, dir, append([]string{"-export"}, others...)...) {
		exportData[p.ImportPath] = p.Export
	}
	api, positions := make(goAPI), token.NewFileSet()
	open := func(path string) (io.ReadCloser, error) { return os.Open(exportData[path]) }
	imports := moduleImporter{checked: make(map[string]*types.Package), others: importer.ForCompiler(positions, "gc", open)}
	for _, p := range ours {
		var files []*ast.File
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			check(t, err)
			files = append(files, file)
		}
		checked, err := (&types.Config{Importer: imports, IgnoreFuncBodies: true}).Check(p.ImportPath, positions, files, nil)
		check(t, err)
		imports.checked[p.ImportPath] = checked
		if !strings.Contains(p.ImportPath+"/", "/internal/") {
			api["./"+strings.TrimPrefix(p.ImportPath, modulePrefix)] = checked.Scope()
		}
	}
	return api
}
