package secretfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRead_GivesTheSameSecretHoweverItWasSaved(t *testing.T) {
	f := func(text, want, wantErr string) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := Read(path)
		if got != want || (err != nil) != (wantErr != "") || err != nil && !strings.Contains(err.Error(), wantErr) {
			t.Errorf("%q is read as %q, %v", text, got, err)
		}
	}
	f("ab\r\n\r\n \n", "ab", "")
	f("\ufeffab\r\n", "ab", "")
	f("\ufeffa\n\ufeffb\n", "", "byte order mark on line 2") // two files that were joined
	f("\xff\xfea\x00b\x00\r\x00\n\x00", "ab", "")
	f("\xfe\xff\x00a\x00b", "ab", "")
	f("\xff\xfe", "", "")
	f("\xff\xfea\x00b", "", "half written")
	f("gr\xfcn b", "gr\xfcn b", "") // bytes that are no text keep their value
	f(strings.Repeat("a", BytesMax+1), "", "at most")
}

func TestCheckReplacement_RefusesPlaceholdersAndRemnantsOnly(t *testing.T) {
	f := func(inUse, cause string, texts ...string) {
		t.Helper()
		for _, next := range texts {
			err := CheckReplacement("core.key", inUse, next)
			if (err != nil) != (cause != "") || err != nil && !strings.HasPrefix(err.Error(), "core.key "+cause) {
				t.Errorf("%q in place of %q: %v", next, inUse, err)
			}
		}
	}
	const old = "hunter12\n"
	f(old, "holds a template's placeholder", "<no value>\n", "<nil>", "%!s(<nil>)", "null\r\n", `""`, `"<no value>"`, "Bearer <no value>", "bank:<nil>", "<nil>:pw",
		"{{ .Data.key }}", `{{ with secret "a" }}{{ .Data.key }}{{ end }}`, `{{- with secret "a`, "{% raw %}", "<%= key %>", "${KEY}", "${key:-}", "$(KEY)", "$API_KEY", "%KEY%")
	f(old, "is empty", "", " \r\n", "a\nb\n", "hun\x00\x00")
	f(old, "is only half written", "hunt")
	f(old, "", "x<nil>y", "pa${ss}word", "${a}b", "a{{b}}", "{{a", "$ECRET7", "$2b$12$abc", "nullable", "%41%42", "<value>", "bank:p${w}", "hunter1\n", "hunter12", "other")
	f("hunter12", "", "hunter1")
	f("${odd}\n", "", "${odd}\n", "${odd}", "other")
	f("[default]\nkey = a\n", "", "# from ${VAULT}\n[default]\nkey = b\n")
	f("[default]\nkey = a\n", "holds", "[default]\nkey=<no value>\n")
}
