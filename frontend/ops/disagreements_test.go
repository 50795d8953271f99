package ops

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// Payments that the core has contradicted; the second one is closed.
const (
	disputed = "01000000-0000-0000-0000-000000000000"
	cleared  = "02000000-0000-0000-0000-000000000000"
)

// checkDisagreementContract checks the calls about disagreements against the OpenAPI document.
func checkDisagreementContract(c *contract, b *fakeBank) {
	const list, path, set = "/api/v1/disagreements", "/api/v1/disagreements/{payment}/close", `{"reason":"x"}`
	h := clusterPort(c.t, b, three())
	c.check(h, "GET", list, "?all=1", "", 200)
	c.check(h, "GET", list, "?all=maybe", "", 400)
	c.check(h, "POST", path, "?dryRun=1", set, 200)
	c.check(h, "POST", path, "", set, 200)
	c.check(h, "POST", path, "", `{"reason":""}`, 400)
	c.check(h, "POST", path, "", set, 401, "Authorization", "Bearer x")
	c.check(h, "POST", path, "", set, 403, "Sec-Fetch-Site", "cross-site")
	c.check(clusterPort(c.t, &fakeBank{worker: true}, three()), "POST", path, "", set, 404)
	c.check(clusterPort(c.t, &fakeBank{verdict: journal.NotFound}, three()), "POST", path, "", set, 409)
	for status, err := range map[int]error{500: errors.New("broken"), 503: cluster.ErrNoLeader, 504: cluster.ErrUnknown} {
		c.check(clusterPort(c.t, &fakeBank{err: err}, three()), "POST", path, "", set, status)
	}
}

func TestDisagreementsListsClosedOnesOnlyOnDemand(t *testing.T) {
	f := func(query string, want ...string) {
		t.Helper()
		var got Disagreements
		if err := json.Unmarshal(send(newPort(t, &fakeBank{unlisted: 7}), "GET", "/api/v1/disagreements"+query, token, "").Body.Bytes(), &got); err != nil {
			t.Fatal(err)
		}
		var listed []string
		for _, d := range got.Disagreements {
			listed = append(listed, d.Payment)
			if closed := d.Payment == cleared; (d.Closed != nil) != closed || (d.Reason == "refunded") != closed || (d.Operator == "ann") != closed {
				t.Errorf("%+v", d)
			}
		}
		if strings.Join(listed, " ") != strings.Join(want, " ") || got.Unlisted != 7 {
			t.Errorf("%s lists %+v, want %v", query, got, want)
		}
	}
	f("", disputed)
	f("?all=1", disputed, cleared)
}

func TestClosingADisagreement(t *testing.T) {
	b := &fakeBank{unlisted: 7}
	f := func(payment, query string, status int, want string, commands int) {
		t.Helper()
		said := post(t, newPort(t, b), "/api/v1/disagreements/"+payment+"/close"+query, `{"reason":"refunded"}`, status)
		if !strings.Contains(said, want) || len(b.commands) != commands {
			t.Errorf("%s, want %q; %d commands, want %d", said, want, len(b.commands), commands)
		}
	}
	f(disputed, "?dryRun=1", 200, "the core said approved 00", 0)
	f(disputed, "", 200, "The payment itself does not change", 1)
	if c := b.commands[0].GetCloseContradictions(); c.GetReason() != "refunded" || c.Operator != "token" || journal.PaymentID(c.PaymentId).String() != disputed {
		t.Errorf("%+v", c)
	}
	f(cleared, "", 200, "Closed already, at 1970-01-01T00:00:00Z by ann: refunded", 1)
	f("03000000-0000-0000-0000-000000000000", "", 404, "netbank disagreements --all", 1)
	f("7KQ2M-X9R4T", "", 400, "give its number", 1)
	f(Unlisted, "", 200, "7 answers of the core", 2)
	if id := b.commands[1].GetCloseContradictions().GetPaymentId(); len(id) != 0 {
		t.Errorf("%x", id)
	}
	b.unlisted = 0
	f(Unlisted, "", 404, "room for all", 2)
	if len(b.notes) > 0 {
		t.Errorf("the journal enters it into the audit by itself, but there are notes: %v", b.notes)
	}
}

// The metric counts those for which the list had no room, too, so the status must not be silent about them.
func TestStatusCountsDisagreementsThatAreNotOnTheList(t *testing.T) {
	b := &fakeBank{}
	b.status.Counts.ContradictionsDropped = 1
	var now Status
	if err := json.Unmarshal(send(newPort(t, b), "GET", "/api/v1/status", token, "").Body.Bytes(), &now); err != nil || now.Disagreements != 1 {
		t.Errorf("%d disagreements (%v), want 1", now.Disagreements, err)
	}
}
