package repository

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Whoever adds a section, a field or a reason to the guide is reminded of its translation.
func TestThePartnerGuideSaysTheSameInChinese(t *testing.T) {
	english, chinese := readPage(t, "docs/partner-guide.md"), readPage(t, "docs/partner-guide.zh-CN.md")
	if en, zh := len(anchors(english)), len(anchors(chinese)); en != zh {
		t.Errorf("%d headings in English, %d in Chinese", en, zh)
	}
	for _, code := range append(codeBlock.FindAllString(english, -1), codeSpan.FindAllString(codeBlock.ReplaceAllString(english, ""), -1)...) {
		if !strings.Contains(chinese, code) {
			t.Errorf("docs/partner-guide.zh-CN.md lacks %s", code)
		}
	}
}

func TestTheReadmeSaysTheSameInChinese(t *testing.T) {
	english, chinese := readPage(t, "README.md"), readPage(t, "README.zh-CN.md")
	if en, zh := len(anchors(english)), len(anchors(chinese)); en != zh {
		t.Errorf("%d headings in English, %d in Chinese", en, zh)
	}
	if !slices.Equal(codeBlock.FindAllString(english, -1), codeBlock.FindAllString(chinese, -1)) {
		t.Error("README.zh-CN.md has other commands or other output")
	}
	for _, page := range regexp.MustCompile(`\(docs/[\w/-]+`).FindAllString(english, -1) {
		if !strings.Contains(chinese, page) {
			t.Errorf("README.zh-CN.md has no link to %s", page[1:])
		}
	}
}

func readPage(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
