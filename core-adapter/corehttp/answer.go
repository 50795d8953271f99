package corehttp

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	coreadapter "netbank/core-adapter"
)

// Response codes of ISO 8583:1987, beside those of Reason.
const (
	codeApproved     = "00"
	codeRunning      = "09"
	codePartial      = "10"
	codeReversed     = "21"
	codeUnknown      = "25"
	codeNotSupported = "40"
	codeNotDone      = "91"
	codeInDoubt      = "96"
)

// approvalCodeMax is the length of the longest approval code that is kept.
const approvalCodeMax = 6

// parseResult reads the body of an answer. Names must match exactly and occur once: json.Unmarshal would let an unknown
// field "Status", or a second "status", overrule the first. Its errors can quote an account number, so they are dropped.
func parseResult(body []byte) (Result, error) {
	var r Result
	errSyntax := errors.New("its body is not one JSON object")
	essential := map[string]any{
		"reference": &r.Reference, "paymentId": &r.PaymentID, "status": &r.Status, "account": &r.Account,
		"amountMinor": &r.AmountMinor, "currency": &r.Currency, "availableMinor": &r.AvailableMinor,
	}
	// A flaw in these must not leave a charged customer in doubt.
	informative := map[string]any{"reason": &r.Reason, "code": &r.Code, "approvalCode": &r.ApprovalCode}
	in := json.NewDecoder(bytes.NewReader(body))
	if open, err := in.Token(); err != nil || open != json.Delim('{') {
		return Result{}, errSyntax
	}
	seen := make(map[string]bool)
	for in.More() {
		key, err := in.Token()
		name, _ := key.(string)
		var value json.RawMessage
		if err != nil || in.Decode(&value) != nil {
			return Result{}, errSyntax
		}
		if to, ok := informative[name]; ok {
			_ = json.Unmarshal(value, to)
		} else if to, ok := essential[name]; ok {
			if seen[name] || json.Unmarshal(value, to) != nil {
				return Result{}, fmt.Errorf("its field %q occurs twice or has the wrong type", name)
			}
			seen[name] = true
		}
	}
	if _, err := in.Token(); err != nil {
		return Result{}, errSyntax
	}
	if _, err := in.Token(); err != io.EOF {
		return Result{}, errSyntax
	}
	if r.Status == "" {
		return Result{}, errors.New(`it has no field "status"`)
	}
	r.Code, r.ApprovalCode = shortCode(r.Code, coreadapter.CoreCodeMax), shortCode(r.ApprovalCode, approvalCodeMax)
	return r, nil
}

// shortCode returns s if it has at most n visible ASCII characters, and otherwise nothing.
func shortCode(s string, n int) string {
	if len(s) > n || strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return ""
	}
	return s
}

// result returns the body of a response if it is well formed and names this reference and payment, whatever the HTTP
// status. A balance has no payment ID.
func (r *response) result(reference, paymentID string) (Result, error) {
	res, err := parseResult(r.body)
	switch {
	case r.malformed != nil:
		err = r.malformed
	case err != nil:
	case res.Reference != reference:
		err = errors.New(`its field "reference" is missing or differs from the request's`)
	case paymentID != "" && res.PaymentID != paymentID:
		err = errors.New(`its field "paymentId" is missing or differs from the request's`)
	default:
		return res, nil
	}
	if refusesCredentials(r.status) {
		return Result{}, fmt.Errorf("corehttp: the core answered with HTTP status %d (%s); %w", r.status, http.StatusText(r.status), ErrCredentials)
	}
	if r.isError() {
		return Result{}, fmt.Errorf("corehttp: the answer has HTTP status %d and no result: %w", r.status, err)
	}
	return Result{}, fmt.Errorf("corehttp: %w: %w", coreadapter.ErrUnreadable, err)
}

func refusesCredentials(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusForbidden
}

// isError reports whether the status promises no result. The status is 0 if the response was not HTTP.
func (r *response) isError() bool { return r.status >= http.StatusMultipleChoices }

// interpret returns the meaning of the response to a debit, a refund, an inquiry or a reversal, which path names.
func interpret(path string, d *coreadapter.Debit, r *response) coreadapter.Answer {
	res, err := r.result(d.RRN, d.PaymentID)
	if err != nil {
		a := inDoubt(err)
		if r.isError() {
			a.CoreCode = strconv.Itoa(r.status)
		}
		if path == PathInquire && (r.status == http.StatusNotFound || r.status == http.StatusMethodNotAllowed || r.status == http.StatusNotImplemented) {
			a.ResponseCode = codeNotSupported
		}
		return a
	}
	a := meaning(path, &res)
	switch field := differingField(d, &res); {
	case a.Word == coreadapter.InDoubt:
	case res.Status == StatusApproved && field != "":
		a = inDoubt(fmt.Errorf("corehttp: %w: field %q differs", coreadapter.ErrOtherDebit, field))
	case res.Status == StatusApproved && path == PathInquire && d.Differed && (res.Account == "" || res.AmountMinor == nil || res.Currency == ""):
		a = inDoubt(fmt.Errorf("corehttp: %w: it has said so before, and does not name account, amount and currency now", coreadapter.ErrOtherDebit))
	case field != "" && path != PathInquire: // an inquiry sends none of them, so it cannot be contradicted
		a = inDoubt(fmt.Errorf("corehttp: the core's answer contradicts its request in field %q", field))
	case res.Status == StatusApproved:
		a.ApprovalCode = res.ApprovalCode
	}
	if res.Code != a.ResponseCode {
		a.CoreCode = res.Code
	}
	return a
}

// meaning translates the status of a result that names the right payment.
func meaning(path string, res *Result) coreadapter.Answer {
	switch s := res.Status; {
	case path == PathReverse && s == StatusReversed:
		return coreadapter.Answer{Word: coreadapter.Approved, ResponseCode: codeApproved}
	case path == PathReverse:
	case s == StatusApproved:
		return coreadapter.Answer{Word: coreadapter.Approved, ResponseCode: codeApproved}
	case s == StatusPartial:
		return coreadapter.Answer{ResponseCode: codePartial, Err: fmt.Errorf("corehttp: %w: it has approved only a part", coreadapter.ErrOtherDebit)}
	case s == StatusDeclined:
		return coreadapter.Answer{Word: coreadapter.Declined, ResponseCode: res.Reason.ResponseCode()}
	case s == StatusReversed:
		return coreadapter.Answer{Word: coreadapter.Reversed, ResponseCode: codeReversed}
	case s == StatusUnavailable && (path == PathDebit || path == PathRefund):
		return coreadapter.Answer{Word: coreadapter.Declined, ResponseCode: codeNotDone}
	case s == StatusUnknown && path == PathInquire:
		return coreadapter.Answer{Word: coreadapter.Unknown, ResponseCode: codeUnknown}
	case s == StatusRunning && path == PathInquire:
		return coreadapter.Answer{Word: coreadapter.Running, ResponseCode: codeRunning}
	}
	return inDoubt(fmt.Errorf("corehttp: the core answered with %s, which decides nothing here", res.Status.describe()))
}

// describe names a status for an error. It does not quote an unknown one, which could hold anything.
func (s Status) describe() string {
	switch s {
	case StatusApproved, StatusPartial, StatusDeclined, StatusUnavailable, StatusReversed, StatusUnknown, StatusRunning, StatusError, StatusUp:
		return "the status " + strconv.Quote(string(s))
	}
	return "a status that docs/reference/core-api.yaml does not define"
}

// differingField returns the first field in which a result names something else than the debit.
func differingField(d *coreadapter.Debit, res *Result) string {
	// Unless money has moved, the amount may say what remains booked, or which part was reversed.
	anyAmount := res.AmountMinor == nil || res.Status != StatusApproved && (*res.AmountMinor == 0 || d.Differed)
	switch {
	case res.Account != "" && res.Account != d.Account:
		return "account"
	case !anyAmount && *res.AmountMinor != d.Minor:
		return "amountMinor"
	case res.Currency != "" && res.Currency != d.Currency:
		return "currency"
	}
	return ""
}

// inDoubt is an answer that came and decides nothing. Its response code tells the caller that the core has finished.
func inDoubt(why error) coreadapter.Answer {
	return coreadapter.Answer{Word: coreadapter.InDoubt, ResponseCode: codeInDoubt, Err: why}
}

// balanceOf returns the available balance in the response to a balance request.
func balanceOf(req *BalanceRequest, r *response) (int64, error) {
	res, err := r.result(req.Reference, "")
	switch {
	case err != nil && r.isError():
		return 0, fmt.Errorf("%w: %w", coreadapter.ErrNoBalance, err)
	case err != nil:
		return 0, err
	case res.Account != "" && res.Account != req.Account:
		return 0, fmt.Errorf(`corehttp: %w: its field "account" differs from the request's`, coreadapter.ErrUnreadable)
	case res.Status == StatusDeclined:
		return 0, fmt.Errorf("corehttp: %w: it was declined with response code %s", coreadapter.ErrNoBalance, res.Reason.ResponseCode())
	case res.Status != StatusApproved:
		return 0, fmt.Errorf("corehttp: %w: it has %s", coreadapter.ErrNoBalance, res.Status.describe())
	case res.AvailableMinor == nil || res.Currency != req.Currency:
		return 0, fmt.Errorf("corehttp: %w", coreadapter.ErrNoBalance)
	}
	return *res.AvailableMinor, nil
}

// healthOf returns nil if the response to a health check says that the core takes requests.
func healthOf(r *response) error {
	res, err := parseResult(r.body)
	switch {
	case r.malformed != nil:
		err = r.malformed
	case refusesCredentials(r.status):
		return fmt.Errorf("corehttp: GET %s was answered with HTTP status %d, not 200; %w", PathHealth, r.status, ErrCredentials)
	case r.status != http.StatusOK:
		return fmt.Errorf("corehttp: GET %s was answered with HTTP status %d, not 200", PathHealth, r.status)
	case err == nil && res.Status != StatusUp:
		return fmt.Errorf("corehttp: GET %s was answered with %s, not %q", PathHealth, res.Status.describe(), StatusUp)
	}
	if err != nil {
		return fmt.Errorf("corehttp: GET %s: %w: %w; check --core-url", PathHealth, coreadapter.ErrUnreadable, err)
	}
	return nil
}
