package customer

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"netbank/cluster/journal"
	"netbank/frontend/web"
)

// sampleMessages returns every Chinese message with ordinary values, and its template.
func sampleMessages(t *testing.T, signature web.Signature, each func(text string, params map[string]string, template web.Template)) {
	brand := web.Brand{Signature: signature}
	brand.Hotline, _ = web.ParseHotline("95588")
	site, err := web.New(brand)
	if err != nil {
		t.Fatal(err)
	}
	m := &journal.Mandate{CreditorName: "淘宝", Currency: "CNY", Terms: journal.Terms{DebitMax: 100_000}}
	m.Limits[journal.PeriodDay].Minor = 500_000
	for _, template := range site.Templates(web.Chinese, "示例银行") {
		args := append(termsInShort(web.Chinese, m, "支付宝", "6222020000000001"), "Code", "482913", "Amount", "¥66.50", "Name", "我的手机",
			"Limit", "¥5,000.00", "Currency", "CNY", "Time", "北京时间 2026-11-11 00:05")
		sent := textMessage(site, web.Chinese, "示例银行", "text-"+strings.TrimSuffix(template.Name, ".zh-CN"), args)
		var got struct {
			Text, Template string
			Params         map[string]string
		}
		body, _ := json.Marshal(sent)
		if err := json.Unmarshal(body, &got); err != nil || got.Template != template.Name || got.Params == nil {
			t.Fatalf("%s is sent as %s (%v)", template.Name, body, err)
		}
		each(got.Text, got.Params, template)
	}
}

func TestTextMessage_ItsTemplateWithItsParametersIsItsText(t *testing.T) {
	for signature, at := range map[web.Signature]func(text, name string) bool{
		"": strings.HasSuffix, web.SignatureFront: strings.HasPrefix, web.SignatureNone: func(text, name string) bool { return !strings.Contains(text, name) },
	} {
		count := 0
		sampleMessages(t, signature, func(text string, params map[string]string, template web.Template) {
			count++
			if filled := os.Expand(template.Text, func(name string) string { return params[name] }); filled != text || !at(text, "【示例银行】") {
				t.Errorf("with the signature at %q, %s gives %q, but the text is %q", signature, template.Name, filled, text)
			}
		})
		if count < 20 {
			t.Errorf("there are only %d templates", count)
		}
	}
}

func TestTextMessage_AChineseCodeFitsOneMessage(t *testing.T) {
	sampleMessages(t, web.SignatureFront, func(text string, params map[string]string, _ web.Template) {
		if n := utf8.RuneCountInString(text); params["code"] != "" && n > 70 {
			t.Errorf("%d characters: %s", n, text)
		}
	})
}

func TestTextMessage_NoNameAddsASignature(t *testing.T) {
	site, err := web.New(web.Brand{})
	if err != nil {
		t.Fatal(err)
	}
	f := func(name, want string) {
		t.Helper()
		for _, locale := range []web.Locale{web.English, web.Chinese} {
			for _, template := range site.Templates(locale, "示例银行") {
				key, _, _ := strings.Cut(template.Name, ".")
				sent := textMessage(site, locale, "示例银行", "text-"+key, []string{"Payee", name, "Partner", name, "Name", name})
				body, _ := json.Marshal(sent)
				names := strings.Count(template.Text, "${payee}") + strings.Count(template.Text, "${partner}") + strings.Count(template.Text, "${name}")
				signed := strings.HasSuffix(sent.Text, "【示例银行】")
				if strings.Count(string(body), want) != 2*names || signed != (locale == web.Chinese) { // in the text and in the parameters
					t.Errorf("%s is sent as %s", name, body)
				}
			}
		}
	}
	f("【官方直营】青禾旗舰店", "（官方直营）青禾旗舰店")
	f("〖甲〗［乙］[Shop]】", "（甲）（乙）(Shop)）")
	f("《青禾》(上海)「店」", "《青禾》(上海)「店」")
}

// Phones offer the digits that follow the word for a code, unless a sentence ends or an amount comes first.
func TestTextMessage_NoAccountFollowsTheWordForACode(t *testing.T) {
	site, err := web.New(web.Brand{})
	if err != nil {
		t.Fatal(err)
	}
	follows := regexp.MustCompile(`(code|验证码)[^.。]*\$\{account\}`)
	for _, locale := range []web.Locale{web.English, web.Chinese} {
		for _, template := range site.Templates(locale, "Example Bank") {
			if follows.MatchString(strings.NewReplacer("${code}", "482913", "${amount}", "66.50").Replace(template.Text)) {
				t.Errorf("%s: %s", template.Name, template.Text)
			}
		}
	}
}

func TestNotation_IsThatOfTheLanguage(t *testing.T) {
	noon := time.Date(2026, 11, 11, 4, 0, 0, 0, time.UTC)
	china, chicago := noon.In(time.FixedZone("CST", 8*3600)), noon.In(time.FixedZone("CST", -6*3600))
	for got, want := range map[string]string{
		show(web.Chinese, journal.Money{Minor: 123450, Currency: "CNY"}): "¥1,234.50",
		show(web.Chinese, journal.Money{Minor: 6650, Currency: "JPY"}):   "JPY\u00a06,650",
		show(web.English, journal.Money{Minor: 6650, Currency: "CNY"}):   "CNY\u00a066.50",
		mask(web.Chinese, "6222020000000001"):                            "尾号0001",
		mask(web.Chinese, "0001"):                                        "••••",
		showTime(web.Chinese, china, clockLayout):                        "北京时间 2026-11-11 12:00",
		showTime(web.Chinese, china, time.RFC3339):                       "2026-11-11T12:00:00+08:00",
		showTime(web.Chinese, chicago, clockLayout):                      "2026-11-10 22:00 CST",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// gsmAlphabet is the basic table of 3GPP TS 23.038, 6.2.1.
const gsmAlphabet = "@£$¥èéùìòÇ\nØø\rÅåΔ_ΦΓΛΩΠΨΣΘΞÆæßÉ !\"#¤%&'()*+,-./0123456789:;<=>?¡ABCDEFGHIJKLMNOPQRSTUVWXYZÄÖÑÜ§¿abcdefghijklmnopqrstuvwxyzäöñüà"

func TestTextMessage_OurOwnEnglishIsInTheGSMAlphabet(t *testing.T) {
	var brand web.Brand
	brand.Hotline, _ = web.ParseHotline("+44\u00a0(0)20 7946–0000")
	site, err := web.New(brand)
	if err != nil {
		t.Fatal(err)
	}
	for currency, number := range map[string]string{"CNY": account, "EUR": "DE89370400440532013000", "JPY": "12", "KWD": "12345"} {
		m := &journal.Mandate{CreditorName: "Demo Shop", Currency: currency, Terms: journal.Terms{DebitMax: 100_000}}
		amount := amountOf(web.English, m, 123_456_789)
		args := append(termsInShort(web.English, m, partnerName(nil, 7), number), "Code", "482913", "Amount", amount, "Name", "My phone",
			"Limit", amount, "Currency", currency, "Time", showTime(web.English, time.Now(), clockLayout))
		for _, template := range site.Templates(web.English, "Example Bank") {
			sent := textMessage(site, web.English, "Example Bank", "text-"+strings.TrimSuffix(template.Name, ".en"), args)
			body, _ := json.Marshal(sent) // with the parameters
			if rest := strings.Trim(sent.Text, gsmAlphabet) + strings.Trim(string(body), gsmAlphabet+`{}\`); rest != "" {
				t.Errorf("%s has other characters: %q", template.Name, rest)
			}
			if template.Name == "payment.en" && len(sent.Text) > 2*153 {
				t.Errorf("more than two parts: %s", sent.Text)
			}
		}
	}
	const payee = "Tea\u00a0•\u00a0茶"
	if sent := textMessage(site, web.English, "Example Bank", "text-payment", []string{"Payee", payee}); !strings.Contains(sent.Text, payee) {
		t.Errorf("the payee's name was changed: %s", sent.Text)
	}
}
