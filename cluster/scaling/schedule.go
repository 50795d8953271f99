package scaling

import (
	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/scaling/expansion"
)

// WantedWorkers returns the number of workers that a coordinator's journal asks for: the operators' target, or what plans and
// campaigns need if that is more, up to the most that the provider can run. After a restore they get no workers until
// the bank is reconciled, because workers would open it to everybody.
func WantedWorkers(n *cluster.Node, most int) journal.Wanted {
	return workerTargets(n, most).Effective()
}

// workerTargets is WantedWorkers before the targets are raised to their floor.
func workerTargets(n *cluster.Node, most int) journal.Wanted {
	w := n.Wishes().Workers
	w.Floor = min(w.Floor, uint32(most))
	if w.Floor > 0 && n.Status().Counts.Restored != 0 {
		w.Floor = 0
	}
	return w
}

func (as *Autoscaler) workersMax() int {
	if r := as.config.Reconciler; r != nil {
		return MostOf(r.Provider())
	}
	return 0
}

// serveSchedule commits what plans and campaigns need from the leader. What fails is tried again at the next sample.
func (as *Autoscaler) serveSchedule(s *expansion.Sample) {
	if w := &s.Wish; w.Floor > 0 && w.Now.Number == 0 && s.Runner.Known {
		// Without a target the provider is left alone, and there would be no number to return to.
		_, _ = as.config.Commit(&journal.Command{Body: &command.Command_PutWish{PutWish: &command.PutWish{
			Lever: command.Lever_LEVER_WORKERS, Fence: w.Fence, Value: uint32(s.Runner.Wanted), Base: uint32(s.Runner.Wanted),
			Reason: "the number that ran before a plan or a campaign needed more", Operator: expansion.Operator,
		}}})
	}
	if as.config.SignIns == nil {
		return
	}
	was := as.config.Node.Schedule().Nodes
	now := journal.NodeCapacity{WorkersMax: uint32(as.workersMax()), Lead: journal.Millis(as.config.CampaignLead.Milliseconds())}
	if now.Fixed, now.SignIns = as.capacity.update(s.At, was, as.readyNodes()); now != was {
		_, _ = as.config.Commit(&journal.Command{Body: &command.Command_RecordNodeCapacity{RecordNodeCapacity: &command.RecordNodeCapacity{
			SignIns: now.SignIns, Fixed: now.Fixed, WorkersMax: now.WorkersMax, LeadMs: int64(now.Lead),
		}}})
	}
}

// readyNodes returns the nodes to which customers may be sent, as this leader sees them.
func (as *Autoscaler) readyNodes() readyNodes {
	all := readyNodes{provided: as.config.Reconciler != nil}
	if since, _ := as.config.Node.Draining(); since == 0 {
		all.coordinators = append(all.coordinators, readyNode{as.config.SignIns(), as.config.Pressure()})
	}
	members, reports := as.config.Node.Membership(), as.config.Followers()
	for _, f := range as.config.Node.Followers() {
		switch of, report := members.Node(f.Node), reports[f.Node]; {
		case !f.Up || !report.Ready || of == nil:
		case of.Role == journal.RoleWorker:
			all.workers = append(all.workers, readyNode{f.SignIns, report.Pressure})
		default:
			all.coordinators = append(all.coordinators, readyNode{f.SignIns, report.Pressure})
		}
	}
	return all
}
