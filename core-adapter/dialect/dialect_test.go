package dialect

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestAWrongFileIsRefusedWithLineAndRemedy(t *testing.T) {
	f := func(text string, line int, says ...string) {
		t.Helper()
		_, err := Parse("core.yaml", []byte(text))
		var bad *Error
		if !errors.As(err, &bad) || bad.File != "core.yaml" || bad.Line != line {
			t.Errorf("%q: %v, want line %d", text, err, line)
			return
		}
		for _, want := range says {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%q: %v, want %q in it", text, err, want)
			}
		}
	}
	f("", 1, "no settings", "netbank core dialect")
	f("# nothing\n", 1, "no settings")
	f("recovery: reverse\r\n# \xba\xcb\xd0\xc4\r\n", 2, "not UTF-8; save the file in UTF-8")
	f("- 1\n", 1, "not a list of keys")
	f("recovery: reverse\nrecovery: inquire\n", 2, "each key once")
	f("framing:\n\tlength-bytes: 2\n", 2, "indent with blanks")
	f("recovery: reverse\n---\nversion: 1993\n", 2, "second document")
	f("extends: visa\n", 1, `"visa"`, "unionpay")
	f("\nframming:\n  header: x\n", 2, "framming: unknown key", "framing")
	f("framing:\n  length-bytes: 9\n", 2, "framing.length-bytes", "2 to 6")
	f("framing:\n  length-encoding: ascii\n", 2, "framing.length-bytes", "3 to 6")
	f("framing:\n  header: \"{hex:600}\"\n", 2, "not hexadecimal")
	f("framing:\n  header: \"{length}\"\n", 2, "{length:04}")
	f("framing:\n  header: \"{account}\"\n", 2, "no source here", "acquirer")
	f("encoding:\n  charset: klingon\n", 2, "gb18030")
	f("fields:\n  129: n 6\n", 2, "2 to 128")
	f("fields:\n  60: digits\n", 2, "LLVAR n ..19")
	f("fields:\n  60: LLVAR ans ..999\n", 2, "add an L")
	f("fields:\n  39: an 6\n", 2, "at most 4")
	f("fields:\n  48: LLLVAR ans ..100\n", 2, "debit.fields.48", "holds 100")
	f("debit:\n  fields:\n    102: {account}\n", 3, "quotes")
	f("debit:\n  fields:\n    102: \"{acount}\"\n", 3, "{acount} is no source", "account")
	f("debit:\n  fields:\n    102: \"{account\"\n", 3, "brace")
	f("debit:\n  fields:\n    43: \"{creditor_name}\"\n", 3, "{creditor_name:..40}")
	f("debit:\n  fields:\n    43: 示例\n", 3, "{hex:")
	f("debit:\n  fields:\n    18: 54110\n", 3, "holds 4")
	f("debit:\n  fields:\n    18: 54AB\n", 3, "digits")
	f("debit:\n  fields:\n    100: \"{rrn}\"\n", 3, "digits only")
	f("debit:\n  fields:\n    13: \"{local:mmdd}\"\n", 3, "MMDDhhmmss")
	f("debit:\n  fields:\n    4: null\n", 2, "{amount}")
	f("debit:\n  fields:\n    7: \"{utc:MMDDhhmmss}\"\n", 3, "{debit_utc:")
	f("debit:\n  type: 200\n", 2, "four digits")
	f("debit:\n  type: 0210\n", 2, "type of an answer")
	f("debit:\n  codes:\n    5: declined\n", 3, "with its zeros")
	f("debit:\n  codes:\n    Z1: decline\n", 3, "declined, insufficient-funds")
	f("debit:\n  codes:\n    approved: [00]\n", 3, "codes come first")
	f("debit:\n  codes:\n    other: approved\n", 3, "only a listed response code")
	f("inquiry:\n  codes:\n    missing: approved\n", 3, "only a listed response code")
	f("reversal: null\n", 1, "needs a debit and a reversal")
	f("inquiry: null\n", 1, "recovery: reverse")
	f("extends: iso1993-ascii\nrecovery: inquire\n", 2, "recovery: reverse")
	f("inquiry:\n  fields:\n    37: null\n    48: null\n", 2, "which debit is meant")
	f("match: [7, 32]\n", 1, "such as 11 or 37")
	f("match: [11, 41]\n", 1, "the inquiry has no field 41")
	f("inquiry:\n  type: \"0200\"\n  match: [37]\n", 1, "cannot be told from those to the debit")
	f("core-requests:\n  sign-off: [\"072\", \"0720\"]\n", 2, `"0720" does not fit field 70`)
	f("core-requests:\n  sign-off: bye\n", 2, "does not fit field 70")
	f("core-requests:\n  types: [0200]\n", 2, "no network message")
	f("extends: netbank\ncheck:\n  # - 4\n", 2, "check has no value")
	f("debit:\n  fields:\n    2:   # to be agreed\n", 3, "debit.fields.2 has no value")
	f("debit:\n  fields:\n    42: SHOP #1\n", 3, "#1 begins a comment")
	f("debit:\n  fields:\n    22: 1\n    022: 2\n", 4, "already set")
	f("debit:\n  fields:\n    04: null\n", 2, "{amount}")
	f("match: "+strings.Repeat("[", 32000), 1, "more than 8 levels")
	f(strings.Repeat("#", FileBytesMax+1), 1, "more than")
}

func TestAFileMeansTheSameHoweverItWasSaved(t *testing.T) {
	const clean = "# 核心系统\nextends: unionpay\ndebit:\n  fields:\n    22: \"012\"\n  codes:\n    \"08\": declined\n"
	want := parsed(t, clean).Checksum()
	f := func(text string, err error) {
		t.Helper()
		if got := parsed(t, text).Checksum(); err != nil || got != want {
			t.Errorf("%q has another checksum (%v)", text, err)
		}
	}
	f("\ufeff"+clean, nil)
	f(strings.ReplaceAll(clean, "\n", "\r\n"), nil)
	f(strings.ReplaceAll(clean, `"`, ""), nil) // 012 is not ten
	f(strings.Replace(clean, `"012"`, "&entry 012 #22 is the entry mode", 1), nil)
	f("---\n"+clean+"\n\n", nil)
	f("debit: {codes: {08: declined}, fields: {22: '012'}}\nextends: UnionPay", nil)
	f(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(clean))
	if parsed(t, strings.Replace(clean, "012", "011", 1)).Checksum() == want {
		t.Error("another setting has the same checksum")
	}
}

func TestLoadTakesAPresetOrAFile(t *testing.T) {
	for _, name := range Presets() {
		text, _ := PresetText(name)
		file := filepath.Join(t.TempDir(), "copy.yaml")
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		preset, err := Load(name)
		copied, errCopied := Load(file)
		if err != nil || errCopied != nil || preset.Checksum() != copied.Checksum() {
			t.Errorf("%s and its copy: %v, %v", name, err, errCopied)
		}
		if name != DefaultName && !strings.Contains(string(text), "not certified") {
			t.Errorf("%s does not say that it is only a starting point", name)
		}
	}
	if _, err := Load("visa"); err == nil || !strings.Contains(err.Error(), "iso1987-bcd") {
		t.Error(err)
	}
}

func TestTheManualsExamplesAreDialects(t *testing.T) {
	text, err := os.ReadFile("../../docs/core-wire.md")
	if err != nil {
		t.Fatal(err)
	}
	examples := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(text), -1)
	if len(examples) < 3 {
		t.Errorf("%d examples", len(examples))
	}
	for _, example := range examples {
		bound(t, example[1])
	}
	for _, name := range sourceNames {
		if !strings.Contains(string(text), "`{"+name) {
			t.Errorf("the manual lacks the source {%s}", name)
		}
	}
	for _, m := range meaningsOf(Inquiry) {
		if !strings.Contains(string(text), "`"+m.name+"`") {
			t.Errorf("the manual lacks the meaning %s", m.name)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, name := range Presets() {
		text, _ := PresetText(name)
		f.Add(text)
	}
	f.Add([]byte("debit:\n  fields:\n    104: \"[A{remittance:LL..20}]{utc:YYYYDDD}\"\nfields:\n  2: {format: n ..19, encoding: bcd-trailing-f}\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		d, err := Parse("core.yaml", text)
		if bad := new(Error); err != nil && (!errors.As(err, &bad) || bad.Line < 1) {
			t.Fatalf("an error without a line: %v", err)
		}
		if err == nil {
			_, _ = d.Bind(identity) // it may refuse, but must not panic
		}
	})
}
