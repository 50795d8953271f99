package money

import (
	"fmt"
	"regexp"
	"strings"

	"golang.org/x/text/width"
)

// typedMax bounds what ParseTyped reads, in bytes.
const typedMax = 128

var (
	// A separator counts only between groups of three digits: whoever types 12,50 does not mean 1250.
	typedNumber = regexp.MustCompile(`^([0-9]+|[1-9][0-9]{0,2}(?:[,' ][0-9]{3})+)(\.[0-9]+)?$`)
	lookalikes  = strings.NewReplacer("。", ".", "\u00a0", " ", "\u202f", " ", "’", "'")
)

// ParseTyped converts an amount as people type it to minor units, 0 to MinorMax. It accepts what Parse accepts and what
// Show writes, zero, full-width characters, commas, spaces or apostrophes between groups of three digits, and the signs
// of the yuan for CNY.
func ParseTyped(text, currency string) (int64, error) {
	if _, ok := Exponent(currency); !ok {
		return 0, fmt.Errorf("%w: %.8q", ErrCurrency, currency)
	}
	var parts []string
	if len(text) <= typedMax {
		plain := strings.ToUpper(strings.TrimSpace(lookalikes.Replace(width.Fold.String(text))))
		plain = strings.TrimSuffix(strings.TrimPrefix(plain, currency), currency)
		if currency == "CNY" {
			plain = strings.TrimSuffix(strings.TrimPrefix(plain, "¥"), "元")
		}
		parts = typedNumber.FindStringSubmatch(strings.TrimSpace(plain))
	}
	if parts == nil {
		return 0, fmt.Errorf("%w: %.24q; write it like %q", ErrAmount, text, Show(128000, currency))
	}
	number := strings.Join(strings.FieldsFunc(parts[1], func(r rune) bool { return r < '0' }), "") + parts[2]
	if strings.Trim(number, "0.") == "" {
		return 0, nil
	}
	return Parse(number, currency)
}
