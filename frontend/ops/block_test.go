package ops

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// checkBlockContract checks the calls about a customer's online access against the OpenAPI document.
func checkBlockContract(c *contract, b *fakeBank) {
	const set = `{"reason":"x"}`
	h := newPort(c.t, b)
	for _, path := range []string{"/api/v1/customers/{name}/block", "/api/v1/customers/{name}/unblock", "/api/v1/customers/{name}/unblock/{number}"} {
		c.check(h, "POST", path, "?dryRun=1", set, 200)
		c.check(h, "POST", path, "", set, 200)
		c.check(h, "POST", path, "?dryRun=maybe", set, 400)
		c.check(h, "POST", path, "", `{"reason":""}`, 400)
		c.check(h, "POST", path, "", set, 401, "Authorization", "Bearer x")
		c.check(h, "POST", path, "", set, 403, "Sec-Fetch-Site", "same-site")
		c.check(h, "POST", path, "", set, 404)
		c.check(newPort(c.t, &fakeBank{verdict: journal.NotUpgraded}), "POST", path, "", set, 409)
		c.check(newPort(c.t, &fakeBank{err: cluster.ErrNoLeader}), "POST", path, "", set, 503)
	}
}

// checkCustomerContract checks the calls that tell of customers against the OpenAPI document.
func checkCustomerContract(c *contract) {
	many := newPort(c.t, &fakeBank{blocked: 1002, block: journal.Block{At: 1}, access: journal.Access{SignedIn: 5, Lanes: [3]journal.Lane{{Failures: journal.LockAfter, LastAttempt: journal.MillisOf(time.Now())}}}})
	c.check(many, "GET", "/api/v1/blocks", "?after=1", "", 200)
	c.check(many, "GET", "/api/v1/blocks", "?after=x", "", 400)
	c.check(clusterPort(c.t, &fakeBank{worker: true}, three()), "GET", "/api/v1/blocks", "", "", 404)
	c.check(many, "GET", "/api/v1/customers/{name}", "", "", 200)
	c.check(newPort(c.t, &fakeBank{}), "GET", "/api/v1/customers/{name}", "", "", 200)
	c.check(many, "GET", "/api/v1/customers/{name}", "", "", 404)
	c.check(newPort(c.t, &fakeBank{err: cluster.ErrUnavailable}), "GET", "/api/v1/customers/{name}", "", "", 503)
	for _, path := range []string{"/api/v1/blocks", "/api/v1/customers/{name}"} {
		c.check(many, "GET", path, "", "", 401, "Authorization", "Bearer x")
		c.check(many, "GET", path, "", "", 403, "Host", "rebound.example")
	}
}

func TestBlockedCustomersAreListedByThePage(t *testing.T) {
	h := newPort(t, &fakeBank{blocked: 1002})
	f := func(query string, first, last, next uint64) {
		t.Helper()
		var out Blocks
		if w := send(h, "GET", "/api/v1/blocks"+query, token, ""); json.Unmarshal(w.Body.Bytes(), &out) != nil || out.All != 1002 || out.Next != next || out.Blocks[0].Customer != first || out.Blocks[len(out.Blocks)-1].Customer != last {
			t.Errorf("%s: %d blocks of %d, from %+v, next %d", query, len(out.Blocks), out.All, out.Blocks[0], out.Next)
		}
	}
	f("", 1, 1000, 1000)
	f("?after=1000", 1001, 1002, 0)
	f("?after=2", 3, 1002, 0)
}

// Whoever answers the telephone sees what keeps the customer out, and until when.
func TestCustomerState_IsWhatTheJournalSays(t *testing.T) {
	b := &fakeBank{}
	f := func(want string) {
		t.Helper()
		if w := send(newPort(t, b), "GET", "/api/v1/customers/wang", token, ""); strings.TrimSpace(w.Body.String()) != want {
			t.Errorf("%d %s, want %s", w.Code, w.Body, want)
		}
	}
	f(`{"customer":7,"username":"wang","signIn":"password","locks":[]}`)
	now := journal.MillisOf(time.Now())
	tried := now.Time().Add(-time.Minute)
	wrong := journal.Lane{Failures: journal.LockAfter, LastAttempt: journal.MillisOf(tried)}
	b.access = journal.Access{Epoch: 3, SignedIn: now, Lanes: [3]journal.Lane{{Failures: journal.LockAfter - 1, LastAttempt: now}, wrong, {Failures: journal.LockAfter, LastAttempt: 1}}}
	stamp := func(at time.Time) string { return at.UTC().Format(time.RFC3339Nano) }
	until := stamp((wrong.LastAttempt + journal.LockFor).Time())
	f(`{"customer":7,"username":"wang","signIn":"password","locks":[{"what":"password-known-device","until":"` + until + `"}],"signedIn":"` + stamp(now.Time()) + `","session":true}`)
	b.access = journal.Access{Epoch: 3, SignedIn: 1000, Ended: true, Blocked: true}
	b.block = journal.Block{At: 2000, Reason: "password stolen", Operator: "ann"}
	f(`{"customer":7,"username":"wang","signIn":"password","block":{"customer":7,"username":"wang","since":"1970-01-01T00:00:02Z","operator":"ann","reason":"password stolen"},"blocks":[{"customer":7,"username":"wang","since":"1970-01-01T00:00:02Z","operator":"ann","reason":"password stolen"}],"locks":[],"signedIn":"1970-01-01T00:00:01Z"}`)
}

func TestBlockingACustomer(t *testing.T) {
	b := &fakeBank{}
	f := func(path string, status int, want string, commands int) {
		t.Helper()
		said := post(t, newPort(t, b), "/api/v1/customers/"+path, `{"reason":"password stolen"}`, status)
		if !strings.Contains(said, want) || len(b.commands) != commands {
			t.Errorf("%s: %s, want %q; %d commands, want %d", path, said, want, len(b.commands), commands)
		}
	}
	f("wang/block?dryRun=1", 200, "Customer 7 is signed out at once", 0)
	f("wang/unblock?dryRun=1", 200, "Customer 7 is not blocked.", 0)
	f("nobody/block", 404, "there is no customer with that user name", 0)
	f("wang/block", 200, `"verb":"block"`, 1)
	b.block = journal.Block{At: 1, Reason: "he called", Operator: "ann"}
	f("wang/block?dryRun=1", 200, "Customer 7 was blocked at 1970-01-01T00:00:00Z by ann: he called", 1)
	f("wang/unblock", 200, "netbank customers recover", 2)
	for i, on := range []bool{true, false} {
		if c := b.commands[i].GetBlockCustomer(); c.GetCustomer() != 7 || c.On != on || c.Reason != "password stolen" || c.Operator != "token" {
			t.Errorf("%+v", c)
		}
	}
	if len(b.notes) > 0 {
		t.Errorf("the journal enters it into the audit by itself, but there are notes: %v", b.notes)
	}
}
