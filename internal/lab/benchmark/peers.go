package benchmark

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"text/template"

	"netbank/bench/scenario"
	"netbank/core-adapter/postgres"
	"netbank/internal/lab"
)

// PeerFlags are the flags of the comparisons with other products.
type PeerFlags struct {
	Peers       []string `help:"Measure only these peers: haproxy, envoy, keycloak; or none. Default: all of the scenario, but none in book-later." group:"peers-overload, peers-sign-in, book-later:"`
	Core        string   `help:"The core behind the bank: flat, knee, five-calls, twenty-servers, postgres (must be installed), or simulated (as defined by the scenario and --core-model)." enum:"simulated,postgres,flat,knee,five-calls,twenty-servers" default:"simulated" group:"overload, peers-overload:"`
	Arm         string   `help:"Measure only this arm: netbank, haproxy-knee, haproxy-queue, haproxy-high, haproxy-low or envoy." group:"peers-overload:"`
	HistoryRows int      `help:"Rows that PostgreSQL reads for each debit, which lowers its peak. 0: a million." group:"overload, peers-overload:"`
	HAProxy     string   `name:"haproxy" help:"The program of HAProxy. Default: haproxy in the PATH." type:"path" group:"peers-overload:"`
	Envoy       string   `help:"The program of Envoy. Default: envoy in the PATH." type:"path" group:"peers-overload:"`
	Keycloak    string   `help:"The program of Keycloak. Default: kc.sh in the PATH." type:"path" group:"peers-sign-in:"`
}

func (f *PeerFlags) options() scenario.PeerOptions {
	o := scenario.PeerOptions{Peers: f.Peers, Only: f.Arm, Postgres: f.Core == "postgres", HistoryRows: f.HistoryRows}
	if slices.Equal(f.Peers, []string{"none"}) {
		o.Peers = []string{}
	}
	return o
}

// find returns the program of each peer of a run. One that is missing is an error.
func (f *PeerFlags) find(o scenario.PeerOptions) (programs map[string]string, err error) {
	const script = "`bench/install-peers DIR`, and put DIR/bin in the PATH"
	programs = map[string]string{}
	var missing []error
	for _, peer := range o.Peers {
		program, install := cmp.Or(f.HAProxy, "haproxy"), "`sudo apt-get install haproxy`"
		switch peer {
		case scenario.Envoy:
			program, install = cmp.Or(f.Envoy, "envoy"), script
		case scenario.Keycloak:
			program, install = cmp.Or(f.Keycloak, "kc.sh"), script
		}
		if programs[peer], err = exec.LookPath(program); err != nil {
			missing = append(missing, fmt.Errorf("the peer %s is missing (%w); run %s, or name its program with --%[1]s, or leave it out with --peers", peer, err, install))
		}
	}
	if o.Postgres {
		missing = append(missing, postgres.CheckInstalled())
		if o.HistoryRows < 1 || o.HistoryRows > postgres.HistoryRowsMax {
			missing = append(missing, fmt.Errorf("--history-rows is %d; it must be 1 to %d", o.HistoryRows, postgres.HistoryRowsMax))
		}
	}
	return programs, errors.Join(missing...)
}

// preparePeers prepares the rig for the peers and the core of a run, and returns notes for its report.
func (r *rig) preparePeers(ctx context.Context, f *PeerFlags, o scenario.PeerOptions) (notes []string, err error) {
	if r.peers, err = f.find(o); err != nil {
		return nil, err
	}
	for _, peer := range o.Peers {
		notes = append(notes, fmt.Sprintf("The version of %s is %s.", peer, versionOf(ctx, peer, r.peers[peer])))
	}
	if o.Postgres {
		notes = append(notes, r.separateCore())
	}
	if r.peers[scenario.HAProxy]+r.peers[scenario.Envoy] != "" {
		// Hashes at the lowest priority would hold customers back before they reach a proxy's limit.
		err = os.Setenv("NETBANK_LAB_SAME_PRIORITY", "true")
	}
	return notes, err
}

var versionNumber = regexp.MustCompile(`\d+\.\d+\.\d+`)

// versionOf returns the version that a peer's program prints.
func versionOf(ctx context.Context, peer, program string) string {
	flag := "--version"
	if peer == scenario.HAProxy {
		flag = "-v"
	}
	said, _ := exec.CommandContext(ctx, program, flag).Output()
	return cmp.Or(string(versionNumber.Find(said)), "unknown")
}

//go:embed proxies
var proxyFiles embed.FS

// proxyConnections is how many customers a proxy serves at once. With as many to the bank, it needs 16,000 open files.
const proxyConnections = 8000

// proxyCommand writes the configuration of a proxy in front of the bank, and returns its command.
func (r *rig) proxyCommand(d *lab.Dev, p scenario.Proxy) ([]string, error) {
	name := "haproxy.cfg"
	if p.Peer == scenario.Envoy {
		name = "envoy.yaml"
	}
	var text bytes.Buffer
	if err := template.Must(template.ParseFS(proxyFiles, "proxies/"+name)).Execute(&text, struct {
		Listen, Bank         netip.AddrPort
		MaxConn, Connections int
		Queues               bool
	}{netip.MustParseAddrPort(d.CustomerAddr), netip.MustParseAddrPort(d.BehindAddr), p.MaxConn, proxyConnections, p.Queues}); err != nil {
		return nil, fmt.Errorf("benchmark: %w", err)
	}
	file := filepath.Join(d.DataDir, name)
	command := []string{r.peers[p.Peer], "-db", "-f", file}
	if p.Peer == scenario.Envoy {
		command = []string{r.peers[p.Peer], "--config-path", file, "--disable-hot-restart", "--log-level", "warn", "--concurrency", strconv.Itoa(runtime.GOMAXPROCS(0))}
	}
	return command, os.WriteFile(file, text.Bytes(), 0o600)
}
