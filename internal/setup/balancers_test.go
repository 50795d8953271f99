package setup

import (
	"io"
	"slices"
	"strings"
	"testing"

	"netbank/internal/pki"
)

const twoBalancers = "--hosts=10.0.0.1,10.0.0.2,10.0.0.3 --balancer=10.0.0.11,10.0.0.12"

func TestVirtualIP_ClientsUseItAndScriptsReachEachBalancer(t *testing.T) {
	newBankFolder(t, threeHosts).has("printed", "single point of failure")
	newBankFolder(t, twoBalancers).has("haproxy/install.sh", "!keepalived")
	newBankFolder(t, "--hosts=fd00::1 --balancer=fd00::11,fd00::12 --virtual-ip=[FD00:0::10]").has("printed", "come to https://[fd00::10],")

	b := newBankFolder(t, twoBalancers+" --virtual-ip=10.0.0.10 --customer-url=https://pay.bank.example")
	b.has("printed", "share 10.0.0.10", "!single point of failure")
	b.run("--replace=10.0.0.3=10.0.0.4")
	b.run("--renew")
	for _, name := range []string{"deploy.sh", "renew.sh", "nodes/10.0.0.4/" + NodeFile} {
		b.has(name, "10.0.0.11", "10.0.0.12", "!10.0.0.10 haproxy", `!"10.0.0.10"`)
	}
	b.has("haproxy/install.sh", "\t10.0.0.10\n")
	for _, name := range []string{"haproxy/pay.pem", "nodes/10.0.0.1/partner.pem", "nodes/10.0.0.4/partner.pem"} {
		if err := pki.Certificates(b.files[name])[0].VerifyHostname("10.0.0.10"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	bank, err := Load(b.dir)
	if err != nil || len(bank.Entrances) != 2 || !slices.Equal(bank.PublicEntrances(), []Entrance{{"10.0.0.10:443", "10.0.0.10:8443"}}) {
		t.Errorf("%+v, %v", bank, err)
	}
}

func TestVirtualIP_IsRefusedWhereItCannotWork(t *testing.T) {
	f := func(flags, want string) {
		t.Helper()
		if err := Write(options(t, strings.Fields(flags)...), io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", flags, err)
		}
	}
	const bank = twoBalancers + " --virtual-ip="
	for _, bad := range []string{"pay.bank.example", "10.0.0.10/24", "10.0.0.9,10.0.0.10", "127.0.0.1", "224.0.0.18", "fe80::1"} {
		f(bank+bad, "one free IP address")
	}
	f(bank+"10.0.0.12", "a machine of this bank has")
	f(bank+"10.0.0.2", "a machine of this bank has")
	f(bank+"fd00::10", "or all IPv6")
	f(bank+"10.0.0.10 --standby=10.0.0.10", "the balancers share")
	f("--add=10.0.0.10 --dir="+newBankFolder(t, bank+"10.0.0.10").dir, "the balancers share")
	f(threeHosts+" --virtual-ip=10.0.0.9", "two or more")
	f("--hosts=10.0.0.1 --balancer=10.0.0.11,10.0.0.11 --virtual-ip=10.0.0.10", "two or more")
	f("--balancer=127.0.0.1,127.0.0.2 --virtual-ip=10.0.0.10", "loopback")
}
