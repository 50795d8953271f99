//go:build smoke

package smoke

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"netbank/bench/ports"
	"netbank/internal/lab/harness"
	"netbank/internal/setup"
	"netbank/tests/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Test(m)) }

func TestABankMadeByInitTakesAPaymentAndScalesOut(t *testing.T) {
	t.Chdir(t.TempDir())
	run := func(program, args, want string) {
		t.Helper()
		if out, err := exec.Command(program, strings.Fields(args)...).CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("%s does not say %q (%v):\n%s", args, want, err, out)
		}
	}
	run(programs.Bank, fmt.Sprint("init --nodes 3 --core-capacity 321 --first-port ", ports.ForTest(t, 33).First), "netbank-lab up bank")
	bank := programs.Start(t, harness.Command{Program: programs.Lab, Args: []string{"up", "bank"}})
	defer bank.Stop(harness.StopLimit)
	run(programs.Lab, "pay bank --enroll", "the payment is settled (ACSC)")
	run(programs.Lab, "core --dir bank/simulated-core/data --audit", `"debits": 1,`)

	// The command ends well only when the worker has answered a request to the customers' URL.
	described, err := setup.Load("bank")
	if err != nil {
		t.Fatal(err)
	}
	for _, variable := range described.OperatorEnv("bank") {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	run(programs.Bank, "scale out 1 --for 10m --reason test --yes", "done: 1 worker")
	run(programs.Bank, "policy show", "can do 321 payments a second")
}
