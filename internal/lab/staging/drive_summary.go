package staging

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"netbank/frontend/ops"
)

// summary says what became of a tool's payments, by the journal. Its JSON is that of --json.
type summary struct {
	Payments       int            `json:"payments"` // the sum of the next five
	Paid           int            `json:"paid"`
	NeverConfirmed int            `json:"neverConfirmed"` // expired, or cancelled by the partner, as drive does at the end
	Cancelled      int            `json:"cancelled"`      // by the customer
	Rejected       int            `json:"rejected"`
	InDoubt        int            `json:"inDoubt"`
	Rejections     map[string]int `json:"rejections"` // by the journal's reason and the core's response code

	// Refused counts the requests that got 429 or 503 instead of a payment. They are not in Payments, and a repeat counts again.
	Refused int `json:"refused"`

	Seconds       float64          `json:"seconds"` // from the first creation until the last payment was paid
	PaidPerSecond float64          `json:"paidPerSecond"`
	Waits         map[string]waits `json:"waits"` // by the kind of payment: redirect, debit or refund

	Findings int `json:"findings"` // of the audit
}

// waits are the times from creation until paid.
type waits struct {
	Paid          int     `json:"paid"`
	MedianSeconds float64 `json:"medianSeconds"`
	P95Seconds    float64 `json:"p95Seconds"`
}

func summarise(payments []ops.Payment, findings int) *summary {
	s := &summary{Payments: len(payments), Findings: findings, Rejections: rejectionsOf(payments), Waits: map[string]waits{}}
	waitedMs := map[string][]int64{}
	var firstMs, lastMs int64 = math.MaxInt64, 0
	for _, p := range payments {
		firstMs = min(firstMs, p.Created)
		switch {
		case p.Status == "ACSC":
			s.Paid++
			lastMs = max(lastMs, p.Changed)
			waitedMs[p.Kind] = append(waitedMs[p.Kind], p.Changed-p.Created)
		case p.Status == "ACSP", p.Status == "PDNG":
			s.InDoubt++
		case p.State == "rejected":
			s.Rejected++
		case p.Reason == "cancelled-by-customer":
			s.Cancelled++
		default:
			s.NeverConfirmed++
		}
	}
	if s.Paid > 0 {
		s.Seconds = float64(max(lastMs-firstMs, 1)) / 1000
		s.PaidPerSecond = float64(s.Paid) / s.Seconds
	}
	for kind, ms := range waitedMs {
		slices.Sort(ms)
		seconds := func(percent int) float64 { return float64(ms[(len(ms)*percent-1)/100]) / 1000 } // the nearest rank
		s.Waits[kind] = waits{Paid: len(ms), MedianSeconds: seconds(50), P95Seconds: seconds(95)}
	}
	return s
}

// rejectionsOf counts the rejected payments by the journal's reason and the core's response code.
func rejectionsOf(payments []ops.Payment) map[string]int {
	counts := map[string]int{}
	for _, p := range payments {
		if p.State == "rejected" {
			counts[strings.TrimSpace(p.Reason+" "+p.ResponseCode)]++
		}
	}
	return counts
}

// String returns the last line of a run.
func (s *summary) String() string {
	line := fmt.Sprintf("%d of %d paid", s.Paid, s.Payments+s.Refused)
	if s.Paid > 0 {
		line += fmt.Sprintf(", %s a second", rounded(s.PaidPerSecond))
	}
	for _, kind := range slices.Sorted(maps.Keys(s.Waits)) {
		w := s.Waits[kind]
		who := "they"
		if len(s.Waits) > 1 {
			who = fmt.Sprint(w.Paid, " ", map[string]string{"redirect": "on the pages", "debit": "by debit", "refund": "by refund"}[kind])
		}
		line += fmt.Sprintf("; %s waited %s s (median), %s s (95 %%)", who, rounded(w.MedianSeconds), rounded(w.P95Seconds))
	}
	var reasons []string
	for _, reason := range slices.Sorted(maps.Keys(s.Rejections)) {
		reasons = append(reasons, fmt.Sprintf("%s: %d", reason, s.Rejections[reason]))
	}
	add := func(count int, fate string) {
		if count > 0 {
			line += fmt.Sprintf("; %d %s", count, fate)
		}
	}
	add(s.Refused, "refused by the bank (429 or 503)")
	add(s.NeverConfirmed, "never confirmed")
	add(s.Cancelled, "cancelled by the customer")
	add(s.Rejected, "rejected ("+strings.Join(reasons, ", ")+")")
	add(s.InDoubt, "still in doubt")
	return line
}

// rounded writes a number with two significant digits, or with all that come before the point.
func rounded(x float64) string {
	if x >= 10 {
		return fmt.Sprintf("%.0f", x)
	}
	return strconv.FormatFloat(x, 'g', 2, 64)
}
