//go:build system && strict

package system

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"netbank/bench/ports"
	"netbank/internal/lab/harness"
	"netbank/internal/lab/rehearsal"
	"netbank/internal/setup"
	"netbank/tests/long"
	"netbank/tests/programs"
)

// Whether the rate is reached depends on the machine, and is not checked. But payments must settle within a step of
// seconds, at an installed bank, whose hashes yield to all other tests. So this one runs alone.
func TestRehearse_TouchesOnlyItsOwnCustomersAndLeavesNone(t *testing.T) {
	long.Only(t)
	dir, env := t.TempDir(), os.Environ()
	run := func(program, args, want string) {
		t.Helper()
		cmd := exec.Command(program, strings.Fields(args)...)
		cmd.Dir, cmd.Env = dir, env
		if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), want) {
			t.Fatalf("%s does not say %q (%v):\n%s", args, want, err, out)
		}
	}
	run(programs.Bank, fmt.Sprint("init --nodes 1 --first-port ", ports.ForTest(t, 33).First), "netbank-lab up bank")
	folder := filepath.Join(dir, "bank")
	bank, err := setup.Load(folder)
	if err != nil {
		t.Fatal(err)
	}
	env = append(env, bank.OperatorEnv(folder)...)
	defer programs.Start(t, harness.Command{Program: programs.Lab, Args: []string{"up", folder}}).Stop(harness.StopLimit)
	run(programs.Lab, "pay bank --enroll", "settled")
	run(programs.Lab, "rehearse bank --rate 1", "add --yes")

	namesake := `{"id":7,"username":"netbank-rehearsal-240","password":"six-herons-by-the-lake","totp":"` + strings.Repeat("A", 32) + `","name":"Wang"}`
	if err := os.WriteFile(filepath.Join(dir, "other.json"), []byte(namesake), 0o600); err != nil {
		t.Fatal(err)
	}
	run(programs.Bank, "customers import other.json --reason test", "imported 1")
	run(programs.Lab, "rehearse bank --rate 1 --yes", "other customers (1)")

	// end starts a run, and sends it a signal when it has printed a text.
	end := func(signal syscall.Signal, at, args string) string {
		t.Helper()
		log := filepath.Join(t.TempDir(), "rehearse.log")
		p := programs.Start(t, harness.Command{Program: programs.Lab, Log: log, Args: append(
			[]string{"rehearse", folder, "--yes", "--allow-other-customers", "--out", dir}, strings.Fields(args)...)})
		said := func() string {
			text, _ := os.ReadFile(log)
			return string(text)
		}
		if err := harness.Poll(t.Context(), func() (bool, error) { return strings.Contains(said(), at), p.Err() }); err != nil {
			t.Fatal(err, said())
		}
		p.Signal(signal)
		p.Wait()
		return said()
	}
	end(syscall.SIGKILL, "offered", "--rate 1 --passkeys 0")
	said := end(syscall.SIGINT, "offered", "--rate 1 --passkeys 0")
	for _, want := range []string{"30 test customers of another run", "0 findings", "removed 30 test customers"} {
		if !strings.Contains(said, want) {
			t.Errorf("the interrupted run does not say %q:\n%s", want, said)
		}
	}

	// Arrivals are random, and begin at an eighth of the rate. At 1 a second, one run in 400 would have none.
	// The mix needs fewer than 240 customers, so the namesake is not among them.
	run(programs.Lab, "rehearse bank --yes --allow-other-customers --out . --rate 16 --step 3s --debits 45 --passkeys 35"+
		strings.Repeat(" --generator "+programs.Lab, 2), " 0 findings")
	var report rehearsal.Report
	text, _ := os.ReadFile(filepath.Join(dir, "report.json"))
	if err := json.Unmarshal(text, &report); err != nil || report.Audit.Settled == 0 || report.Audit.Debited != report.Audit.Settled {
		t.Fatalf("%v: %s", err, text)
	}
	for _, step := range report.Steps {
		if step.Failed > 0 {
			t.Errorf("at %d a second: %v", step.Rate, step.Reasons)
		}
	}
	run(programs.Bank, "customers show netbank-rehearsal-1", "no customer")
	run(programs.Bank, "customers show netbank-rehearsal-240 --json", `"customer":7`)
	run(programs.Bank, "partners show 999999998 --json", `"fingerprints":[]`)
}
