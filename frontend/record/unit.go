package record

import (
	"fmt"
	"slices"
	"strings"

	"netbank/frontend/money"
)

var (
	// unitInText matches a multiple or a part of a currency in a title or a note. It leaves out amounts (5万元), times (27分) and
	// names (万州分行).
	unitInText = anyOf(
		`(^|[^\d一二两三四五六七八九十百千万壹贰叁肆伍陆柒捌玖拾佰仟])[十百千仟万萬亿億]+[美港欧日]?[元圆]`,
		`(^|[^\p{Han}\d]|[单單]位|[为是以按币])[十百千仟万萬亿億角分厘]+($|[^\p{Han}]|[为计]|人民币)`,
		`\b(cents?|pence|minor[ _]?units?|hundreds|thousands?|millions?|lakhs?|000s|[kt](CNY|RMB|EUR|USD))\b`,
		`(^|\D)['’‘]000|\(000\)|(\bx|[×*]) ?10{0,2},?00+\b`,
		`(^|\(|\b(in|units?|CNY|RMB)\b\W*)(fen|jiao|wan|minor|(10)?k|mn?)($|[^\w.-])|(\bunits?( of)?|单位)\W*(CNY|RMB)? ?(10{0,2},?00+|0\.01)\b`)
	currencyInTitle = anyOf(`(?:(?:单位|币种|currency|units?) ?:|amounts in) *([a-z]{3}\b|\p{Han}{1,2}[元币镑])`)
	// unitAtAmount matches what else is a unit in the header or the number format of an amount.
	unitAtAmount = anyOf(`[百千仟万萬亿億%]|\b(\d*[kmw]|mn|mio|bn|ct|fen|wan|000|10{0,2},?00+|0\.01|1e\d|count)\b|10[\^³⁴]|\([笔次]数?\)`)
)

func namesUnit(text string) bool {
	return unitInText.MatchString(text) || unitAtAmount.MatchString(text)
}

// noteUnit remembers the first line around the records that names a unit.
func (t *Table) noteUnit(cells []string, line int) {
	if t.unit == nil && len(t.amounts) > 0 {
		text := folded(strings.Join(cells, " "))
		if named := currencyInTitle.FindStringSubmatch(text); named != nil && !strings.EqualFold(named[1], "all") {
			t.currency = named[1]
		}
		if unit := unitInText.FindString(text); unit != "" {
			t.unit = &LineError{Place{Line: line}, unitError(strings.Trim(unit, ` ,;:()"`))}
		}
	}
}

// checkHeaderUnits refuses a header that gives amounts a unit. It is not applied, because a rule that multiplies a limit by
// mistake would do more harm than one that refuses a file.
func (t *Table) checkHeaderUnits(header []string, at []int, line int) error {
	for _, c := range t.amounts {
		if at[c] >= 0 && namesUnit(folded(header[at[c]])) {
			return &LineError{Place{Line: line}, unitError(header[at[c]])}
		}
	}
	return nil
}

// checkNotedUnit refuses a table with amounts of which noteUnit has found a unit.
func (t *Table) checkNotedUnit() error {
	if t.unit != nil && (t.at == nil || slices.ContainsFunc(t.amounts, func(c int) bool { return t.at[c] >= 0 })) {
		return t.unit
	}
	return nil
}

// checkCurrency rejects a row whose currency is not the one that the title or the header gives its amounts.
func (t *Table) checkCurrency(r *row, code string) error {
	remarks := t.currency
	for _, c := range t.amounts {
		if i := t.at[c]; trimmed(r.cell(i)) != "" && strings.ContainsAny(t.header[i], "([（［$€£") {
			remarks += " " + folded(t.header[i])
		}
	}
	if money.NamesOther(remarks, code) {
		return fmt.Errorf("is %.8q, but %.60q names another; nothing is converted, so write the same code in both places", code, trimmed(remarks))
	}
	return nil
}

func unitError(text string) error { return fmt.Errorf("%.40q %w", trimmed(text), ErrUnit) }
