package main

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
)

// behaviour holds the switches that the package comment describes.
type behaviour struct {
	LoseDebits      int     `json:"loseDebits"`
	LoseAnswers     int     `json:"loseAnswers"`
	LoseDebitShare  float64 `json:"loseDebitShare"`
	LoseAnswerShare float64 `json:"loseAnswerShare"`
	DelayDebits     int     `json:"delayDebits"`
	IgnorePayments  int     `json:"ignorePayments"`
	LateApprovals   int     `json:"lateApprovals"`
	RejectDebits    int     `json:"rejectDebits"`
	LatencyMillis   int     `json:"latencyMillis"`

	EveryCode    string `json:"everyCode"`
	DeclineCode  string `json:"declineCode"`
	ApprovalCode string `json:"approvalCode"`
	ApprovePart  bool   `json:"approvePart"`

	Inquiry       string `json:"inquiry"`
	InquiryCode   string `json:"inquiryCode"`
	BareInquiries bool   `json:"bareInquiries"`

	ReversalCode         string `json:"reversalCode"`
	UnknownReversalCode  string `json:"unknownReversalCode"`
	DeclinedReversalCode string `json:"declinedReversalCode"`
	BookedReversalCode   string `json:"bookedReversalCode"`
	ForgetEarlyReversals bool   `json:"forgetEarlyReversals"`
	ReversalType         string `json:"reversalType"`
	ReversalAnswerType   string `json:"reversalAnswerType"`

	AddFields       []int `json:"addFields"`
	OmitFields      []int `json:"omitFields"`
	RewriteFields   []int `json:"rewriteFields"`
	MaskAccount     bool  `json:"maskAccount"`
	PaymentIDs      bool  `json:"paymentIDs"`
	FreeText        bool  `json:"freeText"`
	TruncateAnswers bool  `json:"truncateAnswers"`

	RepeatDebits     bool `json:"repeatDebits"`
	RepeatCredits    bool `json:"repeatCredits"`
	ApproveAnyAmount bool `json:"approveAnyAmount"`
	StaleBalances    bool `json:"staleBalances"`
	RefundsAsDebits  bool `json:"refundsAsDebits"`
	RefuseSignOn     bool `json:"refuseSignOn"`
	RefuseEchoes     bool `json:"refuseEchoes"`
	Advices          bool `json:"advices"`
}

// behave replaces the switches.
func (h *host) behave(from io.Reader) error {
	var b behaviour
	in := json.NewDecoder(from)
	in.DisallowUnknownFields()
	if err := in.Decode(&b); err != nil {
		return fmt.Errorf("the behaviour: %w", err)
	}
	if !slices.Contains([]string{"", "ignore", "hangUp"}, b.Inquiry) {
		return fmt.Errorf("the behaviour: inquiry is %q; choose ignore or hangUp", b.Inquiry)
	}
	for _, n := range slices.Concat(b.AddFields, b.OmitFields, b.RewriteFields) {
		if _, ok := h.wire.formats[n]; !ok {
			return fmt.Errorf("the behaviour: this wire has no field %d", n)
		}
	}
	for _, code := range []string{
		b.EveryCode, b.DeclineCode, b.ApprovalCode, b.InquiryCode, b.ReversalCode, b.UnknownReversalCode, b.DeclinedReversalCode, b.BookedReversalCode,
	} {
		if want := h.wire.formats[39].length; code != "" && len(code) != want {
			return fmt.Errorf("the behaviour: the code %q does not have this wire's %d characters", code, want)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.behaviour = b
	if b.IgnorePayments == 0 {
		clear(h.ignored)
	}
	return nil
}

// alter applies the switches that change the fields of an answer.
func (b *behaviour) alter(answer message, formats map[int]format) {
	for _, n := range b.AddFields {
		if _, ok := answer[n]; !ok {
			answer[n] = formats[n].sample()
		}
	}
	for _, n := range b.RewriteFields {
		answer[n] = formats[n].sample()
	}
	for _, n := range b.OmitFields {
		delete(answer, n)
	}
	if number := answer[2]; b.MaskAccount && len(number) > 10 {
		answer[2] = number[:6] + strings.Repeat("*", len(number)-10) + number[len(number)-4:]
	}
	if b.FreeText {
		answer[48] = "THANK YOU, PLEASE COME AGAIN"
	}
}

// countDown uses up one of a count, if one is left.
func countDown(n *int) bool {
	if *n <= 0 {
		return false
	}
	*n--
	return true
}
