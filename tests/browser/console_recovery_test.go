//go:build browser

package browser

import (
	"regexp"
	"strings"
	"testing"
)

func (c *consoleLab) recoverAndUnlock(t *testing.T) {
	for language, change := range map[string]string{"en": "Password works to be set with a one-time code", "zh-CN": "密码 有效 须凭重置码重新设置"} {
		o, who := c.signedIn(t, language), c.somebody()
		o.goTo("/support")
		o.click(`a[href^="/actions/reset-code"]`)
		o.sees("#action")
		o.fill("#username", who.Username)
		o.previews()
		o.fill("#reason", "forgotten")
		o.click("#confirm button")
		o.sees("#reset-code")
		o.inspect("action-reset-code-result")

		o.goTo("/support")
		o.click(`a[href^="/actions/recover"]`)
		o.sees("#action")
		o.inspect("action-recover-form")
		if strings.Contains(o.text(), "the only block") {
			t.Error("the form offers to end a block without its number")
		}
		o.fill("#username", who.Username)
		o.fill("#phone", "+86 139 0000 5678")
		o.click(`input[name="authenticator"][value="new"]`)
		o.previews()
		o.confirms("recover", change, "theft "+language)
		o.inspect("action-recover-result")
		if text := o.text(); !regexp.MustCompile(`\d{4} \d{4} \d{4}`).MatchString(text) || !regexp.MustCompile(`[A-Z2-7]{32}`).MatchString(text) {
			t.Errorf("the result lacks the code or the seed:\n%s", text)
		}
		if said := c.netbank(t, "customers", "show", who.Username); !strings.Contains(said, "password, authenticator, phone") {
			t.Errorf("after the recovery:\n%s", said)
		}

		o.goTo("/support")
		o.click(`a[href^="/actions/unlock"]`)
		o.sees("#action")
		o.fill("#username", "id 1")
		o.previews()
		o.inspect("action-unlock")
		o.fill("#reason", "called back "+language)
		o.click("#confirm button")
		o.isDone()
		c.audited(t, "called back "+language, "theft "+language)
	}
}
