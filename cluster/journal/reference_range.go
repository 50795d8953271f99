package journal

import "netbank/cluster/journal/command"

// The first character of a reference is its range, and the second counts the epochs within that. Clusters that share a core
// have different ranges, so none can issue a reference of another. A journal is in range 0 until it is moved.
const (
	// ReferenceRanges is the number of ranges for clusters, whose references begin with 0 to 9. As many follow for their
	// drills, from A to J.
	ReferenceRanges = 10
	EpochsPerRange  = 36 // the restore that follows so many epochs leads into the next range
)

// VerbReferenceRange is the audit event of a move to another range.
const VerbReferenceRange = "reference-range"

// ReferenceRange returns the range of new references.
func (c *Counts) ReferenceRange() int { return int(c.ReferenceEpoch) / EpochsPerRange }

// raiseReferenceRange moves the journal to the first epoch of a higher range. It never goes back, because grants are ordered
// by their references.
func (m *Machine) raiseReferenceRange(c *command.RaiseReferenceRange, out *Result) {
	if c.GetRange() >= 2*ReferenceRanges || c.GetReferencesAbove() > referenceMax {
		out.Verdict = BadCommand
		return
	}
	if from := uint32(m.epoch / EpochsPerRange); c.GetRange() > from {
		m.needs(VersionArchive)
		m.epoch, m.references = uint16(c.Range*EpochsPerRange), max(m.references, c.ReferencesAbove)
		m.audit(Act{Verb: VerbReferenceRange, From: from, To: c.Range})
	}
	if m.version >= VersionRestore && c.GetDrill() {
		m.needs(VersionRestore)
		m.set([]byte{keyDrill}, nil)
	}
}

// Drill reports whether the journal was restored for practice. The range does not tell: a bank may have been restored from a drill
// of version 0.3.0, or have used up the epochs of range 9.
func (m *Machine) Drill() bool { return m.has([]byte{keyDrill}) }
