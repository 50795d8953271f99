// Package showable decides which texts of partners and customers a page or a message can show as they are. It changes no text.
package showable

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	vowelSeparator = '\u180e' // of Mongolian
	zeroWidthSpace = '\u200b'
	nonJoiner      = '\u200c'
	joiner         = '\u200d'
	blackFlag      = '\U0001f3f4'
)

var (
	// joiningScripts are cursive or form conjuncts, and spell with joiners (Unicode UTS 39, section 3.1.1).
	joiningScripts = []*unicode.RangeTable{
		unicode.Arabic, unicode.Syriac, unicode.Nko, unicode.Adlam, unicode.Mongolian, unicode.Tifinagh, unicode.Hebrew,
		unicode.Devanagari, unicode.Bengali, unicode.Gurmukhi, unicode.Gujarati, unicode.Oriya, unicode.Tamil, unicode.Telugu,
		unicode.Kannada, unicode.Malayalam, unicode.Sinhala, unicode.Tibetan, unicode.Myanmar, unicode.Khmer,
	}
	// unspacedScripts mark the end of a word with a zero width space.
	unspacedScripts = []*unicode.RangeTable{unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar, unicode.Tibetan}
	// flagTags turn a black flag into that of a region, such as Scotland (UTS 51, annex C).
	flagTags = regexp.MustCompile(`^[\x{E0061}-\x{E007A}]{2}[\x{E0030}-\x{E0039}\x{E0061}-\x{E007A}]{1,4}\x{E007F}`)
)

// FirstHidden returns the first character that could make a page show something other than the text says: a
// control character, a line separator, or one that is invisible or changes the direction of text (Unicode TR 36, section
// 2.5). An invisible character is allowed where a script or an emoji needs it.
func FirstHidden(text string) (r rune, found bool) {
	var base rune // the last character that is not a mark; 0 after an invisible one
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		text = text[size:]
		switch {
		case r == blackFlag:
			base, text = r, text[len(flagTags.FindString(text)):]
		case !showable(r):
			if next, _ := utf8.DecodeRuneInString(text); !needed(base, r, next) {
				return r, true
			}
			base = 0
		case r < utf8.RuneSelf || !unicode.In(r, unicode.Inherited, unicode.Lm):
			base = r
		}
	}
	return 0, false
}

// showable reports whether a character may appear anywhere.
func showable(r rune) bool {
	if r < 0x7f {
		return r >= ' '
	}
	// The last two are letters and symbols without a shape, such as the Hangul fillers and the braille pattern without dots.
	hidden := unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp, unicode.Co, unicode.Other_Default_Ignorable_Code_Point) || r == '\u2800'
	// Arabic number signs count as format characters, but can be seen.
	return !hidden && r != utf8.RuneError || unicode.Is(unicode.Prepended_Concatenation_Mark, r)
}

// needed reports whether an invisible character belongs between two others.
func needed(before, r, after rune) bool {
	switch r {
	case joiner, nonJoiner:
		// Persian puts a non-joiner between a foreign word or a number and its suffix.
		return unicode.In(before, joiningScripts...) || before > ' ' && unicode.Is(unicode.Arabic, after) ||
			r == joiner && pictograph(before) && pictograph(after)
	case zeroWidthSpace:
		return unicode.In(before, unspacedScripts...)
	case vowelSeparator:
		return unicode.Is(unicode.Mongolian, before)
	}
	return false
}

// pictograph reports whether a character is in the blocks of which joined emoji are made, those of later versions of
// Unicode included.
func pictograph(r rune) bool { return r >= 0x2190 && r <= 0x2bff || r >= 0x1f000 && r <= 0x1faff }

// Blank reports whether nothing of a text can be seen.
func Blank(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsSpace(r) && !unicode.Is(unicode.Variation_Selector, r) })
}
