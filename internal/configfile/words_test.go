package configfile

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"netbank/frontend/web"
)

func exampleWords(t *testing.T) string {
	manual, err := os.ReadFile("../../docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile("(?m)^en:\n[^`]*").FindString(string(manual))
}

func wordsOf(t *testing.T, text string) (map[web.Locale]web.Words, error) {
	path := filepath.Join(t.TempDir(), "words.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return ReadWords(path)
}

func TestWords_TheManualsExampleIsReadInEveryEncoding(t *testing.T) {
	want := web.Words{
		Footer: []web.Link{
			{Text: "服务条款", Href: "https://www.bank.example/zh/terms"},
			{Text: "京公网安备11010202000001号", Href: "https://beian.mps.gov.cn/#/query/webSearch?code=11010202000001"},
		},
		Agreement: web.Link{Text: "阅读《快捷支付服务协议》", Href: "https://www.bank.example/zh/agreement"},
		Waiting:   "今晚客户较多，感谢您的耐心等待。",
	}
	for _, e := range []encoding.Encoding{unicode.UTF8, unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)} {
		for _, newline := range []string{"\n", "\r\n"} {
			text, _ := e.NewEncoder().String(strings.ReplaceAll(exampleWords(t), "\n", newline))
			if got, err := wordsOf(t, text); err != nil || !reflect.DeepEqual(got[web.Chinese], want) {
				t.Errorf("%v with %q: %v, %v", e, newline, got, err)
			}
		}
	}
}

func TestWords_ABadFileIsRefusedWithItsLine(t *testing.T) {
	example := exampleWords(t)
	f := func(old, changed, want string) {
		t.Helper()
		_, err := wordsOf(t, strings.Replace(example, old, changed, 1))
		if err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
			t.Errorf("%.80q: %v; want %s", changed, err, want)
		}
	}
	for _, address := range []string{"http://bank.example", "javascript:alert(1)", "/terms", "https://bank.example@other.example", "https://a.example/" + strings.Repeat("a", 500)} {
		f("https://www.bank.example/en/terms", address, "line 4: url .* is not an https address of at most 500")
	}
	f("en/terms", "en/our terms", "line 4: url .* contains a blank")
	f("Terms of use", strings.Repeat("条", 61), "line 3: text .* has 61 characters; shorten it to 60")
	f("Terms of use", "<b>Terms</b>", `line 3: text contains the markup "<b>"`)
	f("Terms of use", `"a\nb"`, "line 3: .* line break")
	f("Terms of use", "a\u202eb", "line 3: .* control character")
	f("Terms of use", "Terms #1", "line 3: .* begins a comment")
	f("Terms of use", "[Terms]", "line 3: text is empty or not a text")
	f("Tonight", strings.Repeat("a", 200), "line 10: waiting .* shorten it to 200")
	f("  waiting: T", "  wait: T", `line 10: en has the unknown key "wait".*waiting`)
	f("  waiting: T", "# T", "line 20: waiting is only under zh-CN")
	f("      url", "# url", "line 3: the link lacks url")
	f("footer:\n", "footer:\n"+strings.Repeat("    - {text: a, url: 'https://a.example'}\n", 5), "line 2: footer has 7 links; keep at most 6")
	f("zh-CN:", "zh:", `line 11: the file has the unknown key "zh".*zh-CN`)
	f("zh-CN:", "en:", "line 11: en is already set in line 1")
	f(example, "", "line 1: the file lacks en")
	f(example, strings.Repeat("#", BytesMax+1), "more than 65536 bytes")
	for _, text := range []string{strings.Repeat("条", 60), "Q&A: waits < 5 min, limits > 0"} {
		if _, err := wordsOf(t, strings.Replace(example, "Terms of use", `"`+text+`"`, 1)); err != nil {
			t.Error(err)
		}
	}
}
