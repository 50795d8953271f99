//go:build browser

package browser

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/chromedp/cdproto/page"

	"netbank/bench/ports"
	"netbank/internal/lab/harness"
	"netbank/tests/programs"
)

// TestPictureOfTheConsole takes the picture that the README shows: a real cluster with a simulated core, at the start
// of a sale. `make console-picture` runs it.
func TestPictureOfTheConsole(t *testing.T) {
	file := os.Getenv("NETBANK_CONSOLE_PICTURE")
	if file == "" {
		t.Skip("takes two minutes; NETBANK_CONSOLE_PICTURE names the file to write")
	}
	reserved := ports.ForTest(t, 100)
	lab := startLab(t, "--alone=false", "--nodes", "3", "--customers", "6000", "--node-port", strconv.Itoa(reserved.First), "--control-addr", reserved.Addrs[99])
	c := &consoleLab{bankLab: lab, browser: startBrowser(t), address: lab.Operator.URL, token: lab.operatorToken(t)}
	o := c.operator(t, "en", true)
	o.resize(1360, 1000, "light")
	o.goTo("/")
	samples := func() int {
		n, _ := strconv.Atoi(o.glance(`document.querySelector('.plot').dataset.samples`))
		return n
	}
	charted := func(seconds int) {
		t.Helper()
		want := samples() + seconds
		o.until("the charts have more seconds", func() bool { return samples() >= want })
	}
	o.sees(".plot[data-samples]:not(.blank)")

	lab.netbank(t, "policy", "set", "--core-capacity", "100", "--reason", "measured in the rehearsal", "--yes")
	lab.netbank(t, "scale", "out", "2", "--reason", "the sale begins", "--yes")
	charted(15)
	programs.Start(t, harness.Command{Program: programs.Lab, Args: []string{"crowd", "--data-dir", lab.Path("."), "--people", "5900", "--per-second", "60"}})
	charted(30)
	charted(30)
	bottom := evaluate[float64](o.visitor, `document.querySelector('.charts').getBoundingClientRect().bottom`)
	shot, err := png.Decode(bytes.NewReader(call(o.visitor, page.CaptureScreenshot, page.CaptureScreenshotParams{}).Data))
	if err != nil {
		t.Fatal(err)
	}
	var small bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&small, paletted(shot, image.Rect(0, 0, 1360, min(int(bottom)+14, 1000)))); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, small.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// paletted cuts a picture, and reduces it to 256 colours: the most frequent ones that differ visibly.
func paletted(picture image.Image, part image.Rectangle) *image.Paletted {
	counts := map[color.RGBA]int{}
	for y := range part.Dy() {
		for x := range part.Dx() {
			counts[color.RGBAModel.Convert(picture.At(x, y)).(color.RGBA)]++
		}
	}
	var palette color.Palette
	taken := map[[3]uint8]bool{}
	for _, c := range slices.SortedFunc(maps.Keys(counts), func(a, b color.RGBA) int { return counts[b] - counts[a] }) {
		if near := [3]uint8{c.R / 20, c.G / 20, c.B / 20}; len(palette) < 24 || len(palette) < 256 && !taken[near] {
			palette, taken[near] = append(palette, c), true
		}
	}
	small := image.NewPaletted(part, palette)
	draw.Draw(small, part, picture, image.Point{}, draw.Src)
	return small
}
