package people

import (
	"fmt"
	"time"

	"netbank/bench/load"
)

// Habits describe how people behave. The zero value is a machine's behaviour: no thinking time, one try, and the first
// answer counts.
type Habits struct {
	Think Think `json:"think"`
	// Patience is how long a customer waits for a page. Then the connection is closed, but the bank may continue with
	// the request. 0: load.DefaultTimeout.
	Patience time.Duration `json:"patience"`
	// Tries is how often a form is sent in all if there is no answer or the bank is busy. 0 means 1.
	Tries int `json:"tries"`
	// RetryAfter is how long a customer waits before the next try. 0 is at once, like an angry customer who reloads the
	// page.
	RetryAfter time.Duration `json:"retryAfter"`
	// Heeds means that the customer waits as long as the bank asks, if that is longer than RetryAfter.
	Heeds bool `json:"heeds"`
	// Watch is how long a customer stays on a page that does not know the payment's outcome yet, counted from the
	// moment at which the customer first wanted to send the code. The page reloads itself meanwhile. 0: Job.SLO.
	Watch time.Duration `json:"watch"`
	// Spins means that the customer waits for the answer to the code until Watch is over, and not only for Patience: a
	// proxy that queues the request cannot show a page meanwhile. The code is that of the next 30 s, so that it is still
	// valid a minute later.
	Spins bool `json:"spins,omitempty"`
	// Queues is how long customers stay in the waiting line, in the mean; the times vary like those of Think. 0: until it
	// is the customer's turn.
	Queues time.Duration `json:"queues"`
	// IgnoresWarning keeps a customer in the line whose page warns that the turn will probably come too late.
	IgnoresWarning bool `json:"ignoresWarning,omitempty"`
	// Own gives each customer a separate connection from arriving to leaving, like a browser's. Otherwise customers
	// share the open connections; a load balancer that works per connection then sees a few clients that never leave.
	Own bool `json:"own,omitempty"`
	// OwnOnceIn is Own from the first form on, so that a long line needs few connections.
	OwnOnceIn bool `json:"ownOnceIn,omitempty"`
	// Browser makes each visit cost what a browser with an empty cache does. It fetches the pages' resources, has
	// connections of its own, and resumes its own TLS session when it connects again.
	Browser bool `json:"browser,omitempty"`
	// WidePercent of these browsers have a wide screen: they fetch the QR code, and poll while they show it.
	WidePercent int `json:"widePercent,omitempty"`
	// SkipsThinking makes the polls and new connections that the times of Think cause, without waiting for those times.
	SkipsThinking bool `json:"skipsThinking,omitempty"`
}

// Think has mean thinking times. Each time is drawn from a lognormal distribution with a coefficient of variation of 1,
// which fits observed reading and typing times: many are short, some are long, and none is negative.
type Think struct {
	SignIn  time.Duration `json:"signIn"`  // reading the sign-in page, typing user name and password
	Confirm time.Duration `json:"confirm"` // checking payee and amount, choosing the account
	Code    time.Duration `json:"code"`    // picking up the phone, typing the code
}

// QueueWatch is the Watch of a customer who sits out the bank's queue after the code: its 60 s, and a slow call to the core.
const QueueWatch = 70 * time.Second

// Patient returns the habits of a customer who reads, waits long, and tries again when the page says so.
func Patient() Habits {
	return Habits{
		Think:    Think{SignIn: 8 * time.Second, Confirm: 5 * time.Second, Code: 6 * time.Second},
		Patience: 15 * time.Second, Tries: 3, RetryAfter: time.Second, Heeds: true, Watch: QueueWatch,
	}
}

// Impatient returns the habits of a customer on a bad day, who waits three seconds for an answer and then presses the
// button again at once, up to three times in all. Thinking times are those of Patient, because impatient people do not
// read faster.
func Impatient() Habits {
	return Habits{Think: Patient().Think, Patience: 3 * time.Second, Tries: 3, Watch: 6 * time.Second}
}

// Limits of habits.
const (
	TriesMax       = 100
	ThinkMax       = time.Hour
	watchMax       = time.Hour
	thinkVariation = 1.0
)

func (h *Habits) check() error {
	for _, d := range []struct {
		name string
		d    time.Duration
		most time.Duration
	}{
		{"a time of thought at sign-in", h.Think.SignIn, ThinkMax},
		{"a time of thought at the confirm page", h.Think.Confirm, ThinkMax},
		{"a time of thought at the code page", h.Think.Code, ThinkMax},
		{"a patience", h.Patience, load.LatencyMax},
		{"a wait before the next try", h.RetryAfter, ThinkMax},
		{"a time of watching", h.Watch, watchMax},
		{"a time in the line", h.Queues, watchMax},
	} {
		if d.d < 0 || d.d > d.most {
			return fmt.Errorf("people: %s of %v; it may be 0 to %v", d.name, d.d, d.most)
		}
	}
	if h.Tries < 0 || h.Tries > TriesMax {
		return fmt.Errorf("people: %d tries; 0 to %d are possible", h.Tries, TriesMax)
	}
	return nil
}

func (h *Habits) tries() int { return max(h.Tries, 1) }
