package commands

import (
	"bytes"
	"strings"
	"testing"
)

func TestMessagesTemplates_AreThoseOfTheConfiguration(t *testing.T) {
	f := func(want int, text string, flags ...string) {
		t.Helper()
		var out bytes.Buffer
		code := run(append([]string{"messages", "templates"}, flags...), &terminal{out: &out, err: &out})
		if code != want || !strings.Contains(out.String(), text) {
			t.Errorf("%v exits with %d, and does not say %q:\n%s", flags, code, text, &out)
		}
	}
	f(0, "payment.zh-CN\n    【示例银行】${code} 为付款验证码：通过${partner}", "--bank-name-zh", "示例银行", "--message-signature", "front")
	f(0, `"params":["code","amount","partner","payee","account"]`, "--lang", "en", "--json")
	f(0, "致电客服（95588）", "--bank-hotline", "95588")
	f(64, "write front, end or none", "--message-signature", "first")
}
