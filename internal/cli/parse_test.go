package cli

import (
	"os"
	"path/filepath"
	"testing"

	"netbank/internal/exit"
)

type trial struct {
	Copy struct {
		From string `required:"" type:"path"`
		To   string `type:"path" env:"NETBANK_TEST_TO"`
	} `cmd:""`
}

func TestAnErrorNamesTheHelpOfTheCommandThatWasMeant(t *testing.T) {
	f := func(want string, args ...string) {
		t.Helper()
		_, err := Parse(Parser(&trial{}, "trial", ""), args)
		if err == nil || err.Error() != want || Code(err) != exit.CodeUsage {
			t.Errorf("%v, exit code %d; want %s", err, Code(err), want)
		}
	}
	f("unexpected argument move; see `trial --help`", "move")
	f("missing flags: --from=FILE; see `trial copy --help`", "copy")
}

// A shell makes an empty word of "$FILE" if there is no such variable.
func TestAnEmptyNameIsNotTheWorkingDirectory(t *testing.T) {
	t.Setenv("NETBANK_TEST_TO", "")
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	var given trial
	if _, err := Parse(Parser(&given, "trial", ""), []string{"copy", "--from", "a"}); err != nil {
		t.Fatal(err)
	}
	if c := given.Copy; c.From != filepath.Join(here, "a") || c.To != "" {
		t.Errorf("%+v", c)
	}
	if _, err := Parse(Parser(&given, "trial", ""), []string{"copy", "--from", ""}); err == nil || err.Error() != "--from: the name is empty; see `trial copy --help`" {
		t.Error(err)
	}
}
