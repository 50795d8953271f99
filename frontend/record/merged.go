package record

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
)

// MergedCellsMax bounds the cells of a sheet that are merged with those below them.
const MergedCellsMax = 8 << 20

// merge is a cell that is merged with those below it. The file has its value only in the first row.
type merge struct{ column, first, last int32 }

var mergeTag = regexp.MustCompile(`^(?:\w+:)?mergeCell\s+ref=["']([A-Z]+)(\d+):[A-Z]+(\d+)`)

// merges returns those of a sheet that begin below a line, in the order of their rows. They follow the rows in the file, so
// this is a pass of its own, which does not parse the XML: that would double the time.
func (w *workbook) merges(path string, below int) ([]merge, error) {
	p, err := w.open(path, SheetBytesMax)
	if err != nil {
		return nil, err
	}
	var all []merge
	for tags := bufio.NewReader(p.source.from); err != io.EOF; {
		var tag []byte
		if tag, err = tags.ReadSlice('<'); err != nil && err != io.EOF && err != bufio.ErrBufferFull {
			return nil, damaged(err)
		}
		if !bytes.Contains(tag, []byte("mergeCell")) {
			continue
		}
		if ref := mergeTag.FindSubmatch(tag); ref != nil {
			first, _ := strconv.ParseInt(string(ref[2]), 10, 32)
			last, _ := strconv.ParseInt(string(ref[3]), 10, 32)
			if int(first) > below && last > first {
				all = append(all, merge{int32(columnOf(string(ref[1])) - 1), int32(first), int32(last)})
			}
		}
		if len(all) > MergedCellsMax {
			return nil, fmt.Errorf("the sheet has more than %d merged cells; split it", MergedCellsMax)
		}
	}
	slices.SortFunc(all, func(a, b merge) int { return cmp.Compare(a.first, b.first) })
	return all, nil
}

// unmerged gives the value of a merged cell to each of its rows that is not blank, as a reader of the sheet would.
func unmerged(rows func() (row, error), merges []merge) func() (row, error) {
	type value struct {
		text string
		kind cellKind
		last int
	}
	open := map[int]value{} // by column
	return func() (row, error) {
		r, err := rows()
		for ; len(merges) > 0 && int(merges[0].first) <= r.line; merges = merges[1:] {
			if m := merges[0]; int(m.first) == r.line && r.cell(int(m.column)) != "" {
				open[int(m.column)] = value{r.cells[m.column], r.kinds[m.column], int(m.last)}
			}
		}
		for column, v := range open {
			if v.last < r.line {
				delete(open, column)
			} else if len(r.cells) > 0 {
				r.set(column, v.text, v.kind)
			}
		}
		return r, err
	}
}
