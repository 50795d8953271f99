package record

import (
	"archive/zip"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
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
	parts   map[string]*zip.File // by partName
	sheets  []sheetName
	formats []numberFormat // by style
	texts   []byte         // the shared texts, without pointers
	ends    []uint32       // of each in texts

	uncalculated bool // its writer has left the formulas to the spreadsheet
	from1904     bool // its dates count from 1904 instead of 1900
}

type sheetName struct {
	Name  string `xml:"name,attr"`
	State string `xml:"state,attr"`
	ID    string `xml:"id,attr"`
	path  string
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
		w.parts[partName(part.Name)] = part
	}
	roots, _ := w.links("") // some writers leave them out
	main := roots["officeDocument"]
	if w.parts[main] == nil {
		main = "xl/workbook.xml"
	}
	switch {
	case path.Ext(main) == ".bin", w.parts[main] == nil && cmp.Or(w.parts["xl/workbook.bin"], w.parts["content.xml"], w.parts["index/document.iwa"]) != nil:
		return nil, errors.New("the file is a workbook in another format (.xlsb, .ods or .numbers); save it as .xlsx or CSV")
	case strings.HasPrefix(main, "word/"), w.parts[main] == nil && w.parts["word/document.xml"] != nil:
		return nil, errors.New("the file is a Word document; save the table as .xlsx or CSV")
	case w.parts[main] == nil:
		return nil, errors.New("the file is a ZIP archive; unpack it")
	}
	var book struct {
		XMLName xml.Name
		Sheets  []sheetName `xml:"sheets>sheet"`
		Calc    struct {
			OnLoad string `xml:"fullCalcOnLoad,attr"`
		} `xml:"calcPr"`
		Properties struct {
			From1904 string `xml:"date1904,attr"`
		} `xml:"workbookPr"`
	}
	if err := w.decode(main, &book); err != nil {
		return nil, err
	}
	if book.XMLName.Local != "workbook" {
		return nil, errors.New("the file is an Office document, but no workbook; save the table as .xlsx or CSV")
	}
	paths, err := w.links(main)
	if err != nil {
		return nil, err
	}
	w.uncalculated, _ = strconv.ParseBool(book.Calc.OnLoad)
	w.from1904, _ = strconv.ParseBool(book.Properties.From1904)
	for _, sheet := range book.Sheets {
		if sheet.path = paths[sheet.ID]; sheet.path != "" { // not a chart
			w.sheets = append(w.sheets, sheet)
		}
	}
	return w, errors.Join(w.readFormats(paths["styles"]), w.readTexts(paths["sharedStrings"]))
}

// partName returns the one spelling of a path in the archive. Writers differ in case, slashes and percent-encoding.
func partName(name string) string {
	if plain, err := url.PathUnescape(name); err == nil {
		name = plain
	}
	return path.Clean("/" + strings.ToLower(strings.ReplaceAll(name, `\`, "/")))[1:]
}

// links returns the parts that a part refers to, or that the package does if the name is empty (ECMA-376 part 2):
// worksheets by their ID, and the others by their type.
func (w *workbook) links(name string) (map[string]string, error) {
	var links struct {
		All []struct {
			ID     string `xml:"Id,attr"`
			Type   string `xml:",attr"`
			Target string `xml:",attr"`
		} `xml:"Relationship"`
	}
	dir, file := path.Split(name)
	err := w.decode(dir+"_rels/"+file+".rels", &links)
	paths := map[string]string{}
	for _, link := range links.All {
		key := path.Base(link.Type)
		if key == "worksheet" {
			key = link.ID
		}
		if paths[key] = partName(dir + link.Target); strings.IndexAny(link.Target, `/\`) == 0 {
			paths[key] = partName(link.Target)
		}
	}
	return paths, err
}

// part is an open XML document of a workbook.
type part struct {
	*xml.Decoder
	source *bounded
	size   uint64
}

// open checks the size that the archive states, to which archive/zip holds the content.
func (w *workbook) open(name string, bytesMax int64) (*part, error) {
	entry := w.parts[name]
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

// content reads the rest of a cell or of a shared text: its value without phonetic guides, and its formula. Some writers
// store a cell both as a text and as a value; inline says that the text counts.
func (p *part) content(inline bool) (value, formula string, err error) {
	text := ""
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
			switch in {
			case "v":
				value += string(token)
			case "t":
				text += string(token)
			case "f":
				formula += string(token)
			}
		}
		if max(len(value), len(text))+len(formula) > 2*RowBytesMax { // a cell has at most 32,767 characters
			err = errRowTooLong
		}
		if err != nil {
			return "", "", damaged(err)
		}
	}
	if text != "" && (inline || value == "") {
		value = text
	}
	if strings.Contains(value, "_x") {
		value = escaped.ReplaceAllStringFunc(value, func(code string) string {
			r, _ := strconv.ParseUint(code[2:6], 16, 16)
			return string(rune(r))
		})
	}
	return value, formula, nil
}

var escaped = regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`)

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
		text, _, err := p.content(true)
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
		own[f.ID] = parseFormat(f.Code)
	}
	for _, f := range styles.Cells {
		format, ok := own[f.ID]
		if !ok {
			format = builtInFormat(f.ID)
		}
		w.formats = append(w.formats, format)
	}
	return err
}
