//go:build browser

package browser

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"netbank/internal/lab/harness"
	"netbank/tests/programs"
)

// TestTheLineDemoInABrowser follows docs/waiting-room.md: a bank that has just started, the command crowd, and
// then a payment. Without -short it also waits for the turn, which takes a minute.
func TestTheLineDemoInABrowser(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t, "--customers", "70", "--core-seats", "1", "--core-fixed", "--core-model", "fixed:1s", "--book-later", "0")
	v := visit(t, browser, lab, "en", false)
	crowd := programs.Start(t, harness.Command{Program: programs.Lab, Args: []string{"crowd", "--data-dir", lab.dir}})

	// The page comes anew by itself, so its number is read from its text in one step.
	ahead := func() int {
		_, rest, _ := strings.Cut(v.text(), "People ahead of you")
		return firstNumber(rest)
	}
	eventually(t, "twenty customers wait", func() bool { return lab.waiting(t) >= 20 })
	v.open(lab.Shop.URL + "/?lang=en")
	v.click("#lamp button")
	v.sees(".place progress")
	place := 0
	v.until("the page shows a place behind the others", func() bool { place = ahead(); return place > 0 })
	advances := func() {
		was := place
		v.until("the place advances", func() bool { place = ahead(); return place < was })
	}
	if advances(); testing.Short() {
		return
	}
	for place > 0 {
		advances()
	}
	v.sees("#password")
	crowd.Wait()
	said, _ := os.ReadFile(crowd.Log)
	v.signIn()
	v.choose()
	v.pays()
	if !strings.Contains(string(said), "60 have paid, 0 left") {
		t.Errorf("crowd said:\n%s", said)
	}
}

// firstNumber returns the number with which a text begins, or 0.
func firstNumber(text string) (n int) {
	_, _ = fmt.Sscan(text, &n)
	return n
}

// waiting returns how many customers are in line, according to the bank's metrics.
func (l *bankLab) waiting(t *testing.T) int {
	t.Helper()
	_, rest, _ := strings.Cut(l.metrics(t), "\nnetbank_line_waiting ")
	return firstNumber(rest)
}

func (l *bankLab) metrics(t *testing.T) string {
	t.Helper()
	resp, err := http.Get(l.Operator.URL + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
