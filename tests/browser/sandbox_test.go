//go:build browser

package browser

import (
	"os"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

func TestTheSandboxShowsTheAPIReferenceWithoutTheInternet(t *testing.T) {
	t.Parallel()
	lab := startLab(t)
	v := visit(t, startBrowser(t), lab, "en", true)
	v.run(chromedp.EmulateViewport(1200, 900))
	v.open(lab.Sandbox.URL)
	v.click("#operations-default-createPayment button")
	v.reads("TPP-Redirect-URI")
	v.reads("instructedAmount")
	for _, loaded := range evaluate[[]string](v, "performance.getEntriesByType('resource').map(r => r.name)") {
		if !strings.HasPrefix(loaded, lab.Sandbox.URL) {
			t.Errorf("the page loads %s", loaded)
		}
	}
	if i := (&inspector{visitor: v, language: "en", pictures: os.Getenv("NETBANK_SCREENSHOTS")}); i.pictures != "" {
		i.picture("sandbox", "desktop", 1200, 900, "light")
	}
}
