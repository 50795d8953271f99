package record

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"

	"netbank/internal/textfile"
)

// Bounds of a file.
const (
	// FileBytesMax bounds a file.
	FileBytesMax int64 = 16 << 30
	// RecordsMax bounds the records of a file. Adjacent rows with the same id count as one.
	RecordsMax = 1 << 25
	// TableLinesMax bounds the lines of a table.
	TableLinesMax = 1 << 26
)

var (
	errFileTooLarge   = fmt.Errorf("the file is larger than %d GiB; split it", FileBytesMax>>30)
	errTooManyRecords = fmt.Errorf("the file has more than %d records; split it", RecordsMax)
	errTooManyLines   = fmt.Errorf("the table has more than %d lines; split it", TableLinesMax)
)

// form is how a file arranges its records.
type form int

const (
	blank      form = iota // it has none
	delimited              // CSV and its relatives; also any text that is not JSON
	jsonLines              // a bad line does not affect the others
	jsonValues             // an array, or objects that take several lines each
	xlsx
)

// file is a file whose form is decided, and whose text is checked.
type file struct {
	content  *io.SectionReader
	spool    *spool // holds the content of a pipe
	form     form
	encoding textfile.Encoding
	unended  int    // the last line, if it has no line ending
	head     []byte // the first RowBytesMax bytes of the text
}

// open reads a whole file, to decide its form and check its text. The caller closes it.
func open(r io.Reader, encoding textfile.Encoding) (*file, error) {
	f := &file{spool: newSpool(), encoding: encoding}
	err := f.load(r)
	if err == nil {
		err = f.examine()
	}
	if err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *file) close() { f.spool.close() }

// load makes the content readable more than once.
func (f *file) load(r io.Reader) error {
	if opened, ok := r.(*os.File); ok {
		if info, err := opened.Stat(); err == nil && info.Mode().IsRegular() {
			start, err := opened.Seek(0, io.SeekCurrent)
			f.content = io.NewSectionReader(opened, start, info.Size()-start)
			return err
		}
	}
	in := bufio.NewReader(io.LimitReader(r, FileBytesMax+1))
	head, err := in.Peek(signatureBytes)
	if err != nil && err != io.EOF {
		return err
	}
	if err := foreign(head); err != nil { // before the rest is waited for
		return err
	}
	_, err = in.WriteTo(f.spool)
	f.content = io.NewSectionReader(f.spool, 0, f.spool.size())
	return err
}

func (f *file) bytes() io.Reader { return io.NewSectionReader(f.content, 0, f.content.Size()) }

// text returns the content from its beginning, in UTF-8 and with "\n" at the ends of lines.
func (f *file) text() io.Reader {
	return &newlines{from: textfile.NewReader(bufio.NewReaderSize(f.bytes(), RowBytesMax), f.encoding)}
}

func (f *file) examine() error {
	if f.content.Size() > FileBytesMax {
		return errFileTooLarge
	}
	head, err := io.ReadAll(io.LimitReader(f.bytes(), signatureBytes))
	if err != nil {
		return err
	}
	if bytes.HasPrefix(head, []byte(zipSignature)) {
		f.form = xlsx
		return nil
	}
	if err := foreign(head); err != nil {
		return err
	}
	f.head, err = io.ReadAll(io.LimitReader(f.text(), RowBytesMax))
	if err != nil {
		return err
	}
	f.form = formOf(f.head)
	if err := f.countLines(); err != nil {
		return err
	}
	return f.checkEncoding()
}

const (
	signatureBytes = 1024
	zipSignature   = "PK\x03\x04"
)

var markup = regexp.MustCompile(`(?i)^\x{feff}?\s*<(\?xml|!doctype|html|table|meta)`)

// foreign recognises the beginnings of files that cannot be read.
func foreign(head []byte) error {
	begins := func(signature string) bool { return bytes.HasPrefix(head, []byte(signature)) }
	switch {
	case begins(zipSignature):
	case begins("\xd0\xcf\x11\xe0"): // a compound file, which both are
		return errors.New("the file is an old Excel workbook (.xls), or a workbook that is encrypted with a password; save it as .xlsx without a password, or as CSV")
	case begins("%PDF-"):
		return errors.New("the file is a PDF document; export the table as .xlsx or CSV")
	case begins("\x1f\x8b"):
		return errors.New("the file is compressed with gzip; unpack it with gunzip")
	case begins("BZh9"), begins("\xfd7zXZ"), begins("\x28\xb5\x2f\xfd"), begins("7z\xbc\xaf"), begins("Rar!\x1a"), begins("PK\x05\x06"),
		len(head) > 262 && string(head[257:262]) == "ustar" && head[99] == 0:
		return errors.New("the file is compressed or an archive; unpack it")
	case markup.Match(head):
		return errors.New("the file is HTML or XML, whatever its name says; open it in a spreadsheet and save it as .xlsx or CSV")
	case begins("\xff\xfe\x00\x00"), bytes.Contains(head, make([]byte, 3)):
		return errors.New("the file is not text in UTF-8 or UTF-16, nor a workbook; save it as CSV in UTF-8")
	}
	return nil
}

// ErrWorkbook is the error of Text for a workbook.
var ErrWorkbook = errors.New("the file is a workbook or a ZIP archive, not a text")

// Text returns a document of at most bytesMax bytes in UTF-8, with "\n" at the ends of its lines.
func Text(r io.Reader, bytesMax int) ([]byte, error) {
	f, err := open(r, textfile.Encoding{})
	if err != nil {
		return nil, err
	}
	defer f.close()
	if f.form == xlsx {
		return nil, ErrWorkbook
	}
	text, err := io.ReadAll(io.LimitReader(f.text(), int64(bytesMax)+1))
	if len(text) > bytesMax {
		return nil, fmt.Errorf("the file has more than %d bytes; check that it is the right one", bytesMax)
	}
	return text, err
}
