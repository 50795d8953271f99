package web

import (
	"bytes"
	"image"
	"image/gif"
	"image/jpeg"
	"image/png"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEveryColourCanBeReadInLightAndDark(t *testing.T) {
	style, err := files.ReadFile("static/style.css")
	if err != nil {
		t.Fatal(err)
	}
	token := regexp.MustCompile(`--([a-z-]+): (#[0-9a-f]{6})`)
	for i := range 6 * 6 * 6 {
		c := Colour{rgb{byte(i / 36 * 51), byte(i / 6 % 6 * 51), byte(i % 6 * 51)}, true}
		painted, _ := c.paint(style, nil)
		for _, scheme := range strings.SplitN(string(painted), "prefers-color-scheme: dark", 2) {
			v := map[string]rgb{}
			for _, m := range token.FindAllStringSubmatch(scheme, -1) {
				parsed, _ := ParseColour(m[2])
				v[m[1]] = parsed.rgb
			}
			for _, pair := range [][2]string{
				{"brand", "sheet"}, {"brand", "reserved"}, {"brand", "ground"}, {"brand", "wait-ground"}, {"on-brand", "brand"}, {"on-brand", "brand-strong"}, {"soft", "reserved"}, {"ink", "reserved"},
			} {
				if got := contrast(v[pair[0]], v[pair[1]]); got < 4.5 {
					t.Errorf("%v: %s on %s has a contrast of %.2f", c.rgb, pair[0], pair[1], got)
				}
			}
		}
	}
	if got := contrast(rgb{0x76, 0x76, 0x76}, white); got < 4.53 || got > 4.55 {
		t.Errorf("the lightest grey that passes on white has a contrast of %.3f", got)
	}
	red, _ := ParseColour("#C00")
	if painted, _ := red.paint(style, nil); !bytes.Contains(painted, []byte("--brand: #cc0000")) {
		t.Error("a colour that can be read was changed")
	}
	for _, text := range []string{"red", "#12", "#c7000b80", "#c00;}", "rgb(1,2,3)"} {
		if _, err := ParseColour(text); err == nil {
			t.Errorf("%q is a colour", text)
		}
	}
}

func TestHotlineIsShownAsWrittenAndDialledInDigits(t *testing.T) {
	for text, want := range map[string]Hotline{
		"95588": {"95588", "95588"}, "010-95588": {"010-95588", "01095588"}, "４００－８２０": {"400-820", "400820"},
		"+44 (0)20 7946 0000": {"+44 (0)20 7946 0000", "+442079460000"}, "(212) 555.0100": {"(212) 555.0100", "2125550100"},
		"call us": {}, "95588 / 95599": {}, "<b>1</b>": {}, "9.55E+04": {},
	} {
		if got, err := ParseHotline(text); got != want || (err != nil) != (want == Hotline{}) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

const svgHead = `<svg xmlns="http://www.w3.org/2000/svg" xmlns:xlink="http://www.w3.org/1999/xlink">`

func TestLogoIsAnImageThatBrowsersShow(t *testing.T) {
	f := func(file, want string) {
		t.Helper()
		logo, err := ReadLogo(strings.NewReader(file))
		if logo.name != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%.60q: %q, %v; want %q", file, logo.name, err, want)
		}
	}
	var small, wide, photo, old bytes.Buffer
	picture := image.NewGray(image.Rect(0, 0, 96, 96))
	_, _, _, _ = png.Encode(&small, picture), png.Encode(&wide, image.NewGray(image.Rect(0, 0, 5000, 1))), jpeg.Encode(&photo, picture, nil), gif.Encode(&old, picture, nil)
	f(small.String(), "logo.png")
	f(photo.String(), "logo.jpeg")
	f("\ufeff\n"+svgHead+`<style>a{}</style><use xlink:href="#a"/><image href="data:image/png;base64,"/></svg>`, "logo.svg")
	f("<?xml version='1.0' encoding='iso-8859-1'?><!DOCTYPE svg [<!ENTITY ns \"http://www.w3.org/2000/svg\">]><svg xmlns='&ns;'><title>\xe9</title></svg>", "logo.svg")
	f(small.String()[:60], "damaged")
	f(wide.String(), "5000 × 1")
	f(old.String(), "not PNG, JPEG or SVG")
	f("", "not PNG, JPEG or SVG")
	f(small.String()+strings.Repeat(" ", LogoBytesMax), "256 KiB")
	f("<html></html>", "does not begin with <svg")
	f("<svg/>", "does not begin with <svg")
	f(svgHead+"<g>", "not valid SVG")
	f(svgHead+"\n<script/></svg>", "line 2 of the SVG has a script")
	f(svgHead+`<g onload="f()"/></svg>`, "script")
	f(svgHead+`<image xlink:href="logo.png"/></svg>`, "another file")
}

func FuzzReadLogo(f *testing.F) {
	f.Add([]byte(svgHead + "</svg>"))
	f.Fuzz(func(t *testing.T, file []byte) {
		if logo, err := ReadLogo(bytes.NewReader(file)); (err == nil) != (logo.name != "") {
			t.Errorf("%q, %v", logo.name, err)
		}
	})
}

func TestNoticesKeepTheirColoursWhateverTheBrand(t *testing.T) {
	style, err := files.ReadFile("static/style.css")
	if err != nil {
		t.Fatal(err)
	}
	notices := regexp.MustCompile(`(?m)^(\.(reserved|offer|alert|done|advice|paused|ending|state\.\w+ svg|account:has\(:checked\))|:focus-visible) \{.*`)
	used := regexp.MustCompile(`--[a-z-]+`).FindAll(bytes.Join(notices.FindAll(style, -1), nil), -1)
	if len(used) == 0 {
		t.Fatal("the style sheet has no notices")
	}
	for _, brand := range []string{"#c7000b", "#f08300", "#008c4a"} {
		colour, _ := ParseColour(brand)
		painted, _ := colour.paint(style, nil)
		for _, token := range used {
			values := regexp.MustCompile(string(token) + `: [^;]+`) // in light and in dark
			if got := values.FindAllString(string(painted), -1); !slices.Equal(got, values.FindAllString(string(style), -1)) {
				t.Errorf("with %s, a notice has %s", brand, got)
			}
		}
	}
}
