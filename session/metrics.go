package session

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// outcome is the name of an error in the metrics. The first match counts.
type outcome struct {
	err  error
	name string
}

var outcomes = [...]outcome{
	{ErrNoSession, "none"},
	{ErrIdle, "idle"},
	{ErrExpired, "expired"},
	{ErrReplaced, "replaced"},
	{ErrBlocked, "blocked"}, // before ErrEnded, which it matches
	{ErrEnded, "ended"},
	{ErrMalformed, "malformed"},
	{ErrUnfit, "unfit"},
	{ErrBusy, "busy"},
	{ErrAddress, "address"},
	{ErrCredential, "credential"},
	{ErrUsed, "used"},
	{ErrCodeOld, "old"},
	{ErrPasskey, "passkey"},
	{ErrWrong, "wrong"},
	{ErrLocked, "locked"},
	{ErrUnavailable, "unavailable"},
	{ErrNoKey, "no-key"},
}

func outcomeOf(err error) string {
	if err == nil {
		return "ok"
	}
	for _, o := range outcomes {
		if errors.Is(err, o.err) {
			return o.name
		}
	}
	return "error"
}

// metrics collects the metrics of one Store. All labels are words from this package.
type metrics struct {
	opens    *prometheus.CounterVec
	openOK   prometheus.Counter
	signIns  *prometheus.CounterVec
	codes    *prometheus.CounterVec
	changes  *prometheus.CounterVec
	resets   *prometheus.CounterVec
	freezes  *prometheus.CounterVec
	messages *prometheus.CounterVec
	passkeys *prometheus.CounterVec
	unasked  prometheus.Counter
	listed   prometheus.Counter
	joined   prometheus.Counter
	rehashed prometheus.Counter
	cache    *prometheus.CounterVec
	hits     prometheus.Counter
	misses   prometheus.Counter
	all      []prometheus.Collector
}

func newMetrics(s *Store) *metrics {
	counter := func(name, help string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{"result"})
	}
	gauge := func(name, help string, f func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, f)
	}
	m := &metrics{
		opens:    counter("netbank_session_opened_total", "Session cookies checked, by result: ok, none, idle, expired, replaced, ended, blocked."),
		cache:    counter("netbank_session_cache_total", "Look-ups of a session's profile or factors in the cache, by result: hit, miss."),
		signIns:  counter("netbank_signin_total", "Sign-ins by result: ok, wrong, locked, blocked, malformed, busy, address, unavailable, credential, no-key."),
		codes:    counter("netbank_signin_codes_total", "Authenticator codes checked, by result: ok, wrong, locked, used, replaced, ended, blocked, unavailable, credential."),
		messages: counter("netbank_signin_messages_total", "Codes by message checked, by result: ok, wrong, locked, old, malformed, replaced, ended, blocked, unavailable."),
		passkeys: counter("netbank_signin_passkeys_total", "Passkeys checked, by result: ok, wrong, locked, passkey (removed or unknown), used (a challenge that is no longer valid), malformed, replaced, ended, blocked, unavailable."),
	}
	m.changes = counter("netbank_password_changes_total", "Password changes by customers, by result: ok, wrong, locked, unfit, busy, replaced, ended, blocked, unavailable, credential, no-key.")
	m.resets = counter("netbank_password_resets_total",
		"Resets of forgotten passwords, by result: ok, wrong, used, passkey, locked, blocked, unfit, malformed, busy, address, unavailable, no-key.")
	m.freezes = counter("netbank_customer_freezes_total",
		"Customers' requests to freeze their online access, by result: ok, wrong, locked, ended, malformed, busy, address, unavailable, credential, no-key.")
	m.unasked = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "netbank_password_breached_unasked_total", Help: "Passwords that could not be checked against a list of leaked passwords.",
	})
	m.listed = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "netbank_signin_listed_total", Help: "Sign-ins with a correct password that is on the local list of leaked passwords.",
	})
	m.joined = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "netbank_signin_joined_total", Help: "Second clicks of double clicks on Sign in, answered together with the first. Not counted in netbank_signin_total.",
	})
	m.rehashed = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "netbank_signin_rehashed_total", Help: "Old password hashes that were replaced at a sign-in.",
	})
	m.openOK = m.opens.WithLabelValues("ok")
	m.hits, m.misses = m.cache.WithLabelValues("hit"), m.cache.WithLabelValues("miss")
	m.all = []prometheus.Collector{
		m.opens, m.cache, m.signIns, m.codes, m.messages, m.passkeys, m.changes, m.unasked, m.listed, m.joined, m.rehashed, s.hasher.waited, s.hasher.hash, s.hasher.refused, s.hasher.fallback,
		m.resets, m.freezes,
		gauge("netbank_session_keys", "Session keys in use.", func() float64 { return float64(len(*s.generations.Load())) }),
		gauge("netbank_signin_hash_queue", "Sign-ins that wait for their password to be checked.", func() float64 { return float64(s.hasher.queued()) }),
		gauge("netbank_signin_hash_running", "Passwords being checked now.", func() float64 { return float64(s.hasher.running.Load()) }),
		gauge("netbank_signin_hash_workers", "Passwords that can be checked at the same time.", func() float64 { return float64(s.hasher.workers.Load()) }),
	}
	return m
}

// Describe and Collect make metrics a single prometheus.Collector, so that it is registered as a whole or not at all.
func (m *metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range m.all {
		c.Describe(ch)
	}
}

// Collect sends the present values.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range m.all {
		c.Collect(ch)
	}
}

func (m *metrics) opened(err error) {
	if err == nil {
		m.openOK.Inc()
		return
	}
	m.opens.WithLabelValues(outcomeOf(err)).Inc()
}

func (m *metrics) signedIn(err error) { m.signIns.WithLabelValues(outcomeOf(err)).Inc() }
func (m *metrics) changed(err error)  { m.changes.WithLabelValues(outcomeOf(err)).Inc() }

// resetRefused counts a reset that has failed before a password was chosen.
func (m *metrics) resetRefused(err error) {
	if err != nil {
		m.resets.WithLabelValues(outcomeOf(err)).Inc()
	}
}

// frozen counts the answer to a freeze, and returns it.
func (m *metrics) frozen(f Frozen, err error) (Frozen, error) {
	m.freezes.WithLabelValues(outcomeOf(err)).Inc()
	return f, err
}
