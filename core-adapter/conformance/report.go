package conformance

import (
	"slices"
	"strings"
)

// Promise names something that netbank expects of a core.
type Promise string

// The promises.
const (
	SignOn           Promise = "sign-on"
	Echo             Promise = "echo"
	UnknownReference Promise = "unknown-reference"
	Balance          Promise = "balance"
	Debit            Promise = "debit"
	DebitAmount      Promise = "debit-amount"
	RepeatedDebit    Promise = "repeated-debit"
	Inquiry          Promise = "inquiry"
	Reversal         Promise = "reversal"
	RepeatedReversal Promise = "repeated-reversal"
	InquiryReversed  Promise = "inquiry-reversed"
	EarlyReversal    Promise = "early-reversal"
	LateDebit        Promise = "late-debit"
	Decline          Promise = "decline"
	InquiryDeclined  Promise = "inquiry-declined"
	ReversalDeclined Promise = "reversal-declined"
	FinalBalance     Promise = "final-balance"

	// Only a connector that sends refunds is asked for these.
	Refund         Promise = "refund"
	RepeatedRefund Promise = "repeated-refund"
	RefundInquiry  Promise = "refund-inquiry"
	ExcessRefund   Promise = "excess-refund"
	RefundReversal Promise = "refund-reversal"
	LateRefund     Promise = "late-refund"
)

// Further promises, which a program finds in a report by these names.
const (
	creditorAmount     Promise = "creditor-amount"
	creditorBalance    Promise = "creditor-balance"
	reversedDebit      Promise = "reversed-debit"
	concurrentReversal Promise = "concurrent-reversal"
	concurrentRepeat   Promise = "concurrent-repeat"
)

// untested returns a finding for every promise, in the order of a report.
func untested() []Finding {
	all := []Finding{
		{Promise: SignOn, Text: "The core accepts the connection"},
		{Promise: Echo, Text: "An echo is answered"},
		{Promise: UnknownReference, Text: "An inquiry calls an unknown reference unknown"},
		{Promise: Balance, Text: "The balance can be read"},
		{Promise: Debit, Text: "A debit is approved"},
		{Promise: DebitAmount, Text: "It moves its amount, once"},
		{Promise: RepeatedDebit, Text: "Its repeat moves nothing"},
		{Promise: Inquiry, Text: "An inquiry finds the debit"},
		{Promise: creditorAmount, Text: "The payee gets its amount"},
		{Promise: Reversal, Text: "A reversal is acknowledged and credited"},
		{Promise: RepeatedReversal, Text: "Its repeat is acknowledged and credits nothing"},
		{Promise: InquiryReversed, Text: "An inquiry finds the debit reversed"},
		{Promise: reversedDebit, Text: "A repeat of the reversed debit moves nothing"},
		{Promise: EarlyReversal, Text: "A reversal before its debit is acknowledged"},
		{Promise: LateDebit, Text: "The debit that follows it moves nothing"},
		{Promise: concurrentReversal, Text: "A reversal during its debit leaves nothing debited"},
		{Promise: concurrentRepeat, Text: "Two copies of a request at once move the money once"},
		{Promise: Decline, Text: "A debit that cannot be paid is declined"},
		{Promise: InquiryDeclined, Text: "An inquiry finds it declined"},
		{Promise: ReversalDeclined, Text: "Its reversal is acknowledged and credits nothing"},
		{Promise: creditorBalance, Text: "The payee's balance is as it was"},
		{Promise: FinalBalance, Text: "The balance is as it was"},
	}
	for i := range all {
		all[i].Verdict = NotTested
		all[i].Required = all[i].Promise != creditorAmount && all[i].Promise != creditorBalance
	}
	return all
}

// Verdict is what a check has shown about a promise.
type Verdict string

// The verdicts.
const (
	Holds     Verdict = "holds"
	Warning   Verdict = "warning" // not kept to the letter, but netbank copes; or a doubt that the check cannot settle
	Broken    Verdict = "broken"
	NotTested Verdict = "not tested"
)

// Finding is the result for one promise.
type Finding struct {
	Promise  Promise `json:"promise"`
	Text     string  `json:"text"`
	Verdict  Verdict `json:"verdict"`
	Required bool    `json:"required"`       // netbank relies on it with this configuration
	Code     string  `json:"code,omitempty"` // the response code as the core has sent it
	Observed string  `json:"observed"`       // what happened, or why nothing did
	// Settings are what to change in the dialect. Remedy is what to do if there are none, or the core's specification
	// contradicts them.
	Settings []Setting `json:"settings,omitempty"`
	Remedy   string    `json:"remedy,omitempty"`
}

// Setting is one value of a dialect file.
type Setting struct {
	Key   string `json:"key"`   // with its sections, such as reversal.codes."25"
	Value string `json:"value"` // as YAML
}

// YAML returns settings as the lines of a dialect file. Of several with one key the first counts.
func YAML(settings []Setting) string {
	var out strings.Builder
	var done []string
	for _, s := range settings {
		section, _, nested := strings.Cut(s.Key, ".")
		if slices.Contains(done, section) {
			continue
		}
		if done = append(done, section); !nested {
			out.WriteString(s.Key + ": " + s.Value + "\n")
			continue
		}
		var inner []Setting
		for _, other := range settings {
			if key, ok := strings.CutPrefix(other.Key, section+"."); ok {
				inner = append(inner, Setting{key, other.Value})
			}
		}
		out.WriteString(section + ":\n")
		for line := range strings.Lines(YAML(inner)) {
			out.WriteString("  " + line)
		}
	}
	return out.String()
}

// Reference is one that the check has sent. It may appear in the core's end-of-day file.
type Reference struct {
	Reference string `json:"reference"`
	PaymentID string `json:"paymentId"`
	Purpose   string `json:"purpose"`
	Minor     int64  `json:"amountMinor"` // of its debit or refund; 0: none was sent
	// LeftMinor is what remains debited; negative: credited. Unless Proven by balances, it is the most that the core's answers
	// leave possible.
	LeftMinor int64 `json:"leftMinor"`
	Proven    bool  `json:"proven"`
}

// Result sums a report up.
type Result string

// The results.
const (
	Passed     Result = "passed"
	Failed     Result = "failed"     // a promise is broken
	Incomplete Result = "incomplete" // none is, but a required one was not tested
)

// Report is the outcome of a check.
type Report struct {
	Result     Result      `json:"result"`
	Findings   []Finding   `json:"findings"`
	References []Reference `json:"references"`
	Payee      string      `json:"payee,omitempty"`  // the creditor's name, if a debit was sent
	SignOn     *Diagnosis  `json:"signOn,omitempty"` // of one that failed over ISO 8583
}

// Settings returns those of all findings.
func (r *Report) Settings() (all []Setting) {
	for _, f := range r.Findings {
		all = append(all, f.Settings...)
	}
	return all
}

// Finding returns the one about a promise.
func (r *Report) Finding(p Promise) *Finding {
	return &r.Findings[slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Promise == p })]
}

func (r *Report) anyBroken() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Verdict == Broken })
}

// conclude gives the findings that were never reached their reason, and sets the result.
func (r *Report) conclude(why string) {
	r.Result = Passed
	for i := range r.Findings {
		f := &r.Findings[i]
		if f.Observed == "" {
			f.Observed = why
		}
		if f.Verdict == Broken {
			r.Result = Failed
		} else if f.Verdict == NotTested && f.Required && r.Result == Passed {
			r.Result = Incomplete
		}
	}
}
