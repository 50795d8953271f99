package repository

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"unicode/utf8"
)

var (
	codeBlock    = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan     = regexp.MustCompile("``.*?``|`[^`]*`")
	linkTarget   = regexp.MustCompile(`\]\(([^)\s]+)\)|<img src="([^"]+)"`)
	heading      = regexp.MustCompile(`(?m)^#+ +(.*?) *$`)
	notInAnchors = regexp.MustCompile(`\]\([^)]*\)|[^\p{L}\p{N}_ -]`)
	webAddress   = regexp.MustCompile(`https?://\S+`)
	docsPath     = regexp.MustCompile(`\bdocs/[\w./-]*\w(#[\w-]+)?`)
)

// anchors returns the anchors that GitHub gives to the headings of a page.
func anchors(page string) (all []string) {
	seen := map[string]int{}
	for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		anchor := strings.ReplaceAll(notInAnchors.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		if n := seen[anchor]; n > 0 {
			all = append(all, fmt.Sprintf("%s-%d", anchor, n))
		} else {
			all = append(all, anchor)
		}
		seen[anchor]++
	}
	return all
}

// references returns the paths from the root, each with its anchor if it has one, that a file links to or names.
func references(name, text string) []string {
	all := docsPath.FindAllString(webAddress.ReplaceAllString(text, ""), -1)
	if path.Ext(name) != ".md" {
		return all
	}
	prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(text, ""), "")
	for _, m := range linkTarget.FindAllStringSubmatch(prose, -1) {
		switch target := m[1] + m[2]; {
		case strings.HasPrefix(target, "#"):
			all = append(all, name+target)
		case !strings.Contains(target, ":"):
			all = append(all, path.Join(path.Dir(name), target))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func exists(tree fs.FS, reference string) bool {
	name, anchor, anchored := strings.Cut(reference, "#")
	if anchored {
		page, err := fs.ReadFile(tree, name)
		return err == nil && slices.Contains(anchors(string(page)), anchor)
	}
	_, err := fs.Stat(tree, name)
	return err == nil
}

// brokenReferences returns the references that lead nowhere, and how many were checked.
func brokenReferences(t *testing.T, tree fs.FS) (broken []string, checked int) {
	t.Helper()
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "bin", "data", "dist", "results"}, name):
			return fs.SkipDir
		// Recorded data may name the pages of earlier versions, and this file names pages that do not exist.
		case !d.Type().IsRegular(), strings.Contains(name, "testdata/") && path.Ext(name) != ".md", d.Name() == "links_test.go":
			return nil
		}
		text, err := fs.ReadFile(tree, name)
		if err != nil || !utf8.Valid(text) {
			return err
		}
		for _, reference := range references(name, string(text)) {
			if checked++; !exists(tree, reference) {
				broken = append(broken, name+": "+reference)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return broken, checked
}

// This covers messages, help and alerts too: they name pages by their paths, which an installation has under share/doc/netbank.
func TestLinksAndNamedPagesExist(t *testing.T) {
	broken, checked := brokenReferences(t, os.DirFS(root))
	for _, b := range broken {
		t.Errorf("%s does not exist", b)
	}
	if checked < 200 {
		t.Errorf("only %d references were found", checked)
	}
}

func TestTheReadmeLinksEveryPageOfTheManual(t *testing.T) {
	linked := references("README.md", readPage(t, "README.md"))
	err := fs.WalkDir(os.DirFS(root), "docs", func(page string, _ fs.DirEntry, err error) error {
		if path.Ext(page) == ".md" && !slices.Contains(linked, page) {
			t.Errorf("README.md does not link %s", page)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	f := func(name, text string, want ...string) {
		t.Helper()
		got, _ := brokenReferences(t, fstest.MapFS{
			"docs/a.md": {Data: []byte("# 1. The `core`'s [limit](a.md)\n## Twice\n## Twice\n```\n# comment\n```\n")},
			name:        {Data: []byte(text)},
		})
		if !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	f("docs/b.md", "# Top\n[x](a.md#1-the-cores-limit) [x](a.md#twice-1) [x](#top) [x](../docs) [x](https://example.org/docs/x) `a[i](x)`")
	f("docs/b.md", "[x](c.md)", "docs/b.md: docs/c.md")
	f("docs/b.md", "[x](a.md#comment)", "docs/b.md: docs/a.md#comment")
	f("docs/b.md", "[x](#top)", "docs/b.md: docs/b.md#top")
	f("README.md", `<img src="x.png">`, "README.md: x.png")
	f("main.go", `errors.New("see docs/a.md#twice, or docs/c.md.")`, "main.go: docs/c.md")
	f("alerts.yaml", "action: See docs/a.md#once", "alerts.yaml: docs/a.md#once")
}
