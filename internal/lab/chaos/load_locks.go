package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
)

// Kinds of operations that concern the suspect. They have no key.
const (
	Lock   Kind = "lock"   // by an operator
	Unlock Kind = "unlock" // by an operator
	Ask    Kind = "ask"    // for a new debit, payment or confirmation; recorded only with one of the answers below
)

// Answers to an Ask.
const (
	taken      = "taken"
	lockedAway = "partner-locked"
)

const (
	suspectPath  = "/api/v1/partners/1"
	suspectCert  = "pki/shop.pem"
	suspectKey   = "pki/shop-key.pem"
	suspectPause = 250 * time.Millisecond // between the requests of each of its clients
	lockPauseMs  = 2000
)

// suspect is the lab's shop as a partner that operators lock again and again. The rest of the load is another partner's.
type suspect struct {
	load     *load
	record   ops.Partner
	partners []*flow.Partner // by endpoint
	receiver *flow.Receiver
}

func newSuspect(l *load, h *heard) (_ *suspect, err error) {
	s, hook := &suspect{load: l}, "http://"+l.rig.suspectAddr+"/webhook"
	var p ops.PartnerState
	if err := l.rig.operate(l.endpoints[0].node, http.MethodGet, suspectPath, nil, &p); err != nil {
		return nil, err
	}
	s.record = ops.Partner{
		ID: p.ID, Name: p.Name, Fingerprints: p.Fingerprints, RedirectURIs: p.RedirectURIs, NotificationURIs: []string{hook},
		OpenPaymentsMax: p.OpenPaymentsMax, DebitMax: p.DebitMax,
	}
	if err := s.importAt(0); err != nil {
		return nil, err
	}
	for _, at := range l.endpoints {
		d := *at.node.demo
		d.Partner.Cert, d.Partner.Key, d.Partner.RedirectURI, d.Partner.NotificationURI = suspectCert, suspectKey, p.RedirectURIs[0], hook
		client, err := flow.NewPartner(&d, flow.Options{Timeout: callTimeout})
		if err != nil {
			return nil, err
		}
		s.partners = append(s.partners, client)
	}
	s.receiver, err = flow.Listen(hook, s.partners[0].Keys, h.add)
	return s, err
}

func (s *suspect) close() {
	s.receiver.Close()
	for _, p := range s.partners {
		p.Close()
	}
}

// run locks and unlocks the suspect until ctx is done, while two of its clients send requests.
func (s *suspect) run(ctx context.Context) {
	e := s.load.newVisit(ctx, s.load.name+"-suspect")
	mandate := s.link(e)
	var clients sync.WaitGroup
	defer clients.Wait()
	for range 2 {
		client := s.load.newVisit(ctx, e.key)
		clients.Go(func() {
			for harness.Sleep(ctx, suspectPause) {
				s.debit(client, mandate)
			}
		})
	}
	pause := func() bool { return harness.Sleep(ctx, time.Duration(s.load.rng.IntN(lockPauseMs))*time.Millisecond) }
	for pause() {
		link := s.create(e)
		s.operate(e, Lock)
		_ = s.importAt(e.anyEndpoint()) // as a nightly file would; the model expects no effect
		s.create(e)
		s.pay(e, link)
		pause()
		s.operate(e, Unlock)
	}
}

// asCustomer calls f with a customer who is not busy, if there is one.
func (s *suspect) asCustomer(f func(*person)) {
	select {
	case p := <-s.load.people:
		f(p)
		p.browser.Forget()
		s.load.people <- p
	default:
	}
}

// link returns a mandate of the suspect, unless the run ends first.
func (s *suspect) link(e *visit) (mandate string) {
	terms := &flow.Terms{
		CreditorAccount: shopAccount, CreditorName: shopName, ValidTo: time.Now().AddDate(0, 1, 0).Format(time.DateOnly), Currency: "CNY",
		DebitMax: decimal(debitMax), Limits: []flow.Limit{{Period: "day", Amount: decimal(mandateLimit)}},
	}
	for mandate == "" && harness.Sleep(e.ctx, retryPause) {
		m, _ := s.partners[e.anyEndpoint()].CreateMandate(terms, s.newKey(e))
		if m.Link == "" {
			continue
		}
		s.asCustomer(func(p *person) {
			if told, _ := p.browser.Consent(s.load.endpoints[p.home].address(m.Link)); told == flow.ToldSettled {
				mandate = m.MandateID
			}
		})
	}
	return mandate
}

// newKey returns a key that is used once, so that no answer is that of an earlier request.
func (s *suspect) newKey(e *visit) string { return fmt.Sprintf("%s-%d", e.key, s.load.clients.Add(1)) }

func (s *suspect) begin(e *visit, kind Kind, via int) Operation {
	o := e.begin(kind, via)
	o.Key = ""
	return o
}

// answered records an Ask that has got a payment, or was refused because of a lock.
func (s *suspect) answered(o Operation, got bool, err error) {
	if problem := new(flow.Problem); errors.As(err, &problem) && problem.Reason == lockedAway {
		o.Status = lockedAway
	} else if s.load.expect(err); got {
		o.Status = taken
	} else {
		return
	}
	s.load.note(o)
}

func (s *suspect) debit(e *visit, mandate string) {
	via := e.anyEndpoint()
	o := s.begin(e, Ask, via)
	answer, err := s.partners[via].Debit(mandate, &flow.Debit{EndToEndID: "order", Amount: decimal(1), Currency: "CNY"}, s.newKey(e))
	s.answered(o, answer.Version > 0, err)
}

func (s *suspect) create(e *visit) (link string) {
	via, order := e.anyEndpoint(), e.order()
	o := s.begin(e, Ask, via)
	created, err := s.partners[via].Create(&order, s.newKey(e))
	s.answered(o, created.Link != "", err)
	return created.Link
}

func (s *suspect) pay(e *visit, link string) {
	s.asCustomer(func(p *person) {
		if link == "" || p.browser.CodeWait(time.Now()) > 0 {
			return
		}
		o := s.begin(e, Ask, p.home)
		told, _ := p.browser.Pay(s.load.endpoints[p.home].address(link), false)
		s.answered(o, told == flow.ToldSettled, nil)
	})
}

func (s *suspect) operate(e *visit, kind Kind) {
	via := e.anyEndpoint()
	o := s.begin(e, kind, via)
	err := s.load.rig.operate(s.load.endpoints[via].node, http.MethodPost, suspectPath+"/"+string(kind), ops.ReasonRequest{Reason: "chaos"}, nil)
	if dial := new(net.OpError); errors.As(err, &dial) && dial.Op == "dial" {
		return // it was never sent, so it excuses nothing
	}
	if err != nil {
		o.Return = Never
	}
	s.load.note(o)
}

func (s *suspect) importAt(via int) error {
	return s.load.rig.operate(s.load.endpoints[via].node, http.MethodPost, "/api/v1/partners?reason=chaos", s.record, nil)
}

// despiteLocks finds requests that were taken although they came after an acknowledged lock and were answered before the
// next command, and those that were refused after an acknowledged unlock. One operator gives all commands, one after the
// other. A command without an answer may take effect at any later time, but only once, so it excuses one such period.
func despiteLocks(all []Operation) (found []Violation) {
	commands := slices.DeleteFunc(slices.Clone(all), func(o Operation) bool { return o.Kind != Lock && o.Kind != Unlock })
	asks := slices.DeleteFunc(slices.Clone(all), func(o Operation) bool { return o.Kind != Ask })
	slices.SortFunc(commands, func(a, b Operation) int { return cmp.Compare(a.Call, b.Call) })
	unanswered := make(map[Kind]int)
	for i, c := range commands {
		if c.Return == Never {
			unanswered[c.Kind]++
			continue
		}
		until, wrong, opposite, what := int64(Never), taken, Unlock, "a locked partner got something new"
		if c.Kind == Unlock {
			wrong, opposite, what = lockedAway, Lock, "a partner was refused after the end of its lock"
		}
		if i+1 < len(commands) {
			until = commands[i+1].Call
		}
		switch at := slices.IndexFunc(asks, func(o Operation) bool { return o.Status == wrong && c.Return < o.Call && o.Return < until }); {
		case at < 0:
		case unanswered[opposite] > 0:
			unanswered[opposite]--
		default:
			found = append(found, Violation{What: what, Operations: []Operation{c, asks[at]}})
		}
	}
	return found
}

func describeLocks(all []Operation) string {
	locks, answers := 0, make(map[string]int)
	for _, o := range all {
		if o.Kind == Lock && o.Return != Never {
			locks++
		} else if o.Kind == Ask {
			answers[o.Status]++
		}
	}
	return fmt.Sprintf("locks: a partner was locked %d times; %d of its requests were taken, and %d refused for that",
		locks, answers[taken], answers[lockedAway])
}
