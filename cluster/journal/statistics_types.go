package journal

import (
	"encoding/binary"
	"math"
)

// Group is one of the five classes of outcomes by which success rates are computed.
type Group uint8

// The groups.
const (
	GroupSettled   Group = iota
	GroupTechnical       // the bank or its core failed
	GroupHeldUp          // the customer left after the bank had made them wait, or had refused them
	GroupBusiness        // declined, over a limit, or without a mandate in force
	GroupAbandoned       // the customer or the partner gave up for reasons of their own
	Groups         = 5
)

func (g Group) String() string {
	return [...]string{"settled", "technical", "held-up", "business", "abandoned", "unknown"}[min(g, Groups)]
}

// Cause is why a payment ended as it did. The numbers are stored: a new cause needs a new format of Tally.
type Cause uint8

// The causes, in the order of their groups.
const (
	CauseSettled Cause = iota
	CauseNotSent
	CauseCoreUnavailable
	CauseReversed
	CauseByOperator // ended as not charged by an operator's decision, or cancelled in a restore
	CauseLeftLine   // expired or cancelled with a place in the line that was never used
	CauseLeftRefused
	CauseDeclined
	CauseOverLimit
	CauseNoMandate
	CauseBlocked // the customer is blocked or no longer has the account, or the risk check has denied it; see Extract.Denied
	CauseNotRefundable
	CauseExpired
	CauseByCustomer
	CauseByPartner
	Causes = 15
)

func (c Cause) String() string {
	return [...]string{
		"settled", "not-sent", "core-unavailable", "reversed", "ended-by-operator", "left-in-line", "left-after-refusal", "declined", "over-limit",
		"mandate-not-in-force", "customer-blocked", "not-refundable", "expired", "cancelled-by-customer", "cancelled-by-partner", "unknown",
	}[min(c, Causes)]
}

// Group returns the group to which the cause belongs.
func (c Cause) Group() Group {
	switch {
	case c == CauseSettled:
		return GroupSettled
	case c <= CauseByOperator:
		return GroupTechnical
	case c <= CauseLeftRefused:
		return GroupHeldUp
	case c <= CauseNotRefundable:
		return GroupBusiness
	}
	return GroupAbandoned
}

// Refusal is why a node has refused a request. Refusals are not outcomes: a payment may meet several and still settle.
// The numbers are stored.
type Refusal uint8

// The refusals.
const (
	RefusedBusy        Refusal = iota // the core or the node is at its capacity
	RefusedSignIn                     // no capacity to check a password
	RefusedUnavailable                // no core, no leader, or no room in the journal
	RefusedQuota                      // the partner is over its rate, its grant or its open payments
	RefusedClosed                     // closed by an operator or a plan
	Refusals           = 5
)

func (r Refusal) String() string {
	return [...]string{"busy", "sign-in", "unavailable", "quota", "closed", "unknown"}[min(r, Refusals)]
}

// Channels is the number of kinds of payments that are counted: KindRedirect, KindDebit and KindRefund.
const Channels = 3

// LatencyBuckets is the number of buckets in Tally.Latency.
const LatencyBuckets = 14

// LatencyBounds returns the inclusive upper bounds of all buckets of Tally.Latency but the last.
func LatencyBounds() [LatencyBuckets - 1]Millis {
	return [...]Millis{5, 10, 25, 50, 100, 250, 500, second, 2500, 5 * second, 10 * second, 30 * second, 5 * minute}
}

// Tally counts payments in a period. Each payment is counted once when it is created, and once when it ends.
type Tally struct {
	Created    uint64
	NotCreated uint64 // requests for a new payment that were refused; they are in Refused, too
	Ended      [Causes]uint64
	Refused    [Refusals]uint64
	Latency    [LatencyBuckets]uint64 // from the grant to the end
	LatencySum uint64                 // in milliseconds
}

// counts returns all numbers of the tally, in the order in which they are stored.
func (t *Tally) counts() (all [3 + Causes + Refusals + LatencyBuckets]*uint64) {
	list := append(all[:0], &t.Created, &t.NotCreated, &t.LatencySum)
	for _, some := range [...][]uint64{t.Ended[:], t.Refused[:], t.Latency[:]} {
		for i := range some {
			list = append(list, &some[i])
		}
	}
	return all
}

// Add adds another tally.
func (t *Tally) Add(other *Tally) {
	more := other.counts()
	for i, n := range t.counts() {
		*n += *more[i]
	}
}

// Since returns what was counted after an earlier reading of the same running total.
func (t Tally) Since(earlier *Tally) Tally {
	before := earlier.counts()
	for i, n := range t.counts() {
		*n -= min(*n, *before[i])
	}
	return t
}

// Offered returns the number of requests for a new payment, whether accepted or refused.
func (t *Tally) Offered() uint64 { return t.Created + t.NotCreated }

// Of returns the number of payments that have ended in a group.
func (t *Tally) Of(g Group) (n uint64) {
	for c, count := range t.Ended {
		if Cause(c).Group() == g {
			n += count
		}
	}
	return n
}

// Finished returns the number of payments that have ended.
func (t *Tally) Finished() uint64 { return sumOf(t.Ended[:]) }

// Refusals returns the number of refusals of all kinds.
func (t *Tally) Refusals() uint64 { return sumOf(t.Refused[:]) }

func sumOf(counts []uint64) (n uint64) {
	for _, count := range counts {
		n += count
	}
	return n
}

// Success returns the share of all ended payments that settled, or false if none has ended.
func (t *Tally) Success() (float64, bool) { return t.settledShareOf(t.Finished()) }

// BankSuccess is Success among the payments whose outcome depended on the bank: settled, technical and held up.
func (t *Tally) BankSuccess() (float64, bool) {
	return t.settledShareOf(t.Of(GroupSettled) + t.Of(GroupTechnical) + t.Of(GroupHeldUp))
}

func (t *Tally) settledShareOf(n uint64) (float64, bool) {
	return float64(t.Ended[CauseSettled]) / float64(max(n, 1)), n > 0
}

// ByChannel has a tally for each Kind of payment.
type ByChannel [Channels]Tally

// Sum returns the tally of all channels together.
func (b *ByChannel) Sum() (all Tally) {
	for i := range b {
		all.Add(&b[i])
	}
	return all
}

// Add adds the tallies of another period or partner.
func (b *ByChannel) Add(other *ByChannel) {
	for i := range b {
		b[i].Add(&other[i])
	}
}

// Condition is how the bank stood during a minute. The numbers are stored.
type Condition uint8

// The conditions. A minute that no leader has recorded counts as unavailable.
const (
	ConditionUnrecorded Condition = iota
	ConditionOpen
	ConditionBusy
	ConditionUnavailable
	ConditionPlanned // an outage under a contingency plan
	Conditions       = 5
)

func (c Condition) String() string {
	return [...]string{"unrecorded", "open", "busy", "unavailable", "planned", "unknown"}[min(c, Conditions)]
}

// Minute is one minute of the whole bank.
type Minute struct {
	Start Millis
	Tally Tally
	// The rest is what the leader has recorded; zero if none has.
	Condition   Condition
	CoreLatency Millis
	Limit       uint32 // the concurrency limit
	Waiting     uint32 // customers in the line
	Workers     uint32
}

// Peak is the busiest minute of a period.
type Peak struct {
	At    Millis // its start
	Count uint64
}

// Raise replaces the peak by a higher one.
func (p *Peak) Raise(other Peak) {
	if other.Count > p.Count {
		*p = other
	}
}

// WholeBank is the partner of the rows that count all partners together, and refusals whose partner is not known.
const WholeBank PartnerID = 0

// Row is an hour or a day of one partner, or of the WholeBank. Hours and days are those of the bank's time zone.
type Row struct {
	Start       Millis // of an hour; 0 for a day
	Day         Day    // of a day; 0 for an hour
	Partner     PartnerID
	Channels    ByChannel
	PeakOffered Peak
	PeakSettled Peak
	// The following are set only for days of the WholeBank.
	Minutes [Conditions]uint64 // recorded minutes by condition; none is ConditionUnrecorded
	// Sustained is the most payments that the core has settled or declined in each of SustainedMinutes minutes in a row.
	Sustained uint64
}

// add adds one minute.
func (r *Row) add(start Millis, counted *ByChannel) {
	sum := counted.Sum()
	r.Channels.Add(counted)
	r.PeakOffered.Raise(Peak{start, sum.Offered()})
	r.PeakSettled.Raise(Peak{start, sum.Ended[CauseSettled]})
}

func appendTally(to []byte, t *Tally) []byte {
	for _, n := range t.counts() {
		to = binary.AppendUvarint(to, *n)
	}
	return to
}

func (p *parser) tally(t *Tally) {
	for _, n := range t.counts() {
		*n = p.uint()
	}
}

func appendByChannel(to []byte, b *ByChannel) []byte {
	for i := range b {
		to = appendTally(to, &b[i])
	}
	return to
}

func (p *parser) byChannel(b *ByChannel) {
	for i := range b {
		p.tally(&b[i])
	}
}

func appendUints(to []byte, all ...uint64) []byte {
	for _, v := range all {
		to = binary.AppendUvarint(to, v)
	}
	return to
}

// statisticsFormat is the first byte of every stored row and minute.
const statisticsFormat = 1

// appendRow encodes what the key of a row does not hold.
func appendRow(to []byte, r *Row) []byte {
	to = appendByChannel(append(to, statisticsFormat), &r.Channels)
	to = appendUints(to, uint64(r.PeakOffered.At), r.PeakOffered.Count, uint64(r.PeakSettled.At), r.PeakSettled.Count, r.Sustained)
	return appendUints(to, r.Minutes[:]...)
}

func readRow(value []byte, r *Row) bool {
	p := parser{rest: value}
	format := p.byte()
	p.byChannel(&r.Channels)
	r.PeakOffered, r.PeakSettled, r.Sustained = Peak{p.millis(), p.uint()}, Peak{p.millis(), p.uint()}, p.uint()
	p.uints(r.Minutes[:])
	return format == statisticsFormat && !p.bad && len(p.rest) == 0
}

func appendMinute(to []byte, m *Minute) []byte {
	to = appendTally(append(to, statisticsFormat), &m.Tally)
	return appendUints(to, uint64(m.Condition), uint64(m.CoreLatency), uint64(m.Limit), uint64(m.Waiting), uint64(m.Workers))
}

func readMinute(value []byte, m *Minute) bool {
	p := parser{rest: value}
	format := p.byte()
	p.tally(&m.Tally)
	m.Condition, m.CoreLatency = Condition(p.atMost(Conditions-1)), p.millis()
	m.Limit, m.Waiting, m.Workers = p.uint32(), p.uint32(), p.uint32()
	return format == statisticsFormat && !p.bad && len(p.rest) == 0
}

func (p *parser) uint32() uint32 { return uint32(p.atMost(math.MaxUint32)) }

func (p *parser) uints(all []uint64) {
	for i := range all {
		all[i] = p.uint()
	}
}
