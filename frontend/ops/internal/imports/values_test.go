package imports

import (
	"strings"
	"testing"

	"netbank/frontend/ops/internal/api"
)

// expectValue checks a value, or a part of the error.
func expectValue(t *testing.T, given, got string, err error, want string) {
	t.Helper()
	if err != nil && !strings.Contains(err.Error(), want) || err == nil && got != want {
		t.Errorf("%q gives %q, %v; want %q", given, got, err, want)
	}
}

func TestImport_ReadsAccountsAsTheyArePrinted(t *testing.T) {
	f := func(number, currency, want string) {
		t.Helper()
		a := api.Account{Number: number, Currency: currency}
		err := normalise(&a)
		expectValue(t, number, a.Number+" "+a.Currency, err, want)
	}
	f("6222 0000 0000 0000 005", "CNY", "6222000000000000005 CNY")
	f("００１２-34\u00a056", "cny", "00123456 CNY")
	f("1", "RMB", "write CNY")
	f("1", "", "no currency")
	f("6.222E+18", "CNY", "format the column as text")
	f("6222****0005", "CNY", "1 to 19 digits")
}

func TestImport_ReadsTelephoneNumbersAndGuessesNoCountry(t *testing.T) {
	f := func(text, region, want string) {
		t.Helper()
		got, err := PhoneOf(text, region)
		expectValue(t, text, got, err, want)
	}
	for _, text := range []string{"+86 138 0000 7001", "(+86)138-0000-7001", "0086 138.0000.7001", "8613800007001", "＋８６１３８００００７００１", "\u202a+86 138‑0000‑7001\u202c"} {
		f(text, "", "+8613800007001")
		f(text, "CN", "+8613800007001")
	}
	f("+49 (0)151 2345 6789", "", "+4915123456789")
	f("138 0234 5678", "CN", "+8613802345678")
	f("138 0234 5678", "", "--phone-region")
	f("010-12345678", "CN", "not a mobile number of CN")
	f("+86 138", "", "too few or too many digits")
	f("+8613800007001 / +8613800007002", "", "not one number")
}

func TestImport_ReadsSeedsFingerprintsAndLocalesAsProgramsPrintThem(t *testing.T) {
	seed := func(text, want string) {
		t.Helper()
		got, err := seedOf(text)
		expectValue(t, text, string(got), err, want)
	}
	const uri = "otpauth://totp/Bank:wang?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ&issuer=Bank"
	seed("gezd gnbv gy3t qojq-gezd gnbv gy3t qojq", "12345678901234567890")
	seed(uri+"&algorithm=sha1&digits=6&period=30", "12345678901234567890")
	for _, other := range []string{uri + "&digits=8", uri + "&period=60", uri + "&algorithm=SHA256", strings.Replace(uri, "totp", "hotp", 1)} {
		seed(other, "would not be accepted")
	}
	for _, label := range []string{"", "sha256 Fingerprint=", "SHA256: "} {
		got, err := fingerprintOf(label + strings.Repeat("4A:", 31) + "4a")
		expectValue(t, label, string(got), err, strings.Repeat("J", 32))
	}
	for text, want := range map[string]string{"zh_CN": "zh-CN", "zh_CN.UTF-8": "zh-CN", "ZH": "zh-CN", "zh-Hans": "zh-CN", "中文": "zh-CN", "en_US": "en", "zh-TW": "zh-TW", "?": "?", "": ""} {
		expectValue(t, text, localeOf(text), nil, want)
	}
}
