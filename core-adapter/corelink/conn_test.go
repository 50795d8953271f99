package corelink

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/iso8583"
)

func TestEveryConnectionSignsOnFirst(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, func(c *Config) { c.Conns = 4 }) // the scripted core expects each to begin with a sign-on
		must(t, l.WaitUp(t.Context()))
		for range 4 {
			s.peer()
		}
		synctest.Wait()
		if l.Up() != 4 || l.Stats().Connected != 4 {
			t.Errorf("%d up, %+v", l.Up(), l.Stats())
		}
	})
}

func TestRefusedSignOnIsTriedAgainAndNothingElseIsSentBefore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newScripted(t)
		s.signOn = "96"
		l := s.open(func(c *Config) { c.Timeouts.BackoffMax = time.Second })
		f := func(call func() coreadapter.Answer, want time.Duration) {
			t.Helper()
			began := time.Now()
			if a := call(); a.Word != coreadapter.NotSent || !errors.Is(a.Err, ErrNotConnected) {
				t.Errorf("%+v", a)
			}
			if waited := time.Since(began); waited != want {
				t.Errorf("waited %v for a connection, want %v", waited, want)
			}
		}
		f(debiting(t, l, 1), time.Second) // its send-by
		f(func() coreadapter.Answer { return l.Inquire(within(t, time.Minute), debit(1)) }, 200*time.Millisecond)
		if l.Up() != 0 || l.Stats().ConnectFailed == 0 || !strings.Contains(s.logged(), "refused the sign-on") || !strings.Contains(s.logged(), "response code 96") || strings.Contains(s.logged(), "within") {
			t.Errorf("%d up, %+v, %s", l.Up(), l.Stats(), s.logged())
		}
		time.Sleep(time.Minute)
		if n := strings.Count(s.logged(), "\n"); n != 1 {
			t.Errorf("the same reason was logged %d times", n)
		}
		s.mu.Lock()
		dialled := s.dialled
		s.signOn = "00"
		s.mu.Unlock()
		if dialled < 60 || dialled > 200 {
			t.Errorf("%d attempts in a minute of waits up to a second", dialled)
		}
		p := s.peer()
		answer := debiting(t, l, 1)
		p.answer(p.read(), "00", nil)
		if a := answer(); a.Word != coreadapter.Approved {
			t.Errorf("%+v", a)
		}
	})
}

// What comes before the answer to the sign-on belongs to another conversation.
func TestASignOnIsAnsweredByItsOwnAnswer(t *testing.T) {
	f := func(change func(*iso8583.Message)) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			t.Helper()
			s := newScripted(t)
			s.greet = change
			l := s.open(nil)
			synctest.Wait()
			if stats := l.Stats(); l.Up() != 0 || stats.ConnectFailed != 1 || !strings.Contains(l.Trouble(), "does not answer the sign-on") {
				t.Errorf("%d up, %+v, %s", l.Up(), stats, l.Trouble())
			}
		})
	}
	f(func(m *iso8583.Message) { must(t, m.Set(iso8583.FieldNetwork, iso8583.NetworkEcho)) })
	f(func(m *iso8583.Message) { must(t, m.Set(iso8583.FieldSTAN, "000000")) })
}

func TestASilentSignOnIsGivenUp(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newScripted(t)
		s.signOn = ""
		l := s.open(nil)
		time.Sleep(5*time.Second + time.Millisecond)
		if l.Up() != 0 || l.Stats().ConnectFailed != 1 || !strings.Contains(s.logged(), "no sign-on within 5s") {
			t.Errorf("%+v, %s", l.Stats(), s.logged())
		}
	})
}

func TestAFailedDialIsTriedAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newScripted(t)
		s.refuse = errors.New("connection refused")
		l := s.open(nil)
		if err := l.WaitUp(within(t, time.Minute)); !errors.Is(err, ErrNotConnected) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v", err)
		}
		if l.Trouble() != "connection refused" {
			t.Errorf("the trouble is %q", l.Trouble())
		}
		s.mu.Lock()
		s.refuse = nil
		s.mu.Unlock()
		must(t, l.WaitUp(within(t, time.Minute)))
		if l.Trouble() != "" {
			t.Errorf("connected, but the trouble is %q", l.Trouble())
		}
	})
}

func TestAConnectionThatWasOfUseIsReplacedAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		const lost = 10
		for range lost - 1 { // each new connection is lost again, so the waits become longer
			s.peer().nc.Close()
		}
		p := s.peer()
		time.Sleep(l.cfg.Timeouts.BackoffMax + time.Millisecond)
		began := time.Now()
		p.nc.Close()
		s.peer()
		if waited := time.Since(began); waited > l.cfg.Timeouts.BackoffMin {
			t.Errorf("it was replaced after %v", waited)
		}
		synctest.Wait()    // for the end of the sign-on
		must(t, l.Close()) // this connection was not lost
		if n := strings.Count(s.logged(), "was lost"); n != linesMax || l.Stats().Lost != lost+1 {
			t.Errorf("%d losses are in the log, want %d; %+v", n, linesMax, l.Stats())
		}
	})
}

// A payment that was granted just before the connection was lost is sent as soon as there is another one.
func TestADebitWaitsForAConnectionAsLongAsItMayBeSent(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newScripted(t)
		s.refuse = errors.New("connection refused")
		l := s.open(func(c *Config) { c.Timeouts.BackoffMax = 100 * time.Millisecond })
		answer := debiting(t, l, 1)
		time.Sleep(700 * time.Millisecond)
		s.mu.Lock()
		s.refuse = nil
		s.mu.Unlock()
		p := s.peer()
		p.answer(p.read(), "00", nil)
		if a := answer(); a.Word != coreadapter.Approved {
			t.Errorf("%+v", a)
		}
	})
}

func TestTurnedTellsWhenTheFirstConnectionIsUpAndTheLastOneIsLost(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, func(c *Config) { c.Conns, c.Timeouts.BackoffMin, c.Timeouts.BackoffMax = 2, time.Minute, time.Minute })
		f := func(what string, turned bool, up int) {
			t.Helper()
			synctest.Wait()
			if got := len(l.Turned()) > 0; got != turned || l.Up() != up {
				t.Fatalf("%s: turned: %v, up: %d", what, got, l.Up())
			}
			if turned {
				<-l.Turned()
			}
		}
		one, two := s.peer(), s.peer()
		f("connected", true, 2)
		one.nc.Close()
		f("one of two is lost", false, 1)
		two.nc.Close()
		f("both are lost", true, 0)
		s.peer()
		synctest.Wait()
		f("connected again", true, l.Up())
	})
}

func TestBadInputClosesTheConnectionAndLeavesItsCallsInDoubt(t *testing.T) {
	f := func(reason string, send func(p *peer, m *iso8583.Message)) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			l, s := open(t, nil)
			p := s.peer()
			first := debiting(t, l, 1)
			m := p.read()
			second := debiting(t, l, 2)
			p.read()
			send(p, m)
			for _, a := range []coreadapter.Answer{first(), second()} {
				if a.Word != coreadapter.InDoubt || !errors.Is(a.Err, ErrConnectionLost) || !strings.Contains(a.Err.Error(), reason) {
					t.Errorf("%s: %+v", reason, a)
				}
			}
			p.ended()
			synctest.Wait()
			if st := l.Stats(); st.BadInput != 1 || st.Lost != 1 || st.Remembered != 2 || st.Up != 0 {
				t.Errorf("%s: %+v", reason, st)
			}
			if log := s.logged(); !strings.Contains(log, reason) || strings.Contains(log, testAccount[:6]) || strings.Contains(log, "19900") || strings.Contains(log, "天猫") {
				t.Errorf("%s: logged %s", reason, log)
			}
			again := s.peer()
			third := debiting(t, l, 3)
			again.answer(again.read(), "00", nil)
			if a := third(); a.Word != coreadapter.Approved {
				t.Errorf("%s: afterwards %+v", reason, a)
			}
		})
	}
	raw := func(change func(b []byte) []byte) func(p *peer, m *iso8583.Message) {
		return func(p *peer, m *iso8583.Message) {
			// The link may close the connection before it has read the last byte.
			p.nc.Write(change(answerTo(p.t, m, "51", nil)))
		}
	}
	f("a length of 65535 bytes", raw(func(b []byte) []byte { b[0], b[1] = 255, 255; return b }))
	f("a length of 3 bytes", raw(func(b []byte) []byte { b[0], b[1] = 0, 3; return b }))
	f("message type", raw(func(b []byte) []byte { b[3] = '7'; return b }))
	f("9200", raw(func(b []byte) []byte { copy(b[2:], "9200"); b[1] -= 30; return b[:len(b)-30] })) // a reject that names no call
}

// Some cores add a field to some of their answers, such as the reason of a refusal.
func TestAnAnswerThatCannotBeReadLeavesOnlyThatCallInDoubt(t *testing.T) {
	f := func(reason string, change func(b []byte) []byte) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			l, s := open(t, nil)
			p := s.peer()
			first := debiting(t, l, 1)
			m := p.read()
			second := debiting(t, l, 2)
			other := p.read()
			p.write(change(answerTo(t, m, "51", nil)))
			if a := first(); a.Word != coreadapter.InDoubt || !strings.Contains(a.Err.Error(), reason) {
				t.Errorf("%s: %+v", reason, a)
			}
			p.answer(other, "00", nil)
			if a := second(); a.Word != coreadapter.Approved {
				t.Errorf("%s: the other payment is %+v", reason, a)
			}
			if st := l.Stats(); st.Odd != 1 || st.Lost != 0 {
				t.Errorf("%s: %+v", reason, st)
			}
			if log := s.logged(); !strings.Contains(log, reason) || strings.Contains(log, testAccount[:6]) || strings.Contains(log, "19900") || strings.Contains(log, "天猫") {
				t.Errorf("%s: logged %s", reason, log)
			}
		})
	}
	f("bytes after the last field", func(b []byte) []byte { b[1]++; return append(b, '0') })
	f("field 49 (currency): found 0 bytes", func(b []byte) []byte { b[10] |= 0x01; return b }) // announces field 40, and has none
	f("field 39 (response code): found '/'", func(b []byte) []byte { b[len(b)-13] = '/'; return b })
	f("field 39 (response code): found no such field", func(b []byte) []byte { // without the code and its bit
		b[10] &^= 0x02
		b = append(b[:len(b)-13], b[len(b)-11:]...)
		b[1] -= 2
		return b
	})
}

// Customers whose payments are on the same connection have nothing to do with it.
func TestAnAnswerThatContradictsItsRequestLeavesOnlyThatCallInDoubt(t *testing.T) {
	f := func(reason string, field int, value string) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			l, s := open(t, nil)
			p := s.peer()
			first := debiting(t, l, 1)
			m := p.read()
			second := debiting(t, l, 2)
			other := p.read()
			p.answer(m, "00", func(m *iso8583.Message) { must(t, m.Set(field, value)) })
			if a := first(); a.Word != coreadapter.InDoubt || a.ResponseCode != "00" || !strings.Contains(a.Err.Error(), reason) {
				t.Errorf("%s: %+v", reason, a)
			}
			p.answer(other, "00", nil)
			if a := second(); a.Word != coreadapter.Approved {
				t.Errorf("%s: the other payment is %+v", reason, a)
			}
			if st := l.Stats(); st.Odd != 1 || st.Lost != 0 || st.Remembered != 1 || st.Up != 1 {
				t.Errorf("%s: %+v", reason, st)
			}
			if log := s.logged(); !strings.Contains(log, reason) || strings.Contains(log, testAccount[:6]) || strings.Contains(log, "19900") || strings.Contains(log, "天猫") {
				t.Errorf("%s: logged %s", reason, log)
			}
		})
	}
	f("contradicts its request in field 2 (account)", 2, "6222021234567890124")
	f("contradicts its request in field 3", 3, "310000")
	f("contradicts its request in field 4 (amount)", 4, "000000019901")
	f("contradicts its request in field 37", 37, "010000000008")
	f("contradicts its request in field 41", 41, "NETBANK2")
	f("contradicts its request in field 49", 49, "840")
	f("contradicts its request in field 48", 48, "01036"+paymentID(9))
	f("contradicts its request in field 48", 48, "99")
}

// Such a core looks as if it never answered, and its operators say that it does.
func TestAnAnswerThatCannotBeMatchedIsExplained(t *testing.T) {
	f := func(reason string, field int, value string) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			l, s := open(t, nil)
			p := s.peer()
			answer := debiting(t, l, 1)
			p.answer(p.read(), "00", func(m *iso8583.Message) { must(t, m.Set(field, value)) })
			if a := answer(); a.Word != coreadapter.InDoubt || !errors.Is(a.Err, ErrNoAnswer) || !strings.Contains(a.Err.Error(), reason) || !strings.Contains(s.logged(), reason) {
				t.Errorf("%s: %+v, logged %s", reason, a, s.logged())
			}
		})
	}
	f("in field 7 (transmission date and time)", 7, "1111000002")
	f("in field 32 (acquirer)", 32, "103")
}

func TestZerosBeforeTheAcquirerAreNoDifference(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		answer := debiting(t, l, 1)
		p.answer(p.read(), "00", func(m *iso8583.Message) { must(t, m.Set(32, "00000000102")) })
		if a := answer(); a.Word != coreadapter.Approved {
			t.Errorf("%+v", a)
		}
	})
}

// Many cores check their callers as netbank checks the core.
func TestTheCoresOwnEchoesAreAnswered(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		answer := debiting(t, l, 1)
		m := p.read()
		for network, code := range map[string]string{"301": "00", "001": "00", "161": "30"} {
			var request iso8583.Message
			request.Reset(iso8583.NetworkRequest)
			for field, value := range map[int]string{7: "1111000009", 11: "000009", 70: network} {
				must(t, request.Set(field, value))
			}
			b, err := request.AppendTo(nil)
			must(t, err)
			p.write(b)
			wantFields(t, p.read(), iso8583.NetworkAnswer, map[int]string{7: "1111000009", 11: "000009", 39: code, 70: network})
		}
		p.answer(m, "00", nil)
		if a := answer(); a.Word != coreadapter.Approved || l.Stats().Lost != 0 {
			t.Errorf("%+v, %+v", a, l.Stats())
		}
	})
}

func TestACoreMaySignOnFirst(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newScripted(t)
		s.first = new(iso8583.Message)
		s.first.Reset(iso8583.NetworkRequest)
		for field, value := range map[int]string{7: "1111000009", 11: "000009", 70: iso8583.NetworkSignOn} {
			must(t, s.first.Set(field, value))
		}
		l := s.open(nil)
		s.peer()
		must(t, l.WaitUp(within(t, time.Second)))
	})
}

// The core's word that it is done ends a payment only if it is this payment that was done.
func TestAnInquiryIsInDoubtIfAnotherAmountWasMoved(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		f := func(code, minor string, want coreadapter.Word) {
			t.Helper()
			answer := asked(func() coreadapter.Answer { return l.Inquire(within(t, time.Second), debit(7)) })
			p.answer(p.read(), code, func(m *iso8583.Message) { must(t, m.Set(4, minor)) })
			if a := answer(); a.Word != want {
				t.Errorf("%s %s: %+v", code, minor, a)
			}
		}
		f("00", "000000019900", coreadapter.Approved)
		f("00", "000000000001", coreadapter.InDoubt)
		f("25", "000000000000", coreadapter.Unknown)
	})
}

func TestAConnectionOnWhichTheCoreDoesNotAnswerGetsNoMoreCalls(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, func(c *Config) { c.Conns = 2 })
		for _, answers := range []bool{true, false} {
			p := s.peer()
			go func() {
				for {
					b, err := iso8583.ReadFrame(p.r, nil)
					var m iso8583.Message
					if err != nil || iso8583.Parse(b, &m) != nil {
						return
					}
					if answers {
						p.nc.Write(answerTo(t, &m, "00", nil))
					}
				}
			}()
		}
		must(t, l.WaitUp(within(t, time.Second)))
		synctest.Wait()
		words := make(map[coreadapter.Word]int)
		for n := range 10 {
			if n == 5 { // whichever is taken when both are idle: now it is the other one
				l.mu.Lock()
				slices.Reverse(l.up)
				l.mu.Unlock()
			}
			words[l.Debit(within(t, time.Second), debit(n+1), time.Now().Add(time.Second)).Word]++
		}
		if words[coreadapter.InDoubt] > 1 || words[coreadapter.Approved] < 9 {
			t.Errorf("%v", words)
		}
	})
}

func TestLateAnswerThatContradictsItsRequestIsIgnored(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		answer := debiting(t, l, 1)
		m := p.read()
		answer()
		p.answer(m, "00", func(m *iso8583.Message) { must(t, m.Set(37, "010000000008")) })
		synctest.Wait()
		if st := l.Stats(); len(s.lates()) != 0 || st.Odd != 1 || st.Remembered != 1 {
			t.Errorf("%+v, %+v", s.lates(), st)
		}
	})
}

// Only the answer to the debit may ever say so: cores need not name the amount when they are asked again.
func TestAnotherAmountIsReportedHoweverLateTheCoreNamesIt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		wrong := func(m *iso8583.Message) { must(t, m.Set(4, "000000000001")) }
		answer := debiting(t, l, 1)
		p.answer(p.read(), "00", wrong)
		if a := answer(); a.Word != coreadapter.InDoubt || !errors.Is(a.Err, ErrOtherDebit) {
			t.Errorf("in time: %+v", a)
		}
		answer = debiting(t, l, 2)
		m := p.read()
		answer()
		for range 2 {
			p.answer(m, "00", wrong)
			synctest.Wait()
		}
		if late := s.lates(); len(late) != 1 || late[0].PaymentID != paymentID(2) || late[0].Word != coreadapter.InDoubt || late[0].ResponseCode != "00" || !errors.Is(late[0].Err, ErrOtherDebit) {
			t.Errorf("late: %+v", late)
		}
		answer = debiting(t, l, 3)
		p.answer(p.read(), "51", wrong) // nothing was debited
		if a := answer(); a.Word != coreadapter.InDoubt || errors.Is(a.Err, ErrOtherDebit) {
			t.Errorf("declined: %+v", a)
		}
		answer = debiting(t, l, 4)
		p.answer(p.read(), "00", func(m *iso8583.Message) { wrong(m); must(t, m.Set(48, "01036"+paymentID(9))) })
		if a := answer(); a.Word != coreadapter.InDoubt || errors.Is(a.Err, ErrOtherDebit) {
			t.Errorf("about another payment: %+v", a)
		}
	})
}

func TestAfterAnotherAmountAnInquiryMustNameTheRightOne(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		f := func(want coreadapter.Word, reason, code string, fields ...int) {
			t.Helper()
			d := debit(7)
			d.Differed = true
			values := map[int]string{2: testAccount, 4: "000000019900", 49: "156"}
			answer := asked(func() coreadapter.Answer { return l.Inquire(within(t, time.Second), d) })
			p.answer(p.read(), code, func(m *iso8583.Message) {
				for _, field := range fields {
					must(t, m.Set(field, values[field]))
				}
			})
			if a := answer(); a.Word != want || reason != "" && !strings.Contains(a.Err.Error(), reason) {
				t.Errorf("%s with %v: %+v", code, fields, a)
			}
		}
		f(coreadapter.InDoubt, "field 2 (account) is missing", "00")
		f(coreadapter.InDoubt, "field 49 (currency) is missing", "00", 2, 4)
		f(coreadapter.Approved, "", "00", 2, 4, 49)
		f(coreadapter.Reversed, "", "21")
	})
}

func TestIncompleteAnswerLeavesTheCallInDoubt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		answer := debiting(t, l, 7)
		b := answerTo(t, p.read(), "00", nil)
		p.write(b[:len(b)/2])
		p.nc.Close()
		if a := answer(); a.Word != coreadapter.InDoubt || !errors.Is(a.Err, ErrConnectionLost) {
			t.Errorf("%+v", a)
		}
		if l.Stats().BadInput != 0 {
			t.Errorf("a lost connection was counted as bad input: %+v", l.Stats())
		}
	})
}

// A payment that was granted before the connection was lost, and of which nothing was written, is sent as soon as there
// is another one. If there is none in time, it is certain that the core has never seen it.
func TestAWriteThatFailsIsInDoubtAndWhatWaitedBehindItIsSentOnTheNextConnection(t *testing.T) {
	f := func(back bool, want coreadapter.Word, after time.Duration) {
		t.Helper()
		bubble(t, func(t *testing.T) {
			l, s := open(t, func(c *Config) { c.Timeouts.BackoffMin, c.Timeouts.BackoffMax = time.Second, time.Second })
			p := s.peer()
			began := time.Now()
			first := debiting(t, l, 1)
			synctest.Wait()
			one := make([]byte, 1)
			if _, err := p.nc.Read(one); err != nil { // one byte of it has been sent
				t.Fatal(err)
			}
			ctx := within(t, 10*time.Second)
			second := asked(func() coreadapter.Answer { return l.Debit(ctx, debit(2), time.Now().Add(5*time.Second)) })
			synctest.Wait()
			if !back {
				s.mu.Lock()
				s.refuse = errors.New("no more")
				s.mu.Unlock()
			}
			if a := first(); a.Word != coreadapter.InDoubt || !errors.Is(a.Err, ErrConnectionLost) || time.Since(began) != 2*time.Second {
				t.Errorf("%+v after %v, want in doubt after Timeouts.Write", a, time.Since(began))
			}
			if back {
				q := s.peer()
				q.answer(q.read(), "00", nil)
			}
			if a := second(); a.Word != want || !back && !errors.Is(a.Err, ErrNotConnected) || time.Since(began) > after {
				t.Errorf("the second: %+v after %v", a, time.Since(began))
			}
			if st := l.Stats(); st.Waiting != 0 || st.InFlight != 0 {
				t.Errorf("something is left: %+v", st)
			}
		})
	}
	f(true, coreadapter.Approved, 3*time.Second)
	f(false, coreadapter.NotSent, 5*time.Second)
}

// Calls that have to wait again after the loss of their connection are sent before those that came later.
func TestWhatWaitsForTheNextConnectionKeepsItsOrder(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, func(c *Config) { c.InFlightMax = 3 })
		p := s.peer()
		ctx := within(t, 10*time.Second)
		for n := 1; n <= 5; n++ { // the first is being written, two are queued behind it, and two wait for room
			asked(func() coreadapter.Answer { return l.Debit(ctx, debit(n), time.Now().Add(5*time.Second)) })
			synctest.Wait()
		}
		p.nc.Close()
		q := s.peer()
		for n := 2; n <= 5; n++ {
			m := q.read()
			if stan, _ := m.Int(iso8583.FieldSTAN); stan != int64(n) {
				t.Errorf("number %d was written, want %d", stan, n)
			}
			q.answer(m, "00", nil)
		}
	})
}

func TestWhatIsOnlyQueuedMovesToAnotherConnection(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, func(c *Config) { c.Conns = 2 })
		p, q := s.peer(), s.peer()
		a1 := debiting(t, l, 1)
		synctest.Wait()
		a2 := debiting(t, l, 2) // one on each connection, neither read
		synctest.Wait()
		a3 := debiting(t, l, 3)
		synctest.Wait()
		// One connection now has two calls. The third is behind its first.
		l.mu.Lock()
		for _, k := range l.up {
			if len(k.queue) == 1 {
				k.nc.Close()
			}
		}
		l.mu.Unlock()
		words := make(map[coreadapter.Word]int)
		serve := func(p *peer) {
			for {
				b, err := iso8583.ReadFrame(p.r, nil)
				if err != nil {
					return
				}
				var m iso8583.Message
				must(t, iso8583.Parse(b, &m))
				if _, err := p.nc.Write(answerTo(t, &m, "00", nil)); err != nil {
					return
				}
			}
		}
		go serve(p)
		go serve(q)
		for _, answer := range []func() coreadapter.Answer{a1, a2, a3} {
			words[answer().Word]++
		}
		if words[coreadapter.Approved] != 2 || words[coreadapter.InDoubt] != 1 {
			t.Errorf("%v", words)
		}
	})
}

func TestWhatComesTogetherIsWrittenTogether(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		debiting(t, l, 1)
		synctest.Wait() // its write blocks
		for n := 2; n <= 50; n++ {
			debiting(t, l, n)
		}
		synctest.Wait()
		for range 50 {
			p.read()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.writes != 3 { // the sign-on, the first message, and all others together
			t.Errorf("%d writes", s.writes)
		}
	})
}

func TestSilenceIsEchoedAndADeadConnectionIsReplaced(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		for range 3 {
			began := time.Now()
			m := p.read()
			wantFields(t, m, iso8583.NetworkRequest, map[int]string{7: "*", 11: "*", 70: "301"})
			if got := time.Since(began); got != 30*time.Second {
				t.Errorf("an echo after %v", got)
			}
			p.answer(m, "00", nil)
			synctest.Wait()
		}
		p.read()
		began := time.Now()
		p.ended()
		if got := time.Since(began); got != 5*time.Second {
			t.Errorf("given up after %v", got)
		}
		s.peer()
		synctest.Wait()
		if st := l.Stats(); st.Lost != 1 || st.Connected != 2 || st.Up != 1 || st.InFlight != 0 {
			t.Errorf("%+v", st)
		}
		if !strings.Contains(s.logged(), "did not answer an echo within 5s") {
			t.Errorf("logged %s", s.logged())
		}
	})
}

func TestUnansweredEchoIsHarmlessWhileTheCoreAnswersCalls(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		for n := 1; n <= 5; n++ {
			if m := p.read(); !m.Is(70, "301") {
				t.Fatalf("a %v", m.MTI())
			}
			answer := debiting(t, l, n)
			p.answer(p.read(), "00", nil)
			answer()
		}
		if st := l.Stats(); st.Lost != 0 || st.InFlight > 1 {
			t.Errorf("%+v", st)
		}
	})
}

func TestCloseEndsRunningCalls(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, func(c *Config) { c.InFlightMax = 2 })
		p := s.peer()
		written := debiting(t, l, 1)
		p.read()
		stuck := debiting(t, l, 2) // being written
		synctest.Wait()
		waiting := debiting(t, l, 3)
		synctest.Wait()
		must(t, l.Close())
		must(t, l.Close())
		if a := written(); a.Word != coreadapter.InDoubt || !errors.Is(a.Err, ErrClosed) {
			t.Errorf("written: %+v", a)
		}
		if a := stuck(); a.Word != coreadapter.InDoubt || !errors.Is(a.Err, ErrClosed) {
			t.Errorf("being written: %+v", a)
		}
		if a := waiting(); a.Word != coreadapter.NotSent || !errors.Is(a.Err, ErrClosed) {
			t.Errorf("waiting: %+v", a)
		}
		if a := debiting(t, l, 4)(); a.Word != coreadapter.NotSent || !errors.Is(a.Err, ErrClosed) {
			t.Errorf("afterwards: %+v", a)
		}
		if err := l.WaitUp(t.Context()); !errors.Is(err, ErrClosed) {
			t.Errorf("WaitUp: %v", err)
		}
		if st := l.Stats(); st.InFlight != 0 || st.Waiting != 0 || st.Up != 0 {
			t.Errorf("%+v", st)
		}
	})
}
