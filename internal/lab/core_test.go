package lab

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/demo"
)

func TestCoreFlagsReachEveryNodeOnlyWhenGiven(t *testing.T) {
	plain := Dev{DataDir: t.TempDir(), Nodes: 3, Workers: 1, NodePort: 7110}
	given := plain
	given.CoreDialect, given.CoreAcquirer, given.CoreTerminal, given.CoreAcceptor = "host.yaml", "0042", "T1", "WEB"
	given.CoreLimit, given.CoreConns = 3*time.Second, 2
	for _, m := range plain.members() {
		for _, want := range []string{"--core-dialect=host.yaml", "--core-acquirer=0042", "--core-terminal=T1", "--core-acceptor=WEB", "--core-timeout=3s", "--core-conns=2"} {
			if !slices.Contains(given.memberArgs(m, false), want) {
				t.Errorf("%s is run without %s", m.Name, want)
			}
			if flag, _, _ := strings.Cut(want, "="); strings.Contains(strings.Join(plain.memberArgs(m, false), " "), flag) {
				t.Errorf("%s is run with %s, which was not given", m.Name, flag)
			}
		}
	}
}

func TestRefundsAreOnForTheLabsCoresAndOffForOnesOwn(t *testing.T) {
	f := func(d Dev, want bool) {
		t.Helper()
		if args := d.connectorArgs(); slices.Contains(args, "--core-refunds=true") != want {
			t.Errorf("%q", args)
		}
	}
	f(Dev{}, true)
	f(Dev{Core: "postgres"}, true)
	f(Dev{OwnCore: true}, false)
	f(Dev{CoreURL: "http://127.0.0.1:9000"}, false)
	f(Dev{OwnCore: true, CoreRefunds: true}, true)
}

func TestContradictingCoreFlagsAreRefused(t *testing.T) {
	f := func(d Dev, want string) {
		t.Helper()
		if err := d.checkCore(); want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	f(Dev{}, "")
	f(Dev{CoreDialect: "host.yaml", OwnCore: true}, "")
	f(Dev{CoreDialect: "host.yaml"}, "needs --own-core")
	f(Dev{CoreDialect: "host.yaml", OwnCore: true, CoreURL: "http://127.0.0.1:9000"}, "leave out one")
	f(Dev{Core: "postgres", CoreURL: "http://127.0.0.1:9000"}, "leave out --own-core and --core-url")
	f(Dev{Core: "postgres", CoreModel: "fixed:5ms"}, "only for the simulated core")
	f(Dev{CorePin: "core.pem"}, "are for your own core")

	simulated, postgres := t.TempDir(), t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(simulated, SimulatedDir), 0o700), os.Mkdir(filepath.Join(postgres, postgresDir), 0o700)); err != nil {
		t.Fatal(err)
	}
	f(Dev{Core: "postgres", CoreModel: "ps", DataDir: postgres}, "")
	f(Dev{Core: "postgres", DataDir: simulated}, "--core simulated")
	f(Dev{DataDir: postgres}, "--core postgres")
}

func TestTheWelcomeSaysWhatIsRealAndWhatIsSimulated(t *testing.T) {
	f := func(d Dev, want string) {
		t.Helper()
		var text strings.Builder
		d.welcome(&text, make([]demo.Identity, 2))
		if !strings.Contains(strings.Join(strings.Fields(text.String()), " "), want) {
			t.Errorf("no %q in:\n%s", want, text.String())
		}
	}
	f(Dev{CoreModel: "ps"}, "ISO 8583 to the core. Simulated: the core banking system (ps), the shop")
	f(Dev{OwnCore: true}, "ISO 8583 to your core. Simulated: the shop")
	f(Dev{CoreURL: "http://127.0.0.1:9000"}, "JSON over HTTP to your core. Simulated: the shop")
	f(Dev{Core: "postgres"}, "its ledger in PostgreSQL. Simulated: the core's accounts and money, the shop")
}
