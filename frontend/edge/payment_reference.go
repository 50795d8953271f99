package edge

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// The lengths of references, in characters without hyphens.
const (
	groupChars            = 5
	requestReferenceChars = 2 * groupChars // see Reference
	paymentReferenceChars = 3 * groupChars // 14 characters of 5 bits, and a check character
)

// ShownBits is the size of PaymentReference.Shown.
const ShownBits = 5*(paymentReferenceChars-1) - journal.ShortIDBits

// PaymentReference is the reference on a page of a payment or a mandate, such as "6ZD4K-W81QT-0C2MB". It contains all that
// is needed to explain it, so no node has to remember it. It is not a secret and opens nothing.
type PaymentReference struct {
	ID    journal.ShortID
	Shown uint16 // what the page said, in ShownBits bits; its meaning is the page's business
}

func (r PaymentReference) String() string {
	var digits [paymentReferenceChars]byte
	high, low := uint64(r.ID)>>(64-ShownBits), uint64(r.ID)<<ShownBits|uint64(r.Shown)%(1<<ShownBits)
	for i := len(digits) - 2; i >= 0; i-- {
		digits[i] = byte(low % 32)
		high, low = high>>5, low>>5|high<<59
	}
	digits[len(digits)-1] = checkDigit(digits[:len(digits)-1])
	return spell(digits[:])
}

// checkDigit evaluates the digits as a polynomial in GF(32), modulo x^5 + x^2 + 1. Every position has another weight, so
// one wrong character, and any two that are swapped, change the result.
func checkDigit(digits []byte) (sum byte) {
	for _, d := range digits {
		if sum = (sum ^ d) << 1; sum >= 32 {
			sum ^= 0b100101
		}
	}
	return sum
}

func spell(digits []byte) string {
	text := make([]byte, 0, paymentReferenceChars+2)
	for i, d := range digits {
		if i > 0 && i%groupChars == 0 {
			text = append(text, '-')
		}
		text = append(text, referenceAlphabet[d])
	}
	return string(text)
}

// Quoted is a reference as somebody has quoted it.
type Quoted struct {
	Text    string            // as it was shown
	Payment *PaymentReference // nil if it is the reference of a request
}

// MistypedError means that a text is no reference.
type MistypedError struct {
	// Close says that it looks like a reference with a slip in it, and not like something else.
	Close bool
	why   *phrase.Phrase
}

func (e *MistypedError) Error() string { return e.why.String() }

// Explain implements phrase.Explainer.
func (e *MistypedError) Explain() *phrase.Phrase { return e.why }

// ParseReference reads a reference of either kind, however it was taken down on the telephone: with or without hyphens and
// spaces, in small or full-width letters, with O for 0 and I or L for 1, and with the code that pages show after it. The
// error is a *MistypedError.
func ParseReference(text string) (Quoted, error) {
	words := strings.Fields(norm.NFKC.String(text))
	digits, err := digitsOf(words)
	if last := len(words) - 1; err != nil && last > 0 && !strings.ContainsAny(words[last], "0123456789") {
		if without, err2 := digitsOf(words[:last]); err2 == nil {
			digits, err = without, nil
		}
	}
	if err != nil {
		return Quoted{}, err
	}
	if len(digits) == requestReferenceChars {
		return Quoted{Text: spell(digits)}, nil
	}
	if checkDigit(digits[:len(digits)-1]) != digits[len(digits)-1] {
		return Quoted{}, &MistypedError{true, phrase.New("error.check-digit", "reference", spell(digits))}
	}
	var high, low uint64
	for _, d := range digits[:len(digits)-1] {
		high, low = high<<5|low>>59, low<<5|uint64(d)
	}
	return Quoted{spell(digits), &PaymentReference{journal.ShortID(high<<(64-ShownBits) | low>>ShownBits), uint16(low % (1 << ShownBits))}}, nil
}

// lookAlikes are the letters that Crockford's base 32 reads as digits.
var lookAlikes = strings.NewReplacer("O", "0", "I", "1", "L", "1")

// digitsOf returns the values of the characters, if there are as many as a reference has.
func digitsOf(words []string) (digits []byte, _ error) {
	var foreign rune
	for _, c := range lookAlikes.Replace(strings.ToUpper(strings.Join(words, ""))) {
		if unicode.In(c, unicode.Dash, unicode.Cf) { // copied text may have invisible characters
			continue
		}
		value := strings.IndexRune(referenceAlphabet, c)
		if value < 0 {
			foreign = c
		}
		digits = append(digits, byte(value))
	}
	n := len(digits)
	near := n >= paymentReferenceChars-1 && n <= paymentReferenceChars+1
	switch {
	case n != requestReferenceChars && n != paymentReferenceChars:
		return nil, &MistypedError{near, phrase.New("error.reference-length", "n", n, "long", paymentReferenceChars, "short", requestReferenceChars)}
	case slices.Max(digits) >= 32:
		return nil, &MistypedError{near, phrase.New("error.reference-character", "value", fmt.Sprintf("%q", foreign))}
	}
	return digits, nil
}
