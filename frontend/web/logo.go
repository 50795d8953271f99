package web

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"image"
	_ "image/jpeg" // for image.Decode
	_ "image/png"
	"io"
	"regexp"
	"strings"

	"golang.org/x/text/encoding/htmlindex"
)

// Limits of a logo.
const (
	// LogoBytesMax is the size of its file, which every new customer loads.
	LogoBytesMax = 256 << 10
	// LogoPixelsMax is its width and its height.
	LogoPixelsMax = 4096
)

// Logo is a bank's logo. The zero Logo is none.
type Logo struct {
	name string // as a static file
	body []byte
}

// ReadLogo reads a PNG, JPEG or SVG file. Its content decides which it is.
func ReadLogo(r io.Reader) (Logo, error) {
	body, err := io.ReadAll(io.LimitReader(r, LogoBytesMax+1))
	if err != nil {
		return Logo{}, err
	}
	if len(body) > LogoBytesMax {
		return Logo{}, fmt.Errorf("the file has more than %d KiB; scale the image to a height of 96 pixels, or use SVG", LogoBytesMax>>10)
	}
	if bytes.HasPrefix(bytes.TrimLeft(body, "\ufeff \t\r\n"), []byte("<")) {
		if err := checkSVG(body); err != nil {
			return Logo{}, err
		}
		return Logo{"logo.svg", body}, nil
	}
	size, format, err := image.DecodeConfig(bytes.NewReader(body))
	if errors.Is(err, image.ErrFormat) || format != "png" && format != "jpeg" {
		return Logo{}, errors.New("the file is not PNG, JPEG or SVG, whatever its name says; export the image in one of these")
	}
	if max(size.Width, size.Height) > LogoPixelsMax {
		return Logo{}, fmt.Errorf("the image has %d × %d pixels, but at most %d each way are allowed; scale it to a height of 96", size.Width, size.Height, LogoPixelsMax)
	}
	if _, _, err := image.Decode(bytes.NewReader(body)); err != nil {
		return Logo{}, fmt.Errorf("the image is damaged (%w); export it again", err)
	}
	return Logo{"logo." + format, body}, nil
}

// entity is a declaration as drawing programs write them for their namespaces.
var entity = regexp.MustCompile(`<!ENTITY\s+(\w+)\s+"([^"<&]{0,200})"`)

// checkSVG refuses what a browser would not show in an image. The policy with which the file is served stops scripts
// whatever this overlooks.
func checkSVG(body []byte) error {
	d := xml.NewDecoder(bytes.NewReader(body))
	d.Entity = map[string]string{}
	for _, m := range entity.FindAllSubmatch(body, 64) {
		d.Entity[string(m[1])] = string(m[2])
	}
	d.CharsetReader = func(name string, in io.Reader) (io.Reader, error) {
		e, err := htmlindex.Get(name)
		if err != nil {
			return nil, err
		}
		return e.NewDecoder().Reader(in), nil
	}
	for begun := false; ; {
		token, err := d.Token()
		if err == io.EOF && begun {
			return nil
		} else if err != nil {
			return fmt.Errorf("the file is not valid SVG (%w); export it again", err)
		}
		element, ok := token.(xml.StartElement)
		if !ok {
			continue
		}
		if !begun && element.Name != (xml.Name{Space: "http://www.w3.org/2000/svg", Local: "svg"}) {
			return errors.New(`the file does not begin with <svg xmlns="http://www.w3.org/2000/svg">, so browsers would not show it; export it as plain SVG`)
		}
		begun = true
		if err := checkElement(element); err != nil {
			line, _ := d.InputPos()
			return fmt.Errorf("line %d of the SVG %w", line, err)
		}
	}
}

func checkElement(e xml.StartElement) error {
	script := errors.New("has a script, which is never run; export it as plain SVG, or use PNG")
	if e.Name.Local == "script" {
		return script
	}
	for _, a := range e.Attr {
		switch {
		case a.Name.Space == "" && strings.HasPrefix(a.Name.Local, "on"), strings.HasPrefix(a.Value, "javascript:"):
			return script
		case a.Name.Local == "href" && e.Name.Local != "a" && !strings.HasPrefix(a.Value, "#") && !strings.HasPrefix(a.Value, "data:"):
			return fmt.Errorf("refers to another file, %.60q, which is never loaded; embed it, or use PNG", a.Value)
		}
	}
	return nil
}
