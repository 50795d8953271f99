package record

import (
	"testing"

	"github.com/xuri/excelize/v2"
)

func TestANumberHasTheDigitsThatItsFormatShows(t *testing.T) {
	f := func(code, value, want string) {
		t.Helper()
		got, kind := parseFormat(code).show(value)
		if kind == distortedCell {
			got = "distorted " + got
		}
		if got != want {
			t.Errorf("%s in the format %s gives %q, want %q", value, code, got, want)
		}
	}
	f(`"622200"0000000000000`, "65", "6222000000000000065")
	f(`\6\2\2\2\ 0000\-0000`, "65", "622200000065")
	f(`6222000`, "12345", "622212345")
	f(`0000"99"`, "65", "006599")
	f(`00"7"00`, "65", "00765")
	f(`"+86 "General`, "13800138000", "+8613800138000")
	f(`"62"@`, "65", "6265")
	f(`"62"###`, "5", "625")
	f(`"6222"`, "65", "6222")
	f(`[$6222-804]000`, "65", "6222065")
	f(`[Red]"62"000;"no"`, "65", "62065")
	f(`[<100]"62"000;"63"0000`, "65", "62065")
	f(`[<100]"62"000;"63"0000`, "165", "630165")
	f(`[>=1000]0;[<>65]0;"9"0`, "65", "965")
	f(`#0000`, "65", "0065")
	f(`0,000`, "65", "0065")
	for _, code := range []string{`0,`, `#,##0,,"M"`, `0%`, `*00`, `# ?/8`, `"62"0.00`, `00000.00`} {
		f(code, "65", "distorted 65")
	}
	f(`"62"000`, "6.5", "distorted 6.5")
	for _, code := range []string{
		`General`, `@`, `0`, `#,##0.00`, `0.00E+00`, `"¥"#,##0.00;[Red]\-"¥"#,##0.00`, `[$€-407]0`, `[DBNum1][$-804]General`, `0"元"`, `;;;`,
		`_(* #,##0_);_(* \(#,##0\);_(* "-"??_);_(@_)`, `[<=9999999]###\-####;\(###\)\ ###\-####`,
	} {
		f(code, "65", "65")
	}
}

func TestAnAccountIsImportedAsTheSheetShowsItOrNotAtAll(t *testing.T) {
	f := func(value any, style excelize.Style, want string) {
		t.Helper()
		expectLines(t, saved(t, func(book *excelize.File) {
			id, _ := book.NewStyle(&style)
			_ = book.SetCellStyle("Sheet1", "D2", "D2", id)
		}, []any{"id", "user", "account"}, []any{1, "a", value}), Options{}, want)
	}
	f(65, excelize.Style{CustomNumFmt: new(`"622200"0000000000000`)}, "line 2 {id:1,user:a,accounts:[{number:6222000000000000065}]}")
	f("065", excelize.Style{CustomNumFmt: new(`"6222"@`)}, "line 2 {id:1,user:a,accounts:[{number:6222065}]}")
	f("065", excelize.Style{CustomNumFmt: new(`"6222"000`)}, "line 2 {id:1,user:a,accounts:[{number:065}]}")
	f(65000, excelize.Style{CustomNumFmt: new(`0,`)}, "line 2: account has a number format that shows other digits")
	f(65, excelize.Style{NumFmt: 9}, "line 2: account has a number format that shows other digits")
}

func FuzzNumberFormat(f *testing.F) {
	f.Add(`[<100]"62"0\-0,;[$1-804]#.0E+0%;*0;"1"@`, "65")
	f.Fuzz(func(_ *testing.T, code, value string) {
		format := parseFormat(code)
		format.show(value)
		format.showText(value)
	})
}
