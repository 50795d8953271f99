package dialect

import (
	"testing"

	"netbank/core-adapter/iso8583"
)

func TestEveryPresetKnowsItsSignOff(t *testing.T) {
	for _, preset := range Presets() {
		c := bound(t, "extends: "+preset)
		field, signOff, others := 70, "002", []string{"001", "201", "202", "301", "802"}
		if preset == "iso1993-ascii" {
			field, signOff, others = 24, "802", []string{"801", "821", "831", "002"}
		}
		f := func(mti iso8583.MTI, code string, want bool) {
			t.Helper()
			var m iso8583.Message
			m.Reset(mti)
			m.Put(field, []byte(code))
			if c.IsSignOff(&m) != want {
				t.Errorf("%s: a %v with %s is a sign-off: %v", preset, mti, code, !want)
			}
		}
		for _, mti := range c.requests.types {
			f(mti, signOff, true)
			f(mti+1, signOff, true) // its repeat
			f(mti.Answer(), signOff, false)
			for _, code := range others {
				f(mti, code, false)
			}
		}
	}
}

func TestEveryPresetTellsARequestByItsTypeAlone(t *testing.T) {
	for _, preset := range Presets() {
		c := bound(t, "extends: "+preset)
		for text, want := range map[string]bool{"0620": true, "1644": true, "0200": true, "0210": false, "0630": false, "9200": false, "0920": false, "1004": false} {
			b, err := c.layout.mti.value.Encode([]byte(text))
			if err != nil {
				t.Fatal(err)
			}
			if mti, got := c.RequestTypeIn(append(b, "???"...)); got != want || mti.String() != text {
				t.Errorf("%s: %s is read as %v, and a request: %v", preset, text, mti, got)
			}
		}
	}
}
