package staging

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"netbank/internal/cli"
	"netbank/internal/exit"
)

func parseDrive(t *testing.T, args ...string) *Drive {
	t.Helper()
	var program struct {
		Drive Drive `cmd:""`
	}
	_, err := cli.Parse(cli.Parser(&program, "netbank-lab", ""), append([]string{"drive"}, args...))
	must(t, err)
	return &program.Drive
}

func TestDrive_TheFolderIsOptional(t *testing.T) {
	bank := t.TempDir()
	f := func(args []string, folder string, script ...string) {
		t.Helper()
		if d := parseDrive(t, args...); d.Dir != folder || !slices.Equal(d.Script, script) {
			t.Errorf("%q: the folder %q and the script %q", args, d.Dir, d.Script)
		}
	}
	f([]string{"--", "k6.sh"}, "", "k6.sh")
	f([]string{"--yes", "--", "./k6.sh", "-e", "--", "x"}, "", "./k6.sh", "-e", "--", "x")
	f([]string{"", "--", "k6.sh"}, "", "k6.sh")
	f([]string{"--", "", "k6.sh"}, "", "k6.sh")
	f([]string{bank, "--", "k6.sh", "-e"}, bank, "k6.sh", "-e")
	f([]string{"--", bank, "k6.sh"}, bank, "k6.sh")
	f([]string{bank, "k6.sh"}, bank, "k6.sh")
	f([]string{"/no/such/bank", "--", "k6.sh"}, "/no/such/bank", "k6.sh")
	f([]string{"/no/such/bank", "--out", "load"}, "/no/such/bank")
}

// The bank's folder does not exist, so each of these refusals comes before any look at the bank.
func TestDrive_RefusesBadFlagsFirst(t *testing.T) {
	dir := t.TempDir()
	out := filepath.Join(dir, "load")
	f := func(want string, args ...string) {
		t.Helper()
		err := parseDrive(t, append([]string{filepath.Join(dir, "bank")}, args...)...).Run()
		var said strings.Builder
		if code := cli.Exit("netbank-lab", err, &said); code != exit.CodeUsage || !strings.Contains(said.String(), want) {
			t.Errorf("%q: exit code %d, %s", args, code, &said)
		}
		wantFiles(t, dir)
	}
	f("a script or --out is missing")
	f("does not go with --out", "--out", out, "--", "true")
	f("name a file that you can write", "--out", out, "--json", filepath.Join(dir, "missing", "result.json"))
	f("standard output is the script's", "--out", out, "--json", "-")
	f("name a new or empty folder", "--out", os.Args[0])
}

func TestDrive_TheResultReplacesOnlyAnEarlierResult(t *testing.T) {
	f := func(content string, replaces bool) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "file")
		must(t, os.WriteFile(path, []byte(content), 0o600))
		if err := checkResultFile(path); (err == nil) != replaces {
			t.Errorf("%.40q: %v", content, err)
		}
		if after, err := os.ReadFile(path); string(after) != content {
			t.Errorf("the check has changed %.40q: %v", content, err)
		}
	}
	f("", true)
	f(`{"payments": 0, "paidPerSecond": 0}`, true)
	f("a key-encryption key\n", false)
	f(`{"customerURL": "https://pay.bank.example"}`, false)
	f(strings.Repeat(" ", resultBytesMax)+`{"paidPerSecond": 1}`, false)
}
