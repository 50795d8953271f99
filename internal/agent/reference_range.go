package agent

import (
	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// referenceRangeAdvice says that --reference-range is not in force, which its operator would not expect.
func (a *Agent) referenceRangeAdvice() []*phrase.Phrase {
	want := a.config.ReferenceRange
	if want == 0 || a.node.Worker() {
		return nil
	}
	switch now := int(a.node.Epoch()) / journal.EpochsPerRange; {
	case now < want:
		return []*phrase.Phrase{phrase.New("node.reference-range-waits", "want", want, "now", now)}
	case now > want:
		return []*phrase.Phrase{phrase.New("node.reference-range-lower", "want", want, "now", now)}
	}
	return nil
}
