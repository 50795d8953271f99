package report

import "time"

// Report is one month of the whole bank, or of one partner. Times are in the bank's time zone.
type Report struct {
	Month       Month     `json:"month"`
	Bank        string    `json:"bank"`
	ChineseBank string    `json:"-"`                 // the bank's name in a Chinese document; empty: Bank
	Partner     *Partner  `json:"partner,omitempty"` // nil: the whole bank
	From        time.Time `json:"from"`
	To          time.Time `json:"to"` // exclusive
	// Closed says that no figure will change any more. Until then, AsOf says how recent they are.
	Closed bool      `json:"closed"`
	AsOf   time.Time `json:"asOf,omitzero"`
	// CountedSince is when the bank began to count. If that is after From, the month is not complete.
	CountedSince time.Time `json:"countedSince"`

	// AmountsSince is when the daily statements began, which the amounts come from; zero if they have not.
	AmountsSince   time.Time `json:"amountsSince,omitzero"`
	Amounts        []Amounts `json:"amounts,omitempty"`        // by currency
	PartnerAmounts []Amounts `json:"partnerAmounts,omitempty"` // of the whole bank: by partner and currency

	Total        Outcomes          `json:"total"`
	Causes       []Cause           `json:"causes"`
	Channels     []ChannelOutcomes `json:"channels"`
	Days         []Day             `json:"days"` // from the first that was counted, until AsOf
	Refusals     Refusals          `json:"refusals"`
	Denials      Denials           `json:"denials"`
	Latency      Latency           `json:"latency"`
	Waits        *Waits            `json:"waits"`        // nil: they were not recorded
	Availability Availability      `json:"availability"` // of the bank, also in a partner's report
	PeakOffered  *Peak             `json:"peakOffered,omitempty"`
	PeakSettled  *Peak             `json:"peakSettled,omitempty"`
	BusiestDay   *BusiestDay       `json:"busiestDay,omitempty"`
	Campaigns    []Campaign        `json:"campaigns"`
	Partners     []PartnerOutcomes `json:"partners,omitempty"` // of the whole bank: those that had traffic, by ID
}

// Partner names a partner as it is registered now.
type Partner struct {
	ID   uint32 `json:"id"`
	Name string `json:"name"`
}

// Outcomes counts the payments of a period. Each is counted when it is created and when it ends, which may be in
// different periods. A rate is from 0 to 1, or nil if there is nothing to divide by.
type Outcomes struct {
	Created         uint64   `json:"created"`
	Ended           uint64   `json:"ended"` // the sum of the five groups that follow
	Settled         uint64   `json:"settled"`
	Technical       uint64   `json:"technical"`
	HeldUp          uint64   `json:"heldUp"`
	Business        uint64   `json:"business"`
	Abandoned       uint64   `json:"abandoned"`
	SuccessRate     *float64 `json:"successRate"`     // of Ended
	BankSuccessRate *float64 `json:"bankSuccessRate"` // of Settled, Technical and HeldUp
	Refusals        uint64   `json:"refusals"`        // requests, not payments
	NotCreated      uint64   `json:"notCreated"`      // part of Refusals: requests for a new payment
	// RequestSuccessRate is of Ended and NotCreated. A refused debit never becomes a payment, so no other rate shows it.
	RequestSuccessRate *float64 `json:"requestSuccessRate"`
}

// ChannelOutcomes are the outcomes of one channel: redirect, debit or refund.
type ChannelOutcomes struct {
	Channel string `json:"channel"`
	Outcomes
}

// PartnerOutcomes are the outcomes of one partner.
type PartnerOutcomes struct {
	Partner
	Outcomes
}

// Day is one day of the month.
type Day struct {
	Date string `json:"date"` // YYYY-MM-DD
	Outcomes
	Availability Availability `json:"availability"`
}

// Hour is one hour of the busiest day.
type Hour struct {
	Start time.Time `json:"start"`
	Outcomes
}

// BusiestDay is the day on which most payments were created.
type BusiestDay struct {
	Date  string `json:"date"`
	Hours []Hour `json:"hours,omitempty"` // for journal.HoursKept
}

// Count is a number, and its parts by channel.
type Count struct {
	Count    uint64 `json:"count"`
	Redirect uint64 `json:"redirect"`
	Debit    uint64 `json:"debit"`
	Refund   uint64 `json:"refund"`
}

// Cause counts the payments that ended for one cause.
type Cause struct {
	Cause string `json:"cause"`
	Group string `json:"group"`
	Count
}

// Denials counts what the bank's risk check has denied. Passkeys belong to no partner.
type Denials struct {
	Payments uint64 `json:"payments"`
	Debits   uint64 `json:"debits"`
	Consents uint64 `json:"consents"`
	Passkeys uint64 `json:"passkeys"`
}

// Refusals counts refused requests. Each retry counts again.
type Refusals struct {
	Count      uint64    `json:"count"`
	NotCreated uint64    `json:"notCreated"` // part of Count: requests for a new payment
	Reasons    []Refusal `json:"reasons"`
}

// Refusal counts the requests that were refused for one reason.
type Refusal struct {
	Reason string `json:"reason"`
	Count
}

// Latency is the time from a payment's grant to its end or, as a part of Waits, the time in line.
type Latency struct {
	Count       uint64       `json:"count"`
	MeanMs      *float64     `json:"meanMs"`
	Percentiles []Percentile `json:"percentiles"` // none if Count is 0
	Buckets     []Bucket     `json:"buckets"`
}

// Bounds enclose a time. The first bucket also holds 0 ms.
type Bounds struct {
	AboveMs  int64  `json:"aboveMs"`
	AtMostMs *int64 `json:"atMostMs"` // nil: no upper bound
}

// Percentile is known only by the bounds of the bucket in which it lies.
type Percentile struct {
	Percentile float64 `json:"percentile"`
	Bounds
}

// Bucket is one bar of the histogram.
type Bucket struct {
	Bounds
	Count uint64 `json:"count"`
}

// Availability counts minutes. Those before counting began are left out, and so are those that can still be recorded.
type Availability struct {
	Open        uint64   `json:"openMinutes"`
	Busy        uint64   `json:"busyMinutes"`
	Unavailable uint64   `json:"unavailableMinutes"`
	Planned     uint64   `json:"plannedMinutes"`
	Unrecorded  uint64   `json:"unrecordedMinutes"` // part of Unavailable
	Rate        *float64 `json:"rate"`              // Open and Busy, of all but Planned
}

// Peak is the busiest minute.
type Peak struct {
	Minute time.Time `json:"minute"`
	Count  uint64    `json:"count"`
}
