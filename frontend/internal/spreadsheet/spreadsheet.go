// Package spreadsheet keeps texts in CSV files from being taken for formulas, numbers or dates (CWE-1236).
package spreadsheet

import (
	"regexp"
	"strings"
)

// ByteOrderMark begins a CSV file. Without it, Excel assumes the system's code page.
const ByteOrderMark = "\ufeff"

// formulaAfterSeparator finds where a formula would begin in a spreadsheet that splits fields at semicolons or tabs.
var formulaAfterSeparator = regexp.MustCompile(`([;\t\r\n])([\s\p{Zs}"]*[-=+@－＝＋＠])`)

// Text puts an apostrophe before a text that is not empty, and wherever a formula could begin in it.
func Text(text string) string {
	if text == "" {
		return ""
	}
	if strings.ContainsAny(text, ";\t\r\n") {
		text = formulaAfterSeparator.ReplaceAllString(text, "$1'$2")
	}
	return "'" + text
}
