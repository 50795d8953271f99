package capacity

import (
	"testing"

	"netbank/cluster/journal"
)

func TestAdvice(t *testing.T) {
	f := func(name string, r Report, redirect, debit Channel, with, without string) {
		t.Helper()
		if a, b := r.Advice(redirect, debit, true).String(), r.Advice(redirect, debit, false).String(); a != with || b != without {
			t.Errorf("%s: %s with mandates and %s without; want %s and %s", name, a, b, with, without)
		}
	}
	free, line, closed := Channel{}, Channel{Busy: true}, Channel{Closed: true}
	core, signIns := Load{Busy: true, CoreBusy: true}, Load{Busy: true, SignIns: true}
	spare := Load{Busy: true, CoreBusy: true, DebitsSpare: true}
	f("calm", Report{Load: Load{DebitsSpare: true}}, free, free, "open", "open")
	f("a line that the report does not know yet", Report{}, line, free, "busy", "busy")
	f("the core is the limit", Report{Load: core}, line, free, "busy", "busy")
	f("debits have unused share", Report{Load: spare}, line, free, "prefer-mandate", "busy")
	f("sign-ins are the limit", Report{Load: signIns}, line, free, "prefer-mandate", "busy")
	f("the identity provider is the limit", Report{Load: Load{Busy: true, Provider: true}}, line, free, "prefer-mandate", "busy")
	f("debits are refused too", Report{Load: signIns}, line, line, "busy", "busy")
	f("a long line", Report{Load: core}, Channel{Busy: true, Wait: FullFrom}, free, "full", "full")
	f("confirmations are closed", Report{}, closed, free, "prefer-mandate", "full")
	f("no core", Report{Load: spare}, closed, closed, "full", "full")
	f("stale", Report{Stale: true, Load: Load{DebitsSpare: true}}, free, free, "busy", "busy")
	f("stale sign-ins", Report{Stale: true, Load: signIns}, line, free, "busy", "busy")
	f("a plan without advice", Report{Plan: &Plan{}}, free, free, "open", "open")
	f("an outage", Report{Plan: &Plan{Outage: true}}, free, free, "full", "full")
	f("a plan's mandates", Report{Plan: &Plan{Advice: journal.AdvicePreferMandate}}, free, free, "prefer-mandate", "busy")
	f("a plan's open", Report{Plan: &Plan{Advice: journal.AdviceOpen}, Load: core}, line, free, "open", "open")
	sparesCore := &Plan{Advice: journal.AdviceBusy}
	prefersMandates := &Plan{Advice: journal.AdvicePreferMandate}
	f("a plan's busy", Report{Plan: sparesCore}, free, free, "busy", "busy")
	f("a plan's busy, and no core", Report{Plan: sparesCore}, closed, closed, "full", "full")
	f("a plan's open, and a long line", Report{Plan: &Plan{Advice: journal.AdviceOpen}, Load: core}, Channel{Busy: true, Full: true}, free, "full", "full")
	f("a plan's mandates, and no core", Report{Plan: prefersMandates}, closed, closed, "full", "full")
	f("a plan's mandates, and no debits", Report{Plan: prefersMandates}, free, closed, "busy", "busy")
	f("an outage that advises open", Report{Plan: &Plan{Outage: true, Advice: journal.AdviceOpen}}, free, free, "full", "full")
	f("another partner's sale", Report{Load: spare}, Channel{Spared: true}, free, "open", "open")
	f("another partner's sale of debits", Report{Load: core}, Channel{Spared: true}, line, "busy", "open")
	f("a plan's open, stale", Report{Plan: &Plan{Advice: journal.AdviceOpen}, Stale: true}, free, free, "busy", "busy")
}

func TestState(t *testing.T) {
	f := func(name string, r Report, c Channel, want string) {
		t.Helper()
		if got := r.State(c).String(); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	planned := func(advice journal.Advice) Report { return Report{Plan: &Plan{Advice: advice}} }
	f("calm", Report{}, Channel{}, "open")
	f("a busy bank", Report{Load: Load{Busy: true}}, Channel{}, "busy")
	f("a busy bank that spares the channel", Report{Load: Load{Busy: true}}, Channel{Spared: true}, "open")
	f("stale", Report{Stale: true}, Channel{Spared: true}, "busy")
	f("a long wait", Report{}, Channel{Wait: FullFrom}, "full")
	f("a plan's busy", planned(journal.AdviceBusy), Channel{}, "busy")
	f("a plan's full", planned(journal.AdviceFull), Channel{Spared: true}, "full")
	f("a plan's open hides no wait", planned(journal.AdviceOpen), Channel{Busy: true}, "busy")
	f("a plan's busy hides no outage", planned(journal.AdviceBusy), Channel{Closed: true}, "full")
}

func TestDebitsAreNotLimitedWhileTheyAreAdvised(t *testing.T) {
	for bits := range 32 {
		on := func(bit int) bool { return bits>>bit&1 != 0 }
		r := Report{Stale: on(0), Load: Load{Busy: true, CoreBusy: on(1), SignIns: on(2), DebitsSpare: on(3)}}
		if r.Advice(Channel{Closed: on(4)}, Channel{}, true) == journal.AdvicePreferMandate && (r.Stale || r.CoreBusy && !r.DebitsSpare) {
			t.Errorf("%+v", r)
		}
	}
}
