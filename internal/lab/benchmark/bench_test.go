//go:build benchmarks

package benchmark

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"netbank/bench/people"
	"netbank/bench/report"
	"netbank/tests/long"
	"netbank/tests/programs"
)

// frontVariable makes this test program a front: a proxy as --front starts one.
const frontVariable = "NETBANK_TEST_FRONT"

func TestMain(m *testing.M) {
	if os.Getenv(frontVariable) != "" {
		os.Exit(front(os.Args[1:]))
	}
	os.Exit(programs.Test(m))
}

// front proxies from --listen to --bank, and refuses every second confirmation.
func front(args []string) int {
	if len(args) != 4 || args[0] != "--listen" || args[2] != "--bank" {
		fmt.Fprintln(os.Stderr, "a front was given", args)
		return 64
	}
	bank := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: args[3]})
	var confirmations atomic.Int64
	fmt.Fprintln(os.Stderr, http.ListenAndServe(args[1], http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/code") && confirmations.Add(1)%2 == 0 {
			http.Error(w, "busy", http.StatusServiceUnavailable)
			return
		}
		bank.ServeHTTP(w, r)
	})))
	return 1
}

// measured runs a scenario as short as it goes, and gives its result when it counts.
func measured(t *testing.T, args ...string) *report.Result {
	t.Helper()
	dir := t.TempDir()
	cmd := exec.Command(programs.Lab, append([]string{"bench"}, append(args, "--seed", "9", "--out", filepath.Join(dir, "results"), "--data-dir", filepath.Join(dir, "data"), "--json")...)...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v: %v\n%s", args, err, stderr.String())
	}
	valid(t, stdout.Bytes())
	r := new(report.Result)
	if err := json.Unmarshal(stdout.Bytes(), r); err != nil {
		t.Fatal(err)
	}
	if err := r.Err(); err != nil {
		t.Error(err)
	}
	return r
}

// A leader is killed, then every node is restarted and one replaced, with the real programs. What is looked at is
// whether everybody who confirmed knows what became of it, never how long it took.
func TestFailoverAndRollingMeasureARealCluster(t *testing.T) {
	f := func(done int, args ...string) {
		t.Helper()
		r := measured(t, append(args, "--rate", "20", "--customers", "1500", "--connections", "64")...)
		p := r.Phase(r.Scenario)
		if p == nil || p.Completed == 0 || p.Offered != p.Completed+p.Refused+p.Reasons[people.ReasonRejected] { // a busy machine refuses sign-ins
			t.Errorf("%v: %+v", args, p)
		}
		if len(r.Disturbances) != done {
			t.Errorf("%v: %+v", args, r.Disturbances)
		}
		for _, d := range r.Disturbances {
			if d.Confirmations == 0 || d.Unanswered != 0 || d.Node == "" {
				t.Errorf("%v: %+v; notes %q", args, d, r.Notes)
			}
		}
		if a := r.Audit; a == nil || a.Settled == 0 || a.Debited != a.Settled || a.FindingsCount != 0 {
			t.Errorf("%v: audit %+v", args, a)
		}
	}
	f(1, "failover", "--kills", "1", "--seconds", "8")
	f(6, "rolling", "--seconds", "4")
}

// Four banks are audited. How long anybody waits is not looked at.
func TestFairLineMeasuresEachSaleAtItsOwnBank(t *testing.T) {
	r := measured(t, "fair-line", "--short")
	for _, group := range []string{"sale", "small-partner", "better-tier"} {
		if p := r.Phase("fair-" + group); p == nil || p.Offered == 0 {
			t.Errorf("%s: %+v", group, p)
		}
	}
	if len(r.Headlines) != 11 || len(r.Audits) != 4 {
		t.Errorf("headlines %+v, audits %+v", r.Headlines, r.Audits)
	}
	for _, a := range r.Audits {
		if a.Report.Payments == 0 || a.Report.Debited != a.Report.Settled || a.Report.FindingsCount != 0 {
			t.Errorf("%s: audit %+v", a.Of, a.Report)
		}
	}
}

// Seven banks run at once and are audited. Whether a target is met is not looked at.
func TestBookLaterAcceptsOnlyThePaymentsWithBookBy(t *testing.T) {
	long.Only(t)
	r := measured(t, "book-later", "--short")
	if len(r.Headlines) != 13 || len(r.Audits) != 7 {
		t.Errorf("headlines %+v, audits %+v", r.Headlines, r.Audits)
	}
	for _, a := range r.Audits {
		p := r.Phase(a.Of)
		with := strings.HasSuffix(a.Of, "-with-bookBy")
		if (len(a.Report.Accepted) > 0) != with || (p.BookLater != nil) != with || a.Report.Settled == 0 {
			t.Errorf("%s: audit %+v, drawn %+v", a.Of, a.Report, p.BookLater)
		}
	}
	for _, name := range []string{"idle", "sale-without"} {
		if got, want := r.Phase(name).Offered, r.Phase("sale-with-bookBy").Offered; got != want {
			t.Errorf("%s has %d customers, want the sale's %d", name, got, want)
		}
	}
}

func TestBookLaterSendsTheSameSaleToABankBehindHAProxy(t *testing.T) {
	long.Only(t)
	r := measured(t, "book-later", "--short", "--peers", "haproxy")
	if len(r.Headlines) != 14 || len(r.Audits) != 8 {
		t.Fatalf("headlines %+v, audits %+v", r.Headlines, r.Audits)
	}
	proxied := r.Audits[7]
	if proxied.Of != "sale-haproxy" || len(proxied.Report.Accepted) > 0 || proxied.Report.Settled == 0 {
		t.Errorf("%s: audit %+v", proxied.Of, proxied.Report)
	}
	p := r.Phase("sale-haproxy")
	if want := r.Phase("sale-with-bookBy").Offered; p.Offered != want || p.BookLater != nil {
		t.Errorf("%d customers, want the sale's %d; drawn %+v", p.Offered, want, p.BookLater)
	}
}

// Mandates are imported, and debited at one node and at three. The three have an archive and the bank's limits.
func TestThroughputExpressMeasuresDebitsBesideAHelloWorld(t *testing.T) {
	f := func(nodes string, phases ...string) *report.Result {
		t.Helper()
		r := measured(t, "throughput-express", "--nodes", nodes, "--seconds", "1", "--customers", "100", "--connections", "6")
		made := int64(0)
		for _, name := range phases {
			p := r.Phase(name)
			if p == nil || p.Completed == 0 || p.Baseline == nil || p.Baseline.Ratio <= 0 || p.SustainedPerSecond <= 0 {
				t.Fatalf("%s nodes, phase %s: %+v", nodes, name, p)
			}
			made += p.Completed
		}
		if a := r.Audit; a == nil || int64(a.Settled) < made || a.Debited != a.Settled || a.FindingsCount != 0 {
			t.Errorf("%s nodes: %d debits were made, the audit says %+v", nodes, made, a)
		}
		if !slices.Contains(r.Notes, "The mandates were imported with netbank mandates import.") {
			t.Errorf("%s nodes: the notes are %q", nodes, r.Notes)
		}
		return r
	}
	t.Setenv("NETBANK_LAB_INIT", "1")
	if r := f("1", "express"); r.Setting.CoreSeats != 0 || !strings.HasPrefix(r.Command, "NETBANK_LAB_INIT=1 ") {
		t.Errorf("with the settings of init: %d seats, and repeated by %s", r.Setting.CoreSeats, r.Command)
	}
	t.Setenv("NETBANK_LAB_INIT", "")
	t.Setenv("NETBANK_LAB_ARCHIVE", "1")
	t.Setenv("NETBANK_LAB_LIMITS", "1")
	if r := f("3", "express", "express-leader"); !strings.HasPrefix(r.Command, "NETBANK_LAB_ARCHIVE=1 NETBANK_LAB_LIMITS=1 bin/netbank-lab bench ") {
		t.Errorf("it is not repeated by %s", r.Command)
	}
}

func TestWholeDayMakesExactlyItsDebitsAndAuditsThem(t *testing.T) {
	long.Only(t)
	r := measured(t, "whole-day", "--debits", "1003", "--seconds", "0.5", "--customers", "100", "--connections", "6")
	if a := r.Audit; a == nil || a.ByMandate != 1003 || a.Debited != 1003 || a.FindingsCount != 0 {
		t.Errorf("the audit says %+v", a)
	}
	for _, h := range r.Headlines {
		if h.Value <= 0 {
			t.Errorf("%s is %v", h.Name, h.Value)
		}
	}
}

// TestSingleMeasuresARealBank runs the scenario as short as it goes, with the real programs. It looks at what is
// counted, never at how fast it was.
func TestSingleMeasuresARealBank(t *testing.T) {
	dir := t.TempDir()
	cmd := exec.Command(programs.Lab, "bench", "single", "--seconds", "0.3", "--customers", "8000", "--connections", "16", "--seed", "9",
		"--out", filepath.Join(dir, "results"), "--data-dir", filepath.Join(dir, "data"), "--json")
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s", err, stderr.String())
	}
	valid(t, stdout.Bytes())
	var r report.Result
	if err := json.Unmarshal(stdout.Bytes(), &r); err != nil {
		t.Fatal(err)
	}
	if err := r.Err(); err != nil {
		t.Error(err)
	}
	for _, name := range []string{"create", "status", "sign-in", "confirm", "confirm-open", "flow"} {
		p := r.Phase(name)
		if p == nil || p.Completed == 0 {
			t.Errorf("phase %s counted nothing: %+v", name, p)
			continue
		}
		if p.Failed > 0 || p.Offered != p.Completed+p.Refused+p.Dropped {
			t.Errorf("phase %s: %d offered, %d completed, %d refused, %d failed, %d dropped: %v", name, p.Offered, p.Completed, p.Refused, p.Failed, p.Dropped, p.Reasons)
		}
		compared := slices.Contains([]string{"create", "status", "confirm"}, name)
		if compared && (p.Baseline == nil || p.Baseline.Before <= 0 || p.Baseline.After <= 0) {
			t.Errorf("phase %s has no hello world beside it", name)
		}
	}
	confirmed := r.Phase("confirm").Completed + r.Phase("confirm-open").Completed + r.Phase("flow").Completed
	if a := r.Audit; a == nil || int64(a.Settled) < confirmed || a.Debited != a.Settled || a.FindingsCount != 0 {
		t.Errorf("%d were confirmed, the audit says %+v", confirmed, a)
	}
	files, err := filepath.Glob(filepath.Join(dir, "results", "*-single", "*"))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, f := range files {
		names = append(names, filepath.Base(f))
	}
	for _, want := range []string{report.JSONName, report.BenchstatName, report.MarkdownName, report.HTMLName, report.RatesName, report.LatencyName, "confirm-cpu.pprof"} {
		if !slices.Contains(names, want) {
			t.Errorf("%s is missing among %v", want, names)
		}
	}
	if left, _ := os.ReadDir(filepath.Join(dir, "data")); len(left) != 0 {
		t.Errorf("left behind: %v", left)
	}
}

// Two processes share the load. What is looked at is what was counted, never how fast it was.
func TestOneTouchMeasuresARealBank(t *testing.T) {
	long.Only(t)
	r := measured(t, "one-touch", "--seconds", "1", "--customers", "400", "--generators", "2", "--connections", "16")
	for _, name := range []string{"password", "passkey"} {
		if p := r.Phase(name); p == nil || p.Completed == 0 || p.Failed > 0 {
			t.Errorf("phase %s: %+v", name, p)
		}
	}
	if a := r.Audit; a == nil || a.Settled == 0 || a.Debited != a.Settled || a.FindingsCount != 0 {
		t.Errorf("audit %+v", a)
	}
	if r.Generators != 2 || len(r.Headlines) == 0 || r.Asked == "" {
		t.Errorf("%d generators, headlines %v, asked %q", r.Generators, r.Headlines, r.Asked)
	}
}

// With admission control no more is inside the core than there are seats; without, more.
func TestOverloadMeasuresTwoBanks(t *testing.T) {
	const seats, resolver = 8, 2
	r := measured(t, "overload", "--no-line", "--seconds", "1", "--multiples", "4", "--customers", "4000", "--pace", "0.01")
	on, off := r.Phase("overload-on-4x"), r.Phase("overload-off-4x")
	if on == nil || off == nil || len(r.Audits) != 2 {
		t.Fatalf("phases %v, %v, audits %v", on, off, r.Audits)
	}
	if on.Inside > seats+resolver || off.Inside <= seats+resolver || on.Refused == 0 {
		t.Errorf("inside the core: %d with admission control, %d without; %d were refused", on.Inside, off.Inside, on.Refused)
	}
	ended := map[string]int64{}
	for _, s := range on.Steps {
		ended[s.Name] = s.Completed + s.Refused + s.Abandoned + s.InDoubt + s.Failed
	}
	if professional, mass := ended[people.StepWordProfessional], ended[people.StepWordMass]; professional+mass != ended[people.StepWord] {
		t.Errorf("%d confirmations of the professional edition and %d of the mass edition, of %d", professional, mass, ended[people.StepWord])
	}
	for _, a := range r.Audits {
		if a.Report == nil || a.Report.FindingsCount != 0 || a.Report.Debited != a.Report.Settled || a.Report.Settled == 0 {
			t.Errorf("audit of %s: %+v", a.Of, a.Report)
		}
	}
}

// A rush with everything beside it. Its figures must agree with the audit, and its command must repeat it.
func TestOverloadCountsWhatTheJournalSettled(t *testing.T) {
	long.Only(t)
	r := measured(t, "overload", "--core", "flat", "--cold", "--slowdown", "--debit-load", "0.3", "--state-capacity",
		"--seconds", "3", "--multiples", "2", "--pace", "0.01")
	rush, audit := r.Phase("overload-on-2x").Rush, r.Audits[0].Report
	var settled, debits int
	for _, second := range rush.Timeline {
		settled, debits = settled+int(second.Settled), debits+int(second.Debits)
	}
	if debits == 0 || debits > audit.ByMandate || settled == debits || settled > audit.Settled || rush.DebitsPercent == nil {
		t.Errorf("%d settled with %d debits in %+v; the audit says %+v", settled, debits, rush, audit)
	}
	if h := r.Headlines[0]; h.Name != "settled at 2 × the core's peak" || h.Value != rush.SettledPercent {
		t.Errorf("the first headline is %+v", h)
	}
	if !strings.Contains(r.Command, " --cold --core flat --core-speed 0.6 --slowdown --debit-load 0.3 --state-capacity ") {
		t.Errorf("it is not repeated by %s", r.Command)
	}
}

// Each kind of bottleneck gets as far as its own step. How much of it the bank uses is not looked at.
func TestOverloadMeasuresBottlenecks(t *testing.T) {
	long.Only(t)
	f := func(name, multiple, step string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Each customer pays once while the peak is measured for 4.5 s, so there must be more than any processor can sign in.
			r := measured(t, "overload", "--bottleneck", name, "--multiples", multiple, "--seconds", "2", "--pace", "0.001", "--customers", "2000")
			if !slices.ContainsFunc(r.Phase(name).Steps, func(s report.Step) bool { return s.Name == step && s.Completed > 0 }) {
				t.Errorf("nobody completed %q: %v", step, r.Phase(name).Reasons)
			}
			fetched := slices.ContainsFunc(r.Phase(name).Steps, func(s report.Step) bool { return strings.HasPrefix(s.Name, "resource") && s.Completed > 0 })
			if browsers := name == "passwords"; fetched != browsers || r.Setting.CustomerTLS != browsers {
				t.Errorf("resources fetched: %v; TLS: %v", fetched, r.Setting.CustomerTLS)
			}
		})
	}
	f("slow-gateway", "0.2", people.StepWord)
	f("seats", "0.1", "debit")
	if len(allowedProcessors()) > 1 {
		f("passwords", "1", people.StepSignIn)
	}
}

// Customers pay through the provider at both banks. How much of it they use is not looked at.
func TestProviderMeasuresABankWithAStatedRateAndOneWithout(t *testing.T) {
	long.Only(t)
	t.Parallel()
	r := measured(t, "provider", "--seconds", "2", "--pace", "0.001", "--customers", "300")
	for _, name := range []string{"rate stated", "rate not stated"} {
		if p := r.Phase(name); p.Completed == 0 || len(r.Audits) != 1 {
			t.Errorf("%s: nobody paid (%v), or a bank was not audited", name, p.Reasons)
		}
	}
}

// What stands before a bank is an arm of its own: here a proxy that refuses every second confirmation. What the bank
// did is audited all the same.
func TestOverloadMeasuresWhatStandsBeforeTheBank(t *testing.T) {
	long.Only(t)
	t.Setenv(frontVariable, "1")
	r := measured(t, "overload", "--admission", "neither", "--front", "half="+os.Args[0], "--seconds", "1", "--multiples", "0.5", "--customers", "4000", "--pace", "0.01")
	p := r.Phase("overload-half-0.5x")
	if p == nil || p.Arm != "half" || p.Completed == 0 || p.Refused == 0 || p.Processes["front"].CPUSeconds <= 0 {
		t.Fatalf("%+v", p)
	}
	if !strings.HasSuffix(r.Command, " --admission neither --habits impatient --multiples 0.5 --front 'half="+os.Args[0]+"'") {
		t.Errorf("it is not repeated by %s", r.Command)
	}
	if len(r.Audits) != 1 || r.Audits[0].Of != "half" {
		t.Fatalf("audits %+v", r.Audits)
	}
	if a := r.Audits[0].Report; a.FindingsCount != 0 || a.Debited != a.Settled || a.Settled == 0 {
		t.Errorf("audit: %+v", a)
	}
}

func TestAnInterruptLeavesNothingBehind(t *testing.T) {
	dir := t.TempDir()
	cmd := exec.Command(programs.Lab, "bench", "single", "--seconds", "60", "--customers", "1000", "--connections", "4",
		"--out", filepath.Join(dir, "results"), "--data-dir", filepath.Join(dir, "data"))
	progress, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	// Load is on when the first phase is named.
	lines := bufio.NewScanner(progress)
	for lines.Scan() && lines.Text() != "creates" {
	}
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	var last string
	for lines.Scan() {
		last = lines.Text()
	}
	var exit *exec.ExitError
	if err := cmd.Wait(); !errors.As(err, &exit) || exit.ExitCode() != 1 || !strings.Contains(last, "interrupted") {
		t.Errorf("%v: %s", err, last)
	}
	for _, folder := range []string{"results", "data"} {
		if left, err := os.ReadDir(filepath.Join(dir, folder)); err != nil || len(left) != 0 {
			t.Errorf("left behind in %s: %v, %v", folder, left, err)
		}
	}
}

func valid(t *testing.T, text []byte) {
	t.Helper()
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(report.Schema))
	if err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	if err := c.AddResource("schema.json", document); err != nil {
		t.Fatal(err)
	}
	schema, err := c.Compile("schema.json")
	if err != nil {
		t.Fatal(err)
	}
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	if err := schema.Validate(value); err != nil {
		t.Error(err)
	}
}

func TestWhatCannotBeMeasuredIsToldWithAnExitCode(t *testing.T) {
	f := func(code int, args ...string) {
		t.Helper()
		cmd := exec.Command(programs.Lab, append([]string{"bench"}, args...)...)
		out, err := cmd.CombinedOutput()
		var exit *exec.ExitError
		if !errors.As(err, &exit) || exit.ExitCode() != code {
			t.Errorf("%v: %v\n%s", args, err, out)
		}
	}
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	f(64, "no-such-scenario")
	f(64, "single", "--customers", "3")
	f(64, "single", "--seconds", "-1")
	f(64, "single", "--connections", "-1")
	f(64, "single", "--generators", "0")
	f(64, "singles-day-2010", "--mandate-share", "1")
	f(64, "single", "--mandate-share", "0.5")
	f(64, "overload", "--multiples", "1000")
	f(64, "overload", "--admission", "perhaps")
	f(64, "overload", "--admission", "neither")
	f(64, "overload", "--front", "proxy")
	f(64, "overload", "--core", "mainframe")
	f(64, "overload", "--human", "--slowdown")
	f(64, "single", "--core", "flat")
	f(64, "single", "--front", "name=proxy")
	f(64, "failover", "--nodes", "1")
	f(64, "single", "--nodes", "3")
	f(64, "scale-out", "--workers", "5", "--workers-after", "2")
	f(73, "single", "--out", filepath.Join(file, "results"))
	f(73, "single", "--out", t.TempDir(), "--data-dir", filepath.Join(file, "data"))
}
