package main

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

const (
	networkEvery = time.Second      // between the host's own network messages
	peerTimeout  = 10 * time.Second // for acknowledging one of them, and for a write

	approvalAfter = 500 * time.Millisecond // from a reversal to the late approval of its debit
	rejectCode    = "10045"
)

// connection is one peer. Its fields are guarded by the host's lock.
type connection struct {
	*host
	socket       net.Conn
	peer         string        // the sender in a UnionPay header
	signedOn     bool          // at any time
	ended        bool          // the session, since the last sign-on
	awaited      message       // the host's own request
	acknowledged chan struct{} // receives when that was answered
	closed       chan struct{}
}

func (h *host) serve(l net.Listener) error {
	for {
		socket, err := l.Accept()
		if err != nil {
			return err
		}
		c := &connection{host: h, socket: socket, acknowledged: make(chan struct{}, 1), closed: make(chan struct{})}
		go c.run()
	}
}

func (c *connection) run() {
	err := c.read()
	c.socket.Close()
	close(c.closed)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.open, c)
	if c.signedOn {
		c.status.Connections--
	}
	if err != nil && !errors.Is(err, errHangUp) {
		c.complain(err)
	}
}

// read answers requests until the connection ends. An error is a mistake of the peer, or errHangUp.
func (c *connection) read() error {
	in := bufio.NewReader(c.socket)
	for {
		body, sender, err := c.wire.readFrame(in)
		if errors.Is(err, errFraming) {
			return err
		} else if err != nil {
			return nil
		}
		m, err := c.wire.unpack(body)
		if err != nil {
			return err
		}
		frame, err := c.handle(m, sender)
		if err != nil {
			return err
		}
		c.mu.Lock()
		latency := time.Duration(c.behaviour.LatencyMillis) * time.Millisecond
		c.mu.Unlock()
		if frame != nil {
			time.AfterFunc(latency, func() { c.write(frame) })
		}
	}
}

// write sends a frame, or ends the connection.
func (c *connection) write(frame []byte) {
	_ = c.socket.SetWriteDeadline(time.Now().Add(peerTimeout)) // fails only if Write will fail too
	if _, err := c.socket.Write(frame); err != nil {
		c.socket.Close()
	}
}

// handle returns the framed answer to a message, or nil.
func (c *connection) handle(m message, sender string) ([]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w, op := c.wire, c.operationOf(m)
	if acquirer, ok := m[33]; ok && w.unionPay && sender != acquirer {
		return nil, fmt.Errorf("%s: the header's source is %q, and field 33 is %q", m[0], sender, acquirer)
	}
	c.peer = sender
	var answer message
	var err error
	switch {
	case op == &w.network:
		answer, err = c.manage(m)
	case !c.signedOn:
		err = fmt.Errorf("%s before the sign-on", m[0])
	case m[0] == w.network.answer && m[w.networkField] == w.signOff:
		c.status.NetworkAnswered++
	case m[0] == w.network.answer:
		err = c.acknowledge(m)
	case op != nil && c.ended:
		c.status.Sessionless++
		answer = w.answerTo(m, op.answer)
		answer[39] = w.codes.declined
	case w.books(op) && countDown(&c.behaviour.RejectDebits):
		c.status.Debits++
		return c.reject(m)
	case w.books(op) && countDown(&c.behaviour.LateApprovals):
		return nil, c.holdApproval(op, m)
	case op != nil:
		answer, err = c.transact(op, m)
		if send := c.held[m[37]]; send != nil && (op == &w.reversal || op == &w.refundReversal) {
			delete(c.held, m[37])
			time.AfterFunc(approvalAfter, send)
		}
	case w.unionPay && m[0] == "0600":
		c.complain(errors.New("0600 is about exchange rates here"))
		answer = w.answerTo(m, "0610")
		answer[39] = w.codes.approved
	default:
		c.complain(fmt.Errorf("the host does not know the message type %s", m[0]))
	}
	if answer == nil {
		return nil, err
	}
	body, err := w.pack(answer)
	if err != nil {
		return nil, fmt.Errorf("the host's own answer: %w", err)
	}
	if w.books(op) && c.behaviour.TruncateAnswers {
		body = body[:len(body)-1]
	}
	if w.books(op) && c.behaviour.Advices {
		answer[0] = answer[0][:1] + "620"
		advice, err := w.pack(answer)
		return slices.Concat(w.frame(advice, c.peer), w.frame(body, c.peer)), err
	}
	return w.frame(body, c.peer), nil
}

// endSessions ends the session of each connection, and keeps it open.
func (h *host) endSessions(signOff bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	w := h.wire
	for c := range h.open {
		c.ended = true
		if !signOff {
			continue
		}
		body, err := w.pack(message{0: w.network.types[0], 7: w.transmissionTime(time.Now()), 11: "999999", w.networkField: w.signOff})
		if err != nil {
			h.complain(fmt.Errorf("the host's own request: %w", err))
		}
		go c.write(w.frame(body, c.peer))
	}
}

// reject returns a request whole, behind a new header that ends with the reject code.
func (c *connection) reject(m message) ([]byte, error) {
	w := c.wire
	body, err := w.pack(m)
	if err != nil {
		return nil, err
	}
	if !w.unionPay {
		return w.frame(slices.Concat([]byte(rejectCode), w.header, body), c.peer), nil
	}
	original := slices.Concat(unionPayHeader(unionPayHeaderSize+len(body), unionPayID, c.peer), body)
	frame := w.frame(original, c.peer)
	copy(frame[len(frame)-len(original)-len(rejectCode):], rejectCode)
	return frame, nil
}

// holdApproval takes a debit as usual, and prepares an approval to be sent after its reversal.
func (c *connection) holdApproval(op *operation, m message) error {
	if _, err := c.transact(op, m); err != nil {
		return err
	}
	answer := c.wire.answerTo(m, op.answer)
	answer[39] = c.wire.codes.approved
	body, err := c.wire.pack(answer)
	frame := c.wire.frame(body, c.peer)
	c.held[m[37]] = func() { c.write(frame) }
	return err
}

// manage answers a network message.
func (c *connection) manage(m message) (message, error) {
	w := c.wire
	if err := w.check(&w.network, m); err != nil {
		return nil, fmt.Errorf("%s: %w", m[0], err)
	}
	answer := w.answerTo(m, w.network.answer)
	answer[39] = w.codes.network
	refusesEchoes := c.ended || c.behaviour.RefuseEchoes
	switch code := m[w.networkField]; {
	case code == w.signOn && c.behaviour.RefuseSignOn:
		answer[39] = w.codes.declined
	case code == w.signOn && !c.signedOn:
		c.signedOn = true
		c.open[c] = true
		c.status.SignOns++
		c.status.Connections++
		if w.sendsNetwork {
			go c.sendNetworkMessages()
		}
	case code == w.signOn:
		c.ended = false
		c.status.SignOns++
	case code == w.echo && refusesEchoes:
		answer[39] = w.codes.declined
	case code == w.echo:
		c.status.Echoes++
	default:
		return nil, fmt.Errorf("%s with the unknown code %s", m[0], code)
	}
	return answer, nil
}

// sendNetworkMessages sends echo, start of cut-over and end of cut-over in turn, and ends the connection if one of them
// is not acknowledged.
func (c *connection) sendNetworkMessages() {
	defer c.socket.Close()
	for n := 0; ; n++ {
		select {
		case <-time.After(networkEvery):
		case <-c.closed:
			return
		}
		c.write(c.networkMessage(n))
		select {
		case <-c.acknowledged:
		case <-c.closed:
			return
		case <-time.After(peerTimeout):
			c.mu.Lock()
			c.complain(fmt.Errorf("the host's %s with the code %s got no answer", c.awaited[0], c.awaited[70]))
			c.mu.Unlock()
			return
		}
	}
}

func (c *connection) networkMessage(n int) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	w, now := c.wire, time.Now()
	m := message{0: w.network.types[0], 7: w.transmissionTime(now), 11: fmt.Sprintf("%06d", 1+n%999_999), 70: []string{"301", "201", "202"}[n%3]}
	if m[70] != "301" {
		m[15] = now.In(w.zone).Format("0102")
	}
	if slices.Contains(w.network.fields, 33) {
		m[33] = c.peer
	}
	c.awaited = m
	body, err := w.pack(m)
	if err != nil {
		c.complain(fmt.Errorf("the host's own request: %w", err))
	}
	return w.frame(body, c.peer)
}

// acknowledge takes the answer to the host's own request.
func (c *connection) acknowledge(m message) error {
	if c.awaited == nil || m[39] != c.wire.codes.network || m[7] != c.awaited[7] || m[11] != c.awaited[11] || m[70] != c.awaited[70] {
		return fmt.Errorf("%v does not acknowledge %v", m, c.awaited)
	}
	c.awaited = nil
	c.status.NetworkAnswered++
	c.acknowledged <- struct{}{}
	return nil
}
