package chaos

import (
	"bytes"
	"context"
	"image/color"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"
	prommodel "github.com/prometheus/common/model"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	vgdraw "gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"
)

const (
	chartName   = "hard-day.svg"
	sampleEvery = 10 * time.Second
)

var resources = [...]struct {
	metric, title string
	unit          float64
}{
	{"netbank_journal_backlog", "Accepted payments that wait in the backlog", 1},
	{"process_resident_memory_bytes", "Resident memory in MB, of the node with the most", 1e6},
	{"go_goroutines", "Goroutines, of the node with the most", 1},
	{"process_open_fds", "Open files and sockets, of the node with the most", 1},
}

// usage is the most that any node has of each resource.
type usage [len(resources)]float64

func (t *trial) watchUsage(ctx context.Context, length time.Duration) (all []usage) {
	parser := expfmt.NewTextParser(prommodel.UTF8Validation)
	for at := sampleEvery; at <= length && t.sleepUntil(ctx, at); at += sampleEvery {
		var most usage
		for _, n := range t.nodes {
			// A node that is dead or paused has no metrics.
			text, _ := t.rig.cluster.At(n.member).Send(ctx, http.MethodGet, "/metrics", "", nil)
			families, _ := parser.TextToMetricFamilies(bytes.NewReader(text))
			for i, r := range resources {
				for _, m := range families[r.metric].GetMetric() {
					most[i] = max(most[i], m.GetGauge().GetValue()/r.unit)
				}
			}
		}
		all = append(all, most)
	}
	return all
}

// drawDay writes a chart of the payments and the resources, one below the other.
func drawDay(dir string, plan []period, attempts []attempt, used []usage) error {
	settledPanel := func(title string, c channel) *plot.Plot {
		paid := make(map[int]float64)
		for _, a := range c.attempts {
			if a.inTime() {
				paid[int(a.at/sampleEvery)] += 1 / sampleEvery.Seconds()
			}
		}
		return panel(title, plan, len(used), func(i int) float64 { return paid[i] })
	}
	waitPanel := func(title string, kind paymentKind) *plot.Plot {
		return panel(title, plan, len(used), func(i int) float64 {
			from := time.Duration(i) * sampleEvery
			return medianWait(attempts, kind, from, from+sampleEvery).Seconds()
		})
	}
	debits, pages, later := byChannel(attempts)
	payments := settledPanel("Customers without bookBy who have paid or linked an account, a second; faults are shaded", pages)
	var names plot.ConstantTicks
	for _, p := range plan {
		label := p.role + ":\n" + strings.NewReplacer("core-", "", "-", "\n").Replace(string(p.fault))
		names = append(names, plot.Tick{Value: (p.began + p.repaired).Minutes() / 2, Label: label})
	}
	payments.X.Tick.Marker = names
	shop := waitPanel("Median wait in line of the shop's newcomers without bookBy, in seconds", shopPayment)
	hospital := waitPanel("The same for the hospital", hospitalPayment)
	confirmed := settledPanel("Customers with bookBy whose payment was accepted or paid, a second", later)
	panels := [][]*plot.Plot{{payments}, {confirmed}, {settledPanel("Debits settled a second", debits)}, {shop}, {hospital}}
	for k, r := range resources {
		panels = append(panels, []*plot.Plot{panel(r.title, plan, len(used), func(i int) float64 { return used[i][k] })})
	}
	panels[len(panels)-1][0].X.Label.Text = "minutes"

	canvas := vgsvg.New(840, 960)
	whole := vgdraw.New(canvas)
	whole.SetColor(color.White)
	whole.Fill(whole.Rectangle.Path())
	tiles := vgdraw.Tiles{Rows: len(panels), Cols: 1, PadY: 10, PadTop: 8, PadBottom: 8, PadLeft: 8, PadRight: 8}
	for i, row := range plot.Align(panels, tiles, whole) {
		panels[i][0].Draw(row[0])
	}
	var svg bytes.Buffer
	if _, err := canvas.WriteTo(&svg); err != nil {
		return err
	}
	file := filepath.Join(dir, chartName)
	say("  the chart is %s", file)
	// Few browsers have the library's font. Arial has the same widths.
	text := strings.ReplaceAll(svg.String(), "Liberation Sans", "Arial,sans-serif")
	text = strings.ReplaceAll(text, ".00<", "<") // the library gives some whole numbers decimals
	return os.WriteFile(file, []byte(text), 0o644)
}

func panel(title string, plan []period, samples int, value func(int) float64) *plot.Plot {
	line := &plotter.Line{LineStyle: vgdraw.LineStyle{Color: color.RGBA{0, 114, 178, 255}, Width: 1.5}}
	top := 1.0
	for i := range samples {
		line.XYs = append(line.XYs, plotter.XY{X: (float64(i) + 0.5) * sampleEvery.Minutes(), Y: value(i)})
		top = max(top, 1.1*value(i))
	}
	p := plot.New()
	p.Title.Text = title
	for _, style := range []*vgdraw.TextStyle{&p.Title.TextStyle, &p.X.Label.TextStyle, &p.X.Tick.Label, &p.Y.Tick.Label} {
		style.Font.Variant = "Sans"
	}
	for _, fault := range plan {
		edge := plotter.XYs{{X: fault.began.Minutes(), Y: top}, {X: fault.repaired.Minutes(), Y: top}}
		p.Add(&plotter.Line{XYs: edge, FillColor: color.Gray{Y: 232}})
	}
	p.Add(line)
	p.X.Min = 0
	p.Y.Min = 0
	return p
}
