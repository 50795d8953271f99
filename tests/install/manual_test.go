//go:build install

package install

import (
	"os"
	"slices"
	"strings"
	"testing"

	"netbank/tests/long"
	"netbank/tests/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Test(m)) }

const (
	readme     = "README.md"
	installing = "docs/install.md"
	backup     = "docs/backup.md"
	byHand     = "docs/manual-setup.md"
	partners   = "docs/partners.md"
	sandbox    = "docs/partner-guide.md"
	console    = "docs/console.md"
	waiting    = "docs/waiting-room.md"
	imports    = "docs/imports.md"
	customers  = "docs/customers.md"
)

// step is the examples under a heading of a page, or else a command for what happens around the reader.
type step struct {
	page, heading string
	replace       []string // pairs of texts, where the page says to change a command
	command       string
}

func section(page, heading string, replace ...string) step {
	return step{page: page, heading: heading, replace: replace}
}

func happens(command string) step { return step{command: command} }

// scenario is the function of that name in a lab's file scenario.
func scenario(name string) step { return happens("scenario " + strings.ReplaceAll(name, " ", "_")) }

var (
	// checkout is one whose programs are built.
	checkout = happens(`ln -s "$source"/{Makefile,LICENSE,*.md,bench,deploy,docs} . && ln -s /run/programs bin && make() { command make -o build "$@"; }`)
	ctrlC    = happens(`for job in $(jobs -p); do kill -- -$job; while kill -0 -- -$job; do sleep 0.1; done; done; wait`)

	// installed is a bank on three machines behind HAProxy, with the simulated core in place of the bank's.
	installed = []step{
		happens(`PATH=/run/programs:$PATH; network 10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.4 10.0.0.11 10.0.0.12 10.0.0.21 10.0.0.22`),
		happens(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=core -addext subjectAltName=DNS:core.bank.example \
			-keyout core-key.pem -out core.pem && echo '{"number":"6222000000000000001","currency":"CNY","balanceMinor":10000}' >accounts`),
		happens(`netbank-lab core --dir core --addr 10.0.0.100:8583 --cert core.pem --key core-key.pem --accounts accounts &`),
		section(installing, "2. Write the bank's files"),
		section(installing, "3. Start the nodes"),
		section(installing, "4. Make a test payment"),
	}
)

// underLoad is the story that allows no failed request. It runs alone, because sign-ins have the lowest priority.
const underLoad = "standby workers"

var stories = map[string][]step{
	"the demo": {
		checkout, section(readme, "Run it"), section(readme, "Add workers"), ctrlC,
		section(readme, "Wait in line"), ctrlC,
		section(readme, "Run a cluster"), happens(`bin/netbank-lab node list && bin/netbank-lab pay`),
	},
	"a partner": {
		checkout, section(readme, "Run it"), section(sandbox, "Make a first payment"), section(sandbox, "Listen for webhooks"),
		section(sandbox, "Confirm without a browser"), section(sandbox, "Verify the webhook"), section(sandbox, "Refund and cancel"),
		happens(`kill %% && { wait $!; cd ../..; }`), section(sandbox, "Run the example partner"),
	},
	"a new partner of an installed bank": slices.Concat(installed, []step{
		happens(`echo 10.0.0.10 pay.bank.example >hosts && mount --bind hosts /etc/hosts`),
		section(partners, "1. Get the partner's certificates"), section(partners, "2. Trust its authority"),
		section(partners, "3. Import the partner"), section(partners, "4. Make the first call"),
	}),
	"a line": {
		checkout, section(waiting, "Make a line to practise on"),
		happens(`until netbank status | grep -q 'active: 4[5-9][0-9] waiting'; do sleep 0.5; done`), // the crowd has come
		section(waiting, "Find out why customers wait"), section(waiting, "What the customer sees"), section(waiting, "JSON for apps"),
		section(waiting, "Publish a notice"), section(waiting, "The longest wait", "--yes", "--yes && "+turnedAway),
		section(waiting, "Who goes first"), section(waiting, "Identity provider"),
	},
	"nightly files": {
		checkout, section(readme, "Install"), section(imports, "Import partners and customers"), section(imports, "Partners"),
		section(imports, "A revoked credential never returns"), section(imports, "A phone number is in doubt"), section(imports, "Protected credentials"),
		section(imports, "Same person or another"), section(imports, "Wider access is reported"), section(imports, "Bring existing agreements"),
		section(imports, "Passwords from another system"), section(imports, "Approve an import"), section(imports, "Compare a request with the bank's export"),
	},
	"a customer calls": {
		checkout, section(readme, "Install"), section(imports, "Import partners and customers"),
		// Only the test customer has paid.
		section(customers, "What happened to a payment?", "wang", "$(jq -r .username bank/test/customer.ndjson)"),
		section(customers, "The customer has forgotten the password"), section(customers, "Lock a customer out"), section(customers, "Recover from a theft"),
	},
	"one machine loses its journals": {
		checkout, section(readme, "Install"), happens(archived), section(backup, "Practise on one machine"),
	},
	"every disk is lost": slices.Concat(installed, []step{
		section(installing, "5. Send alerts to the bank's Alertmanager"),
		// The bank's job is added a second time, as another bank's would be.
		happens(`cp -r bank/prometheus merged && cp -r bank/prometheus merged/staging && grep '^ *sed .*scrape_configs' "$source/docs/monitoring.md" | sh >>merged/prometheus.yml`),
		happens(`grep -q 'key_file: staging/' merged/prometheus.yml && promtool check config merged/prometheus.yml`),
		happens(`sed 's/"id":[0-9]*/"id":1001/; s/"test-[a-z0-9]*"/"wang"/' bank/test/customer.ndjson >wang.ndjson`),
		happens(`netbank customers import wang.ndjson --reason test`),
		section(installing, "6. Open the bank"), happens(archived),
		section(backup, "Before anything fails"), section(backup, "Practise a restore"),
		// The archive is behind: it lacks a payment and a block.
		happens(`until rm -rf behind && cp -a /run/shared/netbank-archive behind; do :; done`),
		happens(`netbank-lab pay bank && netbank customers block wang --reason theft --yes && netbank events >events.ndjson`),
		happens(`wipe 10.0.0.1 && wipe 10.0.0.2 && wipe 10.0.0.3 /var/lib/netbank`),
		happens(`rm -r /run/shared/netbank-archive && cp -a behind /run/shared/netbank-archive`),
		section(backup, "1. Stop the old bank"), section(backup, "2. Prepare the first machine"), section(backup, "3. Restore the journal"),
		section(backup, "4. Start the first node"), section(backup, "5. Add the other coordinators"), section(backup, "6. Repeat what was lost"),
		// The core's file, which is exported after the gap.
		happens(`until [[ $(date +%FT%T) > $(netbank hold show | grep -oP -- '--to \K.{19}') ]]; do sleep 0.2; done`),
		happens(`jq -rs '"reference,amount,currency,state,payment id",
			(.[] | select(.type == "payment.settled") | "\(.reference),0.01,CNY,debited,\(.payment)")' events.ndjson >core.csv`),
		section(backup, "7. Reconcile and end the hold"), section(backup, "8. Open the bank again"),
	}),
	underLoad: slices.Concat(installed, []step{
		section(installing, "6. Open the bank"), section(installing, "7. Add standby workers"), section(installing, "Try them"), section(console, "The console"),
		happens(`NETBANK_TEST_CONSOLE=$(grep -ho 'http://.*\.localhost.*' .output-*) NETBANK_PROGRAMS=/run/programs "$tests" -test.run TestStandbys -test.v | tee standbys.log`),
		happens(`grep -q -- '--- PASS' standbys.log`),
		section(byHand, "Give up a standby worker"),
		happens(`grep -h '^    rm -' .output-* | ssh 10.0.0.22 sh -e`),
		happens(`ssh 10.0.0.22 "! grep -rF -e 'PRIVATE KEY' -e '$(tail -1 bank/ca/kek)' -e $(cat bank/operator/operator.token) /etc/netbank /var/lib/netbank"`),
		happens(`until [ "$(netbank cluster status | grep -cE '^[0-9]+ +worker')" = 1 ]; do sleep 0.2; done; netbank-lab pay bank`),
	}),
}

// furtherStories vary those above. CI has no time for them.
var furtherStories = map[string][]step{
	"a new partner on one machine": {
		checkout, section(readme, "Install"), section(partners, "1. Get the partner's certificates"),
		section(partners, "2. Trust its authority", "sh bank/deploy.sh", "sleep 10", deployed, ""),
		section(partners, "3. Import the partner"), section(partners, "4. Make the first call", "pay.bank.example", "localhost"),
	},
	"the whole cluster stops": slices.Concat(installed, []step{
		section(installing, "7. Add standby workers"), section(installing, "Stop the cluster"), section(installing, "Start the cluster"),
	}),
	"the quorum is lost": slices.Concat(installed, []step{
		section(installing, "Change a setting later"),
		happens(`wipe 10.0.0.2 && wipe 10.0.0.3`),
		section(backup, "The quorum is lost"),
		section(backup, "1. Stop the old bank", "10.0.0.3", "10.0.0.1"),
		section(backup, "3. Restore the journal", "/mnt/netbank-archive", "/var/lib/netbank/last.backup"),
		section(backup, "4. Start the first node"), section(backup, "If the hold does not end"), section(backup, "8. Open the bank again"),
	}),
	"the first machine gets another address": slices.Concat(installed, []step{
		happens(archived), happens(`wipe 10.0.0.1 && wipe 10.0.0.2 && wipe 10.0.0.3 /var/lib/netbank`),
		section(backup, "1. Stop the old bank"), section(byHand, "Restore at another address"),
		section(backup, "2. Prepare the first machine", "10.0.0.1", "10.0.0.4"), section(backup, "3. Restore the journal", "10.0.0.1", "10.0.0.4"),
		section(backup, "4. Start the first node", "10.0.0.1", "10.0.0.4"), section(byHand, "Wait for the new address"),
		section(backup, "5. Add the other coordinators"), section(backup, "If the hold does not end"),
		section(backup, "8. Open the bank again", "ssh 10.0.0.11 sudo systemctl start haproxy", "sh bank/deploy.sh haproxy"),
	}),
}

// turnedAway waits until a new customer gets no place. Pages learn of a longest wait only with the leader's next forecast.
const turnedAway = `until netbank-lab pay data/line --link >link.txt & sleep 1; place | grep -q line-too-long; do :; done`

// deployed is what docs/partners.md shows of deploy.sh, which a bank on one machine does not have.
const deployed = "10.0.0.1: netbank-coordinator.service needs a restart for: partners-ca.pem\n…\n10.0.0.3: the node is ready"

// archived waits until the archive has all that has happened.
const archived = `. bank/operator/env; now=$(date +%FT%T); until [[ $(netbank archive status | grep -oP 'would reach \K.{19}') > $now ]]; do sleep 0.2; done`

func TestManual_CommandsPrintWhatThePagesShow(t *testing.T) { playAll(t, stories) }

func TestManual_CommandsOfFurtherStoriesPrintWhatThePagesShow(t *testing.T) {
	long.Only(t)
	playAll(t, furtherStories)
}

func playAll(t *testing.T, all map[string][]step) {
	need(t, "haproxy", "promtool", "openssl", "python3")
	for name, story := range all {
		t.Run(name, func(t *testing.T) {
			if name != underLoad {
				t.Parallel()
			}
			newReader(t).play(story)
		})
	}
}

func (r *reader) play(story []step) {
	for _, s := range story {
		if s.command != "" {
			r.do(s.command)
			continue
		}
		for _, e := range under(r.T, s.page, s.heading) {
			changed := strings.NewReplacer(s.replace...).Replace
			e.command, e.shown = changed(e.command), strings.Split(changed(strings.Join(e.shown, "\n")), "\n")
			r.follow(e)
		}
	}
}

func under(t *testing.T, page, heading string) []example {
	t.Helper()
	found := slices.DeleteFunc(examples(t, page), func(e example) bool { return e.heading != heading })
	if len(found) == 0 {
		t.Fatalf("%s has no commands under %q", page, heading)
	}
	return found
}

func TestManual_EveryExampleIsRun(t *testing.T) {
	run := map[[2]string]bool{{installing, trial}: true} // by TestFromAClone
	for _, all := range []map[string][]step{stories, furtherStories} {
		for _, story := range all {
			for _, s := range story {
				run[[2]string{s.page, s.heading}] = true
			}
		}
	}
	for _, page := range []string{readme, installing, backup, byHand, partners, sandbox, console, waiting, imports, customers} {
		for _, e := range examples(t, page) {
			if !run[[2]string{page, e.heading}] {
				t.Errorf("%s, %q: no story runs %s", page, e.heading, e.command)
			}
		}
	}
}
