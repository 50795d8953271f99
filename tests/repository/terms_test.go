package repository

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestChineseTexts_UseOneTermForEachThing(t *testing.T) {
	checkTerms(t, map[string]string{
		"合作方|合作机构|发起平台":                 "支付平台",
		"代扣协议|扣款协议|协议代扣|协议扣款|快捷支付|免密支付": "代扣授权 for the mandate, and 授权代扣 or 代扣 for a debit",
		"撤销此?(代扣)?授权":                   "解除",
		"[笔的]支付([^平]|$)":                "付款 for a payment",
		"并发调用|席位|座位":                    "并发数 for the seats, 已用并发数 for those in use, and 并发上限 for the ceiling",
	})
}

func TestEnglishTexts_UseOneTermForEachThing(t *testing.T) {
	checkTerms(t, map[string]string{
		`(?i)concurrency limit|concurrent calls|inside the core|at most \{\w+\} calls`: "seats, seats in use, or ceiling",
		`(?i)\bline (is|was|has) (closed|open)|\b(closed|open) line\b`:                 "active or inactive",
		`(?i)\bsick\b|half works`: "faulty, or what is wrong",
		`(?i)stated core`:         "a core whose capacity is stated",
		`(?i)express debit`:       "debit",
	})
}

// checkTerms fails for each expression that a catalog of texts matches, and names the term to write instead.
func checkTerms(t *testing.T, terms map[string]string) {
	t.Helper()
	for _, pattern := range []string{
		"frontend/web/locales/*.json", "frontend/ops/internal/console/messages/*.json", "frontend/report/messages.json",
		"cluster/phrase/catalog/*.json", "cluster/verdict/catalogue.go",
	} {
		files, _ := filepath.Glob(filepath.Join(root, pattern))
		if len(files) == 0 {
			t.Errorf("there is no %s", pattern)
		}
		for _, name := range files {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			for other, term := range terms {
				if found := regexp.MustCompile(other).Find(text); found != nil {
					t.Errorf("%s has %s; write %s", strings.TrimPrefix(name, root), found, term)
				}
			}
		}
	}
}
