package imports

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"netbank/frontend/record"
)

// roundedNumbers finds agreement numbers that a spreadsheet has rounded. Each would count as a new agreement, also one whose
// mandate was revoked.
type roundedNumbers struct {
	long     int     // numbers with more digits than a spreadsheet keeps
	suspects int     // those that have only zeros there
	zeros    int     // how many zeros, in all suspects
	byChance float64 // how many suspects random digits would give
	table    bool    // the file is not JSON
}

// lostDigits returns how many digits of a number a spreadsheet would not keep, and whether they are zeros.
func lostDigits(number string) (n int, zeros bool) {
	if number = strings.TrimLeft(number, "0"); len(number) <= record.ExactDigits || strings.Trim(number, "0123456789") != "" {
		return 0, false
	}
	return len(number) - record.ExactDigits, strings.Trim(number[record.ExactDigits:], "0") == ""
}

func (r *roundedNumbers) add(number string) {
	n, zeros := lostDigits(number)
	if n > 0 {
		r.long, r.byChance = r.long+1, r.byChance+math.Pow10(-n)
	}
	if zeros {
		r.suspects, r.zeros = r.suspects+1, r.zeros+n
	}
}

// warning is empty unless there are far more suspects than chance explains.
func (r *roundedNumbers) warning() string {
	if r.zeros < 3 || float64(r.suspects) < 4*r.byChance {
		return ""
	}
	return fmt.Sprintf("%d of %d long agreement numbers have only zeros after the 15th digit, as when a spreadsheet has rounded them; "+
		"format the column as text, and export the numbers again", r.suspects, r.long)
}

// CheckNew refuses a table that would add an agreement whose number looks rounded, like most of its long ones. Numbers that
// the journal has already are right, whatever they look like.
func (f *MandateFile) CheckNew(number string) error {
	r := &f.numbers
	if _, zeros := lostDigits(number); zeros && r.table && r.zeros >= 8 && 2*r.suspects > r.long {
		return errors.New("rounded agreement numbers would be imported as new agreements, revoked ones too; export them as text, or as JSON if they are right")
	}
	return nil
}
