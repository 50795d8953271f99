package audit

import (
	"reflect"
	"testing"
)

// checkWholeAndInParts returns the report on an input, which must be the same in parts, apart from the order of findings.
func checkWholeAndInParts(t *testing.T, input func() Input) *Report {
	t.Helper()
	var reports [2]*Report
	for i, parts := range []int{1, 7} {
		in := input()
		in.Parts = parts
		var err error
		if reports[i], err = Check(in); err != nil {
			t.Fatal(err)
		}
	}
	whole, parted := *reports[0], *reports[1]
	if whole.Findings, parted.Findings = nil, nil; !reflect.DeepEqual(whole, parted) {
		t.Errorf("as a whole:\n%s\nin parts:\n%s", reports[0], reports[1])
	}
	return reports[0]
}
