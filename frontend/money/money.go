// Package money reads and writes amounts as customers and partners see them: decimal strings in an ISO 4217 currency.
// Inside the program, an amount is an int64 in minor units (fen, cents). Floating-point numbers never hold money.
package money

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// MinorMax is the largest amount of one payment, in minor units: the most that fits into the 12 digits of ISO 8583's
// field 4.
const MinorMax = 999_999_999_999

// Errors of Parse. Each is wrapped with the text that was rejected.
var (
	ErrCurrency = errors.New("money: this currency is not accepted")
	ErrAmount   = errors.New("money: not an amount")
)

// Parse converts a decimal string such as "128.00" to minor units, 1 to MinorMax. The text may have at most as many
// decimal places as the currency. Signs, grouping, exponents and spaces are not accepted.
func Parse(text, currency string) (int64, error) {
	exponent, ok := Exponent(currency)
	if !ok {
		return 0, fmt.Errorf("%w: %.8q", ErrCurrency, currency)
	}
	fail := func(why string) (int64, error) {
		return 0, fmt.Errorf("%w: %.24q %s; write digits with at most %d decimal places, such as %q", ErrAmount, text, why, exponent, Format(12800, currency))
	}
	if len(text) == 0 || len(text) > 16 {
		return fail("is empty or longer than 16 characters")
	}
	var minor int64
	decimals := -1 // -1 until the decimal point
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case c == '.' && decimals < 0 && i > 0 && i < len(text)-1:
			decimals = 0
		case c >= '0' && c <= '9':
			minor = minor*10 + int64(c-'0')
			if decimals >= 0 {
				decimals++
			}
		default:
			return fail("contains something other than digits and one decimal point")
		}
	}
	for decimals = max(decimals, 0); decimals < exponent; decimals++ {
		minor = min(minor, MinorMax+1) * 10 // without overflow
	}
	if decimals > exponent {
		return fail("has too many decimal places")
	}
	if minor < 1 || minor > MinorMax {
		return fail("is zero or too large")
	}
	return minor, nil
}

// Format returns an amount in minor units as a decimal string without grouping, as the partner API uses it. An amount
// in a currency that is not accepted gets two decimal places.
func Format(minor int64, currency string) string {
	return string(appendAmount(make([]byte, 0, 24), minor, currency, false))
}

// Append appends to dst what Format returns.
func Append(dst []byte, minor int64, currency string) []byte {
	return appendAmount(dst, minor, currency, false)
}

// Show returns an amount for people to read: the currency's code, a no-break space, and digits in groups of three.
func Show(minor int64, currency string) string {
	return currency + "\u00a0" + string(appendAmount(make([]byte, 0, 24), minor, currency, true))
}

// ShowChinese is Show for readers of Chinese. Only yuan get a sign, because ¥ would be ambiguous beside yen.
func ShowChinese(minor int64, currency string) string {
	return strings.Replace(Show(minor, currency), "CNY\u00a0", "¥", 1)
}

// Grouped returns a whole number for people to read, with its digits in groups of three.
func Grouped(n int64) string { return string(appendGrouped(make([]byte, 0, 24), n, true)) }

func appendGrouped(dst []byte, n int64, grouped bool) []byte {
	var whole [20]byte
	digits := strconv.AppendInt(whole[:0], n, 10)
	for i, d := range digits {
		if left := len(digits) - i; grouped && i > 0 && left%3 == 0 && digits[i-1] != '-' {
			dst = append(dst, ',')
		}
		dst = append(dst, d)
	}
	return dst
}

func appendAmount(dst []byte, minor int64, currency string, grouped bool) []byte {
	exponent, ok := Exponent(currency)
	if !ok {
		exponent = 2
	}
	if minor < 0 {
		dst = append(dst, '-')
		minor = -minor
	}
	unit := int64(1)
	for range exponent {
		unit *= 10
	}
	dst = appendGrouped(dst, minor/unit, grouped)
	if exponent > 0 {
		dst = append(dst, '.')
		rest := minor % unit
		for unit /= 10; unit > 0; unit /= 10 {
			dst = append(dst, byte('0'+rest/unit%10))
		}
	}
	return dst
}
