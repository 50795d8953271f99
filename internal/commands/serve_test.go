package commands

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"netbank/internal/agent/config"
	"netbank/internal/cli"
	"netbank/internal/exit"
)

const requiredKeys = "kek-file: kek\npartner-cert: p.pem\npartner-key: p-key.pem\npartner-ca: /etc/ca.pem\n"

// parseServe returns the configuration that `netbank serve` makes of a file in dir, if there is text, and of flags.
func parseServe(t testing.TB, dir, text string, flags ...string) (config.Config, error) {
	t.Helper()
	args := append([]string{"serve"}, flags...)
	if text != "" {
		path := filepath.Join(dir, "netbank.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, "--config", path)
	}
	var p Program
	_, err := cli.Parse(cli.Parser(&p, "netbank", "", kong.Writers(io.Discard, io.Discard)), args)
	return p.Serve.Node.Config, err
}

func TestAFileMeansWhatItsFlagsMean(t *testing.T) {
	dir := t.TempDir()
	f := func(text string, flags ...string) {
		t.Helper()
		flags = append([]string{"--kek-file=DIR/kek", "--partner-cert=DIR/p.pem", "--partner-key=DIR/p-key.pem", "--partner-ca=/etc/ca.pem"}, flags...)
		for i := range flags {
			flags[i] = strings.ReplaceAll(flags[i], "DIR", dir)
		}
		want, err := parseServe(t, dir, "", flags...)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(text, "kek") && !strings.Contains(text, "\x00") {
			text = requiredKeys + text
		}
		if got, err := parseServe(t, dir, text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v\n got %+v\nwant %+v", text, err, got, want)
		}
	}
	f("core-seats: 12 #13 before\ndrain-notice: 1m\nno-line: yes\ncore-fixed: Off", "--core-seats=12", "--drain-notice=1m", "--no-line")
	f("core-seats:\t'12'\nsnapshot-bytes: 67_108_865", "--core-seats=12", "--snapshot-bytes=67108865")
	f("core-limit: 5s", "--core-timeout=5s")
	for _, text := range []string{"00012345", "0o17", "1_000", "1.10", "1e3", "+8610", "no", "off", "True", ".inf", "12:30", "2010-11-11", "A#1", "O'Neil & Sons"} {
		f("core-acquirer: "+text+" # a comment, #2", "--core-acquirer="+text)
	}
	f("bank-name: 'Bank #1'\ncore-terminal: !!str 007", "--bank-name=Bank #1", "--core-terminal=007")
	f("bank-name: >\n  The\n  Bank\n", "--bank-name=The Bank")
	f("customer-addr: :8080\npartner-addr: '[::]:8443'", "--customer-addr=:8080", "--partner-addr=[::]:8443")
	for _, list := range []string{"[a:1, b:2]", "\n- a:1\n- b:2", "\n  - a:1 # first\n\n  - 'b:2'", "a:1,b:2", "a:1, b:2"} {
		f("join: "+list, "--join=a:1,b:2")
	}
	f("totp-max: []", "--totp-max=")
	f("data-dir: ../data\nsupport-token-file: ''", "--data-dir="+filepath.Dir(dir)+"/data")
	f("customer-cert: &c tls/c.pem\noperator-cert: *c", "--customer-cert=DIR/tls/c.pem", "--operator-cert=DIR/tls/c.pem")
	f("core-dialect: core.yaml", "--core-dialect=DIR/core.yaml")
	f("core-dialect: netbank", "--core-dialect=netbank")
	f("scale-exec: ./standby {verb} a/b\ntraffic: ['hook=bin/steer a,b', hook=steer, 'haproxy=unix:/run/a']",
		"--scale-exec=DIR/standby {verb} a/b", "--traffic=hook=DIR/bin/steer a,b", "--traffic=hook=steer", "--traffic=haproxy=unix:/run/a")
	f("%YAML 1.2\n---\n" + requiredKeys + "...\n")
	f("# a node\n---\n" + requiredKeys + "---\n# nothing more\n")
	f(`{"kek-file": "kek", "partner-cert": "p.pem", "partner-key": "p-key.pem", "partner-ca": "/etc/ca.pem", "core-seats": 3}`, "--core-seats=3")
	for _, e := range []encoding.Encoding{
		unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		text, _ := e.NewEncoder().String(strings.ReplaceAll(requiredKeys+"# 注释\nbank-name: 示范银行\n", "\n", "\r\n"))
		f(text, "--bank-name=示范银行")
	}
}

func TestFlagsWinOverTheFile(t *testing.T) {
	t.Setenv("NETBANK_OPERATOR_CA", "/for/commands/only")
	c, err := parseServe(t, t.TempDir(), requiredKeys+"no-line: true\njoin: [a:1, b:2]\ncore-seats: 3\ncore-timeout: 3s\ndata-dir: data\nproxy-from: [10.0.0.1]\ncore-conns: 2",
		"--no-line=false", "--join=c:3", "--core-seats=64", "--core-limit=4s", "--data-dir=here", "--proxy-from=")
	if got := fmt.Sprintln(c.NoLine, c.Join, c.CoreSeats, c.CoreLimit, c.DataDir, c.ProxyFrom, c.CoreConns, c.OperatorCA == ""); err != nil || got != "false [c:3] 64 4s here [] 2 true\n" {
		t.Errorf("%s, %v", got, err)
	}
}

func TestMistakesInTheFileAreNamedWithTheirLine(t *testing.T) {
	dir := t.TempDir()
	f := func(text string, want ...string) {
		t.Helper()
		_, err := parseServe(t, dir, requiredKeys+text)
		for _, w := range want {
			if cli.Code(err) != exit.CodeUsage || !strings.Contains(err.Error(), w) {
				t.Errorf("%q: %v, want %q", text, err, w)
			}
		}
	}
	for wrong, right := range map[string]string{
		"data_dir": "data-dir", "dataDir": "data-dir", "--data-dir": "data-dir", "core-seat": "core-seats", "custmer-ulr": "customer-url", "timeout": "core-timeout",
		"partner-cert-file": "partner-cert", "operator-token": "operator-token-file", "customer-address": "customer-addr",
	} {
		f(wrong+": x", "netbank.yaml, line 5: unknown key", "known key is "+right+";")
	}
	f("core:\n  addr: a:1", "line 5", "no sections", "core-addr")
	f("config: other.yaml", "cannot include")
	f("kek-file: other", "line 5: kek-file is already set in line 1")
	f("core-limit: 1s\ncore-timeout: 2s", "line 6: core-timeout is already set in line 5")
	f("core-seats: 010\ndrain-notice: 5\nno-line: maybe", `line 5: core-seats is "010"`, `line 6: drain-notice is "5"`, `line 7: no-line is "maybe"; write true or false`)
	f("core-seats: 99999999999999999999", "line 5", "99999999999999999999")
	f("bank-name: #c00\ncore-seats: 3", "line 5", `write "#c00"`)
	f("bank-name: Bank #1", "line 5", "#1 begins a comment")
	f("bank-name:", "line 5", "no value")
	f("bank-name: null", "line 5", "no value")
	f("bank-name: “Bank”", "line 5", "typographic")
	f("bank-name: [a]", "line 5", "one value")
	f("bank-name: !bank x", "line 5", "tag")
	f("bank-name: A: B", "line 5", "quotes")
	f("bank-name: \"open\ncore-seats: 3", "line 5", "YAML")
	f("data-dir: \"C:\\new\"", "line 5", "control character")
	f("data-dir: ${STATE}/data", "line 5", "environment variables")
	f("customer-addr: [::]:8080", "line 5", "quotes")
	f("join:\n\t- a:1", "line 6", "tab")
	f("join:\n  - a:1\n  -\n", "line 5", "item 2")
	f("totp-max:\n  CNY: 5", "line 5", "write a list")
	f("  core-seats: 3", "line ", "indentation")
	f("core-seats:3", "line 5", "colon and a blank")
	f("core-seats：3", "line 5", "colon and a blank")
	f("core-seats = 3", "line 5", "colon and a blank")
	f("---\ncore-seats: 3", "line 5", "second document")
	f("--- {core-seats: 3}", "line 5", "second document")
	f("proxy-from: "+strings.Repeat("[", 32_000)+strings.Repeat("]", 32_000), "line 5", "more than 8 levels")
	f(strings.Repeat("#", 70_000), "more than 65536 bytes")
	for _, name := range []string{"Société Générale", "Crédit Agricole", "Größe Bank"} {
		text, _ := charmap.Windows1252.NewEncoder().String("bank-name: " + name)
		f(text, "UTF-8")
	}
	gbk, _ := simplifiedchinese.GBK.NewEncoder().String("# 注释")
	f(gbk, "line 5", "not UTF-8; save the file in UTF-8")
	if _, err := parseServe(t, dir, "# empty"); err == nil || !strings.Contains(err.Error(), "netbank.yaml: kek-file is missing") {
		t.Error(err)
	}
}

func FuzzConfigurationFile(f *testing.F) {
	f.Add("join: [a, &b c, *b]\nbank-name: >\n x\n? y\n: z")
	f.Add("core-seats: !!str 1 #2\n--- \n")
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := parseServe(t, dir, requiredKeys+text); err != nil && !strings.Contains(err.Error(), "netbank.yaml") {
			t.Errorf("the error does not name the file: %v", err)
		}
	})
}

func TestSeatsThatAreGivenAreToldFromTheDefault(t *testing.T) {
	f := func(want bool, text string, flags ...string) {
		t.Helper()
		if c, err := parseServe(t, t.TempDir(), requiredKeys+text, flags...); err != nil || c.CoreSeatsDefault != want {
			t.Errorf("the default is used: %v (%v)", c.CoreSeatsDefault, err)
		}
	}
	f(true, "")
	f(false, "core-seats: 64")
	f(false, "", "--core-seats=64")
}
