//go:build slow

package banktest

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/cluster/verdict"
	"netbank/frontend/ops"
	"netbank/internal/agent/certs"
	"netbank/internal/exit"
)

func TestRush_AProvidersRateLimitSetsThePace(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 1000)
		var lock sync.Mutex
		var taken atomic.Int64
		tries := map[int64]int{}
		b.Dev.Gateway = b.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			lock.Lock()
			defer lock.Unlock()
			if tries[time.Now().Unix()]++; tries[time.Now().Unix()] > 20 {
				w.WriteHeader(http.StatusTooManyRequests)
				return
			}
			taken.Add(1)
			b.Gateway.ServeHTTP(w, r)
		}))
		lined := rush(b, func() {
			time.Sleep(30 * time.Second)
			b.Operate(0, []string{"scale", "status"}, "the message gateway")
			b.Operate(0, []string{"status"}, "the message gateway is at its limit")
			time.Sleep(24 * time.Second)
			if m.Log(taken.Load(), "codes in 45 s"); taken.Load() < 45*18 {
				m.Errorf("less than 90 %% of the limit was used")
			}
		})
		if lined < 300 {
			m.Errorf("only %d stood in line", lined)
		}
	})
}

func TestRush_ASlowGatewayServesEverybody(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 300)
		b.OpenGateway()
		b.Gateway.LatencyMs.Store(400)
		rush(b, func() {
			time.Sleep(18 * time.Second) // the last customer comes after 5 s, and types for 9 s
			if texts, _ := b.Gateway.Texts(b.Demo.Customers[299].Phone); len(texts) != 1 {
				m.Errorf("the last customer has %d codes", len(texts))
			}
		})
	})
}

func TestExpiry_APartnersCertificateIsListedAtAllNodesUntilAnySeesItsSuccessor(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 1)
		ca, issue := newIssuer(b)
		nodes := startThree(b, func(int) []string { return []string{"--partner-ca=" + ca} })
		old, next := issue(2), issue(700)
		b.Import("partners", fmt.Sprintf(`{"id":7,"name":"Shop","fingerprints":["%x","%x"],"redirectURIs":["https://shop.example/"],"openPaymentsMax":9,"createsPerSecond":9,"pollsPerSecond":9}`,
			sha256.Sum256(old.Certificate[0]), sha256.Sum256(next.Certificate[0])))
		callWith(b, nodes[1][1], old)
		callWith(b, nodes[1][1], issue(1)) // of no partner
		time.Sleep(4 * certs.FilesReadEvery)
		for _, addr := range nodes {
			b.OperateAt(addr[2], b.Dev.OperatorTokenFile(), 0, []string{"status"}, "The certificate of partner 7 expires on 2026-04-1")
		}
		b.Operate(0, []string{"status", "--json"}, `"expiring"`, `"lastSeen"`)
		for path, want := range map[string]string{"/metrics": `netbank_expiry_remaining_seconds{kind="partner",name="7"} 172`, "/": "The certificate of partner 7"} {
			if got := string(b.Send("GET", b.Demo.Operator.URL+path, "")); !strings.Contains(got, want) {
				m.Errorf("%s lacks %q", path, want)
			}
		}
		callWith(b, nodes[2][1], next)
		time.Sleep(9 * certs.FilesReadEvery)
		for _, addr := range nodes {
			statusLacks(b, addr[2], "expires")
		}
	})
}

func TestABankOf131DaysReconcilesAsAYoungOne(t *testing.T) {
	Run(t, func(b *Bank) {
		var fetched atomic.Int64
		proxy, mandate, opened := countFetched(b, &fetched), b.Link(b.Customer(0), "1"), time.Now()
		reconcile := func(three []string) {
			b.T.Helper()
			fetched.Store(0)
			lines := []string{three[0], three[1], "000000123456,9000.00,CNY,debited\n"}
			b.OperateAt(proxy, b.Dev.OperatorTokenFile(), 1, reconcileDay(b, time.Now(), lines, "--dry-run"),
				"agrees on 2 payments", "Differences: 2", "debited CNY 9000.00", three[2][:12])
			if n := fetched.Load(); n != 3 {
				b.T.Errorf("%d payments were fetched, and the day has 3", n)
			}
		}
		first := bookDebits(b, mandate, 3)
		reconcile(first)
		var last []string
		for _, day := range []int{5, 20, 100, 131} { // in between nothing runs, because each virtual second costs real time
			b.Node.Stop(b.T)
			b.Core.Stop(b.T)
			time.Sleep(time.Until(opened.AddDate(0, 0, day)))
			b.StartCore()
			b.Start()
			last = bookDebits(b, mandate, 3)
		}
		for began := time.Now(); strings.Contains(b.Operate(0, []string{"payments", "--since", "2026-01-01"}), first[0][:12]); time.Sleep(time.Minute) {
			if time.Since(began) > 2*time.Hour {
				b.T.Fatal("the first day has not been pruned")
			}
		}
		reconcile(last)
		b.Operate(64, reconcileDay(b, opened, first), "that the journal has dropped")
	}, "--never-down", "--archive=") // an archive would double the cost of the long wait for pruning
}

// Nothing cleans up here, as after a rehearsal that was killed.
func TestStoppedTraffic_IsNamedUnlessItWasARehearsals(t *testing.T) {
	Simulate(t, func(m Machine) {
		const customers = 120
		b := Prepare(m, customers)
		b.Open()
		shop := b.Partner
		rehearsal := importRehearsalPartner(b)
		f := func(load string, want verdict.Cause, partners ...*flow.Partner) {
			m.Helper()
			for i := range customers {
				b.Partner = partners[i%len(partners)]
				b.Pay(b.Customer(i), fmt.Sprint(load, i), flow.ToldSettled)
				time.Sleep(250 * time.Millisecond)
			}
			time.Sleep(time.Minute)
			var status ops.Status
			if err := json.Unmarshal([]byte(b.Operate(0, []string{"status", "--json"})), &status); err != nil {
				m.Fatal(err)
			}
			if status.Health.Cause != want {
				m.Errorf("a minute after the %s load: %s; want %s", load, status.Health.Cause, want)
			}
		}
		f("rehearsed", verdict.None, rehearsal)
		f("real", verdict.TrafficStopped, shop)
		f("mixed", verdict.TrafficStopped, shop, rehearsal)
	})
}

func TestATakeoverByMistakeStopsTheBank_AndBothWaysBackWork(t *testing.T) {
	archive := t.TempDir()
	Run(t, func(b *Bank) {
		mistake := func() (dir string) {
			time.Sleep(2 * time.Second)
			dir = filepath.Join(t.TempDir(), "mistake")
			b.Command(0, "restore", "--from", b.Backup(), "--data-dir", dir, "--yes")
			b.runBeside(b.copyOf(dir), func(*Bank) { b.wantExit(b.Node, exit.CodeDirectory, "was restored at") }, b.wantRefused(b.copyOf(dir)))
			return dir
		}
		mistake()
		records, _ := filepath.Glob(filepath.Join(archive, "restores", "*"))
		generation, _ := filepath.Glob(filepath.Join(archive, "[1-9]*"))
		for _, path := range append(generation, records[0], filepath.Join(b.DataDir(), "superseded")) {
			must(b.T, os.RemoveAll(path))
		}
		b.Start()
		b.Pay(b.Customer(0), "1", flow.ToldSettled)

		dir, backup := mistake(), filepath.Join(t.TempDir(), "backup")
		b.Command(0, "backup", "--from-data-dir", b.DataDir(), "--out", backup)
		b.Restore(backup)
		b.Operate(0, []string{"payments"}, "1 payments")
		if !b.StartOld(dir, func(*Bank) { t.Error("it serves") }) {
			t.Error("the mistaken restore has not stopped")
		}
	}, "--archive", archive)
}

func TestRestore_UntilKeepsLaterProtectionsUnlessTheyWereTheMistake(t *testing.T) {
	archive := t.TempDir()
	Run(t, func(b *Bank) {
		c := b.Customer(0)
		mandate := b.Link(c, "1")
		time.Sleep(time.Minute)
		until := "--until=" + time.Now().Format(time.RFC3339)
		time.Sleep(time.Minute)
		must(b.T, c.Revoke(mandate))
		page, err := c.Open(b.Demo.Customer.URL + "/freeze")
		must(b.T, err)
		for i := range page.Forms {
			if f := &page.Forms[i]; strings.HasSuffix(f.Action, "/freeze") {
				_, err = c.Submit(page, f)
				must(b.T, err)
			}
		}
		b.Operate(0, []string{"customers", "block", "--id=2", "--reason=faulty script", "--yes"})
		f := func(words ...string) {
			b.T.Helper()
			time.Sleep(time.Minute)
			said := b.Restore(archive, until, "--undo=block")
			for _, word := range words {
				if strings.Count(said, word) != 1 {
					b.T.Errorf("it does not say %q once:\n%s", word, said)
				}
			}
			b.Operate(0, []string{"customers", "show", c.Username()}, "frozen by the customer")
			b.Operate(0, []string{"audit"}, "keep-protections")
			must(b.T, b.Customer(1).SignIn())
		}
		f("kept: freeze, customer 1", "NOT KEPT: block, customer 2", "kept: customer-revocation, mandate "+mandate+" of customer 1")
		twoOperators(b) // in the next generation
		f("kept: freeze, customer 1", "NOT KEPT: block, customer 2", "kept: approvals")
		b.Command(64, "restore", "--from", archive, "--data-dir", b.T.TempDir(), "--kek-file", b.Demo.Path("kek"), "--undo=block", "--dry-run")
	}, "--archive", archive)
}

func TestDisk_WarnsAtATenthAndRefusesImportsWhenAnyIsNearlyFull(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 1)
		disk := func(node int) string { return b.Demo.Path(fmt.Sprint("disk", node)) }
		startThree(b, func(node int) []string { return []string{"--disk-file=" + disk(node)} })
		free := func(megabytes ...string) {
			for node, text := range megabytes {
				must(m, os.WriteFile(disk(node), []byte(text), 0o600))
			}
			time.Sleep(12 * time.Second)
		}
		free("10000")
		statusLacks(b, b.Dev.OperatorAddr, "a tenth")
		customers := []string{"customers", "import", b.File("new.ndjson",
			`{"id":99,"username":"newcomer","password":"a long and rare phrase","totp":"JBSWY3DPEHPK3PXPJBSWY3DPEHPK3PXP","name":"New","tier":1,"accounts":[{"number":"6228480000000000099","currency":"CNY"}]}`)}
		for _, disks := range [][]string{{"900", "9999"}, {"9999", "900"}} { // at least one of them is a follower's
			free(disks...)
			b.Operate(1, customers, "is nearly full", "enlarge the disk")
			b.Operate(0, append(customers, "--dry-run"))
			importAgreements(b, 1, []string{"A1,长期,"}, "is nearly full")
		}
		free("9999", "9999")
		b.Operate(0, []string{"status", "--check"}, "Less than a tenth of this node's disk is free: 9,999 MB")
		b.Operate(0, customers, "imported 1")
	})
}
