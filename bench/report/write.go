package report

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// Names of the files in a result's folder.
const (
	JSONName      = "result.json"
	BenchstatName = "benchstat.txt"
	MarkdownName  = "report.md"
	HTMLName      = "report.html"
	GoodputName   = "goodput.svg"  // this and the following plots are written only if the run has data for them
	OutcomesName  = "outcomes.svg" //
	RatesName     = "rates.svg"
	LatencyName   = "latency.svg"
	DayName       = "day.svg"
)

// some returns an empty list for nil, because JSON would otherwise contain null.
func some[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// JSON returns the result in the format of the schema.
func (r *Result) JSON() ([]byte, error) {
	full := *r
	full.Headlines, full.Phases, full.Profiles = some(r.Headlines), some(r.Phases), some(r.Profiles)
	full.Audits, full.Void, full.Failures, full.Notes, full.LeftOut = some(r.Audits), some(r.Void), some(r.Failures), some(r.Notes), some(r.LeftOut)
	text, err := json.MarshalIndent(&full, "", " ")
	if err != nil {
		return nil, fmt.Errorf("report: %w", err)
	}
	return append(text, '\n'), nil
}

// Write writes all files of the result to a folder, which it creates if necessary.
func (r *Result) Write(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("report: %w", err)
	}
	text, err := r.JSON()
	if err != nil {
		return err
	}
	page, err := r.HTML()
	if err != nil {
		return err
	}
	type file struct {
		name string
		text []byte
	}
	files := []file{{JSONName, text}, {BenchstatName, []byte(r.Benchstat())}, {MarkdownName, []byte(r.Markdown())}, {HTMLName, page}}
	for _, p := range r.pictures() {
		plot, err := p.render()
		if err != nil {
			return err
		}
		files = append(files, file{p.Name, plot})
	}
	for _, file := range files {
		if err := os.WriteFile(filepath.Join(dir, file.name), file.text, 0o644); err != nil {
			return fmt.Errorf("report: %w", err)
		}
	}
	return nil
}

// pictures returns all plots for which the run has data.
func (r *Result) pictures() []*picture {
	all := []*picture{r.dayPicture(), r.expansionPicture(), r.goodputPicture(), r.outcomesPicture(), r.ratesPicture(), r.latencyPicture()}
	all = slices.Concat(all, r.bookLaterPictures(), r.timelinePictures())
	return slices.DeleteFunc(all, func(p *picture) bool { return p == nil })
}
