package commands

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"netbank/cluster/verdict"
	"netbank/frontend/ops"
	"netbank/internal/exit"
	"netbank/internal/health"
)

// checkCodes are the exit codes of `netbank status --check`, as monitoring plugins have them.
var checkCodes = map[verdict.Level]int{verdict.Good: 0, verdict.Degraded: 1, verdict.Failing: 2, verdict.Unknown: 3}

// levelOf returns the level of the cluster, unless payments fail at the node: one that is drained or idle is no trouble.
func levelOf(v *ops.Status) verdict.Level {
	if v.VerdictLevel == verdict.Failing || v.Health == nil {
		return v.VerdictLevel
	}
	return v.Health.Level
}

// check returns the error whose exit code says the verdict; nil: it is good.
func check(v *ops.Status) error {
	level := levelOf(v)
	code, known := checkCodes[level]
	if !known {
		code = checkCodes[verdict.Unknown]
	}
	if code == 0 {
		return nil
	}
	return &exit.Error{Code: code, Err: errors.New("the verdict is " + string(level))}
}

// headlineOf returns the headline that the node puts first.
func headlineOf(v *ops.Status) string {
	if h := v.Health; h != nil && h.Level != verdict.Good && v.VerdictScope != health.Node {
		return h.Text.Headline
	}
	return v.Verdict
}

// printVerdict prints the headline, with cause and remedy of each finding, and the conditions.
func (t *terminal) printVerdict(v *ops.Status, asked *operator) {
	headline := headlineOf(v)
	t.say("%s.", headline)
	if h := v.Health; h != nil {
		t.printFinding(h.Text)
		texts := h.Texts(verdict.English)
		for _, text := range texts[min(1, len(texts)):] {
			t.say("  also:       %s", text.Cause) // its own headline might say that payments are getting through
			text.Cause = ""
			t.printFinding(text)
		}
	}
	if !strings.HasPrefix(headline, v.Verdict) {
		t.say("  this node:  %s.", v.Verdict)
	}
	for _, c := range v.Conditions {
		mark := "!"
		if c.Severity == health.Note {
			mark = "note:"
		}
		t.say("  %s %s [%s]", mark, c.Text, c.Code)
		if c.Command != "" {
			asked.command(t, c.Command)
		}
	}
}

func (t *terminal) printFinding(text verdict.Text) {
	for _, line := range [][2]string{{"paid:", text.Paid}, {"wait:", text.Wait}, {"cause:", text.Cause}, {"remedy:", text.Remedy}, {"no help:", text.NoHelp}} {
		if line[1] != "" {
			t.say("  %-11s %s", line[0], line[1])
		}
	}
}

// printFigures prints the level and the last minute.
func (t *terminal) printFigures(h *ops.Health) {
	t.say("verdict   %s, %s", levelAndCause(h), h.Lasted(verdict.English, time.Now()))
	switch {
	case h.LastMinute != nil:
		t.say("last 60 s %s", flowText(h.LastMinute))
	case h.Level != verdict.Unknown && h.Cause != verdict.NoLeader && h.Cause != verdict.NoQuorum:
		t.say("last 60 s no figures yet")
	}
}

func levelAndCause(h *ops.Health) string {
	if h.Cause == verdict.None {
		return string(h.Level)
	}
	return fmt.Sprintf("%s (%s)", h.Level, h.Cause)
}

func flowText(f *verdict.Flow) string {
	text := fmt.Sprintf("%d offered, %d settled, %d declined, %d failed, %d refused", f.Offered, f.Settled, f.Declined, f.Failed, f.Refused)
	if f.LatencyMillis > 0 {
		text += "; the core took " + verdict.Latency(f.LatencyMillis)
	}
	return text
}

// oneLine returns the verdict and the last minute in one line.
func oneLine(v *ops.Status) string {
	h := v.Health
	switch {
	case h == nil:
		return string(levelOf(v))
	case h.LastMinute == nil:
		return levelAndCause(h)
	}
	return levelAndCause(h) + "; last 60 s: " + flowText(h.LastMinute)
}
