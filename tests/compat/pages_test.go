//go:build compat

package compat

import (
	"html"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// pageRoutes returns the routes of the customer pages. The metrics name each path template, and the router answers 405
// to a method that a template does not have.
func (n *node) pageRoutes(t *testing.T) []string {
	t.Helper()
	parameter := regexp.MustCompile(`\{\w+\}`)
	var lines []string
	for _, series := range n.scrape(t)["netbank_http_request_duration_seconds"].GetMetric() {
		labels := make(map[string]string)
		for _, label := range series.Label {
			labels[label.GetName()] = label.GetValue()
		}
		if labels["listener"] != "customer" || !strings.HasPrefix(labels["route"], "/") {
			continue
		}
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			status, _, err := n.call(method, n.customerURL+parameter.ReplaceAllString(labels["route"], "x"), "")
			check(t, err)
			if status != http.StatusMethodNotAllowed {
				lines = append(lines, method+" "+labels["route"])
			}
		}
	}
	return lines
}

// consolePages returns the paths of the pages to which links lead from the console's first page, and which open.
// Operators may have bookmarked them. Scripts and style sheets are not pages.
func (n *node) consolePages(t *testing.T) []string {
	t.Helper()
	link := regexp.MustCompile(`<(?:a\s[^>]*href|form\s[^>]*action)="(/[^"#]*)`)
	var lines []string
	seen := map[string]bool{"/": true}
	for queue := []string{"/"}; len(queue) > 0; queue = queue[1:] {
		status, page, err := n.call(http.MethodGet, n.operatorURL+queue[0], "")
		check(t, err)
		if path, _, _ := strings.Cut(queue[0], "?"); status == http.StatusOK {
			lines = append(lines, "console "+path)
		}
		for _, found := range link.FindAllSubmatch(page, -1) {
			address := html.UnescapeString(string(found[1]))
			if path, _, _ := strings.Cut(address, "?"); !seen[path] {
				seen[path], queue = true, append(queue, address)
			}
		}
	}
	return lines
}

func TestPageRoutesOnlyGrow(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	fingerprint := writeCertificate(t, dir)
	core, coreAdmin := startCore(t)
	n := startNode(t, dir, append(providerFlags(t), "--data-dir", filepath.Join(dir, "data"), "--core-addr", core)...)
	newRecording(t, n, fingerprint, coreAdmin)
	current := append(n.pageRoutes(t), n.consolePages(t)...)
	write := func(t *testing.T, fixtures string) { writeLines(t, fixtures, "pages.txt", current) }
	forPreviousRelease(t, write, func(t *testing.T, fixtures string) {
		reportMissing(t, withoutBreaks(t, "pages", readLines(t, fixtures, "pages.txt")), current)
	})
}
