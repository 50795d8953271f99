package journal

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"netbank/cluster/journal/command"
)

// Bounds of sign-outs from the console. Like Limits, they are part of the algorithm.
const (
	// SignOutsMax is how many sign-outs from the console are remembered for each token. With more, its oldest sessions end.
	SignOutsMax         = 1024
	consoleSessionBytes = 32 // the id of a session in the console
	// ConsoleSessionFor is how long a session in the console lasts.
	ConsoleSessionFor = 8 * hour
)

// ConsoleSession is a browser's sign-in to the operators' console.
type ConsoleSession struct {
	Token   string // "operator" or "support" for the shared tokens, else Operator.Digest in hexadecimal digits
	ID      string
	Expires int64 // in seconds since 1970, by the time of day
}

// SignOuts are the sessions of one token that were ended before they expired.
type SignOuts struct {
	ended   []ConsoleSession // by expiry
	through int64            // all sessions that expire until then have ended
}

// Has reports whether a session has been ended.
func (s *SignOuts) Has(session ConsoleSession) bool {
	return session.Expires <= s.through || slices.ContainsFunc(s.ended, func(other ConsoleSession) bool { return other.ID == session.ID })
}

// Add ends a session, and forgets those that have expired by now.
func (s *SignOuts) Add(session ConsoleSession, now int64) {
	if !s.Has(session) {
		s.ended = append(s.ended, session)
	}
	s.ended = slices.DeleteFunc(s.ended, func(other ConsoleSession) bool { return other.Expires <= now })
	slices.SortStableFunc(s.ended, func(a, b ConsoleSession) int { return cmp.Compare(a.Expires, b.Expires) })
	if len(s.ended) > SignOutsMax {
		s.through, s.ended = s.ended[0].Expires, s.ended[1:]
	}
}

func signOutsKey(token string) []byte { return append([]byte{keySignOuts}, token...) }

// SignOuts returns those of a ConsoleSession.Token.
func (m *Machine) SignOuts(token string) *SignOuts {
	s := new(SignOuts)
	m.parseStored(signOutsKey(token), func(p *parser) {
		for s.through = int64(p.atMost(math.MaxInt64)); len(p.rest) > 0; {
			s.ended = append(s.ended, ConsoleSession{token, p.string(), int64(p.atMost(math.MaxInt64))})
		}
	})
	s.through = max(s.through, m.consoleEndedThrough())
	return s
}

// signOutOfConsole is not audited: sign-outs would push operators' actions out of the audit log.
func (m *Machine) signOutOfConsole(c *command.SignOutOfConsole, out *Result) {
	switch {
	case !visible(c.GetSession(), 1, consoleSessionBytes) || c.ExpiresS <= 0:
		out.Verdict = BadCommand
	case c.Token != "operator" && c.Token != "support" && m.Operators().Holding(c.Token) == nil:
		out.Verdict = NotFound
	default:
		s := m.SignOuts(c.Token)
		s.Add(ConsoleSession{c.Token, c.Session, c.ExpiresS}, c.NowS)
		b := binary.AppendUvarint(nil, uint64(s.through))
		for _, session := range s.ended {
			b = binary.AppendUvarint(appendText(b, session.ID), uint64(session.Expires))
		}
		m.needs(VersionSecurity)
		m.set(signOutsKey(c.Token), b)
	}
}
