package corelink

import (
	"errors"
	"fmt"
	"io"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/dialect"
	"netbank/core-adapter/iso8583"
)

var errEnded = errors.New("corelink: the core ended the connection")

// readAll reads answers, and requests of the core, until an error occurs.
func (k *conn) readAll() error {
	var m iso8583.Message
	buf := make([]byte, dialect.FrameBytesMax)
	for {
		b, err := k.link.codec.ReadFrame(k.r, buf)
		if err == io.EOF {
			return errEnded
		}
		if err == nil {
			err = k.take(buf, b, &m)
		}
		if err != nil {
			return err
		}
	}
}

// take handles a message from the core. An answer that cannot be read is passed over: its length is known, so what follows it
// can be read. b is a part of buf.
func (k *conn) take(buf, b []byte, m *iso8583.Message) error {
	codec := k.link.codec
	err := codec.Parse(b, m)
	if codec.IsSignOff(m) { // before the acknowledgement, so that no call follows that
		k.link.mu.Lock()
		k.endSession(errSignedOff)
		k.link.mu.Unlock()
	}
	switch {
	case codec.IsAnswer(m.MTI()):
		k.deliver(m, err)
		return nil
	case err == nil && codec.IsCoreRequest(m.MTI()):
		return k.reply(m)
	case k.rejected(buf, b), k.passOver(b):
		return nil
	case err != nil:
		return err
	case m.MTI().IsAnswer():
		return &iso8583.Error{MTI: m.MTI(), Found: "an answer of this type", Allowed: "the types that the dialect lists as answers"}
	}
	return &iso8583.Error{MTI: m.MTI(), Found: "a message of this type", Allowed: "answers, requests, advices, and rejects of netbank's own requests"}
}

// passOver reports whether a message is a request or advice of the core's, and logs it. It gets no answer, because netbank must
// not acknowledge what it does not do. Only its type is read, so it can be taken for no call's answer.
func (k *conn) passOver(b []byte) bool {
	l := k.link
	mti, ok := l.codec.RequestTypeIn(b)
	if !ok {
		return false
	}
	l.mu.Lock()
	say := l.passedLines.left()
	l.mu.Unlock()
	if say {
		l.cfg.Logger.Warn("an unknown request or advice of the core is passed over, without an answer", "core", l.cfg.Addr, "type", mti.String())
	}
	return true
}

// codeRejected stands for a reject code that is longer than coreadapter.CoreCodeMax.
const codeRejected = "REJ"

func rejection(code string) error {
	if code == "" {
		return fmt.Errorf("corelink: %w, and names no code", coreadapter.ErrRejected)
	}
	return fmt.Errorf("corelink: %w with the reject code %s", coreadapter.ErrRejected, code)
}

// rejected reports whether a message returns one of the link's requests, and ends that call. The call is in doubt: no dialect
// promises that the core has done nothing.
func (k *conn) rejected(buf, b []byte) bool {
	l := k.link
	waiting := func(at key) *call {
		if c := l.calls[at]; c != nil && c.claimed {
			return c
		}
		return nil
	}
	found, ok := l.codec.Rejected(buf, b, func(at key) []byte {
		l.mu.Lock()
		defer l.mu.Unlock()
		if c := waiting(at); c != nil {
			return c.frame
		}
		return nil
	})
	if !ok {
		return false
	}
	l.mu.Lock()
	k.lastRead, k.mute = time.Now(), false
	c, why := waiting(found.Key), rejection(found.Code)
	if c == nil {
		l.stats.Unmatched++
		l.mu.Unlock()
		return true
	}
	c.answer = coreadapter.Answer{ResponseCode: iso8583.CodeSystemError, CoreCode: found.Code}
	if found.Code == "" || len(found.Code) > coreadapter.CoreCodeMax {
		c.answer.CoreCode = codeRejected
	}
	request, reference, say := c.Operation, c.Debit.RRN, l.odd(why)
	l.giveUp(c, why)
	l.mu.Unlock()
	if say {
		l.cfg.Logger.Warn("the core has rejected a request", "core", l.cfg.Addr, "request", request.String(), "reference", reference, "rejectCode", found.Code)
	}
	return true
}

// repliesMax is how many bytes of answers to the core's own requests may wait for the writer.
const repliesMax = 4 << 10

// reply answers a network request of the core's. Many cores send echoes of their own, and some sign on to their callers too.
// There is nothing else that the link could do for a core.
func (k *conn) reply(request *iso8583.Message) (err error) {
	k.link.mu.Lock()
	defer k.link.mu.Unlock()
	k.lastRead, k.mute = time.Now(), false
	if len(k.replies) > repliesMax {
		return errors.New("corelink: the core sends requests and does not read the answers")
	}
	k.replies, err = k.link.codec.AppendReply(k.replies, request)
	k.wakeUp()
	return err
}

// deliver passes an answer to its call or to OnLate, or drops it. An answer that is malformed or contradicts its request leaves
// that call in doubt, and no other: each answer is compared with its own request.
func (k *conn) deliver(m *iso8583.Message, malformed error) {
	l := k.link
	now := time.Now()
	report, odd := func() (*coreadapter.LateAnswer, error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		k.lastRead, k.mute = now, false
		report, err := l.match(k, m, malformed, now)
		if err != nil && !l.odd(err) {
			err = nil
		}
		return report, err
	}()
	if odd != nil {
		l.cfg.Logger.Warn("an answer of the core cannot be read or does not fit its request, which stays in doubt", "core", l.cfg.Addr, "type", m.MTI().String(), "reason", odd.Error())
	}
	if report != nil {
		l.cfg.OnLate(*report)
	}
}

// odd counts an answer that is of no use, and reports whether to log the reason. The caller holds l.mu.
func (l *Link) odd(err error) bool {
	l.stats.Odd++
	if err.Error() == l.oddSaid && time.Since(l.oddLines.since) < linesFor || !l.oddLines.left() {
		return false
	}
	l.oddSaid = err.Error()
	return true
}

// match finds the call that an answer belongs to, and ends it. The caller holds l.mu.
func (l *Link) match(k *conn, m *iso8583.Message, malformed error, now time.Time) (*coreadapter.LateAnswer, error) {
	at, ok := l.codec.KeyOf(m)
	// An answer to a message that has not been written is a guess, and is ignored.
	if c := l.calls[at]; ok && c != nil && c.claimed {
		return nil, l.answered(c, m, malformed, now)
	}
	if debit, found := l.late.byKey[at]; ok && found && malformed == nil {
		return l.answeredLate(at, &debit, m, now)
	}
	if malformed == nil {
		l.stats.Unmatched++
	}
	return nil, l.blame(k, m, malformed, at)
}

// blame gives the calls that an unmatched answer seems to be meant for a reason, should they end without another. Otherwise
// the core would look like one that never answers. The caller holds l.mu.
func (l *Link) blame(k *conn, m *iso8583.Message, malformed error, at key) error {
	for _, c := range l.calls {
		if c.conn != k || !c.claimed || c.key.Group != at.Group {
			continue
		}
		if malformed != nil { // it may have failed before any field that tells whose it is
			c.stray = malformed
		} else if err := l.codec.Mismatch(&c.Request, c.key, m); err != nil {
			c.stray = err
			return err
		}
	}
	return malformed
}

// answered ends a call with the core's answer. The caller holds l.mu.
func (l *Link) answered(c *call, m *iso8583.Message, malformed error, now time.Time) error {
	var a coreadapter.Answer
	var err error
	if malformed != nil {
		err = unreadable(malformed)
	} else {
		a, c.minor, err = l.interpret(&c.Request, m)
	}
	if err != nil {
		c.answer = l.codec.Codes(c.Operation, m)
		l.giveUp(c, err)
		return err
	}
	a.Elapsed = now.Sub(c.written)
	l.stats.Answered++
	if c.Operation == dialect.Debit {
		l.late.forget(c.key)
		if a.Word == coreadapter.InDoubt || a.Word == coreadapter.Declined {
			// If the core answers again later, with something else, that answer is welcome. A switch that cannot wait for
			// its host answers 91 (not done), and may send the host's approval when that arrives.
			l.late.remember(c.key, late{request: c.Request, word: a.Word, written: c.written})
		}
	}
	if c.Operation == dialect.SignOn && a.Word == coreadapter.Approved {
		c.conn.ended = nil // here, because the very next message may end the new session
	}
	l.end(c, a)
	c.conn.watchSession(c.Operation, &a)
	return nil
}

// answeredLate returns the report for OnLate. The caller holds l.mu.
func (l *Link) answeredLate(at key, debit *late, m *iso8583.Message, now time.Time) (*coreadapter.LateAnswer, error) {
	a, _, err := l.interpret(&debit.request, m)
	switch {
	case errors.Is(err, ErrOtherDebit):
		a = l.codec.Codes(dialect.Debit, m)
		a.Err = err
	case err != nil:
		return nil, err
	case a.Word == coreadapter.InDoubt || a.Word == debit.word: // this says nothing new
		l.stats.Unmatched++
		return nil, nil
	}
	a.Elapsed = now.Sub(debit.written)
	l.late.forget(at)
	if a.Word == coreadapter.Declined {
		debit.word = a.Word // an approval may follow, as after a refusal that came in time
		l.late.remember(at, *debit)
	}
	l.stats.Late++
	return &coreadapter.LateAnswer{Reference: debit.request.Debit.Reference, Answer: a}, err
}
