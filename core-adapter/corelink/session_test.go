package corelink

import (
	"bufio"
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/dialect"
	"netbank/core-adapter/iso8583"
)

const networkSignOff = "002"

func networkRequest(t *testing.T, code string) []byte {
	var m iso8583.Message
	m.Reset(iso8583.NetworkRequest)
	for field, value := range map[int]string{7: "1111000009", 11: "000009", 70: code} {
		must(t, m.Set(field, value))
	}
	b, err := m.AppendTo(nil)
	must(t, err)
	return b
}

// retyped returns a frame with another message type.
func retyped(frame []byte, mti string) []byte {
	return slices.Concat(frame[:2], []byte(mti), frame[6:])
}

// signOff signs off, and reads the acknowledgement.
func (p *peer) signOff() {
	p.t.Helper()
	p.write(networkRequest(p.t, networkSignOff))
	wantFields(p.t, p.read(), iso8583.NetworkAnswer, map[int]string{7: "1111000009", 11: "000009", 39: "00", 70: networkSignOff})
}

// answerNetwork wants the next message to be a sign-on or an echo, and answers it.
func (p *peer) answerNetwork(network, code string) {
	p.t.Helper()
	m := p.read()
	if m.MTI() != iso8583.NetworkRequest || !m.Is(iso8583.FieldNetwork, network) {
		p.t.Fatalf("got a %v with the network code %q, want %s", m.MTI(), m.Text(iso8583.FieldNetwork), network)
	}
	p.answer(m, code, nil)
	synctest.Wait()
}

// pays wants payment n to be the next message, and answers it.
func (p *peer) pays(l *Link, n int, code string) {
	p.t.Helper()
	answer := debiting(p.t, l, n)
	m := p.read()
	if m.MTI() != iso8583.DebitRequest || !m.Is(iso8583.FieldSTAN, digits(6, n)) {
		p.t.Fatalf("got a %v with the number %s, want payment %d", m.MTI(), m.Text(iso8583.FieldSTAN), n)
	}
	p.answer(m, code, nil)
	if a := answer(); a.ResponseCode != code {
		p.t.Fatalf("payment %d: %+v", n, a)
	}
}

func TestAtMostOneDebit_AfterASignOffCallsUnderWayFinishAndNoneIsRepeated(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		unanswered := debiting(t, l, 1)
		late := p.read()
		slow := debiting(t, l, 2)
		m := p.read()
		p.signOff()
		began := time.Now()
		if l.Up() != 0 || l.Trouble() != "the core has signed off" {
			t.Errorf("%d up: %q", l.Up(), l.Trouble())
		}
		time.Sleep(7 * time.Second)
		p.answer(m, "00", nil)
		if a := slow(); a.Word != coreadapter.Approved {
			t.Errorf("the slow one: %+v", a)
		}
		p.answerNetwork(iso8583.NetworkSignOn, "00")
		if a := unanswered(); !errors.Is(a.Err, ErrNoAnswer) || time.Since(began) < 10*time.Second {
			t.Errorf("signed on after %v, and the unanswered one is %+v", time.Since(began), a)
		}
		p.answer(late, "00", nil)
		p.pays(l, 3, "00")
		if st := l.Stats(); st.Lost != 0 || st.Connected != 2 || len(s.lates()) != 1 || l.Trouble() != "" {
			t.Errorf("%+v, late: %+v, trouble: %q", st, s.lates(), l.Trouble())
		}
	})
}

func TestRule2_WhatWasQueuedAtASignOffIsSentOnlyInTheNextSessionAndInTime(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		first := debiting(t, l, 1)
		synctest.Wait() // its write blocks
		hasty := debiting(t, l, 2)
		ctx := within(t, 10*time.Second)
		patient := asked(func() coreadapter.Answer { return l.Debit(ctx, debit(3), time.Now().Add(5*time.Second)) })
		synctest.Wait()
		p.write(networkRequest(t, networkSignOff))
		synctest.Wait()
		m := p.read()
		if ack := p.read(); ack.MTI() != iso8583.NetworkAnswer {
			t.Fatalf("a %v", ack.MTI())
		}
		time.Sleep(time.Second)
		p.answer(m, "00", nil)
		p.answerNetwork(iso8583.NetworkSignOn, "00")
		if m = p.read(); !m.Is(iso8583.FieldSTAN, "000003") {
			t.Fatalf("number %s was written", m.Text(iso8583.FieldSTAN))
		}
		p.answer(m, "00", nil)
		got := []coreadapter.Word{first().Word, hasty().Word, patient().Word}
		if !slices.Equal(got, []coreadapter.Word{coreadapter.Approved, coreadapter.NotSent, coreadapter.Approved}) {
			t.Errorf("%v", got)
		}
	})
}

func TestASignOnThatFailsOnTheOldConnectionIsRepeatedOnNewOnes(t *testing.T) {
	f := func(trouble string, fail func(p *peer)) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			l, s := open(t, nil)
			p := s.peer()
			s.mu.Lock()
			s.signOn = "91"
			s.mu.Unlock()
			p.signOff()
			fail(p)
			p.ended()
			if !strings.Contains(l.Trouble(), trouble) {
				t.Errorf("the trouble is %q, want %q", l.Trouble(), trouble)
			}
			time.Sleep(time.Hour)
			if a := debiting(t, l, 1)(); a.Word != coreadapter.NotSent || !errors.Is(a.Err, ErrNotConnected) {
				t.Errorf("%+v", a)
			}
			s.mu.Lock()
			s.signOn = "00"
			s.mu.Unlock()
			must(t, l.WaitUp(within(t, l.cfg.Timeouts.BackoffMax+time.Millisecond)))
			s.peer().pays(l, 2, "00")
		})
	}
	f("refused the sign-on", func(p *peer) { p.answerNetwork(iso8583.NetworkSignOn, "91") })
	f("no answer to the sign-on", func(p *peer) { p.read() })
}

func TestACoreThatSignsOffAfterEachSignOnGetsNoPaymentsAndFillsNoLog(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		p.signOff()
		<-l.Turned()
		signOns := 0
		for began := time.Now(); time.Since(began) < 5*time.Minute; signOns++ {
			debiting(t, l, signOns+1)
			p.answerNetwork(iso8583.NetworkSignOn, "00")
			time.Sleep(10 * time.Millisecond)
			p.signOff()
		}
		if lines := strings.Count(s.logged(), "\n"); signOns > 130 || lines > 2 || len(l.Turned()) > 0 {
			t.Errorf("%d sign-ons, %d turns, and the log:\n%s", signOns, len(l.Turned()), s.logged())
		}
		time.Sleep(time.Second) // the last debit's time to send by
		p.answerNetwork(iso8583.NetworkSignOn, "00")
		must(t, l.WaitUp(within(t, probationMax+time.Millisecond)))
	})
}

func TestARefusedEchoEndsTheSessionOnlyAfterAnApprovedOne(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		refusesInVain := func(n int) {
			t.Helper()
			for range 3 {
				p.answerNetwork(iso8583.NetworkEcho, "91")
			}
			p.pays(l, n, "00")
		}
		refusesInVain(1)
		p.answerNetwork(iso8583.NetworkEcho, "00")
		p.answerNetwork(iso8583.NetworkEcho, "91")
		if l.Up() != 0 || !strings.Contains(l.Trouble(), "refused an echo") {
			t.Errorf("%d up: %q", l.Up(), l.Trouble())
		}
		p.answerNetwork(iso8583.NetworkSignOn, "00")
		refusesInVain(2) // so the session was not the reason
	})
}

// The core's back end was away for a while, so a new session did not help. Then the core forgets that session too.
func TestRefusedEchoesCountAgainWhileCallsKeepFailing(t *testing.T) {
	f := func(firstEcho, lastPayment string, wantUp int) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			l, s := open(t, nil)
			p := s.peer()
			p.answerNetwork(iso8583.NetworkEcho, firstEcho)
			p.answerNetwork(iso8583.NetworkEcho, "91")
			if firstEcho == "00" {
				p.answerNetwork(iso8583.NetworkSignOn, "00")
				p.answerNetwork(iso8583.NetworkEcho, "91")
			}
			p.pays(l, 1, "91")
			if firstEcho != "00" {
				p.answerNetwork(iso8583.NetworkEcho, "91")
			}
			time.Sleep(failingMax)
			p.pays(l, 2, lastPayment)
			p.answerNetwork(iso8583.NetworkEcho, "91")
			if l.Up() != wantUp {
				t.Errorf("first echo %s, last payment %s: %d up", firstEcho, lastPayment, l.Up())
			}
		})
	}
	f("00", "91", 0)
	f("00", "00", 1)
	f("91", "91", 1)
}

// On a busy connection the core is never silent.
func TestAForgottenSessionIsNoticedUnderLoadAndOnAllConnections(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, func(c *Config) { c.Conns = 2 })
		p, q := s.peer(), s.peer()
		time.Sleep(checkEvery)
		l.mu.Lock()
		slices.SortFunc(l.up, func(k, _ *conn) int { // p's first, so that it gets the payments
			if k.nc.(countedConn).peer == p {
				return -1
			}
			return 1
		})
		l.mu.Unlock()
		p.pays(l, 1, "00")
		p.answerNetwork(iso8583.NetworkEcho, "00")
		time.Sleep(checkEvery)
		p.pays(l, 2, "00") // approvals cause no more echoes
		p.pays(l, 3, "51")
		p.answerNetwork(iso8583.NetworkEcho, "00") // an ordinary decline
		began := time.Now()
		p.pays(l, 4, "91")
		p.pays(l, 5, "91")
		p.answerNetwork(iso8583.NetworkEcho, "91")
		if time.Since(began) != checkEvery {
			t.Errorf("the next echo came after %v", time.Since(began))
		}
		q.answerNetwork(iso8583.NetworkEcho, "91")
		p.answerNetwork(iso8583.NetworkSignOn, "00")
		p.answerNetwork(iso8583.NetworkEcho, "00")
		q.answerNetwork(iso8583.NetworkSignOn, "00")
		time.Sleep(2 * l.cfg.Timeouts.BackoffMin)
		synctest.Wait()
		if l.Up() != 2 || time.Since(began) > checkEvery+time.Second {
			t.Errorf("%d up after %v", l.Up(), time.Since(began))
		}
	})
}

func TestAnUnansweredCheckOfTheSessionCostsASlowCoreNoConnection(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		p.answerNetwork(iso8583.NetworkEcho, "00")
		answer := debiting(t, l, 1)
		p.read()
		answer()
		if m := p.read(); !m.Is(iso8583.FieldNetwork, iso8583.NetworkEcho) || time.Since(l.up[0].lastRead) != 10*time.Second {
			t.Fatalf("a %v, %v after the last answer", m.MTI(), time.Since(l.up[0].lastRead))
		}
		time.Sleep(2 * l.cfg.Timeouts.EchoAnswer)
		p.pays(l, 2, "00")
	})
}

func TestWithoutASignOnInTheDialectASignOffReplacesTheConnection(t *testing.T) {
	bubble(t, func(t *testing.T) {
		d, err := dialect.Parse("test", []byte("sign-on: null"))
		must(t, err)
		s := newScripted(t)
		l := s.open(func(c *Config) {
			c.Dialect = d
			c.Dial = func(context.Context) (net.Conn, error) {
				ours, theirs := net.Pipe()
				s.peers <- &peer{t: t, nc: theirs, r: bufio.NewReader(theirs)}
				return ours, nil
			}
		})
		p := s.peer()
		answer := debiting(t, l, 1)
		m := p.read()
		p.signOff()
		time.Sleep(5 * time.Second)
		p.answer(m, "00", nil)
		if a := answer(); a.Word != coreadapter.Approved {
			t.Errorf("%+v", a)
		}
		p.ended()
		s.peer().pays(l, 2, "00")
	})
}

func TestUnknownRequestsArePassedOverAndNeverTakenForAnswers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		answer := debiting(t, l, 1)
		m := p.read()
		approval := answerTo(t, m, "00", nil)
		unreadable := append([]byte{0, 20}, "0000????????????????"...)
		for _, mti := range []string{"0620", "0200", "0220", "0420", "0302", "0644", "0820", "1644"} {
			p.write(retyped(approval, mti))
			p.write(retyped(unreadable, mti))
		}
		p.write(retyped(unreadable, "0800"))
		p.answer(m, "51", nil)
		if a := answer(); a.Word != coreadapter.Declined {
			t.Errorf("%+v", a)
		}
		p.pays(l, 2, "00") // no acknowledgement comes before it
		log := s.logged()
		if strings.Count(log, "passed over") != linesMax || !strings.Contains(log, "type=0620") || strings.Contains(log, testAccount[:6]) {
			t.Errorf("the log: %s", log)
		}
		if st := l.Stats(); st.Lost != 0 || st.Odd != 0 || st.Connected != 1 {
			t.Errorf("%+v", st)
		}
	})
}

func TestAnAdviceMayComeBeforeTheAnswerToTheSignOn(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newScripted(t)
		s.advice = retyped(networkRequest(t, "301"), "0620")
		l := s.open(nil)
		s.peer().pays(l, 1, "00")
	})
}

// withCoreRequests changes what the dialect says about the requests of the core.
func withCoreRequests(t *testing.T, settings string) func(*Config) {
	d, err := dialect.Parse("test", []byte("core-requests: {"+settings+"}"))
	must(t, err)
	return func(c *Config) { c.Dialect = d }
}

func TestTheDialectNamesTheCodesOfASignOff(t *testing.T) {
	f := func(settings, code, wantResponse string, wantSignOn bool) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			l, s := open(t, withCoreRequests(t, settings))
			p := s.peer()
			p.write(networkRequest(t, code))
			wantFields(t, p.read(), iso8583.NetworkAnswer, map[int]string{7: "1111000009", 11: "000009", 39: wantResponse, 70: code})
			if wantSignOn {
				p.answerNetwork(iso8583.NetworkSignOn, "00")
			}
			p.pays(l, 1, "00")
		})
	}
	f(`accept: ["071", "072"], sign-off: "072"`, "072", "00", true)
	f(`sign-off: ["062", "082"]`, "082", "00", true)
	f(`sign-off: 72`, "072", "00", true)
	f(`accept: ["071"], sign-off: "072"`, "071", "00", false)
	f(`sign-off: "072"`, "002", "30", false)
	f(`accept: ["002"], sign-off: []`, "002", "00", false)
	f(`accept: ["301"]`, "002", "00", true)
}

func TestARepeatOfTheCoresRequestIsAnsweredLikeTheFirst(t *testing.T) {
	f := func(change func(*Config), code, wantResponse string) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			l, s := open(t, change)
			p := s.peer()
			p.write(retyped(networkRequest(t, code), "0801"))
			wantFields(t, p.read(), iso8583.NetworkAnswer, map[int]string{7: "1111000009", 11: "000009", 39: wantResponse, 70: code})
			if code == networkSignOff {
				p.answerNetwork(iso8583.NetworkSignOn, "00")
			}
			p.write(retyped(networkRequest(t, code), "0821")) // the dialect lacks 0820
			p.pays(l, 1, "00")
		})
	}
	for _, change := range []func(*Config){nil, withCoreRequests(t, `types: ["0800"]`)} {
		f(change, iso8583.NetworkEcho, "00")
		f(change, networkSignOff, "00")
		f(change, "161", "30")
	}
}

func TestASessionThatIsForgottenSoonAfterTheFirstSignOnIsRenewed(t *testing.T) {
	f := func(noticedBy func(l *Link, p *peer)) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			s := newScripted(t)
			s.firstEcho = true
			l := s.open(nil)
			p := s.peer()
			began := time.Now()
			p.answerNetwork(iso8583.NetworkEcho, "00")
			if waited := time.Since(began); waited > 0 {
				t.Fatalf("the first echo came after %v", waited)
			}
			noticedBy(l, p)
			p.answerNetwork(iso8583.NetworkEcho, "91")
			p.answerNetwork(iso8583.NetworkSignOn, "00")
			p.answerNetwork(iso8583.NetworkEcho, "00")
			p.pays(l, 2, "00")
		})
	}
	f(func(l *Link, p *peer) { p.pays(l, 1, "05") })
	f(func(l *Link, p *peer) { p.pays(l, 1, "91") })
	f(func(*Link, *peer) {}) // by silence
}

func TestTheFirstEchoCostsACoreWithoutEchoesNoPayment(t *testing.T) {
	f := func(react func(s *scripted, p *peer) *peer) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			s := newScripted(t)
			s.firstEcho = true
			l := s.open(nil)
			p := react(s, s.peer())
			p.pays(l, 1, "00")
			time.Sleep(2 * l.cfg.Timeouts.EchoAnswer)
			p.pays(l, 2, "00")
		})
	}
	f(func(_ *scripted, p *peer) *peer {
		p.read()
		return p
	})
	f(func(_ *scripted, p *peer) *peer {
		p.answerNetwork(iso8583.NetworkEcho, "30")
		return p
	})
	f(func(s *scripted, p *peer) *peer { // it hangs up, and gets no echo on the next connection
		p.read()
		p.nc.Close()
		return s.peer()
	})
}

func TestADialectWithoutAnEchoSendsNoneAfterTheSignOn(t *testing.T) {
	bubble(t, func(t *testing.T) {
		d, err := dialect.Parse("test", []byte("echo: null"))
		must(t, err)
		s := newScripted(t)
		s.firstEcho = true
		l := s.open(func(c *Config) { c.Dialect = d })
		s.peer().pays(l, 1, "00")
	})
}
