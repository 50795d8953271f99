package session

import (
	"slices"
	"sync"
	"time"

	"netbank/cluster/journal"
)

// Bounds of the memory of correct codes.
const (
	// rightCodesMax is the number of correct codes remembered. If one is forgotten, trying it again merely counts as an
	// attempt.
	rightCodesMax = 16_384
	// rightCodeLifetime is how long a code can be valid: during its own step, and the steps by which a clock may be
	// off.
	rightCodeLifetime = (2*codeWindow + 1) * CodeStep
)

// sessionKey is one sign-in of a customer.
type sessionKey struct {
	customer journal.CustomerID
	epoch    journal.Epoch
}

// verifiedCode is a code that was found correct for a session. If the same code can confirm several payments, it contains the
// payment, because each needs an attempt of its own.
type verifiedCode struct {
	sessionKey
	code string
}

// verifiedCodes remembers, in memory only, which codes were lately found correct. A customer who waits for a busy core and
// sends the form again and again repeats the same guess. Six clicks must not lock out a customer who has done
// everything right. Finding a code here accepts nothing: it is compared once more, and its step may have been used.
type verifiedCodes struct {
	mu   sync.Mutex
	at   map[sessionKey][]foundCorrect // nearly always one
	next []verifiedCode                // in the order of their times
}

type foundCorrect struct {
	code string
	at   time.Time
}

func newVerifiedCodes() *verifiedCodes {
	return &verifiedCodes{at: make(map[sessionKey][]foundCorrect)}
}

// find returns a code's place among those of its session, or -1, and whether it may still be valid.
func (r *verifiedCodes) find(c verifiedCode, now time.Time) (place int, valid bool) {
	all := r.at[c.sessionKey]
	place = slices.IndexFunc(all, func(f foundCorrect) bool { return f.code == c.code })
	return place, place >= 0 && now.Sub(all[place].at) < rightCodeLifetime
}

func (r *verifiedCodes) has(c verifiedCode, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, valid := r.find(c, now)
	return valid
}

func (r *verifiedCodes) add(c verifiedCode, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if place, _ := r.find(c, now); place >= 0 {
		return // two at once: the first one's time is good enough
	}
	for ; len(r.next) > 0; r.next = r.next[1:] {
		oldest := r.next[0]
		place, valid := r.find(oldest, now)
		if valid && len(r.next) < rightCodesMax {
			break
		}
		switch all := r.at[oldest.sessionKey]; {
		case place < 0:
		case len(all) == 1:
			delete(r.at, oldest.sessionKey)
		default:
			r.at[oldest.sessionKey] = slices.Delete(all, place, place+1)
		}
	}
	r.at[c.sessionKey] = append(r.at[c.sessionKey], foundCorrect{c.code, now})
	r.next = append(r.next, c)
}

// forget forgets the codes of a session, so that they are counted again when they are sent again. It is called when the
// attempts for them were forgiven. Each confirmation needs an open attempt: that is how other nodes know that one may
// still be under way, and do not say that nothing was charged (cluster.Node.Unconfirmed).
func (r *verifiedCodes) forget(s sessionKey) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.at, s)
}
