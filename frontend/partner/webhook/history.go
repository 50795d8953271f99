package webhook

import (
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"netbank/cluster/journal"
)

// Bounds of a History.
const (
	// AttemptsMax is how many accepted attempts are kept of one partner, and how many others: so a busy partner's
	// successes do not displace its failures.
	AttemptsMax = 200
	// errorRunesMax bounds an attempt's error, which may quote what the partner's server has sent.
	errorRunesMax = 200
)

// Result is how an attempt ended.
type Result string

// The results. With the last three, nothing was sent.
const (
	ResultAccepted   Result = "accepted"   // 2xx
	ResultGone       Result = "gone"       // 410
	ResultThrottled  Result = "throttled"  // 429 or 503 with Retry-After
	ResultFailed     Result = "failed"     // any other answer, or none
	ResultWithheld   Result = "withheld"   // the address is not registered any more; it will be tried again
	ResultSuppressed Result = "suppressed" // the address had answered 410
	ResultGivenUp    Result = "given-up"   // it will not be tried again
)

// Attempt is one attempt to deliver a notice. It has neither the address's path and query, which may be secret, nor headers
// or bodies.
type Attempt struct {
	At     time.Time
	Notice journal.Notice
	Server string // scheme, host and port
	Result Result
	Answer int    // the HTTP status; 0 if there was none
	Error  string // why there was none
	Took   time.Duration
}

// History is what a process remembers of its deliveries: the latest attempts, and the addresses that have answered 410. The
// zero value is ready, and it is safe for concurrent use.
type History struct {
	mu       sync.Mutex
	partners map[journal.PartnerID]*partnerHistory // the journal bounds their number
}

type partnerHistory struct {
	suppressed suppressedURLs

	mu               sync.Mutex
	accepted, others attemptRing
}

type attemptRing struct {
	attempts []Attempt
	oldest   int
}

func (r *attemptRing) add(a *Attempt) {
	if len(r.attempts) < AttemptsMax {
		r.attempts = append(r.attempts, *a)
		return
	}
	r.attempts[r.oldest], r.oldest = *a, (r.oldest+1)%AttemptsMax
}

func (h *History) of(partner journal.PartnerID) *partnerHistory {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.partners == nil {
		h.partners = map[journal.PartnerID]*partnerHistory{}
	}
	if h.partners[partner] == nil {
		h.partners[partner] = new(partnerHistory)
	}
	return h.partners[partner]
}

func (h *partnerHistory) add(a *Attempt) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if a.Result == ResultAccepted {
		h.accepted.add(a)
	} else {
		h.others.add(a)
	}
}

// Attempts returns the latest attempts for a partner of the journal, newest first.
func (h *History) Attempts(partner journal.PartnerID) []Attempt {
	p := h.of(partner)
	p.mu.Lock()
	var all []Attempt
	for _, r := range [...]*attemptRing{&p.accepted, &p.others} {
		all = append(append(all, r.attempts[r.oldest:]...), r.attempts[:r.oldest]...)
	}
	p.mu.Unlock()
	slices.Reverse(all)
	slices.SortStableFunc(all, func(a, b Attempt) int { return b.At.Compare(a.At) })
	return all
}

// Suppressed returns how many of a partner's addresses get no webhooks now, because they have answered 410.
func (h *History) Suppressed(partner journal.PartnerID) int {
	return h.of(partner).suppressed.count(time.Now())
}

// Resume has webhooks sent to those addresses again.
func (h *History) Resume(partner journal.PartnerID) { h.of(partner).suppressed.clear() }

// recordSent adds the attempt of a delivery to the history.
func (q *partnerQueue) recordSent(r *result) {
	a := Attempt{
		At: q.d.outbox.RealTime().Add(-r.took), Notice: r.notice, Server: strings.Clone(r.server), Answer: r.status, Took: r.took,
		Result: [...]Result{accepted: ResultAccepted, gone: ResultGone, throttled: ResultThrottled, failed: ResultFailed}[r.answered],
	}
	switch {
	case r.preempted:
		a.Error = "broken off, because too many partners were slow"
	case r.status == 0 && r.err != nil:
		text := []rune(strings.Join(strings.FieldsFunc(r.err.Error(), unicode.IsControl), " "))
		a.Error = string(text[:min(len(text), errorRunesMax)])
	}
	q.history.add(&a)
}

// recordWithheld adds a notice to the history whose address is not registered.
func (q *partnerQueue) recordWithheld(n journal.Notice, uri string) {
	const why = "the address is none of the partner's notificationURIs; import the partner with it again"
	q.history.add(&Attempt{At: q.d.outbox.RealTime(), Notice: n, Server: strings.Clone(serverOf(uri)), Result: ResultWithheld, Error: why})
}

// recordUnsent adds a notice to the history that ends without another attempt.
func (q *partnerQueue) recordUnsent(n journal.Notice, result Result) {
	q.history.add(&Attempt{At: q.d.outbox.RealTime(), Notice: n, Result: result})
}
