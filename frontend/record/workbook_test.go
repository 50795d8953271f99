package record

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"
)

// saved returns a workbook as an independent library writes it. Its first sheet has the rows.
func saved(t *testing.T, change func(*excelize.File), rows ...[]any) string {
	t.Helper()
	book := excelize.NewFile()
	defer book.Close()
	for i, row := range rows {
		cell, _ := excelize.CoordinatesToCellName(2, i+1)
		if err := book.SetSheetRow("Sheet1", cell, &row); err != nil {
			t.Fatal(err)
		}
	}
	if change != nil {
		change(book)
	}
	out, err := book.WriteToBuffer()
	if err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestWorkbooksTellNumbersFromTexts(t *testing.T) {
	book := saved(t, func(book *excelize.File) {
		zeros, _ := book.NewStyle(&excelize.Style{CustomNumFmt: new("0000 0000")})
		_ = book.SetCellStyle("Sheet1", "D7", "D7", zeros)
		_ = book.SetRowVisible("Sheet1", 7, false)
		_ = book.SetCellFormula("Sheet1", "D9", `"009"`)
		_ = book.SetCellRichText("Sheet1", "C9", []excelize.RichTextRun{{Text: "半"}, {Text: "夏_x0041_", Font: &excelize.Font{Bold: true}}})
	},
		[]any{"客户清单"}, nil, []any{"ID", "User", "Account", "Active"},
		[]any{1, "a", "6222000000000000005", true},
		[]any{2, "b", 6222021234567890},
		[]any{3, "c", 622202123456789},
		[]any{4, "d", 12345},
		[]any{5, time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)},
		[]any{6},
	)
	expectLines(t, book, Options{},
		"line 4 {id:1,user:a,active:true,accounts:[{number:6222000000000000005}]}",
		"line 6 {id:3,user:c,accounts:[{number:622202123456789}]}",
		"line 7 {id:4,user:d,accounts:[{number:00012345}]}",
		"line 9 {id:6,user:半夏",
		"line 5: account is a number that a spreadsheet has rounded or abbreviated; format the column as text",
		"line 8: user is a date cell",
		"line 6: the column account has number cells, from which spreadsheets drop leading zeros",
		"the sheet has rows that are hidden")
	if got := rows(strings.NewReader(saved(t, nil, []any{"id", "name"}, []any{0.30000000000000004, "a"}))); got != "2:0.3/a" {
		t.Error(got)
	}
}

func TestTheSheetIsTheOneWithTheHeader(t *testing.T) {
	second := func(visible bool, rows ...[]any) func(*excelize.File) {
		return func(book *excelize.File) {
			_, _ = book.NewSheet("客户")
			_, _ = book.NewSheet("Empty")
			_ = book.SetSheetRow("客户", "A1", &rows[0])
			_ = book.SetSheetRow("客户", "A2", &rows[1])
			_ = book.SetSheetVisible("客户", visible)
		}
	}
	header, a, b := []any{"id", "user"}, []any{1, "a"}, []any{2, "b"}
	expectLines(t, saved(t, second(true, header, b), []any{"Read me"}), Options{}, "line 2 {id:2", `only the sheet "客户" was read; left out, without such a header: "Sheet1"`)
	expectLines(t, saved(t, second(false, header, b), header, a), Options{}, "line 2 {id:1")
	both := saved(t, second(true, header, b), header, a)
	expectLines(t, both, Options{}, `the sheets "Sheet1", "客户" each have the table's header`)
	expectLines(t, both, Options{Sheet: "客户"}, "line 2 {id:2")
	expectLines(t, both, Options{Sheet: "x"}, `the sheet "x" is missing or empty; the workbook has "Sheet1", "客户", "Empty"`)
	expectLines(t, saved(t, nil, []any{"id", "name"}), Options{}, `no sheet has the table (looked at "Sheet1"): line 1: no column is called user`)
	expectLines(t, saved(t, nil), Options{}, "the file is empty")
	expectLines(t, both[:len(both)/2], Options{}, "the workbook is damaged")
}

// zipped returns a workbook with one sheet, whose size is stated as given unless that is 0.
func zipped(sheet string, size uint64) string {
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	for name, text := range map[string]string{
		"xl/workbook.xml":            `<workbook><sheets><sheet name="a" r:id="1"/></sheets></workbook>`,
		"xl/_rels/workbook.xml.rels": `<Relationships><Relationship Id="1" Type="/worksheet" Target="/xl/a.xml"/></Relationships>`,
		"xl/a.xml":                   sheet,
	} {
		create := archive.CreateHeader
		if name == "xl/a.xml" && size > 0 {
			create = archive.CreateRaw
		}
		part, _ := create(&zip.FileHeader{Name: name, UncompressedSize64: size})
		_, _ = io.WriteString(part, text)
	}
	archive.Close()
	return out.String()
}

const inlineSheet = `<x:worksheet><x:sheetData><x:row><x:c t="str"><x:v>id</x:v></x:c><x:c t="inlineStr"><x:is><x:t>user</x:t><x:rPh><x:t>ユーザー</x:t></x:rPh></x:is></x:c></x:row>` +
	`<x:row><x:c><x:v>1</x:v></x:c><x:c t="str"><x:v>a_x0042_</x:v></x:c></x:row></x:sheetData></x:worksheet>`

func TestADamagedOrHugeSheetIsRefused(t *testing.T) {
	expectLines(t, zipped(inlineSheet, 0), Options{}, "line 2 {id:1,user:aB}")
	expectLines(t, zipped(inlineSheet[:strings.Index(inlineSheet, "</x:sheetData>")], 0), Options{}, "the workbook is damaged")
	expectLines(t, zipped("", uint64(SheetBytesMax)+1), Options{}, "the workbook is too large")
	expectLines(t, strings.ReplaceAll(zipped("", 0), "xl/workbook.xml", "customers-1.csv"), Options{}, "the file is a ZIP archive; unpack it")
}

func TestACellThatIsStoredTwiceCountsOnce(t *testing.T) {
	for _, cell := range []string{
		`<c t="inlineStr"><is><t>4712</t></is><v>4712</v></c>`, `<c t="inlineStr"><v>0</v><is><r><t>47</t></r><r><t>12</t></r></is></c>`,
		`<c t="inlineStr"><v>4712</v></c>`, `<c><v>4712</v><is><t>4,712.00</t></is></c>`,
	} {
		expectLines(t, zipped(strings.Replace(inlineSheet, "<x:c><x:v>1</x:v></x:c>", cell, 1), 0), Options{}, "line 2 {id:4712,user:aB}")
	}
}

func TestThePartsAreWhereTheRelationshipsSay(t *testing.T) {
	f := func(mainLink, main, links, sheetLink, sheet, want string) {
		t.Helper()
		const link = `<Relationships><Relationship Id="1" Type="http://purl.oclc.org/ooxml/officeDocument/relationships/%s" Target="%s"/></Relationships>`
		var out bytes.Buffer
		archive := zip.NewWriter(&out)
		for name, text := range map[string]string{
			"_rels/.rels": fmt.Sprintf(link, "officeDocument", mainLink), main: `<workbook><sheets><sheet name="a" r:id="1"/></sheets></workbook>`,
			links: fmt.Sprintf(link, "worksheet", sheetLink), sheet: inlineSheet,
		} {
			part, _ := archive.Create(name)
			_, _ = io.WriteString(part, text)
		}
		archive.Close()
		expectLines(t, out.String(), Options{}, want)
	}
	const read = "line 2 {id:1,user:aB}"
	f("workbook.xml", "workbook.xml", "_rels/workbook.xml.rels", "sheet1.xml", "sheet1.xml", read)
	f("/a/b/Book2.xml", "a/b/book2.xml", "a/b/_rels/book2.xml.rels", "../../my%20sheet.xml", "my sheet.xml", read)
	f("./xl/workbook.xml", "/xl/workbook.xml", `xl\_rels\workbook.xml.rels`, `\data\1.xml`, "./data/1.xml", read)
	f("gone.xml", "xl/workbook.xml", "xl/_rels/workbook.xml.rels", "a.xml", "xl/a.xml", read)
	f("book.bin", "book.bin", "_rels/book.bin.rels", "a.bin", "a.bin", "the file is a workbook in another format")
	f("ppt/slides.xml", "b.xml", "c.xml", "d.xml", "ppt/slides.xml", "the file is an Office document, but no workbook")
}

func FuzzSheet(f *testing.F) {
	f.Add(inlineSheet)
	f.Add(inlineSheet + `<mergeCell ref="B2:C9"/>`)
	f.Add(`<row r="7"><c r="XFD7" t="s" s="1"><f>"1"</f><v>0</v></c></row>`)
	f.Fuzz(func(t *testing.T, sheet string) { batchOf(strings.NewReader(zipped(sheet, 0)), Options{}) })
}

func TestAMergedCellCountsInEachOfItsRows(t *testing.T) {
	book := saved(t, func(book *excelize.File) {
		for _, ref := range [][2]string{{"B1", "E1"}, {"B2", "B3"}, {"B4", "B6"}, {"C4", "C5"}, {"E4", "E7"}} {
			_ = book.MergeCell("Sheet1", ref[0], ref[1])
		}
	}, []any{"List"}, []any{"id", "user", "account", "note"}, nil, []any{1, "a", "5", "x"}, []any{nil, nil, "6"}, nil, []any{2, "b"}, []any{3, "c"})
	expectLines(t, book, Options{}, "line 4 {id:1,user:a,note:x,accounts:[{number:5},{number:6}]}", "line 7 {id:2,user:b,note:x}", "line 8 {id:3,user:c}")
}

func TestAFormulaThatNobodyHasCalculatedIsNotZero(t *testing.T) {
	f := func(onLoad bool, want string) {
		t.Helper()
		expectLines(t, saved(t, func(book *excelize.File) {
			_ = book.SetCalcProps(&excelize.CalcPropsOptions{FullCalcOnLoad: &onLoad})
			_ = book.SetCellFormula("Sheet1", "D2", "Z9")
		}, []any{"id", "user", "active"}, []any{1, "a", 0}), Options{}, want)
	}
	f(false, "line 2 {id:1,user:a,active:false}")
	f(true, "line 2: active is #VALUE!")
}
