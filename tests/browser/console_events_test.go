//go:build browser

package browser

import "testing"

func (c *consoleLab) events(t *testing.T) {
	const reason = "<b>双十一</b> rehearsal"
	c.netbank(t, "scale", "level", "reserve", "--for", "2h", "--reason", reason, "--yes")
	c.netbank(t, "scale", "level", "normal", "--reason", "it is over", "--yes")
	c.inspect(t, "events", "/events")

	o := c.operator(t, "en", false)
	o.goTo("/events")
	o.reads("Change level reserve → normal")
	o.click(`.languages a[lang="zh-CN"]`)
	o.reads("调整并发档位")
	o.goTo("/events") // the language is remembered
	o.fill("#q", "双十一")
	o.click(`form[role="search"] button`)
	o.sees("tbody tr:only-child")
	o.reads("常规 → 备用")
	o.reads(reason)
}
