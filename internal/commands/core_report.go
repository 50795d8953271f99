package commands

import (
	"slices"
	"strings"

	"netbank/core-adapter/conformance"
	"netbank/core-adapter/dialect"
)

// tell prints a report for people.
func (c *coreCheck) tell(t *terminal, r *conformance.Report, show func(int64) string) {
	t.say("")
	if r.SignOn != nil {
		tellFinding(t, r.Finding(conformance.SignOn))
		tellSignOn(t, r.SignOn)
	} else {
		for i := range r.Findings {
			tellFinding(t, &r.Findings[i])
		}
	}
	if settings := r.Settings(); len(settings) > 0 {
		if _, preset := dialect.PresetText(c.Dialect.Name()); preset {
			t.say("\nIf the core's specification agrees, save this as a file for --core-dialect, and check again:")
			settings = append([]conformance.Setting{{Key: "extends", Value: c.Dialect.Name()}}, settings...)
		} else {
			t.say("\nIf the core's specification agrees, merge this into %s, and check again:", c.Dialect.Name())
		}
		tellIndented(t, conformance.YAML(settings))
	}
	if len(r.References) > 0 {
		t.say("\nThese references were used. They may appear in the core's end-of-day file, and no journal has them:")
	}
	for _, ref := range r.References {
		t.say("  %s  %-25s  %s", ref.Reference, ref.Purpose, leftOn(&ref, show))
	}
	switch {
	case r.Payee == "":
		t.say("\nNo debit was sent.")
	case c.Dialect != nil:
		t.say("\nThe payee's name was sent as %s. If the core's book shows other characters, set encoding.charset in the dialect.", r.Payee)
	default:
		t.say("\nThe payee's name was sent as %s. Compare it with the core's book.", r.Payee)
	}
	if r.Result == conformance.Passed {
		t.say("\nPassed: every promise that netbank relies on with this configuration holds.")
		if slices.ContainsFunc(r.Findings, func(f conformance.Finding) bool { return f.Verdict == conformance.Warning }) {
			t.say("Read the warnings above before you rely on this core.")
		}
		if !c.CoreRefunds {
			t.say("Refunds were not checked. If the core has them, check again with --core-refunds.")
		}
		t.say("\nThis check does not measure how many payments a second the core can do. Ask its operators, and state that figure once the bank runs:")
		t.say(`    netbank policy set --core-capacity 800 --reason "load test"`)
		t.say("Then a calm bank shows nobody a line, and the waiting room admits that many from the start of a rush. Otherwise netbank has to find it out slowly.")
	}
}

func tellFinding(t *terminal, f *conformance.Finding) {
	verdict := string(f.Verdict)
	if f.Verdict == conformance.Broken {
		verdict = "BROKEN"
	}
	t.say("%-10s  %s: %s", verdict, f.Text, f.Observed)
	label := "Do:  "
	for _, s := range f.Settings {
		t.say("%-10s    Set: %s: %s", "", s.Key, s.Value)
		label = "Or:  "
	}
	if f.Remedy != "" {
		t.say("%-10s    %s%s", "", label, f.Remedy)
	}
}

func tellSignOn(t *terminal, d *conformance.Diagnosis) {
	if d.Sent != "" {
		t.say("\nSent (* hides digits that could be an account number):")
		tellIndented(t, d.Sent)
		t.say("Received:")
		if tellIndented(t, d.Received); d.Received == "" {
			t.say("    nothing")
		}
	}
	if d.Analysis != "" {
		t.say("\nBytes from the core look like %s.", d.Analysis)
	}
	switch {
	case d.Accepted:
		t.say("\nThe core accepted a sign-on in this dialect. Save it as a file for --core-dialect, and check again.")
		t.say("A sign-on shows only the framing: compare the other messages with the core's specification.")
	case d.Dialect != "":
		t.say("\nThe core answered a sign-on in this dialect, but did not accept it. Save it as a file for --core-dialect, and check again to see why:")
	case d.Tried > 0:
		t.say("\nThe core answered none of %d sign-ons in other dialects.", d.Tried)
	}
	tellIndented(t, d.Dialect)
}

func tellIndented(t *terminal, text string) {
	for line := range strings.Lines(text) {
		t.say("    %s", strings.TrimSuffix(line, "\n"))
	}
}

// leftOn says what a reference has left on its account.
func leftOn(r *conformance.Reference, show func(int64) string) string {
	switch {
	case r.LeftMinor < 0 && !r.Proven:
		return "UP TO " + show(-r.LeftMinor) + " MAY STILL BE CREDITED; look in the core's book"
	case r.LeftMinor < 0:
		return show(-r.LeftMinor) + " TOO MUCH WAS CREDITED; have the core's operators correct it"
	case r.LeftMinor > 0 && r.Proven:
		return show(r.LeftMinor) + " IS STILL DEBITED; have the core's operators reverse it"
	case r.LeftMinor > 0:
		return "UP TO " + show(r.LeftMinor) + " MAY STILL BE DEBITED; look in the core's book"
	case !r.Proven:
		return "nothing is left, says the core; look in its book"
	}
	return "nothing is left"
}
