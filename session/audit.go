package session

import (
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// FailuresLoggedMax is how many failed sign-ins and wrong second factors are logged per second. Many log systems drop lines
// of a service that writes thousands, and would drop others with them.
const FailuresLoggedMax = 100

// failureLog logs who is guessing, and from where. Successes are only in the feed of events: on a busy day there are too many.
type failureLog struct {
	logger *slog.Logger

	lock   sync.Mutex // guards the fields below
	second int64
	logged int
	missed int // since the last line
}

func newFailureLog(logger *slog.Logger) *failureLog {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	return &failureLog{logger: logger}
}

func (f *failureLog) log(now time.Time, text string, attributes ...any) {
	f.lock.Lock()
	if second := now.Unix(); second != f.second {
		f.second, f.logged = second, 0
	}
	f.logged++
	missed := f.missed
	if f.logged > FailuresLoggedMax {
		f.missed++
		f.lock.Unlock()
		return
	}
	f.missed = 0
	f.lock.Unlock()
	if missed > 0 {
		attributes = append(attributes, "notLogged", missed)
	}
	f.logger.Warn(text, attributes...)
}

const signInFailed = "session: a sign-in failed"

// attemptFailed logs a committed attempt that has failed. It does not log the user name, because people type passwords into
// that field.
func (s *Store) attemptFailed(text string, a *attempt, err error) {
	customer := a.customer
	if customer == nobody {
		customer = 0
	}
	s.failures.log(time.Now(), text, "result", outcomeOf(err), "customer", customer, "from", a.from, "knownDevice", a.known)
}

// factorTried counts a try at a second factor, and logs it if the factor was wrong.
func (s *Store) factorTried(counted *prometheus.CounterVec, factor string, customer journal.CustomerID, err error) {
	result := outcomeOf(err)
	counted.WithLabelValues(result).Inc()
	if errors.Is(err, ErrWrong) || errors.Is(err, ErrLocked) || errors.Is(err, ErrUsed) || errors.Is(err, ErrPasskey) {
		s.failures.log(time.Now(), "session: a second factor was refused", "result", result, "customer", customer, "factor", factor)
	}
	if errors.Is(err, ErrWrong) || errors.Is(err, ErrUsed) || errors.Is(err, ErrPasskey) {
		s.reportFailure(customer, command.Factor(command.Factor_value["FACTOR_"+strings.ToUpper(factor)]), false)
	}
}

func (s *Store) reportFailure(customer journal.CustomerID, factor command.Factor, knownDevice bool) {
	if s.failed != nil && customer != 0 {
		s.failed(&command.Attempt{Customer: uint64(customer), Factor: factor, KnownDevice: knownDevice})
	}
}
