package record

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
)

// rows reads a table with two columns, and returns each row with its line, or the error.
func rows(r io.Reader) string { return rowsIn(r, "utf-8") }

func rowsIn(r io.Reader, label string) string {
	var options TableOptions
	if err := options.Encoding.UnmarshalText([]byte(label)); err != nil {
		return err.Error()
	}
	table, err := OpenTable(r, options, Column{"id", "编号"}, Column{"full name", "name"})
	if err == nil {
		defer table.Close()
	}
	var out []string
	for err == nil {
		var cells []string
		if cells, err = table.Next(); err == nil {
			out = append(out, fmt.Sprintf("%d:%s/%s", table.Line(), cells[0], cells[1]))
		}
	}
	if err != io.EOF {
		return err.Error()
	}
	return strings.Join(out, " ")
}

func TestTablesAreReadAsPeopleSaveThem(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		for e, label := range map[encoding.Encoding]string{
			unicode.UTF8: "utf-8", unicode.UTF8BOM: "utf-8", simplifiedchinese.GB18030: "gbk",
			unicode.UTF16(unicode.LittleEndian, unicode.UseBOM): "utf-8", unicode.UTF16(unicode.BigEndian, unicode.UseBOM): "gbk",
			unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM): "utf-16le",
		} {
			for _, ending := range []string{"\n", "\r\n", "\r"} {
				saved, err := e.NewEncoder().String(strings.ReplaceAll(text, "\n", ending))
				if err != nil {
					t.Fatal(err)
				}
				if got := rowsIn(iotest.OneByteReader(strings.NewReader(saved)), label); got != want {
					t.Errorf("%q in %v gives %q, want %q", saved, e, got, want)
				}
			}
		}
	}
	f("id,name\n01,示例商店\n02,b", "2:01/示例商店 3:02/b")
	f("id,name\n", "")
	f("id,name\n1,茅台\n2,郑伟\n", "2:1/茅台 3:2/郑伟") // in GB18030, these are valid UTF-8
	f("id,name\n1,Zoë Müller\n", "2:1/Zoë Müller")
	f("id,name\n1,a\n\ufeffname,id\nb,2\n", "2:1/a 4:2/b") // two files that were joined
	f("一览\nid，name\n1，a\n", "3:1/a")
	f("sep=:\nid:name\n1:a\n", "3:1/a")
	f("[{\"ID\": 1.50, \"name\": \"示例\"},\n{\"编号\": \"2\", \"name\": null}]", "1:1.50/示例 2:2/")
	f("Name;Note;ID\na, b;x;01\n", "2:01/a, b")
	f("编号\tFull_Name (legal)\tname\n０１\ta\tb\n", "2:01/a")
	f("id|name|\n 01 | a |\n", "2:01/a")
	f("sep=;\nReport \"day; 1\n\n;;\nid;name\n\n;\n01;a\n \nTotal:;\n\x1a", "8:01/a")
	f("\"id\", \"name\",note\n\"01\", \"a \"\"b\"\"\",\"two\nlines\"\n02,5\" disk\n", `2:01/a "b" 4:02/5" disk`)
	f("id,name,label\n1,\"林半夏\" ,\"储蓄\"\n2,\"a\"\t\u3000,b\n3,\"c\" \n4,\"\"\"d\"\" , e\nf\" ,g\n5,\"h\"\x1a", "2:1/林半夏 3:2/a 4:3/c 5:4/\"d\" , e\nf 7:5/h")
	f("\"id\" ;\"full\nname\" \n1;a\n", "3:1/a")
	f("id\tname\tlabel\n1\t \"a\" \t\"b\"\n2\t \"Bob\" Lin\t\n", `2:1/a 3:2/"Bob" Lin`)
	f("id,name\n1,\"5\" disk, black\"\n", `2:1/5" disk, black`)
	f("id,name\n=\"01\",a\n'02,b,,\nid,name\n03\n", "2:01/a 3:02/b 5:03/")
}

func TestUTF8WithPaddingOrALostCharacterIsNotTakenForAnotherEncoding(t *testing.T) {
	if got := rows(strings.NewReader("id,name,note\n1,a\x00\x00,Gr\ufffde\n2\x00,b\n")); got != "2:1/a 3:2/b" {
		t.Error(got)
	}
}

func TestABadTableIsRefusedWithItsLineAndRemedy(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if got := rows(strings.NewReader(text)); !strings.HasPrefix(got, want) {
			t.Errorf("%.80q gives %.200q, want %q", text, got, want)
		}
	}
	f("", "the file is empty")
	f("PK\x03\x04\x14\x00", "the workbook is damaged")
	f("\xd0\xcf\x11\xe0\xa1\xb1", "the file is an old Excel workbook (.xls), or a workbook that is encrypted")
	f("%PDF-1.7\n", "the file is a PDF")
	f("<html><table>", "the file is HTML or XML")
	f("id,name\n1,M\xfcller\n", "line 2: the text is not UTF-8; save the file in UTF-8")
	f("id,name\r1,林半夏\r2,\xca\xbe\xc0\xfd\r", "line 3: the text is not UTF-8")
	f("\ufeffid,name\n2,\xca\xbe\xc0\xfd\n", "line 2: the text is not UTF-8")
	f("i\x00d\x00,\x00n\x00a\x00m\x00e\x00", "line 1: the text is not UTF-8")
	f("\xff\xfei\x00\n\x00d", "line 2: the text is damaged")
	f(`{"id":1,"nome":"a"}`, "line 1: the record has no full name")
	f("\x1f\x8b\x08", "the file is compressed")
	f("\x7fELF\x00\x00\x00\x00", "the file is not text")
	f("01,a\n", "line 1: no column is called id or full name; the table needs a header that names the columns id, full name")
	f("Title\nid;nome\n", "line 2: no column is called full name;")
	f("id,name,Name\n", `line 1: two columns are called "name"`)
	f("id,name\n01,a\n02,b,c\n", "line 3: the row has 3 cells, but the header has 2")
	f("id,name,note\n01,a,\"open\n02,b,x\n", "line 2: a quotation mark is not closed")
	f("id,name,label\n1,\"a\"x,\"b\"\n", "line 2: text follows a closing quotation mark")
	f("id,name\n01,a\n02,"+strings.Repeat("x", 3*RowBytesMax), "line 3: the row is longer than 65536 bytes")
}

func TestAnotherEncodingLateInAFileRefusesItBeforeItsFirstRow(t *testing.T) {
	text := "id,name\n" + strings.Repeat("1,a\n", RowBytesMax) + "2,\xca\xbe\xc0\xfd\n"
	_, err := OpenTable(strings.NewReader(text), TableOptions{}, Column{"id"})
	if at, ok := errors.AsType[*LineError](err); !ok || at.Line != RowBytesMax+2 {
		t.Errorf("opening gives %v", err)
	}
}

func TestLinesAreCountedUpToTheLimitOfTheirForm(t *testing.T) {
	f := func(c lineCounter, want error, pieces ...string) {
		t.Helper()
		var err error
		for _, piece := range pieces {
			_, err = c.Write([]byte(piece))
		}
		if err != want {
			t.Errorf("%q gives %v, want %v", pieces, err, want)
		}
	}
	table := lineCounter{form: delimited, ended: TableLinesMax - 1}
	f(table, nil, "1,", "a\n")
	f(table, errTooManyLines, "1,a\n\n")
	objects := lineCounter{form: jsonLines, filled: RecordsMax - 1}
	f(objects, nil, "\n{}\n", "\n")
	f(objects, errTooManyRecords, "{}\n{}", "\n")
}

func TestDecimalsAreReadExactlyOrRefused(t *testing.T) {
	f := func(places int, want string, cells ...string) {
		t.Helper()
		var table Table
		var got string
		for _, cell := range cells {
			n, err := table.Decimal(cell, places)
			if got = strconv.FormatInt(n, 10); err != nil {
				got = err.Error()
			}
		}
		if got != want && (digits(want) || !strings.HasPrefix(got, want)) {
			t.Errorf("%q with %d places gives %q, want %q", cells, places, got, want)
		}
	}
	for _, cell := range []string{"1234.5", "1234,50", "+1234.5000", "1,234.50", "1.234,5", "1 234,50", "1\u00a0234,50", "1'234.50", "001234.50"} {
		f(2, "123450", cell)
	}
	f(2, "-5", "-0.05")
	f(2, "12345678900", "12,34,56,789")
	f(0, "1234567", "1.234.567")
	f(0, "1234", "1,234")
	f(0, "12", "12.00")
	f(3, "1234", "1.234")
	f(3, "500", "0,500")
	f(2, "is ambiguous", "12.340")
	f(2, "is ambiguous", "12,340")
	f(3, "is ambiguous", "1,234")
	f(2, "1234", "1.5", "12.340")
	f(2, "1234000", "1,5", "12.340")
	f(2, "has more than 2 decimal places", "1,5", "1,234")
	f(2, "has more than 2 decimal places", "0.125")
	f(2, "is too large", "99999999999999999999")
	for _, cell := range []string{"", "-", ".5", "5.", "1e3", "1.2E+3", "1,2,3", "1.234.5", "1,234.567,8", "12 34", "0x10", "--1", "1.-5"} {
		f(2, "is not a number", cell)
	}
}

func FuzzTable(f *testing.F) {
	f.Add("id,name\n01,a\n")
	f.Add(`[{"id":1,"name":"a"}]`)
	f.Add("\xff\xfei\x00d\x00;\x00n\x00a\x00m\x00e\x00\r\x00\"\x00")
	f.Add("Title\r\nname\tid\r\n\xca\xbe\t=\"01\"\r\n")
	f.Fuzz(func(t *testing.T, text string) {
		if whole, slowly := rows(strings.NewReader(text)), rows(iotest.HalfReader(strings.NewReader(text))); whole != slowly && len(text) < RowBytesMax/4 {
			t.Fatalf("read at once: %q; in pieces: %q", whole, slowly)
		}
	})
}

// A number that is accepted has exactly the digits of its cell, apart from zeros at either end.
func FuzzDecimal(f *testing.F) {
	f.Add("1,234.50", uint8(2))
	f.Add("-1.234", uint8(3))
	f.Fuzz(func(t *testing.T, cell string, places uint8) {
		n, err := new(Table).Decimal(cell, int(places%4))
		significant := func(s string) string {
			return strings.Trim(strings.Join(strings.FieldsFunc(s, func(r rune) bool { return r < '0' || r > '9' }), ""), "0")
		}
		if err == nil && significant(cell) != significant(strconv.FormatInt(n, 10)) {
			t.Fatalf("%q became %d", cell, n)
		}
	})
}
