package record

import (
	"archive/zip"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// Bounds of a workbook, once it is unzipped.
const (
	// SheetBytesMax bounds a sheet of a workbook, unzipped.
	SheetBytesMax int64 = 2 << 30
	// SharedTextsBytesMax bounds the texts that the sheets of a workbook share, unzipped. They are held in memory.
	SharedTextsBytesMax = 384 << 20
	// WorkbookPartBytesMax bounds a workbook's list of sheets and its styles, unzipped, and the XML of one row.
	WorkbookPartBytesMax = 16 << 20
)

// workbook reads the cells of an Office Open XML workbook (ECMA-376) as a stream. The row iterator of excelize would not
// do: it does not tell a number, which may be rounded, from a text, and it unzips large sheets to files in the clear.
type workbook struct {
	parts   map[string]*zip.File // by path, in small letters
	sheets  []sheetName
	formats []numberFormat // by style
	texts   []byte         // the shared texts, without pointers
	ends    []uint32       // of each in texts

	uncalculated bool // its writer has left the formulas to the spreadsheet
}

type sheetName struct {
	Name  string `xml:"name,attr"`
	State string `xml:"state,attr"`
	ID    string `xml:"id,attr"`
	path  string
}

// numberFormat is what matters of the way in which a number is shown.
type numberFormat struct {
	date   bool
	digits int // to which it is filled up with leading zeros
}

func damaged(err error) error {
	return fmt.Errorf("the workbook is damaged or incomplete (%.100s); copy or save it again", err)
}

func openWorkbook(content *io.SectionReader) (*workbook, error) {
	archive, err := zip.NewReader(content, content.Size())
	if err != nil {
		return nil, damaged(err)
	}
	w := &workbook{parts: map[string]*zip.File{}}
	for _, part := range archive.File {
		w.parts[strings.ToLower(strings.ReplaceAll(part.Name, `\`, "/"))] = part
	}
	switch {
	case w.parts["xl/workbook.xml"] != nil:
	case w.parts["xl/workbook.bin"] != nil, w.parts["content.xml"] != nil, w.parts["index/document.iwa"] != nil:
		return nil, errors.New("the file is a workbook in another format (.xlsb, .ods or .numbers); save it as .xlsx or CSV")
	case w.parts["word/document.xml"] != nil:
		return nil, errors.New("the file is a Word document; save the table as .xlsx or CSV")
	default:
		return nil, errors.New("the file is a ZIP archive; unpack it")
	}
	var book struct {
		Sheets []sheetName `xml:"sheets>sheet"`
		Calc   struct {
			OnLoad string `xml:"fullCalcOnLoad,attr"`
		} `xml:"calcPr"`
	}
	var links struct {
		All []struct {
			ID     string `xml:"Id,attr"`
			Type   string `xml:",attr"`
			Target string `xml:",attr"`
		} `xml:"Relationship"`
	}
	if err := errors.Join(w.decode("xl/workbook.xml", &book), w.decode("xl/_rels/workbook.xml.rels", &links)); err != nil {
		return nil, err
	}
	w.uncalculated, _ = strconv.ParseBool(book.Calc.OnLoad)
	paths := map[string]string{} // of worksheets by ID, and of other parts by type
	for _, link := range links.All {
		key := path.Base(link.Type)
		if key == "worksheet" {
			key = link.ID
		}
		if paths[key] = path.Join("xl", link.Target); path.IsAbs(link.Target) {
			paths[key] = link.Target[1:]
		}
	}
	for _, sheet := range book.Sheets {
		if sheet.path = paths[sheet.ID]; sheet.path != "" { // not a chart
			w.sheets = append(w.sheets, sheet)
		}
	}
	return w, errors.Join(w.readFormats(paths["styles"]), w.readTexts(paths["sharedStrings"]))
}

// part is an open XML document of a workbook.
type part struct {
	*xml.Decoder
	source *bounded
	size   uint64
}

// open checks the size that the archive states, to which archive/zip holds the content.
func (w *workbook) open(name string, bytesMax int64) (*part, error) {
	entry := w.parts[strings.ToLower(name)]
	if entry == nil {
		return nil, damaged(fmt.Errorf("%s: %w", name, fs.ErrNotExist))
	}
	if entry.UncompressedSize64 > uint64(bytesMax) {
		return nil, fmt.Errorf("the workbook is too large: %.60s has %d MiB unzipped, and may have %d; save the sheet as CSV", name, entry.UncompressedSize64>>20, bytesMax>>20)
	}
	r, err := entry.Open() // it holds nothing that needs closing
	if err != nil {
		return nil, damaged(err)
	}
	source := &bounded{from: r, left: WorkbookPartBytesMax + 1}
	return &part{xml.NewDecoder(source), source, entry.UncompressedSize64}, nil
}

func (w *workbook) decode(name string, into any) error {
	p, err := w.open(name, WorkbookPartBytesMax)
	if err != nil {
		return err
	}
	if err := p.Decode(into); err != nil {
		return damaged(err)
	}
	return nil
}

// seek reads up to the next element with a name. It returns io.EOF only after the checksum of the whole part.
func (p *part) seek(name string) (xml.StartElement, error) {
	for {
		p.source.left = WorkbookPartBytesMax
		token, err := p.Token()
		if start, ok := token.(xml.StartElement); ok && start.Name.Local == name || err == io.EOF {
			return start, err
		}
		if err != nil {
			return xml.StartElement{}, damaged(err)
		}
	}
}

// content reads the rest of a cell or of a shared text: its value without phonetic guides, and its formula.
func (p *part) content() (value, formula string, err error) {
	for depth, in := 1, ""; depth > 0; {
		token, err := p.Token()
		switch token := token.(type) {
		case xml.StartElement:
			if in = token.Name.Local; in == "rPh" {
				err = p.Skip()
			} else {
				depth++
			}
		case xml.EndElement:
			depth, in = depth-1, ""
		case xml.CharData:
			if in == "v" || in == "t" {
				value += string(token)
			} else if in == "f" {
				formula += string(token)
			}
		}
		if len(value)+len(formula) > 2*RowBytesMax { // a cell has at most 32,767 characters
			err = errRowTooLong
		}
		if err != nil {
			return "", "", damaged(err)
		}
	}
	if strings.Contains(value, "_x") {
		value = escaped.ReplaceAllStringFunc(value, func(code string) string {
			r, _ := strconv.ParseUint(code[2:6], 16, 16)
			return string(rune(r))
		})
	}
	return value, formula, nil
}

var (
	escaped = regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`)
	// literal matches what a format code shows as it is, and its colours and conditions.
	literal = regexp.MustCompile(`"[^"]*"|\[[^\]]*\]|[\\_*].|[ -]|(?i:general)`)
)

func (w *workbook) readTexts(name string) error {
	if name == "" {
		return nil
	}
	p, err := w.open(name, SharedTextsBytesMax)
	if err != nil {
		return err
	}
	w.texts = make([]byte, 0, p.size) // growing would need twice the memory
	for {
		if _, err := p.seek("si"); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		text, _, err := p.content()
		if err != nil {
			return err
		}
		w.texts = append(w.texts, text...)
		w.ends = append(w.ends, uint32(len(w.texts)))
	}
}

func (w *workbook) readFormats(name string) error {
	if name == "" {
		return nil
	}
	type format struct {
		ID   int    `xml:"numFmtId,attr"`
		Code string `xml:"formatCode,attr"`
	}
	var styles struct {
		Own   []format `xml:"numFmts>numFmt"`
		Cells []format `xml:"cellXfs>xf"`
	}
	err := w.decode(name, &styles)
	own := map[int]numberFormat{}
	for _, f := range styles.Own {
		code, _, _ := strings.Cut(literal.ReplaceAllString(f.Code, ""), ";")
		if own[f.ID] = (numberFormat{date: strings.ContainsAny(code, "ymdhYMDH")}); strings.Trim(code, "0") == "" {
			own[f.ID] = numberFormat{digits: min(len(code), 64)}
		}
	}
	for _, f := range styles.Cells {
		format, ok := own[f.ID]
		if id := f.ID; !ok { // built in; from 27, the dates of East Asia
			format.date = id >= 14 && id <= 22 || id >= 27 && id <= 36 || id >= 45 && id <= 47 || id >= 50 && id <= 58
		}
		w.formats = append(w.formats, format)
	}
	return err
}
