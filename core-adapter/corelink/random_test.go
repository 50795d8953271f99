package corelink

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/dialect"
	"netbank/core-adapter/iso8583"
)

// moody is a core that answers, stalls, forgets, repeats itself, cuts connections, signs off, sends advices and sends garbage,
// at random. It keeps what the tests compare the link's answers with: which debits it has received, and what it answered.
type moody struct {
	t *testing.T

	mu   sync.Mutex
	rnd  *rand.Rand
	seen map[uint32]int    // complete 0200s, by STAN
	said map[uint32]string // the core's decision for each debit, which never changes

	renewed int // sign-ons on a connection whose session had ended
}

func (c *moody) intN(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rnd.IntN(n)
}

// run is the core's side of a connection.
func (c *moody) run(p *peer) {
	defer p.nc.Close()
	var offSent, offAcknowledged bool // since the last sign-on
	for {
		if c.intN(40) == 0 {
			time.Sleep(time.Duration(c.intN(3000)) * time.Millisecond) // reads nothing for a while
		}
		b, err := iso8583.ReadFrame(p.r, nil)
		if err != nil {
			return
		}
		var m iso8583.Message
		if err := iso8583.Parse(b, &m); err != nil {
			c.t.Errorf("the link wrote an invalid message: %v", err)
			return
		}
		code := iso8583.CodeApproved
		switch {
		case m.MTI() == iso8583.DebitRequest:
			if offAcknowledged {
				c.t.Errorf("payment %s was written after the acknowledgement of a sign-off", m.Text(iso8583.FieldSTAN))
			}
			code = c.book(&m)
		case m.MTI() == iso8583.NetworkAnswer:
			offAcknowledged = offSent
			continue
		case m.MTI() != iso8583.NetworkRequest:
			c.t.Errorf("the link wrote a %v", m.MTI())
		case c.intN(4) == 0: // refuse an echo or a sign-on
			code = iso8583.CodeUnavailable
		case m.Is(iso8583.FieldNetwork, iso8583.NetworkSignOn):
			offSent = false
			offAcknowledged = false
			c.mu.Lock()
			c.renewed++
			c.mu.Unlock()
		}
		switch c.intN(60) {
		case 5, 6:
			if m.MTI() == iso8583.DebitRequest {
				offSent = true
				go p.nc.Write(networkRequest(c.t, networkSignOff))
			}
		case 7, 8, 9: // an advice that differs from an approval only in its type
			go p.nc.Write(retyped(answerTo(c.t, &m, iso8583.CodeApproved, nil), "0220"))
		case 0: // cut the connection
			return
		case 1: // send garbage
			p.nc.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
			return
		case 2: // send half an answer
			b := answerTo(c.t, &m, code, nil)
			p.nc.Write(b[:1+c.intN(len(b)-1)])
			return
		case 3, 4: // send no answer
			continue
		}
		pause, times := time.Duration(c.intN(20))*time.Millisecond, 1+c.intN(10)/9
		if c.intN(10) == 0 {
			pause = time.Duration(c.intN(4000)) * time.Millisecond
		}
		go func() {
			time.Sleep(pause)
			for range times {
				if _, err := p.nc.Write(answerTo(c.t, &m, code, nil)); err != nil {
					return
				}
			}
		}()
	}
}

func (c *moody) book(m *iso8583.Message) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	stan, _ := m.Int(iso8583.FieldSTAN)
	c.seen[uint32(stan)]++
	if c.said[uint32(stan)] == "" {
		c.said[uint32(stan)] = []string{"00", "00", "00", "51", "96"}[c.rnd.IntN(5)]
	}
	return c.said[uint32(stan)]
}

// TestRefusedMeansNotCharged_NotSentMeansTheCoreNeverSawIt makes many debits through a link to a moody core.
func TestRefusedMeansNotCharged_NotSentMeansTheCoreNeverSawIt(t *testing.T) {
	renewed := 0
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { bubble(t, func(t *testing.T) { renewed += moodyRun(t, seed) }) })
	}
	if renewed == 0 {
		t.Error("no session was renewed")
	}
}

func moodyRun(t *testing.T, seed uint64) (renewed int) {
	core := &moody{t: t, rnd: rand.New(rand.NewPCG(seed, 1)), seen: make(map[uint32]int), said: make(map[uint32]string)}
	s := newScripted(t)
	l := s.open(func(c *Config) {
		c.Conns, c.InFlightMax, c.WaitersMax = 1+core.intN(3), 1+core.intN(6), 1+core.intN(20)
		c.Logger = nil
	})
	stop := make(chan struct{})
	var cores sync.WaitGroup
	cores.Go(func() {
		for {
			select {
			case p := <-s.peers:
				cores.Go(func() { core.run(p) })
			case <-stop:
				return
			}
		}
	})
	const customers, each = 20, 20
	answers := make([]coreadapter.Answer, customers*each+1)
	var all sync.WaitGroup
	for who := range customers {
		rnd := rand.New(rand.NewPCG(seed, uint64(who)+2))
		all.Go(func() {
			for n := range each {
				number := who*each + n + 1
				ctx := within(t, time.Duration(rnd.IntN(3000))*time.Millisecond)
				answers[number] = l.Debit(ctx, debit(number), time.Now().Add(time.Duration(rnd.IntN(2000))*time.Millisecond))
				time.Sleep(time.Duration(rnd.IntN(100)) * time.Millisecond)
			}
		})
	}
	all.Wait()
	time.Sleep(10 * time.Second) // for late answers
	if st := l.Stats(); st.Waiting != 0 || st.InFlight > l.cfg.Conns {
		t.Errorf("something is left: %+v", st) // at most one echo or sign-on on each connection
	}
	must(t, l.Close())
	close(stop)
	cores.Wait()
	time.Sleep(4 * time.Second) // for the answers to the last network messages
	judgeMoodyRun(t, core, s, answers)
	return core.renewed
}

func judgeMoodyRun(t *testing.T, core *moody, s *scripted, answers []coreadapter.Answer) {
	core.mu.Lock()
	defer core.mu.Unlock()
	words := make(map[coreadapter.Word]int)
	inDoubt := make(map[uint32]bool)
	for number, a := range answers[1:] {
		stan := uint32(number + 1)
		words[a.Word]++
		said := core.said[stan]
		switch {
		case core.seen[stan] > 1:
			t.Errorf("payment %d was written %d times", stan, core.seen[stan])
		case a.Word == coreadapter.NotSent && core.seen[stan] != 0:
			t.Errorf("payment %d was reported as not sent, but the core has it", stan)
		case a.Word == coreadapter.NotSent && a.Err == nil:
			t.Errorf("payment %d was not sent, without a reason", stan)
		case a.Word == coreadapter.Approved && said != "00", a.Word == coreadapter.Declined && said != "51":
			t.Errorf("payment %d is %v, but the core answered %q", stan, a.Word, said)
		case a.Word == coreadapter.InDoubt:
			inDoubt[stan] = true
		}
	}
	for _, late := range s.lates() {
		if !inDoubt[late.STAN] {
			t.Errorf("payment %d got a late answer after one in time, or two late answers", late.STAN)
		}
		delete(inDoubt, late.STAN)
		if late.ResponseCode != core.said[late.STAN] {
			t.Errorf("payment %d: the late answer is %q, but the core answered %q", late.STAN, late.ResponseCode, core.said[late.STAN])
		}
	}
	if words[coreadapter.Approved] == 0 || words[coreadapter.InDoubt] == 0 || len(words) < 3 {
		t.Logf("a tame run: %v", words)
	}
}

// FuzzAnswers lets a core say anything while a debit is in flight. Only an answer that echoes the debit's own account,
// amount and references may end it, and nothing may crash the link.
func FuzzAnswers(f *testing.F) {
	request := new(iso8583.Message)
	l := fuzzLink()
	c := fuzzCall(f, l)
	if err := iso8583.Parse(c.frame[2:], request); err != nil {
		f.Fatal(err)
	}
	t := new(testing.T)
	for _, code := range []string{"00", "51", "96", "21"} {
		f.Add(answerTo(t, request, code, nil)[2:])
	}
	f.Add(answerTo(t, request, "00", func(m *iso8583.Message) { m.Set(iso8583.FieldAmount, "000000019901") })[2:])
	f.Add(c.frame[2:])
	f.Fuzz(func(t *testing.T, b []byte) {
		l := fuzzLink()
		c := fuzzCall(t, l)
		k := &conn{link: l, gone: make(chan struct{}), wake: make(chan struct{}, 1)}
		k.nc, _ = net.Pipe()
		c.conn, c.claimed, c.written = k, true, time.Now()
		k.inFlight = 1
		l.calls[c.key] = c
		var m iso8583.Message
		err := k.take(nil, b, &m)
		if c.ended && c.answer.Word == coreadapter.Approved && (err != nil || !m.Has(iso8583.FieldAccount) || !m.Is(iso8583.FieldAmount, "000000019900") ||
			!m.Is(iso8583.FieldRRN, c.Debit.RRN) || strings.Trim(m.Text(iso8583.FieldAcquirer), "0 ") != "102" || m.MTI() != iso8583.DebitAnswer) {
			t.Fatalf("ended by %q", b)
		}
		if err != nil {
			k.shut(err)
			if !c.ended || c.answer.Word != coreadapter.InDoubt {
				t.Fatalf("after bad input the debit is %+v", c.answer)
			}
		}
		if errors.Is(err, io.EOF) {
			t.Fatal("no stream was read")
		}
	})
}

func fuzzLink() *Link {
	cfg, err := Config{Addr: "127.0.0.1:1", Acquirer: "102", Terminal: "NETBANK1", Acceptor: "NETBANKING"}.withDefaults()
	if err != nil {
		panic(err)
	}
	codec, err := cfg.codec()
	if err != nil {
		panic(err)
	}
	return &Link{cfg: cfg, codec: codec, calls: make(map[key]*call), late: newLateBook(8), upping: make(chan struct{})}
}

func fuzzCall(t testing.TB, l *Link) *call {
	t.Helper()
	c, err := l.newCall(dialect.Debit, debit(7), false)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
