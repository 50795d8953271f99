package benchmark

import (
	"reflect"
	"testing"

	"netbank/bench/scenario"
	"netbank/internal/cli"
	"netbank/internal/lab"
)

func TestClusterGetsEverySettingOfItsBank(t *testing.T) {
	f := func(b scenario.Bank) {
		t.Helper()
		r := new(rig)
		defer r.lower()
		d, err := r.bank(t.TempDir(), b)
		if err != nil {
			t.Fatal(err)
		}
		want := *d
		var program struct {
			Dev lab.Dev `cmd:""`
		}
		if _, err := cli.Parser(&program, "netbank-lab", "").Parse(devArgs(d)); err != nil {
			t.Fatal(err)
		}
		if err := program.Dev.Prepare(); err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(program.Dev, want) {
			t.Errorf("the cluster runs with\n%+v, want\n%+v", program.Dev, want)
		}
	}
	f(scenario.Bank{Nodes: 3, PasswordHash: "standard"})
	f(scenario.Bank{
		Nodes: 5, Workers: 2, PasswordHash: "cheap", Customers: 7, CoreModel: "fixed:15ms", CoreSeats: 9, CoreFixed: true, CoreSync: true, Line: true,
		AdmissionOff: true, Balancer: "haproxy", WorkersFirst: true, WorkerSignIns: 1.5, Tiers: true,
		CustomerTLS: true, RecommendedWebhooks: true, Passkeys: true, Messages: true,
	})
}
