package verdict

import "slices"

// CallSeconds is the period that Calls covers.
const CallSeconds = 60

// Calls counts a node's distinct requests to an outside service in the last CallSeconds. Each counts by its last try.
type Calls struct {
	Total  int `json:"total"`
	Failed int `json:"failed,omitempty"`
	// Customers has hashes of different customers whose requests failed, and then zeros. They are too short to identify anybody.
	Customers [few]uint16 `json:"customers,omitzero"`
}

// AddCustomer adds a hash other than 0 to Customers, unless that has it or is full.
func (c *Calls) AddCustomer(hash uint16) {
	if free := slices.Index(c.Customers[:], 0); free >= 0 && !slices.Contains(c.Customers[:], hash) {
		c.Customers[free] = hash
	}
}

// unhealthy is the rule for the core, the message gateway and the risk engine: a tenth of the requests fail, and not by chance.
func unhealthy(failed, total int) bool { return failed >= few && 10*failed >= total }

// judgeCalls applies it to the calls of all nodes. By itself that is no outage: a few customers with wrong numbers must not
// lower the bank's availability.
func (j *judge) judgeCalls(cause Cause, of func(*NodeReport) Calls) {
	var all Calls
	var nodes []uint32
	for node, report := range j.facts.Reports {
		c := of(report)
		all.Total, all.Failed = all.Total+c.Total, all.Failed+c.Failed
		for _, hash := range c.Customers {
			all.AddCustomer(hash)
		}
		if c.Failed > 0 {
			nodes = append(nodes, node)
		}
	}
	if several := !slices.Contains(all.Customers[:], 0); several && unhealthy(all.Failed, all.Total) {
		j.add(Finding{Level: Degraded, Cause: cause, Count: all.Failed, Total: all.Total, Seconds: CallSeconds, Nodes: named(nodes)})
	}
}
