package expansion

import (
	"fmt"
	"time"

	"netbank/cluster/phrase"
)

// text describes the bottleneck in a few words.
func (e *Expansion) text(s *Sample, f *Finding) *phrase.Phrase {
	switch f.Limit {
	case LimitUnknown:
		return phrase.New("limit.unknown")
	case LimitCore:
		return e.ofCore(s)
	case LimitMessages:
		return phrase.New("limit.messages-line")
	case LimitIdentityProvider:
		return phrase.New("limit.identity-provider-line")
	case LimitNone:
		return phrase.New("limit.none", "use", f.use())
	}
	if e.signIns.is {
		return phrase.New("limit.sign-in-deferrable", "percent", f.Busy[SignIn], "n", f.Nodes)
	}
	if s.Line == LineForSignIns && f.Limit == LimitSignIn {
		return phrase.New("limit.sign-in-line", "percent", f.Busy[SignIn], "n", f.Nodes)
	}
	return e.ofPart(s, f, Part(f.Limit-LimitSignIn))
}

// use says how busy all parts are.
func (f *Finding) use() *phrase.Phrase {
	return phrase.New("limit.use", "signIn", f.Busy[SignIn], "processors", f.Busy[Processor], "connections", f.Busy[Connections])
}

// reason is Text as a reason for a Move, which need not say that there is no bottleneck.
func (f *Finding) reason() string {
	if f.Limit == LimitNone {
		return f.use().Text
	}
	return f.Phrase.Text
}

func (e *Expansion) ofCore(s *Sample) *phrase.Phrase {
	switch {
	case s.Core == CoreStalled:
		return phrase.New("limit.core-silent")
	case s.Core == CoreUnreachable:
		return phrase.New("limit.core-unreachable")
	case s.Line == LineForCore:
		return phrase.New("limit.core-line")
	}
	return phrase.New("limit.core")
}

// ofPart says how busy a part of the front end is, and on how many of the nodes.
func (e *Expansion) ofPart(s *Sample, f *Finding, part Part) *phrase.Phrase {
	short, wait := 0, 0
	for _, n := range inUse(s.Nodes) {
		if n.Of(part) >= e.c.Out {
			short++
		}
		wait = max(wait, n.WaitMillis)
	}
	switch {
	case part == Processor:
		return phrase.New("limit.processors", "percent", f.Busy[part], "n", short, "all", f.Nodes)
	case part == Connections:
		return phrase.New("limit.connections", "percent", f.Busy[part], "n", short, "all", f.Nodes)
	case wait >= 100:
		return phrase.New("limit.sign-in-wait", "percent", f.Busy[part], "n", short, "all", f.Nodes, "seconds", fmt.Sprintf("%.1f", float64(wait)/1000))
	}
	return phrase.New("limit.sign-in", "percent", f.Busy[part], "n", short, "all", f.Nodes)
}

// lasting adds to a text how long the condition has lasted. The result must be valid as a reason in the journal: the
// longest text has about 130 characters, of 200.
func lasting(text string, long time.Duration) string {
	if long < 2*time.Minute {
		return fmt.Sprintf("%s, for %.0f s", text, long.Seconds())
	}
	return fmt.Sprintf("%s, for %.0f min", text, long.Minutes())
}
