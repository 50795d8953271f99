package journal

import "slices"

// outages returns the activations that stop all payments, in order. Batches before VersionArchive grant without regard to them.
func (m *Machine) outages(version uint32) []Activation {
	if version < VersionArchive {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(m.schedule.Activations), func(a Activation) bool { return !a.Plan.Outage() })
}

// meets reports whether one of the outages falls into a step.
func (c *Campaign) meets(step int, outages []Activation) bool {
	return slices.ContainsFunc(outages, func(a Activation) bool { return a.Start < c.StepEnd(step) && c.Steps[step].From < a.End })
}

// splitAt begins a new step wherever an outage begins or ends, so that the time around it can be granted. A step that cannot be
// split, because there are too many, gets no grant at all.
func (c *Campaign) splitAt(outages []Activation) {
	for _, a := range outages {
		for _, at := range [...]Millis{a.Start, a.End} {
			for i, step := range c.Steps {
				if step.From < at && at < c.StepEnd(i) && step.Asked > 0 && len(c.Steps) < CampaignSteps {
					c.Steps = slices.Insert(c.Steps, i+1, Step{From: at, Asked: step.Asked})
					break
				}
			}
		}
	}
}
