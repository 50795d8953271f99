package edge

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"netbank/cluster/seldom"
)

// refusalLogEvery is the shortest time between two log lines with the same code.
const refusalLogEvery = time.Second

// Refusals counts refused requests, and logs them, at most once a second for each code. On a day when everything is
// refused, one line for each refusal would add to the load.
type Refusals struct {
	codes   []string
	message string
	counted *prometheus.CounterVec
	logger  *slog.Logger
	lock    sync.Mutex
	told    map[string]*seldom.Line // by code
}

// NewRefusals returns Refusals with a metric, whose only label is the code, and with the message of its log lines. Each
// code is one word. Registerer may be nil.
func NewRefusals(metric prometheus.CounterOpts, codes []string, message string, registerer prometheus.Registerer, logger *slog.Logger) (*Refusals, error) {
	r := &Refusals{codes: codes, message: message, counted: prometheus.NewCounterVec(metric, []string{"code"}), logger: logger, told: make(map[string]*seldom.Line)}
	for _, code := range codes {
		r.counted.WithLabelValues(code)
	}
	if registerer == nil {
		return r, nil
	}
	if err := registerer.Register(r.counted); err != nil {
		return nil, fmt.Errorf("register the metric %s: %w", metric.Name, err)
	}
	return r, nil
}

// Code returns a word from outside if it is one of the codes, and otherwise "".
func (r *Refusals) Code(word string) string {
	if slices.Contains(r.codes, word) {
		return word
	}
	return ""
}

// Add counts a refused request. It reports whether it has logged the request's reference.
func (r *Refusals) Add(ctx *fasthttp.RequestCtx, code string) (logged bool) {
	SetOutcome(ctx, Refused)
	return r.AddPart(ctx, code)
}

// AddPart is like Add, for something that the request's answer goes without, such as balances.
func (r *Refusals) AddPart(ctx *fasthttp.RequestCtx, code string) (logged bool) {
	return r.add(code, func() string { return Reference(ctx) })
}

// AddLate is like Add, for something that is refused after the request with this reference has been answered.
func (r *Refusals) AddLate(reference, code string) (logged bool) {
	return r.add(code, func() string { return reference })
}

func (r *Refusals) add(code string, reference func() string) (logged bool) {
	r.counted.WithLabelValues(code).Inc()
	r.lock.Lock()
	line := r.told[code]
	if line == nil {
		line = new(seldom.Line)
		r.told[code] = line
	}
	r.lock.Unlock()
	leftOut, due := line.Due(time.Now(), refusalLogEvery)
	if due {
		r.logger.Info(r.message, "code", code, "refusals", leftOut+1, "reference", reference())
	}
	return due
}
