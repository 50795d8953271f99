package partner

import (
	"cmp"
	"encoding/json"
	"strings"
	"testing"

	"netbank/cluster/journal"
)

var creates = map[string]string{
	pathPayments:  orderJSON,
	pathMandates:  with(termsJSON, `"activation":"code"`),
	pathCampaigns: noticeWith("双11", "Shop 店"),
}

// sorted returns a body with sorted names at every depth, and with indentation.
func sorted(t *testing.T, body string) string {
	t.Helper()
	text, err := json.MarshalIndent(reply{body: []byte(body)}.json(t), "", "\t")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func (h *fixture) expectReplay(path, body string, first reply) {
	h.t.Helper()
	if r := h.call("POST", path, body); r.Header.Get(headerReplayed) != "true" || string(r.body) != string(first.body) {
		h.t.Errorf("%s %s: %s, want %s", path, body, r.body, first.body)
	}
}

func TestACreateRepeatedAsTheSameJSONGetsTheFirstAnswer(t *testing.T) {
	for path, body := range creates {
		h := newPatientFixture(t)
		first := h.call("POST", path, body)
		h.expectReplay(path, sorted(t, body), first)
		h.expectReplay(path, "\ufeff "+body+"\r\n", first)
		h.expectReplay(path, strings.NewReplacer("店", `\u5E97`, "ame", `\u0061me`, `"tps":500`, `"tps":500.0`).Replace(body), first)
		expect(t, h.call("POST", path, strings.Replace(sorted(t, body), "Shop ", "Shop", 1)), 422, "IDEMPOTENCY_CONFLICT")
	}
}

func TestACreateWithOtherValuesIsNoRepeat(t *testing.T) {
	f := func(first, second string) {
		t.Helper()
		h := newPatientFixture(t)
		expect(t, h.call("POST", pathPayments, with(orderJSON, first)), 201, "")
		expect(t, h.call("POST", pathPayments, with(orderJSON, second)), 422, "IDEMPOTENCY_CONFLICT")
	}
	const reference = `"remittanceInformationStructured":`
	f(reference+"12345678901234567890", reference+"12345678901234567891")
	f(reference+"1.10", reference+"1.1")
	f(reference+`["a","b"]`, reference+`["b","a"]`)
	f(reference+`"a",`+reference+`"b"`, reference+`"b",`+reference+`"a"`)
	f(`"basket":1`, `"basket":2`)
}

// Hashes of this form are stored, so a new version of the JSON library must not change it.
func TestCanonicalJSONKeepsItsForm(t *testing.T) {
	got := canonicalJSON([]byte(`{"b": [1.50, {"z":null, "Z":1E3}], "a": "\u003c\/\u000A\ud83d\ude00"}`))
	if want := `{"a":"</\n😀","b":[1.50,{"Z":1E3,"z":null}]}`; string(got) != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// Payments that 0.4.0 has stored have only the hash of the exact bytes.
func TestTheSameBytesGetTheFirstAnswerWithoutACanonicalHash(t *testing.T) {
	for path, body := range creates {
		h := newPatientFixture(t)
		stored := false
		h.bank.intercept(func(cmd *journal.Command, submit func() (journal.Result, error)) (journal.Result, error) {
			switch create := cmp.Or(cmd.GetCreatePayment(), cmd.GetCreateMandate().GetRequest()); {
			case stored:
			case create != nil:
				create.CanonicalHash = nil
			default:
				cmd.GetNoticeCampaign().CanonicalHash = nil
			}
			return submit()
		})
		first := h.call("POST", path, body)
		stored = true
		h.expectReplay(path, body, first)
		expect(t, h.call("POST", path, strings.Replace(body, "Shop", "Shoe", 1)), 422, "IDEMPOTENCY_CONFLICT")
	}
}
