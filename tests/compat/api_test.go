//go:build compat

package compat

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestGoAPIOnlyGrows(t *testing.T) {
	t.Parallel()
	current := loadAPI(t, root)
	write := func(t *testing.T, fixtures string) { writeZip(t, fixtures, "api.zip", declarationsOf(t, *source)) }
	forEachRelease(t, write, func(t *testing.T, fixtures string) {
		for _, change := range apiBreaks(loadAPI(t, unzip(t, fixtures, "api.zip")), current) {
			t.Error(change)
		}
	})
}

// writeModule writes a module with one file for each package, and returns its directory.
func writeModule(t *testing.T, packages map[string]string) string {
	t.Helper()
	files := fstest.MapFS{"go.mod": {Data: []byte("module netbank\ngo 1.27\n")}, "go.sum": {}}
	for dir, code := range packages {
		files[dir+"/code.go"] = &fstest.MapFile{Data: []byte(code)}
	}
	return writeFiles(t, files)
}

func writeFiles(t *testing.T, files fstest.MapFS) string {
	t.Helper()
	dir := t.TempDir()
	check(t, os.CopyFS(dir, files))
	return dir
}

func TestGoAPICheckFindsBreaks(t *testing.T) {
	t.Parallel()
	// Each case is a package of its own, so that two modules suffice.
	released := map[string]string{"cluster/journal": "package journal; const VersionNewest, Limit = 1, 1; func Removed() {}", "gone": "package gone"}
	current := map[string]string{"cluster/journal": "package journal; const VersionNewest, Limit = 2, 2; func Added() {}"}
	want := []string{"./cluster/journal.Limit: value changed from 1 to 2", "./cluster/journal.Removed: removed", "./gone: removed"}
	f := func(before, after, change string) {
		dir := fmt.Sprint("p", len(current))
		released[dir], current[dir] = "package p; "+before, "package p; "+after
		if change != "" {
			want = append(want, "./"+dir+"."+change)
		}
	}
	f("type T struct{ A, b int }", "type T struct{ B, A int }; func (T) M() {}", "")
	f("func F(a int) {}", "var F func(b int)", "")
	f("var F func()", "func F() {}", "F: changed from var netbank/p3.F func() to func netbank/p3.F()")
	f("const C = 1", "const C int = 1", "C: changed from untyped int to int")
	f("const C = 1", `const C = "1"`, "C: changed from untyped int to untyped string")
	f("func F([]int) {}", "func F(...int) {}", "F: changed from func([]int) to func(...int)")
	f("var V map[int][2]chan *int", "var V map[int][2]chan *uint", "V: changed from map[int][2]chan *int to map[int][2]chan *uint")
	f("type A int; type B int; var V A", "type A int; type B int; var V B", "V: changed from p.A to p.B")
	f("type T int", "type T string", "T: changed from int to string")
	f("type T struct{}", "type T struct{ b []int }", "T: is no longer comparable")
	f("type T struct{ *e }; type e struct{ A int }", "type T struct{ *e }; type e struct{}", "T.A: removed")
	f("type T struct{ A int }", "type T struct{ e }; type e struct{ A int }", "T.A: is promoted, so a literal cannot set it")
	f("type T int; func (T) M() {}", "type T int; func (*T) M() {}", "T.M: removed")
	f("type I interface{ M() }", "type I interface{}", "I.M: removed")
	f("type I interface{}", "type I interface{ M() }", "I.M: added")
	f("type I interface{}", "type I interface{ m() }", "I.m: added")
	f("type I interface{ m() }", "type I interface{ m(); N() }", "")
	f("type I interface{ m() }; type T int; func (*T) m() {}", "type I interface{ m() }; type T int", "T: no longer implements ./p18.I")
	f("type T[E any] []E", "type T[X any] []X", "")
	f("type T[E any] []E", "type T[E comparable] []E", "T: type parameters changed")
	f("func F[E int | uint]() {}", "func F[E int | int8]() {}", "F: changed from func[E int | uint]() to func[E int | int8]()")
	slices.Sort(want)
	if got := apiBreaks(loadAPI(t, writeModule(t, released)), loadAPI(t, writeModule(t, current))); !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestGoAPICheckLooksBehindAliases(t *testing.T) {
	t.Parallel()
	const declared = `
type Level int
const Good Level = 1
type Status struct { Level Level; Nodes []*Node; Detail detail }
type Node struct { Name string }
type detail struct { Code int }
func (*Status) Worst() Level { return 0 }
`
	const aliases = `package ops
import "netbank/ops/internal/api"
type ( Level = api.Level; Status = api.Status; Node = api.Member )
const Good = api.Good
func Read(Level) (s api.Status) { return }
`
	const user = `package user; import "netbank/ops"; func Show(map[string]ops.Status) {}`
	moved := strings.ReplaceAll(strings.ReplaceAll(declared, "*Node", "*Member"), "type Node", "type Member") + "type Hidden struct { Unused int }"
	withAliases := func(api string) string {
		return writeModule(t, map[string]string{"ops": aliases, "ops/internal/api": "package api" + api, "user": user})
	}
	recorded := func(dir string) goAPI { return loadAPI(t, writeFiles(t, declarationsOf(t, dir))) }
	unmoved := "package ops" + declared + "func Read(Level) (s Status) { return }"
	releases := map[string]goAPI{
		"before the move": recorded(writeModule(t, map[string]string{"ops": unmoved, "user": user})),
		"after the move":  recorded(withAliases(moved)),
	}
	f := func(from, to string, want ...string) {
		t.Helper()
		current := loadAPI(t, withAliases(strings.ReplaceAll(moved, from, to)))
		for name, released := range releases {
			if got := apiBreaks(released, current); !slices.Equal(got, want) {
				t.Errorf("%q to %q, released %s: got %q, want %q", from, to, name, got, want)
			}
		}
	}
	f("", "")
	f("Name string", "Name, Added string")
	f("Hidden struct { Unused int }", "Other int")
	f("detail", "Cause")
	f("Level Level;", "", "./ops.Status.Level: removed")
	f("Name string", "Name int", "./ops.Node.Name: changed from string to int")
	f("Worst", "worst", "./ops.Status.Worst: removed")
	f("Code int", "", "./ops.Status.Detail.Code: removed")
	f("= 1", "= 2", "./ops.Good: value changed from 1 to 2")
}
