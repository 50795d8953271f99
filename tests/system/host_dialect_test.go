//go:build system

package system

import (
	"fmt"
	"testing"

	"netbank/tests/long"
)

// Each host differs from docs/core-wire.md in one way, and a few lines of a dialect file connect it.
func TestHost_DialectConnects(t *testing.T) {
	long.Only(t)
	t.Parallel()
	cases := hostCases{t: t}
	defer cases.wait()
	f := func(name, flag, dialect string) {
		cases.run(name, hostSetup{flags: []string{flag}, dialect: dialect}, everyOperationWorks)
	}
	f("HexadecimalBitmap", "--bitmap=hex", "encoding: {bitmap: hex, binary: hex}")
	f("BCDDigits", "--digits=bcd", "encoding: {type: bcd, digits: bcd, lengths: bcd}")
	f("ASCIILength", "--length=ascii", "framing: {length-bytes: 4, length-encoding: ascii}")
	f("TPDU", "--header=6000120034", `framing: {header: "{hex:6000120034}"}`)
	f("FixedHeader", fmt.Sprintf("--header=%x", "ISO016000050"), "framing: {header: ISO016000050}")
	f("GBKNames", "--charset=gbk", "encoding: {charset: gbk}")
	f("AccountsIn102And103", "--accounts=102", `
check: [3, 4, 37, 49, 102]
debit:
  fields: {2: null, 102: "{account}", 103: "{creditor_account}"}
reversal:
  fields: {2: null, 102: "{account}"}
balance:
  fields: {2: null, 102: "{account}"}
`)
	cases.run("AcquirerWithALeadingZero", hostSetup{flags: []string{"--acquirer=01020000"}, acquirer: "01020000"}, everyOperationWorks)
	cases.run("NetworkMessagesAre0820", hostSetup{flags: []string{"--network=0820"}, dialect: `
sign-on: {type: "0820"}
echo: {type: "0820"}
core-requests:
  types: ["0820"]
  accept: ["201", "202", "301"]
`}, func(r *hostRig) {
		everyOperationWorks(r)
		hostsNetworkMessagesAreAnswered(r)
	})
}

// Each host answers in its own way, and a dialect file says how.
func TestHost_DialectReadsAnswers(t *testing.T) {
	t.Parallel()
	cases := hostCases{t: t}
	defer cases.wait()
	// Without inquiries only the answer to the reversal can end these payments.
	reversal := func(name, behaviour, dialect string) {
		cases.run(name, hostSetup{behaviour: behaviour, dialect: "recovery: reverse\n" + dialect}, func(r *hostRig) {
			r.behave(`{"loseDebits":1,"loseAnswers":1}`)
			lost, booked := r.pay(), r.pay()
			r.isNotCharged(lost, "voided")
			r.isNotCharged(booked, "reversed")
			if n := r.host.Status().Inquiries; n > 0 {
				r.T.Errorf("%d inquiries were sent", n)
			}
			r.audit()
		})
	}
	reversal("UnknownReversalIsAnswered25", `{"unknownReversalCode":"25"}`, `reversal: {codes: {"25": not-found}}`)
	reversal("TakesOnly0400", `{"reversalType":"0400"}`, `reversal: {type: "0400", repeat: "0400"}`)
	reversal("ReversalIsAnsweredWith0410", `{"reversalAnswerType":"0410"}`, `reversal: {answers: ["0410"]}`)
	reversal("ReversalIsAnsweredWith0431", `{"reversalAnswerType":"0431"}`, `reversal: {answers: ["0431"]}`)

	fields := func(name, dialect string, behaviours ...string) {
		cases.run(name, hostSetup{behaviour: behaviours[0], dialect: dialect}, func(r *hostRig) {
			everyOperationWorks(r)
			for _, r.setup.behaviour = range behaviours {
				r.behave(`{"inquiry":"ignore"}`) // so that only the answer to the debit can settle the payment
				r.isPaid(r.pay())
			}
		})
	}
	fields("OmitsMatchingFields", "match: [37]", `{"omitFields":[7,11,32]}`, `{"omitFields":[7]}`, `{"omitFields":[11]}`, `{"omitFields":[32]}`)
	fields("RewritesMatchingFields", "match: [37]", `{"rewriteFields":[7,11,32]}`, `{"rewriteFields":[7]}`, `{"rewriteFields":[11]}`, `{"rewriteFields":[32]}`)
	fields("MasksTheAccount", "check: [3, 4, 37, 41, 48, 49]", `{"maskAccount":true}`)
	fields("PutsFreeTextIn48", "check: [2, 3, 4, 37, 41, 49]", `{"freeText":true}`)
}
