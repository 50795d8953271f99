package ops

import (
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// saysAll checks that a text has each of the words, and none of those that begin with an exclamation mark.
func saysAll(t *testing.T, text string, words ...string) {
	t.Helper()
	for _, word := range words {
		if wanted, not := strings.CutPrefix(word, "!"); strings.Contains(text, wanted) == not {
			t.Errorf("%s\nis wrong about %s", text, word)
		}
	}
}

func TestPartnerLock_IsShownAndNoImportEndsIt(t *testing.T) {
	b, h := newPartnerBank(t)
	f := func(method, path, body string, words ...string) {
		t.Helper()
		saysAll(t, send(h, method, path, token, body).Body.String(), words...)
	}
	const lock, unlock, reason = "/api/v1/partners/1/lock", "/api/v1/partners/1/unlock", `{"reason":"<i>fraud</i>"}`
	nightly := `{"id":1,"name":"Shop","fingerprints":["` + strings.Repeat("ab", 32) + `"],"requireActivation":true}`
	f("POST", unlock, reason, "is not locked", "has no certificate")
	f("POST", "/api/v1/partners?dryRun=1", nightly, "this line ends its lock-out")
	f("POST", "/api/v1/partners", nightly, "this line ends its lock-out")
	f("POST", lock+"?dryRun=1", reason, "is locked at once")
	f("POST", lock, `{}`, "reason is missing")
	f("GET", "/api/v1/partners/1", "", `!"lock"`, `"requireActivation":true`)

	f("POST", lock, reason, "is locked at once")
	f("POST", "/api/v1/partners", nightly, `"imported":1`, "partner 1 stays locked", "!loses")
	f("GET", "/api/v1/partners", "", `"lock":{"since"`, "fraud")
	f("GET", "/partners/1", "", "&lt;i&gt;fraud", "/actions/unlock-partner/preview?partner=1", "/actions/lock-partner/preview")
	f("GET", "/api/v1/status", "", "have locked these partners: 1.", "!fraud")
	f("POST", unlock, reason, "was locked at", "fraud", "!has no certificate")
	f("GET", "/api/v1/status", "", "!have locked")
	f("POST", "/api/v1/partners", strings.Replace(nightly, "true", "false", 1), "loses requireActivation", "!lock")

	b.verdict = journal.NotUpgraded
	f("POST", lock, reason, "nothing was changed")
}

func TestPartnerLock_WhySaysItOfWhatHasNotEnded(t *testing.T) {
	j := newJournalBank(t)
	j.must(&journal.Command{Body: &command.Command_LockPartner{LockPartner: &command.LockPartner{Partner: 1, On: true, Reason: "fraud", Operator: "ann"}}})
	f := func(c Case, words ...string) {
		t.Helper()
		saysAll(t, (&port{Config: Config{Bank: j}}).withLock(&c, meaningOf(&c)).String()+strings.Join(c.Tell["en"], ""), words...)
	}
	f(Case{Explained: Explained{Partner: 1, State: "received"}}, "have locked partner 1")
	f(Case{Explained: Explained{Partner: 2, State: "received"}}, "!locked")
	f(Case{Explained: Explained{Partner: 1, State: "settled"}}, "!locked")
	f(Case{Kind: "mandate", Mandate: &Mandate{Partner: 1, State: "in-force"}}, "have locked partner 1", "!may debit", "stopped this merchant's debits")
	f(Case{Kind: "mandate", Mandate: &Mandate{Partner: 1, State: awaitingActivation}}, "have locked partner 1", "!ten minutes")
	f(Case{Kind: "mandate", Mandate: &Mandate{Partner: 1, State: "revoked"}}, "!locked")
	f(Case{Explained: Explained{Partner: 1, Code: "partner-locked", Shown: time.Now()}}, "Nothing was created")
}

func TestCampaign_ALargeOneIsAdvisedWithTheLimits(t *testing.T) {
	h, j := campaignPort(t)
	j.stateCapacity(1000)
	j.announce(saleID, time.Hour, 900)
	saysAll(t, send(h, "GET", "/api/v1/status", token, "").Body.String(),
		"more than 50 % of the core", "24 hours of campaigns within 30 days", "campaign show "+saleID)
}
