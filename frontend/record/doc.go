// Package record reads the files that operators bring: JSON lines, JSON, delimited text and workbooks (xlsx), in UTF-8,
// UTF-16 or GB18030. Form and encoding follow from the whole content, never from the name of a file.
//
//	file ──> form and encoding ─┬─> Text      a small document, such as a plan
//	                            ├─> Table     named columns: the core's end-of-day file
//	                            └─> Records   JSON objects ──> Batch   rows joined, duplicates rejected
//
// What can be read in two ways is refused, with the line and the remedy. No error shows a cell that may be a secret, and
// temporary files are encrypted.
package record
