package web

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
)

// Colour is a bank's colour. The zero Colour is that of the style sheet.
type Colour struct {
	rgb    rgb
	chosen bool
}

// ParseColour reads #rgb or #rrggbb, with or without the #. The empty text is the zero Colour.
func ParseColour(text string) (Colour, error) {
	if text == "" {
		return Colour{}, nil
	}
	d := strings.TrimPrefix(strings.TrimSpace(text), "#")
	if len(d) == 3 {
		d = string([]byte{d[0], d[0], d[1], d[1], d[2], d[2]})
	}
	channels, err := hex.DecodeString(d)
	if err != nil || len(channels) != 3 {
		return Colour{}, fmt.Errorf(`%.40q is not a colour; write three or six hexadecimal digits, such as "#c7000b"`, text)
	}
	return Colour{rgb(channels), true}, nil
}

type rgb [3]byte

var black, white = rgb{}, rgb{255, 255, 255}

func (c rgb) String() string { return "#" + hex.EncodeToString(c[:]) }

// luminance and contrast are those of WCAG 2.2.
func (c rgb) luminance() (sum float64) {
	for i, weight := range [3]float64{0.2126, 0.7152, 0.0722} {
		if v := float64(c[i]) / 255; v <= 0.04045 {
			sum += weight * v / 12.92
		} else {
			sum += weight * math.Pow((v+0.055)/1.055, 2.4)
		}
	}
	return sum
}

func contrast(a, b rgb) float64 {
	x, y := a.luminance()+0.05, b.luminance()+0.05
	return max(x, y) / min(x, y)
}

// textContrast is what WCAG's level AA demands of text.
const textContrast = 4.5

func (c rgb) mixed(with rgb, percent int) rgb {
	for i := range c {
		c[i] = byte((int(c[i])*(100-percent) + int(with[i])*percent) / 100)
	}
	return c
}

// readableOn mixes in as little of ink as it takes to be read on all the grounds.
func (c rgb) readableOn(grounds []rgb, ink rgb) rgb {
	for percent := range 100 {
		shade := c.mixed(ink, percent)
		if !slices.ContainsFunc(grounds, func(g rgb) bool { return contrast(shade, g) < textContrast }) {
			return shade
		}
	}
	return ink
}

var (
	groundToken = regexp.MustCompile(`--(?:sheet|reserved|[a-z-]*ground): (#[0-9a-f]{6})`)
	brandToken  = regexp.MustCompile(`--(brand|brand-strong|on-brand): #[0-9a-f]{6}`)
	iconGround  = regexp.MustCompile(`fill="#[0-9a-f]{6}"`)
)

// paint returns the style sheet and the icon in this colour. Links and buttons get its nearest shade that can be read, one
// for the light scheme and one for the dark. A stripe at the top of the page has the colour itself. Notices keep theirs.
func (c Colour) paint(style, icon []byte) (paintedStyle, paintedIcon []byte) {
	if !c.chosen {
		return style, icon
	}
	split := bytes.Index(style, []byte("@media (prefers-color-scheme: dark)"))
	light, shade := c.paintScheme(style[:split], black, white)
	dark, _ := c.paintScheme(style[split:], white, black)
	stripe := fmt.Appendf(nil, ".bar{border-top: 4px solid %s}", c.rgb)
	return slices.Concat(light, dark, stripe), iconGround.ReplaceAll(icon, fmt.Appendf(nil, `fill="%s"`, shade))
}

func (c Colour) paintScheme(style []byte, ink, paper rgb) (painted []byte, brand rgb) {
	var grounds []rgb
	for _, token := range groundToken.FindAllSubmatch(style, -1) {
		ground, _ := ParseColour(string(token[1]))
		grounds = append(grounds, ground.rgb)
	}
	brand = c.rgb.readableOn(grounds, ink)
	tokens := map[string]rgb{"brand": brand, "brand-strong": brand.mixed(ink, 25), "on-brand": paper}
	return brandToken.ReplaceAllFunc(style, func(token []byte) []byte {
		name := string(brandToken.FindSubmatch(token)[1])
		return fmt.Appendf(nil, "--%s: %s", name, tokens[name])
	}), brand
}
