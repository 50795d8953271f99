package commands

import (
	"strings"
	"testing"
	"time"

	"netbank/frontend/ops"
)

func TestCustomerIsBlockedAndUnblocked(t *testing.T) {
	for _, verb := range []string{"block", "unblock"} {
		n := newNode(t, 200, ops.Change{Verb: verb})
		f := func(code int, asked int, input string, more ...string) {
			t.Helper()
			args := append([]string{"customers", verb, "wang li"}, more...)
			if got, out, errs := n.try(t, input, input != "", args...); got != code || len(n.asked) != asked {
				t.Errorf("%v: %d %s %s, asked %v", args, got, out, errs, n.asked)
			}
		}
		f(64, 0, "")
		f(0, 1, "", "--reason", "password stolen", "--dry-run", "--json")
		f(1, 2, "no\n", "--reason", "password stolen")
		f(0, 4, "", "--reason", "password stolen", "--yes")
		path := "POST /api/v1/customers/wang%20li/" + verb
		if n.asked[0] != path+"?dryRun=1" || n.asked[3] != path || strings.TrimSpace(n.bodies[3]) != `{"reason":"password stolen"}` {
			t.Errorf("asked %v with %v", n.asked, n.bodies)
		}
	}
}

func TestWhoUnlocksABlockedCustomerIsToldOfTheBlock(t *testing.T) {
	code, out, _ := newNode(t, 200, ops.Unlocked{Result: "unlocked", Blocked: true}).try(t, "", false, "customers", "unlock", "wang", "--reason=r")
	if code != 0 || !strings.Contains(out, "unlocked wang\nThe customer is also blocked") || !strings.Contains(out, "netbank customers show wang") {
		t.Errorf("%d %s", code, out)
	}
}

func TestBlockedCustomersAreListed(t *testing.T) {
	f := func(v ops.Blocks, want string, more ...string) {
		t.Helper()
		n := newNode(t, 200, v)
		code, out, said := n.try(t, "", false, append([]string{"customers", "blocked"}, more...)...)
		if out, _, _ = strings.Cut(out, " --operator"); code != 0 || out != want {
			t.Errorf("%d %s\n%s\nwant\n%s", code, said, out, want)
		}
	}
	at := time.Date(2010, 11, 11, 0, 0, 0, 0, time.UTC)
	b := ops.Block{Customer: 7, Username: "wang", Since: at, Operator: "token", Reason: "password stolen"}
	const table = "CUSTOMER  USER NAME  SINCE                      BY     WHY\n7         wang       2010-11-11T08:00:00+08:00  token  password stolen\n"
	f(ops.Blocks{}, "No customer is blocked.\n")
	f(ops.Blocks{All: 1, Blocks: []ops.Block{b}}, table)
	f(ops.Blocks{All: 2, Blocks: []ops.Block{b}, Next: 7}, table+"2 customers are blocked. To see the next:\n    netbank customers blocked --after 7")
	f(ops.Blocks{Blocks: []ops.Block{}}, `{"all":0,"blocks":[]}`+"\n", "--json")
}

func TestCustomerIsShownToWhoAnswersTheTelephone(t *testing.T) {
	f := func(v ops.CustomerState, want string) {
		t.Helper()
		n := newNode(t, 200, v)
		code, out, said := n.try(t, "", false, "customers", "show", "wang li")
		if out, _, _ = strings.Cut(out, " --operator"); code != 0 || out != want || n.asked[0] != "GET /api/v1/customers/wang%20li" {
			t.Errorf("%v: %d %s\n%s\nwant\n%s", n.asked, code, said, out, want)
		}
	}
	at := time.Date(2010, 11, 11, 0, 0, 0, 0, time.UTC)
	f(ops.CustomerState{Customer: 7}, "customer  7\nblocked   no\nlocked    no\nsigned in never\n")
	f(ops.CustomerState{Customer: 7, Block: &ops.Block{Since: at, Operator: "token", Reason: "password stolen"}, SignedIn: at},
		"customer  7\nblocked   since 2010-11-11T08:00:00+08:00 by token: password stolen\nlocked    no\nsigned in 2010-11-11T08:00:00+08:00; the session has ended\n")
	for _, what := range ops.Lockable {
		f(ops.CustomerState{Customer: 7, Locks: []ops.Lock{{What: what, Until: at}}, SignedIn: at, Session: true},
			"customer  7\nblocked   no\nlocked    until 2010-11-11T08:00:00+08:00, after too many wrong attempts: "+lockText[what]+"\nsigned in 2010-11-11T08:00:00+08:00\n"+
				"To unlock the customer, once the identity is verified:\n    netbank customers unlock 'wang li' --reason \"identity verified by call-back\"")
		if lockText[what] == "" {
			t.Errorf("%s has no words", what)
		}
	}
}
