package customer

import (
	"regexp"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/web"
	"netbank/session"
)

func TestAnotherPerson_TheFirstOnesPasskeyDoesNotPayAndHerPaymentsAreNotShown(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, first *browser) {
		paid, paidLink := h.pay()
		first.signIn(paidLink, "anna")
		passkey := first.enrols()
		p := first.choose(first.toConfirm(paidLink))
		first.follow(first.submit(p, "code", "credential", signs(t, passkey, p))).want(t, 200, h.says("settled-title"), mask(web.English, account))
		id, link := h.pay()
		asked := first.choose(first.toConfirm(link))
		answer := signs(t, passkey, asked)

		h.bank.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
			Id: anna, Username: "carol", Name: "CAROL", Locale: "en", Person: command.Person_PERSON_OTHER,
			PasswordSealed: h.sealed(anna, password), PhoneSealed: h.kek.Seal(session.PhonePurpose(anna), []byte("+8613800001234")),
			Accounts: []*command.Account{{Number: "6222020000004321", Currency: "CNY", Label: "Savings"}},
		}}})

		first.follow(first.submit(asked, "code", "credential", answer)).wantNot(t, "CAROL", "Savings")
		first.open(link).want(t, 200, `name="password"`)

		second := h.browser()
		confirm := second.signIn(link, "carol")
		confirm.want(t, 200, "CAROL", "Savings")
		confirm.wantNot(t, "ANNA", "blue heron", "Everyday")
		second.get("/factors").wantNot(t, "My phone")
		second.open("/payments").wantNot(t, paid.String())
		second.open("/payments/"+paid.String()).want(t, 404, h.says("not-yours-title"))
		second.open(stepOf(paidLink, "result")).wantNot(t, mask(web.English, account))

		// Even in the second person's session, and over the very challenge, the first one's passkey is worth nothing.
		own := second.enrols()
		p = second.choose(second.toConfirm(link))
		challenge := regexp.MustCompile(`"challenge":"[^"]+"`)
		answer, err := passkey.Get(challenge.ReplaceAllLiteralString(optionsOf(t, asked), challenge.FindString(optionsOf(t, p))))
		if err != nil {
			t.Fatal(err)
		}
		second.follow(second.submit(p, "code", "credential", answer)).want(t, 200, h.says("alert-passkey-gone"))
		if h.state(id) != journal.StateReceived {
			t.Fatalf("the first person's passkey has made the payment %v", h.state(id))
		}
		second.follow(second.submit(p, "code", "credential", signs(t, own, p))).want(t, 200, h.says("settled-title"), mask(web.English, "6222020000004321"))
		second.open("/payments").want(t, 200, id.String())
	})
}
