//go:build slow

package banktest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/internal/exit"
)

func TestADrillWithTheBanksSettingsReachesNothingOfTheBanks(t *testing.T) {
	Simulate(t, func(m Machine) {
		b, archive := Prepare(m, 2), t.TempDir()
		var webhooks atomic.Int64
		b.Flags, b.OnWebhook = []string{"--archive", archive}, func(flow.Notification) { webhooks.Add(1) }
		b.OpenGateway()
		b.Open()
		mandate := b.Link(b.Customer(0), "link")
		time.Sleep(10 * time.Second)
		outside := func() string {
			texts, _ := b.Gateway.Texts(b.Demo.Customers[0].Phone)
			folders, _ := filepath.Glob(filepath.Join(archive, "*"))
			return fmt.Sprint(b.coreBook(), webhooks.Load(), texts, folders)
		}
		before, backup := outside(), ""
		practise := func(told flow.Told) func(*Bank) {
			return func(drill *Bank) {
				drill.Operate(0, []string{"status", "--json"}, `"drill"`)
				drill.Operate(0, []string{"status"}, "This is a drill", "core      none")
				backup = drill.Backup()
				drill.Operate(0, []string{"hold", "release", "--reason", "practice", "--yes"})
				if status := drill.debitStatus(mandate, "1"); (status == "ACSC") != (told == flow.ToldSettled) {
					t.Errorf("the drill's debit is %q\n%s", status, drill.Operate(0, []string{"payments", "--json"}))
				}
				drill.Pay(drill.Customer(1), "2", told)
				drill.Operate(0, []string{"mandates", "revoke", mandate, "--reason", "practice", "--yes"})
				time.Sleep(10 * time.Second)
			}
		}
		b.Drill(archive, practise(flow.ToldRejected))
		simulated := Prepare(m, 2)
		simulated.Open() // which gives its core the accounts
		simulated.Node.Kill()
		b.Drill(backup, practise(flow.ToldSettled), "--drill-core", simulated.Dev.CoreAddr)
		if after := outside(); after != before || b.debitStatus(mandate, "1") != "ACSC" {
			t.Errorf("the bank does not pay, or the drills have changed\n%s\nto\n%s", before, after)
		}

		dir := filepath.Join(t.TempDir(), "restored")
		restore := []string{"restore", "--from", backup, "--data-dir", dir, "--yes"}
		if said := b.Command(exit.CodeUsage, restore...); !strings.Contains(said, "is from a drill") {
			t.Errorf("a real restore of a drill's backup says: %s", said)
		}
		b.Command(0, append(restore, "--drill")...)
		must(m, os.Remove(filepath.Join(dir, "drill")))
		b.wantExit(b.runBeside(dir, nil), exit.CodeUsage, "cannot become the bank")
		b.wantExit(b.runBeside(b.CopyDisk(), nil, "--drill-core", simulated.Dev.CoreAddr), exit.CodeUsage, "this node has none")
		b.wantExit(b.runBeside(dir, nil, "--drill-core", "8583"), exit.CodeUsage, "on this machine")
	})
}
