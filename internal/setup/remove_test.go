package setup

import (
	"io"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

func TestRemove_LeavesNoTraceOfOneStandbyAndKeepsTheOthers(t *testing.T) {
	b := newBankFolder(t, threeHosts+" --standby=10.0.0.21,10.0.0.210,fd00::7,reserve.example")
	b.run("--renew")
	f := func(host, trace, targets string) {
		t.Helper()
		b.run("--remove=" + host)
		b.has("printed", "!Note:")
		b.has(prometheusFile, targets)
		delete(b.files, "README.txt") // what the first run has printed
		for name, text := range b.files {
			if name != "printed" && !strings.HasPrefix(name, replacedFolder) && regexp.MustCompile(trace).MatchString(name+"\n"+string(text)) {
				t.Errorf("%s still has %s", name, host)
			}
		}
	}
	f("[FD00:0::7]", `fd00[:_]`, "['10.0.0.21:9090', '10.0.0.210:9090', 'reserve.example:9090']")
	f("Reserve.Example.", `reserve\.example`, "['10.0.0.21:9090', '10.0.0.210:9090']")
	f("10.0.0.21", `10\.0\.0\.21\b`, "['10.0.0.210:9090']")
	b.has(haproxyFile, "10.0.0.210:8080", "10.0.0.210:8443")
	f("10.0.0.210", `10\.0\.0\.210`, "!role: standby")
	b.run("--standby=10.0.0.21")
	b.has(haproxyFile, "10.0.0.21:8080")
}

func TestRemove_NamesTheSecretsThatTheSettingsName(t *testing.T) {
	b := newBankFolder(t, threeHosts+" --standby=10.0.0.21")
	const name = "workers/10.0.0.21/" + NodeFile
	b.save(name, without(string(b.files[name]), "data-dir")+"risk-token-file: /srv/risk.token\ncore-api-key-file: api\ndata-dir: /srv/bank worker\n")
	b.save(prometheusFile, "# moved to another file\n")
	b.run("--remove=10.0.0.21")
	for _, file := range []string{"kek", tokenFile, "operator-key.pem", "partner-key.pem", "api"} {
		b.has("printed", "rm -f /etc/netbank/"+file+" /etc/netbank/"+file+".~*~\n")
	}
	b.has("printed", "rm -f /srv/risk.token ", "rm -rf '/srv/bank worker'\n", "!-ca.pem", "!/true", "Note: "+prometheusFile)
}

func TestRemove_OnLoopbackFreesANumberAndItsPorts(t *testing.T) {
	b := newBankFolder(t, "--first-port=20000 --standby=localhost,localhost")
	b.run("--remove=localhost-1")
	b.run("--standby=localhost,127.0.0.1")
	for folder, port := range map[string]string{"localhost-1": "20030", "localhost-2": "20040", "127.0.0.1-3": "20050"} {
		b.has("workers/"+folder+"/"+NodeFile, ":"+port)
		b.has(haproxyFile, ":"+port)
	}
	b.run("--remove=127.0.0.1-3")
	b.has(haproxyFile, "!:20050")
}

func TestRemove_RefusesAnythingButOneStandby(t *testing.T) {
	f := func(bank, flags, want string) {
		t.Helper()
		b := newBankFolder(t, bank)
		before := filesOf(t, b.dir)
		err := Write(options(t, append(strings.Fields(flags), "--dir", b.dir)...), io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) || !reflect.DeepEqual(before, filesOf(t, b.dir)) {
			t.Errorf("%s: %v, want %q and no change", flags, err, want)
		}
	}
	f("--hosts=a --standby=b", "--remove=a", "is a coordinator")
	f("--hosts=a --standby=b,c", "--remove=../ca", "standby workers: b, c")
	f("--hosts=a --standby=b", "--remove=b --standby=c", "takes no other flag")
	f("--hosts=a", "--remove=b", "has no standby workers")
	f("--standby=localhost,localhost", "--remove=localhost", "localhost-1, localhost-2")
}
