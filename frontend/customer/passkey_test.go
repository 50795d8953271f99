package customer

import (
	"testing"

	"netbank/session/passkeytest"
)

func TestPasskey_IDsHaveUpTo1023Bytes(t *testing.T) {
	h, phone := withFactors(t)
	_, link := h.pay()
	v := h.browser()
	confirm := v.signIn(link, "anna")
	a := passkeytest.New("https://pay.bank.example")
	a.IDBytes = 1024
	p := v.get("/factors/new")
	made, err := a.Create(optionsOf(t, p))
	if err != nil {
		t.Fatal(err)
	}
	v.follow(v.submit(p, "new", "credential", made, "name", "Key")).want(t, 200, h.says("alert-passkey-made"))

	a.IDBytes = 1023
	v.enrolsOn(a, phone)
	p = v.choose(confirm)
	v.follow(v.submit(p, "code", "credential", signs(t, a, p))).want(t, 200, h.says("settled-title"))
	p = v.follow(v.submit(v.get("/factors"), "remove"))
	v.follow(v.submit(p, "code", "credential", signs(t, a, p))).want(t, 200, h.says("factors-removed"))
}
