package audit

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
)

// withAcceptances is sound, but the settled and the cancelled payment were accepted first.
func withAcceptances() *account {
	a := sound()
	const acceptance = `"acceptedMs":500,"bookByMs":1000,"version":`
	a.payments[0] = strings.Replace(settledLine, `"version":3`, acceptance+"4", 1)
	a.payments[2] = strings.Replace(cancelLine, `"version":2`, acceptance+"3", 1)
	a.told = []Told{
		{"s", ByAPI, "RCVD", 1},
		{"s", ByPage, "ACCP", 0},
		{"s", ByWebhook, "ACSC", 4},
		{"r", ByWebhook, "RJCT", 5},
		{"c", ByWebhook, "ACCP", 2},
		{"c", ByWebhook, "RCVD", 1}, // webhooks come in any order
		{"c", ByAPI, "CANC", 3},
		{"c", ByWebhook, "CANC", 3},
	}
	return a
}

func TestAcceptedEndsOnce_EndsAreCounted(t *testing.T) {
	r := withAcceptances().check(t)
	if !r.OK() || !maps.Equal(r.Accepted, map[string]int{"ACSC": 1, "CANC": 1}) || !strings.Contains(r.String(), "2 were accepted: 1 ACSC, 1 CANC") {
		t.Error(r)
	}
}

func TestAcceptedEndsOnce_ADoubtAfterARestartIsNoFinding(t *testing.T) {
	a := withAcceptances()
	a.payments[2] = strings.Replace(a.payments[2], `"CANC"`, `"PDNG","reason":"restored"`, 1)
	a.told = slices.DeleteFunc(a.told, func(t Told) bool { return t.Status == "CANC" })
	if r := a.check(t); !r.OK() || r.Accepted["PDNG restored"] != 1 {
		t.Error(r)
	}
}

func TestAcceptedEndsOnce_PlantedBreachesAreFound(t *testing.T) {
	f := func(payment, detail string, spoil func(*account)) {
		t.Helper()
		a := withAcceptances()
		spoil(a)
		if r := a.check(t); !slices.Contains(r.Findings, Finding{Unkept, payment, detail}) {
			t.Errorf("the audit did not find that %q %s:\n%s", payment, detail, r)
		}
	}
	f("w", "still in the backlog", func(a *account) { a.payments[3] = strings.Replace(waitingLine, "RCVD", "ACCP", 1) })
	f("w", "was accepted, but the journal has it as received, without that confirmation", func(a *account) {
		a.told = append(a.told, Told{"w", ByPage, "ACCP", 0})
	})
	f("c", "was accepted, but the journal has it as expired, without that confirmation", func(a *account) {
		a.payments[2] = strings.Replace(a.payments[2], "cancelled", "expired", 1)
	})
	f("s", "granted 1 ms after its bookBy", func(a *account) {
		a.payments[0] = strings.Replace(a.payments[0], `"grantedMs":1000`, `"grantedMs":1001`, 1)
	})
	f("s", "settled, and booked 0 times", func(a *account) { a.references = a.references[1:] })
	f("s", "settled, and booked 2 times", func(a *account) { a.references = append(a.references, settledRef) })
	f("c", "cancelled, and booked 1 times", func(a *account) {
		a.references = append(a.references, strings.Replace(settledRef, `"s"`, `"c"`, 1))
	})
	f("c", "ended unpaid, but no webhook has said so", func(a *account) { a.told = a.told[:len(a.told)-1] })
	f("c", "ended unpaid, but no status has said so", func(a *account) {
		a.webhooks = false
		a.told = slices.DeleteFunc(a.told, func(t Told) bool { return t.Status == "CANC" })
	})
	f("s", "a client was told RCVD after ACCP", func(a *account) {
		a.told = append(a.told, Told{"s", ByWebhook, "RCVD", 3}, Told{"s", ByWebhook, "ACCP", 2})
	})
}

// The bank has no client, so that a request for the list of payments would panic.
func TestAwaitDoesNotListThePaymentsOfABacklog(t *testing.T) {
	var s Standing
	if err := json.Unmarshal([]byte(`{"backlog":{"length":9000}}`), &s); err != nil {
		t.Fatal(err)
	}
	if left := new(Bank).remaining(t.Context(), s, false); left != "accepted 9000" {
		t.Errorf("left: %q", left)
	}
}
