//go:build browser

package browser

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/prometheus/client_golang/prometheus"

	"netbank/frontend/ops"
	"netbank/frontend/report"
	"netbank/frontend/report/reporttest"
)

func (c *consoleLab) reports(t *testing.T) {
	c.simplePay(t)
	o := c.operator(t, "en", false)
	o.goTo("/reports")
	o.reads("This month is not closed")
	o.sees("#report-channels table")
	if said := c.netbank(t, "report"); !strings.Contains(said, "Bank's success") {
		t.Errorf("netbank report:\n%s", said)
	}

	// A whole month is simulated.
	source := new(reporttest.Bank).Source()
	port, err := ops.New(ops.Config{
		Bank: &console{}, Reports: source, BankName: source.BankName, Gatherer: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
		Tokens: func() ops.Tokens { return ops.Tokens{Operator: c.token} },
	})
	if err != nil {
		t.Fatal(err)
	}
	simulated := c.serving(t, port)
	simulated.inspect(t, "reports", "/reports?month="+reporttest.Month)
	o = simulated.operator(t, "en", true)
	o.goTo("/reports?month=" + reporttest.Month)
	if evaluate[bool](o.visitor, `[...document.querySelectorAll(".drawing")].some(d => d.scrollHeight > d.clientHeight)`) {
		t.Error("the console's style sheet cuts a chart off")
	}
	o.run(chromedp.SetValue("#partner", "3"))
	o.click(".choice button")
	o.sees(`.choice a[href*="format=csv"][href*="partner=3"]`)
	o.reads(`=1+1 <b>"shop"</b> (partner 3)`)

	c.reportFile(t, source)
}

// serving returns a console whose port is a handler.
func (c *consoleLab) serving(t *testing.T, h http.Handler) *consoleLab {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return &consoleLab{browser: c.browser, axe: c.axe, address: server.URL, token: c.token}
}

// reportFile inspects the report that is sent to others, on screens and on paper.
func (c *consoleLab) reportFile(t *testing.T, source *report.Source) {
	month, _ := report.ParseMonth(reporttest.Month)
	r, err := source.OfBank(month)
	if err != nil {
		t.Fatal(err)
	}
	file := c.serving(t, http.HandlerFunc(func(w http.ResponseWriter, asked *http.Request) {
		language, _ := report.LanguageFor(asked.Header.Get("Accept-Language"))
		text, _ := r.Render(report.HTML, language)
		_, _ = w.Write(text)
	}))
	for _, language := range []string{"en", "zh-CN"} {
		o := file.operator(t, language, true)
		o.goTo("/")
		if language != "en" || o.pictures != "" { // axe-core takes long over so many cells, and has seen them in the console
			o.inspect("report-file")
		}
		const printable = 688 // A4 without its margins, in CSS pixels
		o.run(chromedp.EmulateViewport(printable, 900))
		call(o.visitor, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: "print"})
		if wide := evaluate[float64](o.visitor, `document.documentElement.scrollWidth`); wide > printable {
			t.Errorf("in %s the report is %v pixels wide on paper of %d", language, wide, printable)
		}
		if o.pictures != "" {
			pdf := call(o.visitor, page.PrintToPDF, page.PrintToPDFParams{PreferCSSPageSize: new(true)}).Data
			if err := os.WriteFile(filepath.Join(o.pictures, "report-"+language+".pdf"), pdf, 0o644); err != nil {
				t.Error(err)
			}
		}
		_ = chromedp.Cancel(o.ctx)
	}
}
