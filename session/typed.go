package session

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/width"

	"netbank/session/derive"
)

// keyOf has the ASCII character on the key with which Chinese input methods and "smart punctuation" write another one.
// Full-width forms of ASCII are left to package width.
var keyOf = strings.NewReplacer(
	"。", ".", "、", `\`, "【", "[", "】", "]", "「", "{", "」", "}", "《", "<", "》", ">", "￥", "$", "·", "`",
	"“", `"`, "”", `"`, "‘", "'", "’", "'", "……", "^", "——", "_", "—", "-", "–", "-",
)

// invisible reports whether a character has no picture, like the zero-width spaces and marks of direction that are
// copied along with a text.
func invisible(r rune) bool {
	return unicode.In(r, unicode.Cf, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
}

// asMeant undoes what input methods and copying do to a text: full-width characters, other kinds of spaces, invisible
// characters and surrounding space.
func asMeant(typed string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		switch {
		case invisible(r):
			return -1
		case unicode.Is(unicode.Zs, r):
			return ' '
		}
		return r
	}, width.Fold.String(keyOf.Replace(typed))))
}

// forms are the one to three texts that somebody may mean by what was typed. The earlier ones come first.
type forms []string

func (f forms) with(form string) forms {
	if slices.Contains(f, form) {
		return f
	}
	return append(f, form)
}

// usernameForms returns the user names that typed may mean, or nil if nobody can have it. A name that itself has
// full-width characters comes first.
func usernameForms(typed string) (names forms) {
	if len(typed) > 4*UsernameMax || !utf8.ValidString(typed) {
		return nil
	}
	// No user name has a space in it, but input methods put them between syllables.
	for _, form := range [...]string{typed, strings.ReplaceAll(asMeant(typed), " ", "")} {
		if name, err := NormalUsername(form); err == nil {
			names = names.with(name)
		}
	}
	return names
}

// MeantUsername returns the name that signing in takes a typed one to mean, or "" if nobody can have it. Two customers whose
// names mean the same cannot both be sure to sign in.
func MeantUsername(typed string) string {
	if names := usernameForms(typed); names != nil {
		return names[len(names)-1]
	}
	return ""
}

// passwordForms returns the passwords that typed may mean, or nil if nobody can have it: its normal form, the bytes as
// they came, which is what other systems have hashed, and asMeant. There is no least length, because a password may be
// older than the policy.
func passwordForms(typed string) (passwords forms) {
	if len(typed) > passwordBytesMax || !utf8.ValidString(typed) {
		return nil
	}
	for _, form := range [...]string{norm.NFC.String(typed), typed, norm.NFC.String(asMeant(typed))} {
		if form != "" && plain(form) && len(form) <= derive.PasswordMax && utf8.RuneCountInString(norm.NFC.String(form)) <= PasswordMax {
			passwords = passwords.with(form)
		}
	}
	return passwords
}

// typedCodeMax bounds a code with its separators, in bytes.
const typedCodeMax = 256

// normalCode returns the digits of a one-time code, and reports whether there are exactly six.
func normalCode(typed string) (string, bool) {
	if wellFormedCode(typed) {
		return typed, true
	}
	code := withoutSeparators(typed)
	return code, wellFormedCode(code)
}

// withoutSeparators returns the digits and letters of a code, or "" if it is too long.
func withoutSeparators(typed string) string {
	if len(typed) > typedCodeMax {
		return ""
	}
	return strings.Map(func(r rune) rune {
		// Modifier letters include "ー", which Japanese keyboards write for a hyphen.
		if invisible(r) || unicode.Is(unicode.Lm, r) || !unicode.In(r, unicode.Letter, unicode.Number) {
			return -1
		}
		return r
	}, width.Fold.String(typed))
}

func wellFormedCode(code string) bool {
	return len(code) == CodeDigits && strings.Trim(code, "0123456789") == ""
}
