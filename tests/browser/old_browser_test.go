//go:build browser

package browser

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"netbank/tests/long"
)

// asChromium69 takes from the page's style what Chromium 69 lacks, and applies the rules that are meant for it.
const asChromium69 = `{
	const age = (list) => [...list.cssRules].forEach((rule, i) => {
		if (rule instanceof CSSSupportsRule && rule.conditionText.startsWith('not ')) {
			const fallback = rule.cssText.replace(/^[^{]*/, '@media all ')
			list.deleteRule(i)
			list.insertRule(fallback, i)
		} else if (/:(has|is)\(/.test(rule.selectorText)) {
			rule.style.cssText = ''
		} else if (rule.style) {
			rule.style.cssText = rule.style.cssText.split(';').filter(d => !/\b(min|max|clamp)\(|anywhere|text-wrap/.test(d)).join(';').replace('subgrid', '6.9rem 1fr')
		} else if (rule instanceof CSSMediaRule) {
			age(rule)
		}
	})
	age(document.styleSheets[0])
	for (const e of document.querySelectorAll('*')) if (getComputedStyle(e).display === 'flex') e.style.gap = 0
	true
}`

// touching lists the neighbours in a flex box that have no space between them.
const touching = `[...document.querySelectorAll('body *')].filter(e => getComputedStyle(e).display === 'flex' && !e.matches('.langs')).flatMap(box => {
	const items = [...box.children].filter(e => e.getClientRects().length)
	return items.slice(1).filter((e, i) => Math.abs(e.getBoundingClientRect().left - items[i].getBoundingClientRect().right) < 4).map(e => e.outerHTML)
}).join()`

func TestOldBrowser_NothingRunsTogetherOrOverflows(t *testing.T) {
	long.Only(t)
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t)
	for _, language := range []string{"en", "zh-CN"} {
		i := &inspector{visitor: visit(t, browser, lab, language, true), language: language, pictures: os.Getenv("NETBANK_SCREENSHOTS")}
		look := func(name string) {
			t.Helper()
			i.run(chromedp.EmulateViewport(320, 700))
			evaluate[bool](i.visitor, asChromium69)
			if wide := evaluate[float64](i.visitor, `document.documentElement.scrollWidth`); wide > 320 {
				t.Errorf("%s in %s is %v pixels wide on a screen of 320", name, language, wide)
			}
			if items := evaluate[string](i.visitor, touching); items != "" {
				t.Errorf("in %s in %s, these touch their neighbours: %s", name, language, items)
			}
			if i.pictures != "" {
				i.picture(name, "phone", phoneWidth, phoneHeight, "light")
				i.picture(name, "desk", 1280, 900, "light")
			}
		}
		_, link := lab.pay(t, "CNY", "128.00", "Demo Shop", strings.Repeat("20261111", 8), 15*time.Minute)
		i.open(link)
		i.sees("#reveal")
		look("old-sign-in")
		i.signIn()
		i.choose()
		i.pays()
		i.open(lab.Customer.URL + "/payments")
		i.sees(".menu")
		look("old-payments")
	}
}
