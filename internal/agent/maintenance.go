package agent

import (
	"slices"

	"netbank/cluster/capacity"
	"netbank/cluster/journal"
	"netbank/frontend/partner"
)

// maintenanceEnds returns the end of the outage that the active plan enforces, or 0 if there is none.
func (a *Agent) maintenanceEnds() journal.Millis {
	if plan := a.node.Capacity().Plan; plan != nil && plan.Outage {
		return plan.End
	}
	return 0
}

// plannedOutages returns those of --planned-outages and those of contingency plans, by their start.
func (a *Agent) plannedOutages() (all []partner.Outage) {
	if a.outages != nil {
		all = slices.Clone(a.outages())
	}
	report := a.node.Capacity()
	plans := report.Scheduled
	if report.Plan != nil {
		plans = append([]capacity.Plan{*report.Plan}, plans...)
	}
	for _, plan := range plans {
		if plan.Outage { // the operator's reason is not for the public
			all = append(all, partner.Outage{Start: a.node.TimeOf(plan.Start), End: a.node.TimeOf(plan.End), Summary: "Planned maintenance"})
		}
	}
	slices.SortStableFunc(all, func(a, b partner.Outage) int { return a.Start.Compare(b.Start) })
	return all
}
