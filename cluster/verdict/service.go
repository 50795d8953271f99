package verdict

// Service is what customers meet at the bank. Its availability is counted by it.
type Service string

// The kinds of service.
const (
	Open        Service = "open"
	Busy        Service = "busy"
	Unavailable Service = "unavailable"
)

// Service returns what customers meet while the verdict holds.
func (v Verdict) Service() Service {
	service := Open
	for _, f := range v.Findings() {
		switch {
		case f.Cause == NodeDown, f.Cause == NodeCutOff, f.Cause == PartnerFlood, f.Cause == NoticesFailing: // the others are served as ever
		case f.Cause == TrafficStopped && f.Name != ByBalancer: // perhaps nobody wanted to come
		case f.Level == Failing:
			return Unavailable
		case f.Level == Degraded:
			service = Busy
		}
	}
	return service
}

// Summary is a period in a few numbers.
type Summary struct {
	Service Service // the worst that held, or was exceeded, for at least half of the period
	Sample          // its flow, the mean of Limit, and the most in Line and Workers
}

// Summarise sums up a period of length seconds. Those that are missing had no leader, and count as unavailable.
func Summarise(seconds []Second, length int) Summary {
	w := window(seconds)
	s := Summary{Service: Open, Sample: Sample{Flow: w.flow(), Limit: w.sum(func(s *Second) int { return s.Limit }) / max(len(w), 1)}}
	for i := range w {
		s.Line, s.Workers = max(s.Line, w[i].Line), max(s.Workers, w[i].Workers)
	}
	held := func(service Service) int { return w.sum(func(s *Second) int { return count(s.Service == service) }) }
	switch unavailable := max(length-len(w), 0) + held(Unavailable); {
	case 2*unavailable >= length:
		s.Service = Unavailable
	case 2*(unavailable+held(Busy)) >= length:
		s.Service = Busy
	}
	return s
}
