package console

import (
	"net/url"
	"testing"
)

func TestAFormsValuesAreNoFlagsAndNoPaths(t *testing.T) {
	p := New(Config{})
	p.Offer("POST /customers/{name}/block", &Form{Fields: []string{"username"}, Command: "customers block"}, false)
	f := func(username, path, command string) {
		t.Helper()
		plan, _ := p.actions[len(p.actions)-1].plan(&actionInput{Values: url.Values{"username": {username}}})
		if got := plan.commandLine("stolen"); plan.path != path || got != command {
			t.Errorf("%s: %s, %s", username, plan.path, got)
		}
	}
	f("-dash", "/customers/-dash/block", "netbank customers block --reason stolen -- -dash")
	f("../a", "/customers/%2E%2E%2Fa/block", "netbank customers block ../a --reason stolen")
}
