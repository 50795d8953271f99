// Package record reads the files that operators bring: JSON lines, JSON, delimited text and workbooks (xlsx). The form follows
// from the content, never from the name of a file. Package textfile decodes text, and all of it is checked before a record is returned.
//
//	file ──> form ─┬─> Text      a small document, such as a plan
//	               ├─> Table     named columns: the core's end-of-day file
//	               └─> Records   JSON objects ──> Batch   rows joined, duplicates rejected
//
// What can be read in two ways is refused, with the line and the remedy. No error shows a cell that may be a secret, and
// temporary files are encrypted.
package record
