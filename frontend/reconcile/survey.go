package reconcile

import (
	"fmt"
	"regexp"
	"strings"
)

// survey has the values of a column that is not read. No list of names is complete, so the values decide whether the
// column may change what a line means: it may if they look like codes, and differ among lines with the same state.
type survey struct {
	name    string
	values  []value // the first namedMax, without those that say nothing special
	remarks named[int]

	outcome bool // it is a response code, which is the same for debits, refunds and reversals that have succeeded
	telling bool // its name, or one of its values, is that of a state or a kind
	coded   bool // a value repeats, or is typical of a code
	text    bool // a value is no code, or there are too many
}

type value struct {
	text         string
	count, first [declined]int // lines, by their state
}

var (
	anyCode     = regexp.MustCompile(`^([\pL_]{0,12}|\w{1,4}|[+*-])$`)
	typicalCode = regexp.MustCompile(`^(0+|[A-Z]{1,4}|[^\d])$`)
)

func (v *survey) add(cell string, s state, line int) {
	if cell == "" {
		return
	}
	if said := mentionedIn(cell); s == debited && said != 0 || s == refunded && said&^saysRefund != 0 {
		v.remarks.add(line)
	}
	known := meaningOf(cell)
	if v.telling = v.telling || known&^(saysNothing|saysRefund) != 0 || directionIn(cell, "") != 0 || yesOrNo[strings.ToLower(cell)]; v.text && !v.telling {
		return
	}
	v.text, v.coded = v.text || !anyCode.MatchString(cell), v.coded || typicalCode.MatchString(cell)
	if known != 0 || unremarkable(cell) {
		return
	}
	i := 0
	for i < len(v.values) && v.values[i].text != cell {
		i++
	}
	switch {
	case i == namedMax:
		v.text = true
		return
	case i == len(v.values):
		v.values = append(v.values, value{text: cell})
	default:
		v.coded = true
	}
	one := &v.values[i]
	if one.count[s]++; one.count[s] == 1 {
		one.first[s] = line
	}
}

// conclude notes in the file what the column leaves open. It is given the number of lines with each state.
func (v *survey) conclude(f *File, lines *[declined]int) {
	why, rarest := "", LinesMax
	if v.remarks.count > 0 {
		why = fmt.Sprintf("it speaks of a reversal, a refund or a failure (first in line %d)", v.remarks.first[0])
		f.unsure[debited], f.unsure[refunded], rarest = true, true, 0
	}
	for s := debited; s < declined && (v.telling || v.coded && !v.text); s++ {
		for _, one := range v.values {
			if one.count[s] == 0 {
				continue
			}
			n, all := one.count[s], lines[s]
			if v.outcome {
				n, all = one.count[debited]+one.count[refunded]+one.count[reversed], lines[debited]+lines[refunded]+lines[reversed]
			}
			f.coded[s], f.unsure[s] = true, f.unsure[s] || n < all
			if n < min(all, rarest) && (s.posted() || v.outcome) { // reversals have various reasons
				rarest, why = n, fmt.Sprintf("only %d of %d comparable lines have %s (first in line %d)", n, all, shown(one.text), one.first[s])
			}
		}
	}
	if why != "" {
		f.doubts = append(f.doubts, fmt.Sprintf("the column %.40q is not read, but %s; check these lines, or "+ignoreIt, v.name, why))
	}
}
