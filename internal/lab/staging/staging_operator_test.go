package staging

import (
	"strings"
	"testing"

	"netbank/internal/setup"
)

// The environment may lead to the real bank, while the folder is that of a staging bank.
func TestOperatorPorts_AFolderWinsUnlessAnotherOperatorIsAskedFor(t *testing.T) {
	f := func(flags operatorFlags, want string) {
		t.Helper()
		folder := &setup.Bank{Nodes: []setup.Node{{OperatorURL: "https://10.0.0.1:9090"}}}
		s := staging{flags: &stagingFlags{targetFlags: targetFlags{Dir: "absent"}, operatorFlags: flags}, target: &target{initialised: folder}}
		ports, err := s.operatorPorts()
		if err != nil && !strings.Contains(err.Error(), want) || err == nil && ports[0].URL != want {
			t.Errorf("%+v: %+v, %v; want %s", flags, ports, err, want)
		}
	}
	const forwarded = "http://127.0.0.1:9090"
	f(operatorFlags{Operator: forwarded}, "absent/"+setup.OperatorCA)
	f(operatorFlags{Operator: forwarded, OtherOperator: true}, forwarded)
	f(operatorFlags{OtherOperator: true}, "--operator is missing")
}
