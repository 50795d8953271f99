//go:build system

package system

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
	"netbank/tests/programs"
)

// linePlace is what an app is told of a payment's place.
type linePlace struct {
	State string
	Ahead int
}

// placeAt asks a node for a payment's place, which takes one if the line is closed.
func (u *upgrade) placeAt(n *testNode, link string) (place linePlace) {
	u.T.Helper()
	r, err := http.NewRequest(http.MethodGet, strings.Replace(link, "?", "/wait?", 1), nil)
	must(u.T, err)
	r.URL.Host = n.Customer
	r.Header.Set("Accept", "application/json")
	u.Await("a place at "+n.Name, func() bool {
		answer, err := u.HTTP.Do(r)
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		return json.NewDecoder(answer.Body).Decode(&place) == nil && place.State != "unknown"
	}, n.process)
	return place
}

func (u *upgrade) line() ops.LineStatus {
	status := ops.Status{Line: new(ops.LineStatus)}
	_ = u.call(u.leader(), http.MethodGet, "/api/v1/status", nil, &status) // it is then neither closed nor fair
	return *status.Line
}

func (u *upgrade) setPolicy(flags ...string) {
	u.T.Helper()
	u.Operate(0, append([]string{"policy", "set", "--reason=test", "--yes"}, flags...))
}

// standInLine stops the calling of customers, and lets them come until one has some others ahead.
func (u *upgrade) standInLine(name string) (link string, place linePlace) {
	u.T.Helper()
	u.setPolicy("--core-capacity=1", "--close=confirm")
	for i := 0; place.Ahead < 10; i++ {
		if i == 2000 {
			u.T.Fatalf("no line forms: %+v", u.line())
		}
		created, err := u.Partner.Create(banktest.Order(name), fmt.Sprint(name, i))
		must(u.T, err)
		link = created.Link
		_, err = u.Customer(0).Open(link)
		must(u.T, err)
		place = u.placeAt(u.leader(), link)
	}
	return link, place
}

func TestUpgrade_AStandingLineKeepsItsPlacesAndThenBecomesFair(t *testing.T) {
	u := newUpgrade(t, "0.5.0")
	first, others, worker := u.roles()
	f := func(customer int, fair bool, restarted ...*testNode) {
		t.Helper()
		link, want := u.standInLine(fmt.Sprint("line-", fair))
		for _, n := range restarted {
			u.restart(programs.Bank, n)
			u.awaitReady(u.nodes...)
			for _, asked := range u.nodes {
				if got := u.placeAt(asked, link); got != want {
					t.Fatalf("after the restart of %s, %s tells the place %+v, want %+v", n.Name, asked.Name, got, want)
				}
			}
		}
		if line := u.line(); !line.Closed || line.Fair != fair {
			t.Errorf("the line is %+v", line)
		}
		u.setPolicy("--core-capacity=100", "--open=confirm")
		u.Await("a fair line that is open", func() bool { line := u.line(); return line.Fair && !line.Closed })
		u.CloseIdleConnections()
		if told, err := u.Customer(customer).Pay(link, false); err != nil || told != flow.ToldSettled {
			t.Fatalf("the customer who has waited is told %q (%v)", told, err)
		}
	}
	f(1, false, others[0], first, others[1], worker)
	f(2, true, u.leader(), worker)
}
