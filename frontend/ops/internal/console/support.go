package console

import (
	"html/template"
	"slices"
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/api"
)

// caseView is an explanation in the order in which staff read it out.
type caseView struct {
	api.Case
	Said     template.HTML // the meaning, in the visitor's language
	Then     bool          // the meaning is that of what the page said, not of the present state
	Account  string        // the key of what has happened to the customer's account
	Tone     string
	Times    []momentView
	Words    []wordsView
	Operator bool // the visitor may open the partner's page
}

type momentView struct {
	Key string
	At  time.Time
}

type wordsView struct {
	Key  string
	Said []saidView
}

type saidView struct {
	Language  string
	Sentences []string
}

func (l locale) caseView(c *api.Case) *caseView {
	v := &caseView{Case: *c, Account: effectOnAccount(c), Said: l.phrase(c.MeaningPhrase.Or(c.Meaning))}
	ofPresent := c.Code == c.State || c.MeaningPhrase.Is("confirmed-all-the-same")
	v.Then = c.Told != nil && l.has("meaning."+c.Code) && !ofPresent && c.Meaning != ""
	v.Tone = toneOf(v.Account)
	v.Times = []momentView{
		{"shown", c.Shown},
		{"created", c.Created},
		{"accepted", c.Accepted},
		{strings.ToLower(c.GrantedAs()), c.Granted},
		{"changed", c.Changed},
		{"expires", c.Expires},
	}
	if m := c.Mandate; m != nil && c.Payment == "" {
		consented := "consented"
		if m.Agreement != "" {
			consented = "imported"
		}
		for _, at := range []struct {
			key string
			ms  int64
		}{{"created", m.Created}, {consented, m.Consented}, {"last-used", m.LastUsed}, {"ended", m.Ended}} {
			if at.ms != 0 {
				v.Times = append(v.Times, momentView{at.key, time.UnixMilli(at.ms)})
			}
		}
	}
	v.Times = slices.DeleteFunc(v.Times, func(m momentView) bool { return m.At.IsZero() })
	l.addWords(v, "tell", c.Tell)
	l.addWords(v, "told", c.Told)
	return v
}

// addWords adds sentences for the customer in both languages, the visitor's first.
func (l locale) addWords(v *caseView, key string, all map[string][]string) {
	words := wordsView{Key: key}
	order := []string{english, chinese}
	if l.language == chinese {
		slices.Reverse(order)
	}
	for _, language := range order {
		if len(all[language]) > 0 {
			words.Said = append(words.Said, saidView{language, all[language]})
		}
	}
	if words.Said != nil {
		v.Words = append(v.Words, words)
	}
}

// effectOnAccount is the key of what has happened to the customer's account (invariant UnknownIsNotFailed).
func effectOnAccount(c *api.Case) string {
	verb := "charged"
	if c.Kind == journal.KindRefund.String() {
		verb = "credited"
	}
	switch c.State {
	case "":
		return ""
	case journal.StateSettled.String():
		if !c.Uncertain {
			return verb + "-once"
		}
	case journal.StateReceived.String(), journal.StateRejected.String(), journal.StateExpired.String(), journal.StateCancelled.String():
		mayBeConfirmed := c.Stale && c.State == journal.StateReceived.String()
		if !c.Uncertain && !mayBeConfirmed {
			return "not-" + verb
		}
	}
	return "not-yet-known"
}

// toneOf returns the class of the badge for an effect on the account.
func toneOf(effect string) string {
	switch effect {
	case "not-yet-known":
		return "warn"
	case "charged-once", "credited-once":
		return "good"
	}
	return "info"
}

// matchView is a row of a list of payments.
type matchView struct {
	api.Match
	Account string // the key of what has happened to the customer's account
	Tone    string
}

func matchViews(matches []api.Match, stale bool) (rows []matchView) {
	for _, m := range matches {
		effect := effectOnAccount(&api.Case{Kind: m.Kind, State: m.State, Uncertain: m.Uncertain, Stale: stale})
		rows = append(rows, matchView{m, effect, toneOf(effect)})
	}
	return rows
}

// Rows lists the payments that share the reference.
func (v *caseView) Rows() []matchView { return matchViews(v.Payments, v.Stale) }
