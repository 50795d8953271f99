package record

import (
	"cmp"
	"fmt"
	"slices"
)

// Place is where a record begins in its file.
type Place struct {
	Line int // from 1, as an editor or a spreadsheet counts
	Item int // the record's number in a JSON array that has several on a line; otherwise 0
}

func (p Place) String() string {
	if p.Item > 0 {
		return fmt.Sprintf("line %d, record %d", p.Line, p.Item)
	}
	return fmt.Sprintf("line %d", p.Line)
}

// LineError is a fault at one place of a file.
type LineError struct {
	Place
	Err error
}

func (e *LineError) Error() string { return fmt.Sprintf("%v: %v", e.Place, e.Err) }

// Unwrap returns the fault without its line.
func (e *LineError) Unwrap() error { return e.Err }

func lineErrorf(line int, format string, args ...any) error {
	return &LineError{Place{Line: line}, fmt.Errorf(format, args...)}
}

// Faults counts the faults of a file, which may be found in any order, and keeps those that come first in the file.
type Faults struct {
	Keep  int // how many are kept
	Count int
	kept  []LineError
}

// Add counts a fault.
func (f *Faults) Add(at Place, err error) {
	f.Count++
	if f.kept = append(f.kept, LineError{at, err}); len(f.kept) > 2*f.Keep {
		f.trim()
	}
}

func (f *Faults) trim() {
	slices.SortStableFunc(f.kept, func(a, b LineError) int { return cmp.Or(a.Line-b.Line, a.Item-b.Item) })
	f.kept = f.kept[:min(len(f.kept), f.Keep)]
}

// Texts returns the faults that are kept, in the order of the file.
func (f *Faults) Texts() (texts []string) {
	f.trim()
	for i := range f.kept {
		texts = append(texts, f.kept[i].Error())
	}
	return texts
}
