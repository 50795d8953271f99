package record

import (
	"cmp"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// formatBytesMax bounds the code of a number format. Spreadsheets allow 255 characters.
const formatBytesMax = 1024

// numberFormat is what matters of the way in which a cell is shown (ECMA-376 part 1, 18.8.31).
type numberFormat struct {
	date     bool
	sections []formatSection
}

// formatSection is the part of a format that applies to some values.
type formatSection struct {
	compare string // such as <=; empty if there is no condition
	bound   float64
	mask    string // what it shows, without spaces and hyphens, and with the placeholders below

	adds     bool // it has digits of its own
	fraction bool // it has a decimal point or an exponent
	distorts bool // it scales the number, shows it as a ratio, or fills the cell with a digit
	unit     bool // it shows a unit such as 万 beside the number
}

// The placeholders of a mask are characters that XML cannot hold.
const (
	digitOrZero  = "\x00"
	digitOrNone  = "\x01"
	wholeValue   = "\x02"
	placeholders = digitOrZero + digitOrNone + wholeValue
)

var (
	formatToken     = regexp.MustCompile(`(?s)"[^"]*"|\[[^\]]*\]|[\\_*].|(?i:general|e[+-])|.`)
	formatCondition = regexp.MustCompile(`^\[([<=>]+) *([-+\d.Ee]+)\]$`)
	ungroup         = strings.NewReplacer(" ", "", "-", "")
)

// builtInFormat returns a format that a workbook need not describe. From 27 on, the dates are those of East Asia.
func builtInFormat(id int) numberFormat {
	if id >= 9 && id <= 13 && id != 11 { // percentages and ratios
		return parseFormat("0%")
	}
	return numberFormat{date: id >= 14 && id <= 22 || id >= 27 && id <= 36 || id >= 45 && id <= 47 || id >= 50 && id <= 58}
}

func parseFormat(code string) (f numberFormat) {
	if len(code) > formatBytesMax {
		return numberFormat{sections: []formatSection{{distorts: true}}}
	}
	var s formatSection
	tokens := formatToken.FindAllString(code, -1)
	for i, token := range append(tokens, ";") {
		shown := ""
		switch condition := formatCondition.FindStringSubmatch(token); {
		case token == ";":
			s.unit = namesUnit(s.mask) && (s.fraction || !strings.Contains(s.mask, ".")) // a literal point scales the number to the unit
			f.sections, s = append(f.sections, s), formatSection{}
		case condition != nil:
			s.compare = condition[1]
			s.bound, _ = strconv.ParseFloat(condition[2], 64)
		case strings.HasPrefix(token, "[$"): // a currency, then a locale
			shown, _, _ = strings.Cut(strings.Trim(token, "[$]"), "-")
		case token[0] == '[', token[0] == '_': // a colour, or a space
		case token[0] == '*':
			s.distorts = s.distorts || digits(token[1:])
		case token[0] == '"', token[0] == '\\':
			shown = strings.TrimSuffix(token[1:], `"`)
		case token == "0":
			shown = digitOrZero
		case token == "#", token == "?":
			shown = digitOrNone
		case token == "@", strings.EqualFold(token, "general"):
			shown = wholeValue
		case token == ".", strings.EqualFold(token, "e+"), strings.EqualFold(token, "e-"):
			s.fraction, shown = true, "."
		case token == ",": // between digits it separates thousands; after them it divides by a thousand
			between := i+1 < len(tokens) && strings.Contains("0#?,", tokens[i+1])
			s.distorts = s.distorts || !between && strings.ContainsAny(s.mask, placeholders)
		case token == "%", token == "/" && strings.HasSuffix(s.mask, digitOrNone):
			s.distorts = true
		default:
			f.date = f.date || len(f.sections) == 0 && strings.ContainsAny(token, "ymdhYMDH")
			shown = token
		}
		s.mask, s.adds = s.mask+ungroup.Replace(shown), s.adds || strings.ContainsAny(shown, "0123456789")
	}
	return f
}

// sectionFor returns the section that shows a number. Without conditions, the second one is for negative numbers.
func (f numberFormat) sectionFor(n float64) formatSection {
	for i, s := range f.sections[:min(len(f.sections), 3)] {
		relation := [...]string{"<", "=", ">"}[cmp.Compare(n, s.bound)+1]
		if strings.Contains(s.compare, relation) || s.compare == "" && (i != 1 || len(f.sections) == 2) {
			return s
		}
	}
	return formatSection{}
}

// showText writes a text with the digits that its format adds.
func (f numberFormat) showText(text string) string {
	if last := len(f.sections) - 1; last >= 0 && f.sections[last].adds && strings.Contains(f.sections[last].mask, wholeValue) {
		return f.sections[last].fill(text)
	}
	return text
}

// show writes a number with the digits that a spreadsheet keeps, and those that its format adds. One that has too many gets an
// exponent, as on the screen.
func (f numberFormat) show(value string) (string, cellKind) {
	n, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
	switch {
	case err != nil:
		return value, textCell
	case f.date:
		return value, dateCell
	case math.Abs(n) >= math.Pow10(ExactDigits):
		return strconv.FormatFloat(n, 'E', 3, 64), numberCell
	}
	n, _ = strconv.ParseFloat(strconv.FormatFloat(n, 'E', ExactDigits-1, 64), 64) // 0.1+0.2 is stored with 17 digits
	text, s := strconv.FormatFloat(n, 'f', -1, 64), f.sectionFor(n)
	whole := s.mask
	if s.fraction {
		whole, _, _ = strings.Cut(whole, ".")
	}
	width := 0 // to which it is filled up with zeros
	if first := strings.Index(whole, digitOrZero); first >= 0 {
		width = strings.Count(whole[first:], digitOrZero) + strings.Count(whole[first:], digitOrNone)
	}
	switch {
	case s.distorts, (s.adds || width > len(text)) && (s.fraction || !digits(text)):
		return text, distortedCell
	case s.unit && !s.adds && width <= len(text):
		return text, unitCell
	case s.adds:
		return s.fill(text), textCell
	case width > len(text):
		return strings.Repeat("0", width-len(text)) + text, textCell
	}
	return text, numberCell
}

// fill puts a value into the placeholders from the right. The first of them takes all that is left.
func (s formatSection) fill(value string) string {
	shown, first := "", strings.IndexAny(s.mask, placeholders)
	for i := len(s.mask) - 1; i >= 0; i-- {
		part := s.mask[i : i+1]
		if strings.Contains(placeholders, part) {
			rest := max(len(value)-1, 0)
			if i == first || part == wholeValue {
				rest = 0
			}
			if value == "" && part == digitOrZero {
				value = "0"
			}
			value, part = value[:rest], value[rest:]
		}
		shown = part + shown
	}
	return shown
}
