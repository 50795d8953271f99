package money

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// Exponent returns a currency's number of decimal places, and false unless the code is that of a currency with a minor
// unit in ISO 4217 (table A.1 of 2026-01-01). A test compares this list with that of the core's wire.
func Exponent(currency string) (int, bool) {
	switch currency {
	case "AED", "AFN", "ALL", "AMD", "AOA", "ARS", "AUD", "AWG", "AZN", "BAM", "BBD", "BDT", "BMD", "BND", "BOB", "BOV", "BRL", "BSD",
		"BTN", "BWP", "BYN", "BZD", "CAD", "CDF", "CHE", "CHF", "CHW", "CNY", "COP", "COU", "CRC", "CUP", "CVE", "CZK", "DKK", "DOP",
		"DZD", "EGP", "ERN", "ETB", "EUR", "FJD", "FKP", "GBP", "GEL", "GHS", "GIP", "GMD", "GTQ", "GYD", "HKD", "HNL", "HTG", "HUF",
		"IDR", "ILS", "INR", "IRR", "JMD", "KES", "KGS", "KHR", "KPW", "KYD", "KZT", "LAK", "LBP", "LKR", "LRD", "LSL", "MAD", "MDL",
		"MGA", "MKD", "MMK", "MNT", "MOP", "MRU", "MUR", "MVR", "MWK", "MXN", "MXV", "MYR", "MZN", "NAD", "NGN", "NIO", "NOK", "NPR",
		"NZD", "PAB", "PEN", "PGK", "PHP", "PKR", "PLN", "QAR", "RON", "RSD", "RUB", "SAR", "SBD", "SCR", "SDG", "SEK", "SGD", "SHP",
		"SLE", "SOS", "SRD", "SSP", "STN", "SVC", "SYP", "SZL", "THB", "TJS", "TMT", "TOP", "TRY", "TTD", "TWD", "TZS", "UAH", "USD",
		"USN", "UYU", "UZS", "VED", "VES", "WST", "XAD", "XCD", "XCG", "YER", "ZAR", "ZMW", "ZWG":
		return 2, true
	case "BIF", "CLP", "DJF", "GNF", "ISK", "JPY", "KMF", "KRW", "PYG", "RWF", "UGX", "UYI", "VND", "VUV", "XAF", "XOF", "XPF":
		return 0, true
	case "BHD", "IQD", "JOD", "KWD", "LYD", "OMR", "TND":
		return 3, true
	case "CLF", "UYW":
		return 4, true
	}
	return 0, false
}

// meantCodes has the code for what people write in its place.
var meantCodes = map[string]string{
	"RMB": "CNY", "CNH": "CNY", "YUAN": "CNY", "人民币": "CNY", "人民幣": "CNY", "元": "CNY", "156": "CNY",
	"HK$": "HKD", "港币": "HKD", "港元": "HKD", "NTD": "TWD", "NT$": "TWD", "YEN": "JPY", "日元": "JPY",
	"US$": "USD", "美元": "USD", "EURO": "EUR", "€": "EUR", "欧元": "EUR", "UKP": "GBP", "STG": "GBP", "£": "GBP", "英镑": "GBP",
}

// Currency returns the code that an operator has written, in any letter case and width. The error wraps ErrCurrency, and
// names the code that was probably meant.
func Currency(text string) (string, error) {
	code := strings.ToUpper(strings.TrimSpace(width.Fold.String(text)))
	if _, ok := Exponent(code); ok {
		return code, nil
	}
	if meant, ok := meantCodes[code]; ok {
		return "", fmt.Errorf("%w: %q is not a code of ISO 4217; write %s", ErrCurrency, text, meant)
	}
	return "", fmt.Errorf("%w: %.24q is not the code of a currency in ISO 4217, such as CNY or HKD", ErrCurrency, text)
}

var currencyWord = regexp.MustCompile(`人民[币幣]|[美港欧日澳加韩台新外][元币金]|英镑|法郎|卢布|[A-Z]*\$|[€£]|[A-Z]+`)

// NamesOther reports whether a remark names another currency than code. A name or a sign that may be another's counts.
func NamesOther(remark, code string) bool {
	for _, word := range currencyWord.FindAllString(strings.ToUpper(remark), -1) {
		meant := cmp.Or(meantCodes[word], word)
		_, known := Exponent(meant)
		plainWord := strings.TrimFunc(word, unicode.IsUpper) == "" && !strings.HasPrefix(word, "DOLLAR")
		if (known || !plainWord) && !strings.EqualFold(meant, code) {
			return true
		}
	}
	return false
}
