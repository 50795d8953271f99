//go:build system

package system

import (
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// The ordinary differences of a host leave no customer charged and without an outcome, without any configuration.
func TestHost_NothingStaysStuck(t *testing.T) {
	t.Parallel()
	cases := hostCases{t: t}
	defer cases.wait()
	cases.run("IgnoresTheInquiriesAboutFortyPayments", hostSetup{customers: 50, noLine: true}, firstInquiryDoesNotWait)
	cases.run("IgnoresInquiries", hostSetup{behaviour: `{"inquiry":"ignore"}`}, recoversByReversal)
	cases.run("HangsUpOnInquiries", hostSetup{behaviour: `{"inquiry":"hangUp"}`}, recoversByReversal)
	for _, code := range []string{"12", "30", "40"} {
		cases.run("RefusesInquiriesWith"+code, hostSetup{behaviour: `{"inquiryCode":"` + code + `"}`}, recoversByReversal)
	}
	cases.run("AddsFields", hostSetup{}, addedFieldsAreSkipped)
	cases.run("AnswersCannotBeRead", hostSetup{}, unreadableAnswersStopDebits)
	cases.run("Declines", hostSetup{}, declinesAreFinalAndExplained)
	cases.run("ApprovesWithOtherCodes", hostSetup{}, func(r *hostRig) {
		// An inquiry would settle the payment too, so it must not be needed.
		for _, code := range []string{"08", "11"} {
			r.behave(`{"approvalCode":%q,"inquiry":"ignore"}`, code)
			r.isPaid(r.pay())
		}
		r.audit()
	})
	cases.run("ApprovesAPart", hostSetup{}, func(r *hostRig) {
		r.behave(`{"approvePart":true}`)
		r.isNotCharged(r.pay(), "reversed")
		r.audit()
	})
}

func declinesAreFinalAndExplained(r *hostRig) {
	for code, reason := range map[string]string{
		"12": "the cause is not your account", "13": "This amount cannot be paid", "30": "the cause is not your account", "54": "has expired",
		"57": "is not enabled", "58": "is not enabled", "62": "are restricted", "65": "number of payments",
	} {
		r.behave(`{"declineCode":%q}`, code)
		c := r.pay()
		if p, _ := r.ends(c, "RJCT", 0); p.Reason != "declined" || p.ResponseCode != code {
			r.T.Errorf("declined with %s: %+v", code, p)
		}
		if page := c.browser.open(c.Link); !strings.Contains(string(page.Body), reason) {
			r.T.Errorf("declined with %s, and the page does not say %q:\n%s", code, reason, page.Body)
		}
		r.behave(`{"declineCode":%q,"loseAnswers":1}`, code) // the inquiry repeats the code
		r.isNotCharged(r.pay(), "declined")
	}
	r.audit()
}

func addedFieldsAreSkipped(r *hostRig) {
	// Inquiries are ignored, so that only the answer to the debit can settle a payment.
	for _, fields := range []string{"15", "44", "60", "100", "102", "128"} {
		r.behave(`{"addFields":[%s],"inquiry":"ignore"}`, fields)
		r.isPaid(r.pay())
	}
	all := "5"
	for n := 6; n <= 128; n++ {
		if n != 48 && n != 65 { // 48 must name the payment, and 65 announces a third bitmap
			all += "," + strconv.Itoa(n)
		}
	}
	r.behave(`{"addFields":[%s],"inquiry":"ignore"}`, all)
	r.isPaid(r.pay())
	r.behave(`{"addFields":[15,44,60,100,102,128],"loseAnswers":1}`)
	r.isPaid(r.pay())
	r.behave(`{"addFields":[15,44,60,100,102,128],"loseDebits":1}`)
	r.isNotCharged(r.pay(), "voided")
	r.audit()
}

func unreadableAnswersStopDebits(r *hostRig) {
	r.behave(`{"truncateAnswers":true}`)
	refused := r.checkout(price)
	doubtful := []*checkout{r.pay(), r.pay(), r.pay()}
	r.statusSays("cannot be read")
	refused.confirm()
	for _, c := range doubtful {
		r.isPaid(c) // by an inquiry
	}
	r.audit()
	if debits := r.host.Status().Debits; debits != 3 {
		r.T.Errorf("the host got %d debits; after three unreadable answers none may follow", debits)
	}
}

func firstInquiryDoesNotWait(r *hostRig) {
	const ignored = 40
	r.behave(`{"ignorePayments":%d}`, ignored)
	var all []*checkout
	for range ignored {
		all = append(all, r.checkout(price))
	}
	r.Await("forty debits", func() bool {
		var pressing sync.WaitGroup
		for _, c := range all {
			if r.stands(c.PaymentID) == "RCVD" {
				pressing.Go(c.confirm)
			}
		}
		pressing.Wait()
		return r.host.Status().Debits == ignored
	}, r.Node)
	r.Await("unanswered inquiries", func() bool { return r.host.Status().Inquiries >= ignored/2 }, r.Node)
	r.behave(`{"ignorePayments":%d,"loseAnswers":1}`, ignored)
	p, _ := r.ends(r.pay(), "ACSC", priceMinor)
	if took := time.Duration(p.Changed-p.Granted) * time.Millisecond; took > 15*time.Second {
		r.T.Errorf("the payment was settled after %v; 15 s are promised", took)
	}
	if s, err := r.Auditor.Standing(r.T.Context()); err != nil || s.InDoubt != ignored {
		r.T.Errorf("%d payments are in doubt (%v), want the %d that the host ignores", s.InDoubt, err, ignored)
	}
}
