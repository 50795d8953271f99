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
	f("a plan's open, stale", Report{Plan: &Plan{Advice: journal.AdviceOpen}, Stale: true}, free, free, "busy", "busy")
}

func TestDebitsAreNotLimitedWhileTheyAreAdvised(t *testing.T) {
	for bits := range 32 {
		on := func(bit int) bool { return bits>>bit&1 != 0 }
		r := Report{Stale: on(0), Load: Load{Busy: true, CoreBusy: on(1), SignIns: on(2), DebitsSpare: on(3)}}
		if r.Advice(Channel{Closed: on(4)}, Channel{}, true) == journal.AdvicePreferMandate && r.LimitsDebits() {
			t.Errorf("%+v", r)
		}
	}
}
