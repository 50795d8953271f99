package agent

import (
	"slices"

	"netbank/cluster/journal"
	"netbank/frontend/partner"
)

// maintenanceEnds returns when the bank is back from the outage that the active plan enforces, or 0 if there is none.
func (a *Agent) maintenanceEnds() journal.Millis {
	plan := a.node.Capacity().Plan
	if plan == nil || !plan.Outage {
		return 0
	}
	now := a.node.TimeOf(a.node.Now())
	outage, ok := partner.NextOutage(a.plannedOutages(), now)
	if !ok || outage.Start.After(now) { // the plan has just ended
		return plan.End
	}
	prolonged := outage.End.Sub(a.node.TimeOf(plan.End))
	return plan.End + journal.Millis(prolonged.Milliseconds())
}

// plannedOutages returns those of --planned-outages and those of contingency plans, by their start.
func (a *Agent) plannedOutages() (all []partner.Outage) {
	if a.outages != nil {
		all = slices.Clone(a.outages())
	}
	report := a.node.Capacity()
	for _, plan := range report.Outages() { // the operator's reason is not for the public
		all = append(all, partner.Outage{Start: a.node.TimeOf(plan.Start), End: a.node.TimeOf(plan.End), Summary: "Planned maintenance"})
	}
	slices.SortStableFunc(all, func(a, b partner.Outage) int { return a.Start.Compare(b.Start) })
	return all
}
