package report

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestExpansion_IsDrawnAsTheMeanOfTheLastFiveSeconds(t *testing.T) {
	e := &Expansion{NodePercents: []int{70, 25, 25}, CommandSecond: 3}
	for _, settled := range []int64{5, 5, 5, 5, 5, 30} {
		e.Timeline = append(e.Timeline, RushSecond{Settled: settled})
	}
	var drawn []float64
	for _, point := range e.smoothed() {
		drawn = append(drawn, point.Y)
	}
	if want := []float64{0, 1, 2, 3, 4, 5, 10}; !slices.Equal(drawn, want) {
		t.Errorf("drawn %v, want %v", drawn, want)
	}
	dir := t.TempDir()
	r := &Result{Phases: []Phase{{Name: "unequal", Expansion: e}}}
	if err := r.Write(dir); err != nil {
		t.Fatal(err)
	}
	if plot, err := os.ReadFile(filepath.Join(dir, expansionName)); !strings.Contains(string(plot), "scale out") {
		t.Errorf("the plot does not mark the command: %v", err)
	}
	if text := r.Markdown(); !strings.Contains(text, "70 + 25 + 25 % of a processor") {
		t.Errorf("the report does not describe the nodes:\n%s", text)
	}
	if other := (&Result{Phases: []Phase{{Name: "flow"}}}); other.expansionPicture() != nil {
		t.Error("a run without a scale-out has its plot")
	}
}
