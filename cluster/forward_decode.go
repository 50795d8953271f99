package cluster

import (
	"cmp"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// followerMessage is a message from a follower.
type followerMessage struct {
	*wire.Message
	call    *call // the call in it, if there is one
	arrived gate.Time
}

// decodeMessages decodes and checks the calls in a follower's messages. now is when they were read, which is never
// before they were sent.
func decodeMessages(peer stream.Identity, all []*wire.Message, now gate.Time) []followerMessage {
	out := make([]followerMessage, len(all))
	for i, m := range all {
		out[i] = followerMessage{Message: m, arrived: now}
		if c := cmp.Or(m.GetCall(), m.GetAnswered().GetNext()); c != nil {
			out[i].call = decodeCall(peer, c, now)
		}
	}
	return out
}

// decodeCall creates a call of this leader from a follower's call. A call that no node would send is marked as bad and
// answered with BadCommand. Until the leader handles the call, its deadline field holds its budget.
func decodeCall(peer stream.Identity, m *wire.Call, now gate.Time) *call {
	rc := &remoteCall{id: m.Id, command: m.Command, transit: transit{m.SentUs, now}}
	c := &call{
		urgent: m.Urgent, class: gate.Class(min(m.Class, uint32(gate.Classes-1))), tier: uint8(min(m.Tier, gate.Tiers-1)),
		partner: m.Partner, weight: m.Weight, deadline: min(max(stream.Duration(m.BudgetUs), 0), QueueWaitMax),
		within: max(stream.Duration(m.WithinUs), 0), began: journal.Millis(max(m.BeganMs, 0)), deferrable: m.Deferrable, remote: rc,
	}
	switch m.Kind {
	case wire.Kind_KIND_SEAT:
		c.kind = kindSeat
		return c
	case wire.Kind_KIND_APPLIED:
		c.kind, c.customer = kindApplied, journal.CustomerID(m.Customer)
		copy(c.payment[:], m.Payment)
		return c
	case wire.Kind_KIND_AUTHORISE:
		c.kind = kindAuthorise
	}
	c.size = sizeOf(len(m.Command))
	c.cmd = new(journal.Command)
	if err := c.cmd.UnmarshalVT(m.Command); err != nil || len(c.cmd.Id) != len(journal.CommandID{}) || c.cmd.Body == nil ||
		len(c.cmd.ProtoReflect().GetUnknown()) > 0 || m.Kind == wire.Kind_KIND_UNSPECIFIED {
		rc.invalid = true
		return c
	}
	// Rule 1: a node can name only itself as executor.
	names := func(g journal.Grant) bool {
		return journal.NodeID(g.GetNode()) == peer.Node && g.GetIncarnation() == peer.Incarnation
	}
	switch grant, express := journal.GrantOf(c.cmd), c.cmd.GetExpress(); {
	case c.cmd.GetBook() != nil, c.cmd.GetCheckBacklog() != nil: // rule 10: they rest on what one leader has seen in its own term
		rc.invalid = true
	case grant != nil:
		rc.invalid = c.kind != kindAuthorise || len(grant.GetPaymentId()) != len(c.payment) || !names(grant) ||
			express != nil && (len(express.Parent) != len(c.payment) || c.class != gate.Express || c.partner != express.Partner)
		if !rc.invalid {
			c.payment = journal.PaymentID(grant.GetPaymentId())
		}
	case c.cmd.GetNotSent() != nil:
		rc.invalid = c.kind != kindCommand || !names(c.cmd.GetNotSent())
	default:
		rc.invalid = c.kind != kindCommand
	}
	return c
}
