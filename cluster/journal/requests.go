package journal

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"netbank/cluster/journal/command"
)

// derivedNumbers begins the numbers of the targets, activations and decisions that were proposed before VersionDecisions.
// None is stored for them, so it is a checksum of the request.
const derivedNumbers = 10_000_000_000

// AllRequests returns Requests together with the targets, the activation and the decisions about payments that wait for a
// second operator, by number. Those stay in their own tables; their Command is the one that approves them.
func (m *Machine) AllRequests(now Millis) []Request {
	all := m.Requests(now)
	for _, lever := range [...]Lever{LeverWorkers, LeverLevel} {
		if w := &m.targets.Of(lever).Pending; w.Number > 0 && now < w.ends(m.limits) {
			all = append(all, m.targetRequest(lever, w))
		}
	}
	if a := &m.schedule.Pending; a.Number > 0 && now < m.schedule.pendingEnds(&m.limits) {
		all = append(all, m.numbered(Request{
			At: a.At, Expires: m.schedule.pendingEnds(&m.limits), Verb: VerbPlan, Operator: a.Operator, Reason: a.Reason,
			Detail:  fmt.Sprintf("%s, from %s until %s", a.Plan.Name, timeText(a.Start), timeText(a.End)),
			Command: withBody(&command.ApprovePlan{Number: a.Number}),
		}))
	}
	for _, p := range m.Proposals(now) {
		all = append(all, m.decisionRequest(&p))
	}
	slices.SortStableFunc(all, func(a, b Request) int { return cmp.Compare(a.Number, b.Number) })
	return all
}

func timeText(at Millis) string { return at.Time().UTC().Format(time.DateTime) + " UTC" }

func (m *Machine) targetRequest(lever Lever, w *Wish) Request {
	detail := fmt.Sprint(w.Value)
	if lever == LeverLevel {
		detail = [...]string{"normal", "reserve", "emergency"}[min(w.Value, LevelEmergency)]
	}
	if w.Until > 0 {
		detail += ", until " + timeText(w.Until)
	}
	return m.numbered(Request{
		At: w.At, Expires: w.ends(m.limits), Verb: lever.String(), Detail: detail, Operator: w.Operator, Reason: w.Reason,
		Command: withBody(&command.ApproveWish{Lever: command.Lever(lever), Number: w.Number}),
	})
}

// decisionRequest is for a proposal whose payment is open.
func (m *Machine) decisionRequest(p *Proposal) Request {
	payment := m.open.cells.at(m.open.index[p.Payment])
	return m.numbered(Request{
		At: p.Expires - m.limits.WishPending, Expires: p.Expires, Verb: VerbResolve, Operator: p.Operator, Reason: p.Reason,
		Detail:  p.auditEvent(VerbResolve, payment.state, "").Detail,
		Command: withBody(&command.ApproveResolution{PaymentId: slices.Clone(p.Payment[:]), Version: payment.version, Paid: p.Paid}),
	})
}

// Subject says what the request is about; only one can wait for each. That of a target is the name of its setting, that of
// an activation VerbPlan, and that of a decision the payment's id.
func (r *Request) Subject() string { return subjectOfRequest(r.Command) }

func numberKey(subject string) []byte { return append([]byte{keyProposed}, subject...) }

func (m *Machine) numbered(r Request) Request {
	r.Number = derivedNumbers + uint64(crc32.ChecksumIEEE(fmt.Appendln(nil, int64(r.At), r.Verb, r.Detail, r.Operator, r.Reason)))
	m.parseStored(numberKey(r.Subject()), func(p *parser) { r.Number = p.uint() })
	return r
}

// assignNumber gives the next number to the target, activation or decision that is being proposed.
func (m *Machine) assignNumber(subject string) {
	if m.tracksRequests() {
		m.needs(VersionDecisions)
		o := m.Operators()
		o.requests = m.numberAfter(o.requests)
		m.putOperators(o)
		m.set(numberKey(subject), binary.AppendUvarint(nil, o.requests))
	}
}

// Decision returns the command with which an operator approves or rejects the request. It can reach no later request.
func (r *Request) Decision(approve bool, operator, reason string) *Command {
	if approve && r.Number >= derivedNumbers { // some coordinators may not know the number
		return r.signedBy(operator)
	}
	return withBody(&command.DecideRequest{Number: r.Number, Approve: approve, Reason: reason, Operator: operator})
}

// signedBy returns the request's command, after it has entered the approver if the command names one.
func (r *Request) signedBy(approver string) *Command {
	switch body := r.Command.Body.(type) {
	case *command.Command_ApproveWish:
		body.ApproveWish.Operator = approver
	case *command.Command_ApprovePlan:
		body.ApprovePlan.Operator = approver
	case *command.Command_ApproveResolution:
		body.ApproveResolution.Operator = approver
	}
	return r.Command
}

// withdraw takes a request out of its table.
func (m *Machine) withdraw(r *Request) {
	switch body := r.Command.Body.(type) {
	case *command.Command_ApproveWish:
		m.editTargets().Of(Lever(body.ApproveWish.Lever)).Pending = Wish{}
	case *command.Command_ApprovePlan:
		s := m.editSchedule()
		s.Pending = Activation{}
		s.Due = s.dueAfter(m.now, &m.limits)
	case *command.Command_ApproveResolution:
		m.forgetProposal(PaymentID(body.ApproveResolution.PaymentId))
	default:
		m.delete(requestKey(r.Number))
	}
}

func (m *Machine) forgetProposal(id PaymentID) {
	m.proposals = slices.DeleteFunc(m.Proposals(m.now), func(p Proposal) bool { return p.Payment == id })
}
