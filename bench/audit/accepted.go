package audit

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// statusAccepted is the status of a payment that waits in the backlog.
const statusAccepted = "ACCP"

// acceptance checks AcceptedEndsOnce for one payment, after all inputs were read.
func (r *Report) acceptance(p *payment, in *Input) {
	if !p.promised && p.Accepted == 0 && p.Status != statusAccepted {
		return
	}
	if r.Accepted == nil {
		r.Accepted = make(map[string]int)
	}
	r.Accepted[strings.TrimSpace(p.Status+" "+p.Reason)]++
	settled := p.Status == "ACSC"
	unpaid := p.final() && !settled
	switch {
	case p.Status == statusAccepted:
		r.find(Unkept, p.ID, "still in the backlog")
	case p.Accepted == 0 || p.State == "received" || p.State == "expired":
		r.find(Unkept, p.ID, "was accepted, but the journal has it as %s, without that confirmation", p.State)
	case p.Granted > p.BookBy:
		r.find(Unkept, p.ID, "granted %d ms after its bookBy", p.Granted-p.BookBy)
	case settled && p.debits != 1 && in.References != nil, unpaid && p.debits != 0:
		r.find(Unkept, p.ID, "%s, and booked %d times", p.State, p.debits)
	case unpaid && in.Webhooks && !p.hooked:
		r.find(Unkept, p.ID, "ended unpaid, but no webhook has said so")
	case unpaid && !slices.ContainsFunc(p.versions, func(t Told) bool { return t.Version == p.Version }):
		r.find(Unkept, p.ID, "ended unpaid, but no status has said so")
	}
	for _, before := range p.versions {
		receivedAgain := func(t Told) bool { return t.Status == "RCVD" && t.Version > before.Version }
		if before.Status == statusAccepted && slices.ContainsFunc(p.versions, receivedAgain) {
			r.find(Unkept, p.ID, "a client was told RCVD after ACCP")
		}
	}
}

func (r *Report) describeAccepted() string {
	var ends []string
	all := 0
	for _, end := range slices.Sorted(maps.Keys(r.Accepted)) {
		all += r.Accepted[end]
		ends = append(ends, fmt.Sprint(r.Accepted[end], " ", end))
	}
	return fmt.Sprintf("%d were accepted: %s", all, strings.Join(ends, ", "))
}
