package customer

import (
	"regexp"
	"strings"
	"testing"

	"netbank/cluster/journal/command"
)

// untranslated matches the elements that a translating browser leaves alone, and the title, which can hold none.
var untranslated = regexp.MustCompile(`(?s)<title>.*</title>|<\w+ translate="no"[^>]*>(<svg.*?</svg>)?[^<]*`)

func TestNames_AreNotTranslatedButTheirSentencesAre(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		f := func(p page, sentence string, names ...string) {
			t.Helper()
			translated := page{status: p.status, address: p.address, body: tags.ReplaceAllString(untranslated.ReplaceAllString(p.body, ""), "")}
			p.want(t, 200, names...)
			translated.want(t, 200, sentence)
			translated.wantNot(t, names...)
			translated.wantNot(t, "Example Bank", "ANNA", shownReference.FindStringSubmatch(p.body)[1])
		}
		mandate, link := v.links()
		f(v.open(link), "Your account is linked", "Shop 店", "Shop")
		f(v.open(mandatePath(mandate)), "Up to", "Shop 店", "Shop", mandate.String())
		_, link = h.mandate()
		f(v.toConfirm(link), "a mandate to debit", "Shop 店", "Shop", "blue heron")
		_, link = h.pay()
		f(v.toConfirm(link), h.says("payee"), "Shop 店", "Shop", "reading lamp")
		f(v.open("/session"), h.says("session-name"), "anna")
		f(v.open("/freeze"), "This freezes the account of", "ANNA")
		v.enrols()
		factors := v.open("/factors")
		f(factors, "Added", "My phone")
		f(v.follow(v.submit(factors, "remove")), "remove the passkey", "My phone")
		_, link = h.mandate()
		f(v.open(stepOf(link, "confirm")+"&lang=zh-CN"), "账户", "Shop 店", "Shop")
	})
}

func TestConsent_NamesAPartnerThatIsThePayee(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.mandate(func(c *command.CreateMandate) { c.Request.CreditorName = "Shop" })
		if said := v.signIn(link, "anna").said(); !strings.Contains(said, "You give Shop a mandate") {
			t.Error(said)
		}
	})
}
