package web

import (
	"bytes"
	"encoding/json"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func sentencesOf(t *testing.T, locale Locale) map[string]string {
	t.Helper()
	text, err := files.ReadFile("locales/" + string(locale) + ".json")
	if err != nil {
		t.Fatal(err)
	}
	var all map[string]string
	if err := json.Unmarshal(text, &all); err != nil {
		t.Fatal(err)
	}
	return all
}

func TestEverySentenceExistsInEveryLanguage(t *testing.T) {
	places := regexp.MustCompile(`{{\.\w+}}`)
	arguments := func(sentence string) string {
		if strings.ContainsAny(places.ReplaceAllString(sentence, ""), "{}") {
			t.Errorf("%q has a brace that belongs to no argument", sentence)
		}
		names := places.FindAllString(sentence, -1)
		slices.Sort(names)
		return strings.Join(slices.Compact(names), " ")
	}
	first := sentencesOf(t, locales[0].Tag)
	for _, l := range locales[1:] {
		other := sentencesOf(t, l.Tag)
		for key, sentence := range first {
			if strings.TrimSpace(other[key]) == "" {
				t.Errorf("%s has no sentence %q", l.Tag, key)
			}
			if a, b := arguments(sentence), arguments(other[key]); a != b {
				t.Errorf("%q takes %q in %s and %q in %s", key, a, locales[0].Tag, b, l.Tag)
			}
		}
		for key := range other {
			if _, ok := first[key]; !ok {
				t.Errorf("%s has no sentence %q", locales[0].Tag, key)
			}
		}
	}
}

func TestVariantsReplaceOnlySentencesThatExist(t *testing.T) {
	all := sentencesOf(t, English)
	for key := range all {
		if _, replaced, ok := strings.Cut(key, "/"); ok && all[replaced] == "" {
			t.Errorf("%q replaces nothing, so no page shows it", key)
		}
	}
}

func TestTemplatesUseOnlySentencesThatExistAndNothingInline(t *testing.T) {
	templates, err := filepath.Glob("*.templ")
	if err != nil || len(templates) < 9 {
		t.Fatalf("the templates were not found: %v, %v", templates, err)
	}
	known := sentencesOf(t, English)
	used := regexp.MustCompile(`\be\.(fixed|say|named)\((?:"([a-z-]+)")?`)
	inline := regexp.MustCompile(`(?i)<script|<style|\sstyle=|\son[a-z]+=`)
	unescaped := regexp.MustCompile(`\bmarkup\(|\btempl\.(Raw|Safe|JS)\w*`)
	swallowed := regexp.MustCompile(`@[^<>{}\n]*\) +[<{]`)
	icon := regexp.MustCompile(`<svg[^>]*>`)
	for _, path := range templates {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range used.FindAllSubmatch(text, -1) {
			sentence, ok := known[string(m[2])]
			if !ok {
				t.Errorf("%s says %q, which no language has", path, m[2])
			}
			if string(m[1]) == "fixed" && strings.Contains(sentence, "{{") {
				t.Errorf("%s says %q as a fixed sentence, and it takes arguments: write { e.say(…) }", path, m[2])
			}
		}
		// Except the one script, which is a file and has the nonce of its page.
		text = bytes.ReplaceAll(text, []byte(`<script nonce={ f.Script } src={ e.script }></script>`), nil)
		if m := inline.Find(text); m != nil {
			t.Errorf("%s holds %q; the content security policy forbids anything inline", path, m)
		}
		if m := unescaped.Find(text); m != nil {
			t.Errorf("%s holds %q, which is not escaped", path, m)
		}
		if m := swallowed.Find(text); m != nil {
			t.Errorf("%s holds %q: templ leaves out the blank before an element, which &#32; keeps, and takes what is in braces for the call's children", path, m)
		}
		for _, m := range icon.FindAll(text, -1) {
			if !bytes.Contains(m, []byte(` width="`)) {
				t.Errorf("%s holds %s, which fills the screen if the style sheet does not arrive", path, m)
			}
		}
	}
}

// everyPage returns every page, with the same text and the same address wherever a view has a place for them.
func everyPage(locale Locale, text, address string) []View {
	link, form := &Link{Href: address, Text: text}, &Form{Action: address, CSRF: text}
	frame := Frame{
		Lang: locale, Title: text, Bank: text, Reference: text, Langs: Languages(locale, "/pay/x?s=y"), SignOut: &SignOut{Name: text, Where: address, Action: address, CSRF: text},
		Menu: []MenuLink{{Link: *link, Current: text}}, Alert: text, Faulty: text, Advice: text, Ending: &Ending{Text: text, Extend: link}, Back: address, Poll: text,
	}
	order := Order{CreditorName: text, Amount: text, OrderText: text, Account: text, When: text, Number: text, Terms: &Terms{[]Row{{Term: text, Text: text}}}}
	order.Deadline = &Deadline{InMinutes: text, InSeconds: text, Passed: text}
	code := Code{
		Frame: frame, Step: text, Heading: text, Order: &order, What: text, Way: "passkey", Action: address, CSRF: text, Button: text, Options: text,
		Phone: text, Others: []Link{*link}, Cancel: form, Leave: link,
	}
	passkey := PasskeyForm{Action: address, CSRF: text, Challenge: text, Options: text}
	anonymous := frame
	anonymous.SignOut = nil
	sent, send := code, code
	sent.Way, sent.Resend, send.Way, send.Send = "message", form, "message", form
	return []View{
		&SignIn{Frame: frame, Order: &order, Action: address, Cancel: form, Also: link, Reset: address},
		&SignIn{Frame: frame, Passkey: &passkey, ByPassword: link, Forget: form},
		&OneTouch{Frame: frame, Order: order, Reserved: text, Passkey: passkey, Button: text, Accounts: []Link{*link}, Other: *link, Forget: form, Cancel: form},
		&Confirm{Frame: frame, Order: order, Meaning: []string{text}, Reserved: text, Action: address, CSRF: text, Accounts: []Account{{Value: text, Label: text, Masked: text, Balance: text}}, Balances: address, Note: text, Cancel: form},
		&code, &sent, &send,
		&NewPasskey{Frame: frame, Action: address, CSRF: text, Options: text, Name: text},
		&Factors{Frame: frame, Done: text, Passkeys: []Passkey{{Name: text, When: text, Value: text, CSRF: text, Remove: text}}, Add: link, Rows: []Row{{Term: text, Text: text}}},
		&Factors{Frame: frame, None: text},
		&Message{Frame: frame, Tone: text, Heading: text, Paragraphs: []string{text}, Line: &Line{Ahead: text, Wait: text, At: text}, Order: &order, Primary: link, Also: link, Follow: text, Stay: link, Pace: link, Paused: true, Hurried: true, Cancel: form, Offer: &Offer{text, *link}},
		&Payments{Frame: frame, Note: text, Intro: text, Rows: []Payment{{Href: address, CreditorName: text, Amount: text, When: text, Tone: text, State: text, Number: text, Kind: text}}, Older: link, Newest: link},
		&Payments{Frame: frame, None: text, Later: true},
		&Security{Frame: frame, Done: text, Action: address, CSRF: text, Username: text, Since: text, Limits: []DailyLimit{{Currency: text, Rows: order.Terms.Rows, Hint: text, Action: address}}},
		&Mandates{Frame: frame, Note: text, Done: text, Intro: text, Rows: []Mandate{{CreditorName: text, Terms: order.Terms.Rows, Open: link, Revoke: form}}, All: link},
		&Reset{Frame: frame, Action: address, Passkey: &passkey, Forget: form, SignIn: address},
		&NewPassword{Frame: frame, Action: address, Username: text},
		&Freeze{Frame: frame, Action: address}, &Freeze{Frame: anonymous, Action: address, Passkey: &passkey, Forget: form},
		&Session{Frame: frame, Rows: []Row{{Term: text, Text: text}}, Payment: link},
	}
}

func render(t *testing.T, site *Site, view View) string {
	t.Helper()
	var b strings.Builder
	if err := site.Render(&b, view); err != nil {
		t.Fatalf("%T: %v", view, err)
	}
	return b.String()
}

func TestPagesRenderAndEscape(t *testing.T) {
	site, err := New(Brand{})
	if err != nil {
		t.Fatal(err)
	}
	hostile := `"><script>alert('1')</script>`
	for _, l := range locales {
		for _, scheme := range []string{"javascript:", "JavaScript:", " javascript:", "java\nscript:", "data:text/html,", "vbscript:"} {
			for _, view := range everyPage(l.Tag, hostile, scheme+"alert(1)") {
				page := render(t, site, view)
				if strings.Contains(page, "<script") || strings.Contains(page, "alert('") || strings.Contains(page, scheme) {
					t.Errorf("%T in %s lets markup or %q through:\n%s", view, l.Tag, scheme, page)
				}
				if strings.Contains(page, "@") {
					t.Errorf("%T in %s shows a call as text: templ wants white space or a tag before it\n%s", view, l.Tag, page)
				}
			}
		}
	}
}

// A partner may have signed the address to which customers return, and the browser needs the options for passkeys
// unchanged.
func TestAddressesAndOptionsComeByteForByte(t *testing.T) {
	site, err := New(Brand{})
	if err != nil {
		t.Fatal(err)
	}
	f := func(address string) {
		t.Helper()
		for _, view := range everyPage(English, "text", address) {
			if page := render(t, site, view); !strings.Contains(page, `<p class="back"><a href="`+html.EscapeString(address)+`" rel="noreferrer">`) {
				t.Errorf("%T does not lead to %s:\n%s", view, address, page)
			}
		}
	}
	f("https://shop.example/back?order=7&signature=a%2Bb%2f(c)|{d}~*==&paymentId=1")
	f("http://localhost:8080/back?paymentId=1")
	options := `{"challenge":"a-b_c","user":{"name":"O'Neil & <Söhne>"},"timeout":60000}`
	for _, view := range []View{&Code{Frame: Frame{Lang: English}, Way: "passkey", Options: options}, &NewPasskey{Frame: Frame{Lang: English}, Options: options}} {
		if page := render(t, site, view); !strings.Contains(page, ` data-options="`+html.EscapeString(options)+`"`) {
			t.Errorf("%T has other options:\n%s", view, page)
		}
	}
}

func TestMatchChoosesTheLanguageAskedFor(t *testing.T) {
	site, err := New(Brand{})
	if err != nil {
		t.Fatal(err)
	}
	f := func(chosen, header string, want Locale) {
		t.Helper()
		if got := site.Match([]byte(chosen), []byte(header)); got != want {
			t.Errorf("Match(%q, %q) = %s, want %s", chosen, header, got, want)
		}
	}
	f("", "", English)
	f("en", "zh-CN", English)
	f("zh-CN", "en", Chinese)
	f("", "zh-CN,zh;q=0.9,en;q=0.8", Chinese)
	f("", "zh-Hans", Chinese)
	f("", "de, zh;q=0.5", Chinese)
	f("", "en-GB,en;q=0.9,zh;q=0.8", English)
	f("", "fr-FR", English)
	f("xx", ";;;", English)
	f("", strings.Repeat("zh,", 200), English)
}

func BenchmarkConfirmPage(b *testing.B) {
	site, err := New(Brand{})
	if err != nil {
		b.Fatal(err)
	}
	view := Confirm{
		Frame: Frame{Lang: Chinese, Title: "t", Bank: "b", Reference: "r", Langs: Languages(Chinese, "/pay/x?s=y"), SignOut: &SignOut{Name: "n", CSRF: "c"}},
		Order: Order{CreditorName: "商户", Amount: "CNY 128.00", OrderText: "订单"}, Reserved: "清风", Accounts: []Account{{Value: "0", Label: "储蓄", Masked: "•••• 1234"}}, Cancel: &Form{Action: "/x", CSRF: "c"},
	}
	var out bytes.Buffer
	b.ReportAllocs()
	for b.Loop() {
		out.Reset()
		if err := site.Render(&out, &view); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(out.Len()), "bytes/page")
}

func TestKnownIsALanguageThatThePagesExistIn(t *testing.T) {
	site, err := New(Brand{})
	if err != nil {
		t.Fatal(err)
	}
	for _, tag := range []string{"", "xx", "zh", "EN", "en ", "zh-cn"} {
		if site.Known([]byte(tag)) {
			t.Errorf("%q is known", tag)
		}
	}
	for _, l := range locales {
		if !site.Known([]byte(l.Tag)) {
			t.Errorf("%q is not known", l.Tag)
		}
	}
}

func TestFixedSentencesAreEscapedOnce(t *testing.T) {
	site, err := New(Brand{})
	if err != nil {
		t.Fatal(err)
	}
	escaped := 0
	for _, l := range locales {
		for key, sentence := range sentencesOf(t, l.Tag) {
			if strings.Contains(sentence, "{{") {
				continue
			}
			got := string(site.editions[l.Tag].fixed(key))
			if html.UnescapeString(got) != sentence || strings.ContainsAny(got, `<>"'`) {
				t.Errorf("%q in %s became %s", key, l.Tag, got)
			}
			if got != sentence {
				escaped++
			}
		}
	}
	if escaped == 0 {
		t.Error("no sentence has anything to escape: this test no longer shows that it is done")
	}
}

func TestSentencesSayWhatTheyAreFilledWith(t *testing.T) {
	f := func(text, want string, args ...string) {
		t.Helper()
		s, err := readSentence(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.with(args); got != want {
			t.Errorf("%q with %q says %q, want %q", text, args, got, want)
		}
	}
	f("Pay now", "Pay now", "Amount", "unused")
	f("{{.From}} to {{.To}}", "3 s to 5 s", "To", "5 s", "From", "3 s")
	f("{{.Bank}}: {{.Code}}, {{.Bank}}", "{{.Code}}: 1, {{.Code}}", "Bank", "{{.Code}}", "Code", "1")
	f("After {{.Time}}.", "After –.")
	f("{{.Name}}", strings.Repeat("名", 1000), "Name", strings.Repeat("名", 1000))
	if _, err := readSentence("Pay {{.Amount"); err == nil {
		t.Error("an argument that does not end is taken")
	}
}
