package console

import (
	"encoding/json"
	"html/template"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

func TestEveryMessageHasBothLanguagesAndTheSameArguments(t *testing.T) {
	parameter := regexp.MustCompile(`\{\w+\}`)
	arguments := func(text string) []string {
		return slices.Compact(slices.Sorted(slices.Values(parameter.FindAllString(strings.ToLower(text), -1))))
	}
	for key, m := range messages() {
		switch {
		case m.English == "" || m.Chinese == "" && key != "join.sentences":
			t.Errorf("%s lacks a language: %+v", key, m)
		case !slices.Equal(arguments(m.English), arguments(m.Chinese)):
			t.Errorf("%s has other arguments in Chinese: %+v", key, m)
		case strings.Count(m.English, "`")%2+strings.Count(m.Chinese, "`")%2 > 0:
			t.Errorf("%s has a command that does not end: %+v", key, m)
		}
	}
}

func TestEveryPageParsesAndEveryKeyThatIsUsedExists(t *testing.T) {
	pages, _ := fs.Glob(files, "pages/*.html")
	for _, page := range pages {
		if _, err := new(templateCache).get(locale{}, strings.TrimSuffix(path.Base(page), ".html")); err != nil {
			t.Error(err)
		}
	}
	used := regexp.MustCompile(`(?:[{(](?:t|text) |\b(?:l\.text|l\.html|localize|cannot)\()"([^"]+)"[ ,)}]`)
	parts, _ := filepath.Glob("pages/parts/*.html")
	sources, _ := filepath.Glob("*.go")
	for _, name := range slices.Concat(pages, parts, sources) {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range used.FindAllSubmatch(text, -1) {
			if key := string(m[1]); !strings.HasSuffix(key, ".") && !(locale{}).has(key) {
				t.Errorf("%s uses the message %q, which no file of messages has", name, key)
			}
		}
	}
}

func TestArgumentsOfMessagesStayText(t *testing.T) {
	f := func(argument any, want template.HTML) {
		t.Helper()
		if got := (locale{language: english}).html("common.remedy", "remedy", argument); got != "What to do: "+want {
			t.Errorf("%q became %q", argument, got)
		}
	}
	f("<b>`x`{remedy}", "&lt;b&gt;`x`{remedy}")
	f(template.HTML("<b>x</b>"), "<b>x</b>")
}

func TestTimesAreInTheBanksZone(t *testing.T) {
	l := locale{zone: time.FixedZone("", 8*3600)}
	if got := l.time(time.Date(2026, 11, 10, 16, 0, 0, 0, time.UTC)); got != "2026-11-11T00:00:00+08:00" {
		t.Error(got)
	}
}

func TestPhrasesAreTranslatedFromTheirKeys(t *testing.T) {
	f := func(language string, p *phrase.Phrase, want template.HTML) {
		t.Helper()
		if got := (locale{language, time.FixedZone("", 8*3600)}).phrase(p); got != want {
			t.Errorf("%q became\n%s, want\n%s", p, got, want)
		}
	}
	drained := phrase.New("advice.node-drained", "n", 2, "time", time.Date(2026, 11, 10, 16, 0, 0, 0, time.UTC), "reason", "<b>`x` {n}")
	f(chinese, nil, "")
	f(chinese, drained, "节点 2 自 2026-11-11T00:00:00+08:00 起已摘流：&lt;b&gt;`x` {n}。恢复流量之前它不接收客户。")
	f(english, drained, "Node 2 has been drained since 2026-11-11T00:00:00+08:00: &lt;b&gt;`x` {n}. It gets no customers until it is undrained.")
	f(chinese, phrase.New("advice.upgrade", "nodes", api.NodesOf([]uint32{2, 3})), "升级完成之前，新功能不可用。尚未升级：节点 2、节点 3。请逐一升级，已丢失的节点请移除。")
	f(chinese, &phrase.Phrase{Key: "verdict.well", Text: "Reworded"}, "付款正常")
	newer := &phrase.Phrase{Key: "of-a-newer-node", Text: "<b> `<i>"}
	f(chinese, newer, `<span lang="en">&lt;b&gt; <code>&lt;i&gt;</code></span>`)
	f(english, newer, "&lt;b&gt; <code>&lt;i&gt;</code>")
}

// Phrases come from other nodes too.
func FuzzPhrasesStayText(f *testing.F) {
	f.Add(`{"key":"advice.node-warns","args":{"n":"<a>","text":{"key":"x","text":"<script>"}}}`)
	f.Add(`{"key":"join.items","parts":["<b>",null,{"key":"time","args":{"at":"<i>"},"text":"\""}]}`)
	own := strings.NewReplacer(`<span lang="en">`, "", "</span>", "", "<code>", "", "</code>", "")
	f.Fuzz(func(t *testing.T, text string) {
		var p *phrase.Phrase
		_ = json.Unmarshal([]byte(text), &p)
		if got := own.Replace(string(locale{chinese, time.UTC}.phrase(p))); strings.ContainsAny(got, `<>"`) {
			t.Errorf("%q became %q", text, got)
		}
	})
}
