package repository

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Whoever adds a section, a field or a reason to the guide is reminded of its translation.
func TestThePartnerGuideSaysTheSameInChinese(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(root, "docs", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	english, chinese := read("partner-guide.md"), read("partner-guide.zh-CN.md")
	if en, zh := len(anchors(english)), len(anchors(chinese)); en != zh {
		t.Errorf("%d headings in English, %d in Chinese", en, zh)
	}
	for _, code := range append(codeBlock.FindAllString(english, -1), codeSpan.FindAllString(codeBlock.ReplaceAllString(english, ""), -1)...) {
		if !strings.Contains(chinese, code) {
			t.Errorf("docs/partner-guide.zh-CN.md lacks %s", code)
		}
	}
}
